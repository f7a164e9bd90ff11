package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
)

// patience is for one request: TCP repeats what is lost after 1 s, and then after 2 s more.
const patience = 5 * time.Second

// A client's own ports are these, on each of its addresses.
const firstPort, ports = 5000, 60000

// maxLag is how many overdue requests are still made. A client that got no CPU for a while would
// otherwise open thousands of connections at once, and time out on answers that it has not read.
const maxLag = 3

// tally counts what became of the requests to one address.
type tally struct {
	Sent     int `json:"sent"`
	Repeated int `json:"repeated"` // their connection broke; HTTP clients repeat a GET once
	Lost     int `json:"lost"`     // no answer then either
}

// load asks the first address so many times a second, and the others a tenth as often, each time by a
// new connection from one of the sources. When its standard input ends it prints a tally by address.
//
// A node and a Pod remember a connection for two minutes, and may refuse another one from the same
// port. So ports follow the clock, one a millisecond: from three addresses none comes back within
// three minutes, to the next client neither. The last source is for what is repeated.
func load(rate int, sources, addresses []string) {
	tallies := map[string]*tally{}
	for _, address := range addresses {
		tallies[address] = &tally{}
	}
	ended := make(chan struct{})
	go func() {
		io.Copy(io.Discard, os.Stdin)
		close(ended)
	}()
	var counting sync.Mutex
	var asking sync.WaitGroup
	start := time.Now()
	last := len(sources) - 1
	interval := time.Second / time.Duration(rate)
	for turn := 0; ; turn++ {
		select {
		case <-ended:
			asking.Wait()
			json.NewEncoder(os.Stdout).Encode(tallies)
			return
		case <-time.After(time.Until(start.Add(time.Duration(turn) * interval))):
		}
		if oldest := int(time.Since(start)/interval) - maxLag; turn < oldest {
			turn = oldest
		}
		number := int(start.UnixMilli()) + turn
		source, port := sources[number/ports%last], firstPort+number%ports
		for index, address := range addresses {
			if index > 0 && turn%10 != 0 {
				continue
			}
			tally := tallies[address]
			tally.Sent++
			asking.Add(1)
			go func() {
				defer asking.Done()
				began := time.Since(start).Seconds()
				broken := ask(address, source, port)
				if broken == nil {
					return
				}
				err := ask(address, sources[last], port)
				counting.Lock()
				defer counting.Unlock()
				tally.Repeated++
				if err != nil {
					tally.Lost++
					log.Printf("%.3f s: %v; again: %v", began, broken, err)
				} else if tally.Repeated%100 == 0 { // many that break late show an overloaded machine
					log.Printf("%.3f s to %.3f s: %v", began, time.Since(start).Seconds(), broken)
				}
			}()
		}
	}
}

func ask(address, source string, port int) error {
	dialer := net.Dialer{
		Timeout:   patience,
		LocalAddr: &net.TCPAddr{IP: net.ParseIP(source), Port: port},
		Control:   shareAddress,
	}
	connection, err := dialer.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer connection.Close()
	connection.SetDeadline(time.Now().Add(patience))
	if _, err = io.WriteString(connection, "GET / HTTP/1.0\r\n\r\n"); err != nil {
		return err
	}
	answer, err := io.ReadAll(connection)
	if err == nil && !strings.HasPrefix(string(answer), "HTTP/1.0 200 ") {
		err = fmt.Errorf("answer %q", answer)
	}
	return err
}

// shareAddress lets connections to several addresses come from the same port.
func shareAddress(_, _ string, connection syscall.RawConn) error {
	var err error
	if failed := connection.Control(func(socket uintptr) {
		err = syscall.SetsockoptInt(int(socket), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
	}); failed != nil {
		return failed
	}
	return err
}
