// Command backend is what the lab's own image runs. It tells who asks which Pod of which node
// answers, over HTTP and UDP, on the ports that are its arguments (8080 without any). As `pause` it
// only holds a Pod's namespaces, as Kubernetes' program of that name does. Each node has an image of
// its own, which says NODE_NAME.
//
// `GET /download?blocks=N` returns N blocks of 16 KiB, each filled with its number in eight bytes.
//
// `backend load RATE SOURCE,SOURCE... ADDRESS:PORT...` is a client of it, for tests.
package main

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
)

func main() {
	runtime.GOMAXPROCS(1) // waking a second thread costs more than a request
	if filepath.Base(os.Args[0]) == "pause" {
		// With -v, Kubernetes' own prints its version and ends; `kubeadm upgrade` runs that as a Job.
		if len(os.Args) == 1 {
			pause()
		}
		return
	}
	if len(os.Args) > 4 && os.Args[1] == "load" {
		rate, err := strconv.Atoi(os.Args[2])
		if err != nil {
			log.Fatal(err)
		}
		load(rate, strings.Split(os.Args[3], ","), os.Args[4:])
		return
	}
	ports := os.Args[1:]
	if len(ports) == 0 {
		ports = []string{"8080"}
	}
	for _, port := range ports {
		go serveUDP(port)
		go serveHTTP(port)
	}
	<-notified(syscall.SIGINT, syscall.SIGTERM)
}

var (
	pod, _       = os.Hostname()
	namespace, _ = os.ReadFile("/var/run/secrets/kubernetes.io/serviceaccount/namespace")
)

// answer returns what this Pod says to a client.
func answer(client string) []byte {
	host, _, _ := net.SplitHostPort(client)
	if ip := net.ParseIP(host); ip != nil {
		host = ip.String() // an IPv4 client of a socket for both families
	}
	text, _ := json.Marshal(map[string]string{
		"pod": pod, "namespace": string(namespace), "node": os.Getenv("NODE_NAME"), "client": host,
	})
	return append(text, '\n')
}

func serveHTTP(port string) {
	handler := func(response http.ResponseWriter, request *http.Request) {
		if request.URL.Path == "/download" {
			download(response, request)
			return
		}
		response.Header().Set("Content-Type", "application/json")
		response.Write(answer(request.RemoteAddr))
	}
	log.Fatal(http.ListenAndServe(":"+port, http.HandlerFunc(handler)))
}

// download sends as fast as the client reads. Its content shows a block that is lost or misplaced.
func download(response http.ResponseWriter, request *http.Request) {
	const blockBytes = 16 * 1024
	blocks, err := strconv.ParseUint(request.URL.Query().Get("blocks"), 10, 32)
	if err != nil {
		http.Error(response, err.Error(), http.StatusBadRequest)
		return
	}
	response.Header().Set("Content-Length", strconv.FormatUint(blocks*blockBytes, 10))
	for number := uint64(0); number < blocks && err == nil; number++ {
		_, err = response.Write(bytes.Repeat(binary.BigEndian.AppendUint64(nil, number), blockBytes/8))
	}
}

func serveUDP(port string) {
	socket, err := net.ListenPacket("udp", ":"+port)
	if err != nil {
		log.Fatal(err)
	}
	// Requests wait here while the Pod gets no CPU; the default size lasts less than a second.
	if err := socket.(*net.UDPConn).SetReadBuffer(4 << 20); err != nil {
		log.Fatal(err)
	}
	for buffer := make([]byte, 1); ; {
		_, client, err := socket.ReadFrom(buffer)
		if err != nil {
			log.Fatal(err)
		}
		socket.WriteTo(answer(client.String()), client)
	}
}

// pause waits for the end, and reaps orphans where a Pod's containers share their processes.
func pause() {
	for got := range notified(syscall.SIGINT, syscall.SIGTERM, syscall.SIGCHLD) {
		if got != syscall.SIGCHLD {
			return
		}
		for {
			if pid, err := syscall.Wait4(-1, nil, syscall.WNOHANG, nil); pid <= 0 || err != nil {
				break
			}
		}
	}
}

func notified(signals ...os.Signal) <-chan os.Signal {
	got := make(chan os.Signal, 8)
	signal.Notify(got, signals...)
	return got
}
