// Command server is a store of one node. It serves only after an operator has formed it over its Unix socket.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"sync"
)

var (
	stale = flag.Bool("stale", false, "ignore every tenth write")

	mu     sync.Mutex
	formed bool
	writes int
	values = make(map[string]string)
)

func main() {
	flag.Parse()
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
		if !*stale || writes%10 != 0 {
			values[words[1]] = words[2]
		}
	}
	return ""
}
