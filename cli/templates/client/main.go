// Command client is a client program for Capsize, which reads operations as JSON lines and prints the outcome of each.
//
// Replace the calls in connect, close, perform and status by those of your own library, and turn its retries off. The
// rest can stay. docs/client-programs.md in Capsize's repository has the operations of all workloads.
package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
)

// client is a connection to one node. This one sends HTTP requests to /kv/KEY.
type client struct {
	address    string
	connection net.Conn
	answers    *bufio.Reader
}

// connect connects to the node. After an error, the operation goes to another node.
func connect(address string) (*client, error) {
	connection, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	return &client{address, connection, bufio.NewReader(connection)}, nil
}

func (c *client) close() error { return c.connection.Close() }

// perform performs an operation once, and returns its result.
//
// Return errRefused, notLeader or errFailed only if the operation had no effect and never will. After any other error
// its result is unknown. For a further workload, add its operations here and its name to `workloads` in the system
// file. args has what some of them need besides their value, such as the token of a lock.
func (c *client) perform(workload, f, key string, value any, args map[string]any) (result any, err error) {
	path := "/kv/" + url.PathEscape(key)
	switch workload + " " + f {
	case "register read":
		status, body, err := c.request(http.MethodGet, path, "")
		switch status {
		case http.StatusNotFound:
			return nil, nil
		case http.StatusServiceUnavailable: // a read has no effect, so it is safe to send it to another node
			return nil, notLeader("")
		}
		return body, err
	case "register write":
		_, _, err := c.request(http.MethodPut, path, fmt.Sprint(value))
		return nil, err
	case "register cas":
		pair := value.([]any)
		status, _, err := c.request(http.MethodPost, fmt.Sprint(path, "?expected=", pair[0]), fmt.Sprint(pair[1]))
		if status == http.StatusNotFound || status == http.StatusConflict {
			return nil, errRefused
		}
		return nil, err
	}
	return nil, fmt.Errorf("%w: the client program does not perform %s of the workload %s", errFailed, f, workload)
}

// status returns the role of this node, such as "leader" or "follower", and its term.
func (c *client) status() (role string, term uint64, err error) {
	_, body, err := c.request(http.MethodGet, "/status", "")
	if err != nil {
		return "", 0, err
	}
	var status struct {
		Role string
		Term uint64
	}
	err = json.Unmarshal([]byte(body), &status)
	return status.Role, status.Term, err
}

// request sends a request once, whereas an http.Client may repeat it. Any status but 2xx is also an error.
func (c *client) request(method, path, body string) (status int, answer string, err error) {
	if c.answers == nil { // the node has closed the connection after its last answer
		fresh, err := connect(c.address)
		if err != nil {
			return 0, "", fmt.Errorf("%w: %w", errFailed, err)
		}
		*c = *fresh
	}
	request, err := http.NewRequest(method, "http://"+c.address+path, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	if err := request.Write(c.connection); err != nil {
		return 0, "", err
	}
	response, err := http.ReadResponse(c.answers, request)
	if err != nil {
		return 0, "", err
	}
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, "", err
	}
	if response.Close {
		_ = c.close() // the answer is complete
		c.answers = nil
	}
	if response.StatusCode/100 != 2 {
		err = fmt.Errorf("%s: %s", response.Status, text)
	}
	return response.StatusCode, strings.TrimSpace(string(text)), err
}

// Nothing below this line depends on your system.

var (
	errRefused = errors.New("the condition of the operation was false")
	errFailed  = errors.New("the operation had no effect")
)

// notLeader is the error of a node that does not lead. It is the name or the address of the leader, or empty.
type notLeader string

func (notLeader) Error() string { return "the node does not lead" }

type request struct {
	ID               int
	Workload, F, Key string
	Value            any // its numbers are of the type json.Number
	Args             map[string]any
}

type answer struct {
	ID     int    `json:"id"`
	Type   string `json:"type"`
	Value  any    `json:"value"`
	Role   string `json:"role,omitempty"`
	Term   uint64 `json:"term,omitempty"`
	Leader string `json:"leader,omitempty"`
	Error  string `json:"error,omitempty"`
}

// session connects when an operation needs that, because the program must also start while its node is down.
type session struct {
	address string
	client  *client
}

func (s *session) outcome(r request) answer {
	if s.client == nil {
		connected, err := connect(s.address)
		if err != nil {
			return answer{ID: r.ID, Type: "not-sent", Error: err.Error()}
		}
		s.client = connected
	}
	success := answer{ID: r.ID, Type: "ok"}
	var err error
	if r.F == "status" {
		success.Role, success.Term, err = s.client.status()
	} else {
		success.Value, err = s.client.perform(cmp.Or(r.Workload, "register"), r.F, r.Key, r.Value, r.Args)
	}
	var leader notLeader
	switch {
	case err == nil:
		return success
	case errors.Is(err, errRefused):
		return answer{ID: r.ID, Type: "refused"}
	case errors.As(err, &leader):
		return answer{ID: r.ID, Type: "not-leader", Leader: string(leader)}
	case errors.Is(err, errFailed):
		return answer{ID: r.ID, Type: "fail", Error: err.Error()}
	}
	_ = s.client.close() // a late answer must not be taken for that of the next operation
	s.client = nil
	return answer{ID: r.ID, Type: "info", Error: err.Error()}
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: client HOST:PORT")
	}
	s := session{address: os.Args[1]}
	requests := json.NewDecoder(os.Stdin)
	requests.UseNumber()
	answers := json.NewEncoder(os.Stdout) // print any other text to standard error
	fmt.Println("ready")
	for requests.More() {
		var r request
		if err := requests.Decode(&r); err != nil {
			log.Fatal(err)
		}
		if err := answers.Encode(s.outcome(r)); err != nil {
			log.Fatal(err)
		}
	}
}
