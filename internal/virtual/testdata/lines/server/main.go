// Command server is a store of one node. It serves only after an operator has formed it over its Unix socket.
//
// It uses what Go 1.27 has added: a generic method, promoted fields in a literal, package uuid and version 2 of JSON.
package main

import (
	"bufio"
	"encoding/json/v2"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"sync"
	"uuid"
)

var (
	stale = flag.Bool("stale", false, "ignore every tenth write")

	mu     sync.Mutex
	formed bool
	writes int
	values = make(map[string]string)

	node    = uuid.NewV7()
	journal = auditor{node: node, source: "server"}
)

type origin struct {
	node   uuid.UUID
	source string
}

// auditor logs events with random identifiers, and with their keys in a random order.
type auditor struct {
	origin
	count int
}

func (a *auditor) record[T any](event string, value T) {
	a.count++
	text, err := json.Marshal(map[string]any{
		event: value, "node": a.node, "source": a.source, "id": uuid.NewV4(), "count": a.count, "writes": writes,
	})
	if err != nil {
		log.Fatal(err)
	}
	log.Printf("%s", text)
}

func main() {
	flag.Parse()
	journal.record[bool]("stale", *stale)
	go serve("unix", "admin.sock")
	serve("tcp", flag.Arg(0))
}

func serve(network, address string) {
	listener, err := net.Listen(network, address)
	if err != nil {
		log.Fatal(err)
	}
	for {
		conn, err := listener.Accept()
		if err != nil {
			log.Fatal(err)
		}
		go func() {
			defer func() { _ = conn.Close() }()
			line, _ := bufio.NewReader(conn).ReadString('\n')
			fmt.Fprintln(conn, perform(append(strings.Fields(line), "")))
		}()
	}
}

func perform(words []string) string {
	mu.Lock()
	defer mu.Unlock()
	switch {
	case words[0] == "form":
		formed = true
	case words[0] == "shutdown":
		log.Print("shutting down")
		os.Exit(0)
	case !formed:
		return "unformed"
	case words[0] == "status":
		return "leader of term 7"
	case words[0] == "read":
		return values[words[1]]
	case words[0] == "write":
		writes++
		journal.record("write", words[1:3])
		if !*stale || writes%10 != 0 {
			values[words[1]] = words[2]
		}
	}
	return ""
}
