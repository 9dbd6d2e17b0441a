// Package wire is the client library of a server whose requests and answers are lines.
package wire

import (
	"bufio"
	"fmt"
	"net"
	"strings"
)

// asked counts the requests of a process. It shows whether processes share their package variables.
var asked int

// Ask sends one request, and returns the answer and the number of requests that this process has sent.
func Ask(network, address, request string) (answer string, count int, err error) {
	asked++
	conn, err := net.Dial(network, address)
	if err != nil {
		return "", asked, err
	}
	defer func() { _ = conn.Close() }()
	fmt.Fprintln(conn, request)
	answer, err = bufio.NewReader(conn).ReadString('\n')
	return strings.TrimSpace(answer), asked, err
}
