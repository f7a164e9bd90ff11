// Command server is the application of the case `planned`. It answers HTTP and UDP on port 8080.
//
// On SIGTERM it does what nginx does on SIGQUIT: it refuses new clients, closes idle connections,
// and finishes the requests that have begun.
package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"time"
)

const (
	// end closes every answer, so that the client can tell a whole one.
	end = "end"

	// A download takes 3 s. It exceeds TCP's first window, so it needs the client's packets too.
	blocks     = 6
	blockBytes = 8 * 1024
	blockTime  = 500 * time.Millisecond

	// lastWork is fixed, so that connections which a load balancer has cut do not prolong it.
	lastWork = (blocks + 1) * blockTime
)

func main() {
	runtime.GOMAXPROCS(1) // waking a second thread costs more than a request
	running, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	address := ":8080"
	if len(os.Args) > 1 {
		address = os.Args[1]
	}
	datagrams, err := net.ListenPacket("udp", address)
	if err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		log.Fatal(err)
	}
	go serveUDP(datagrams)
	go serveTCP(running, listener)
	<-running.Done()
	listener.Close()
	datagrams.Close()
	time.Sleep(lastWork)
}

func serveUDP(socket net.PacketConn) {
	for buffer := make([]byte, 1); ; {
		_, client, err := socket.ReadFrom(buffer)
		if err != nil {
			return
		}
		socket.WriteTo([]byte(end), client)
	}
}

func serveTCP(running context.Context, listener net.Listener) {
	for {
		connection, err := listener.Accept()
		if err != nil {
			return
		}
		go serveConnection(running, connection.(*net.TCPConn))
	}
}

// serveConnection answers the first request in any case, and later ones while the server runs.
func serveConnection(running context.Context, connection *net.TCPConn) {
	defer connection.Close()
	requests := bufio.NewReader(connection)
	request, err := http.ReadRequest(requests)
	defer context.AfterFunc(running, func() { connection.SetReadDeadline(time.Now()) })()
	for ; err == nil; request, err = http.ReadRequest(requests) {
		answer(connection, request.URL.Path)
	}
	// RFC 9112 section 9.6: close in stages, so that a request on its way causes no reset.
	connection.CloseWrite()
	connection.SetReadDeadline(time.Time{})
	io.Copy(io.Discard, connection)
}

func answer(client io.Writer, path string) {
	const head = "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n"
	if path != "/download" {
		fmt.Fprintf(client, head+end, len(end))
		return
	}
	fmt.Fprintf(client, head, blocks*blockBytes+len(end))
	ticks := time.NewTicker(blockTime)
	defer ticks.Stop()
	for range blocks {
		io.WriteString(client, strings.Repeat("x", blockBytes))
		<-ticks.C
	}
	io.WriteString(client, end)
}
