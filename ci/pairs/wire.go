package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"time"
)

// exchange is a request and its answer. The front writes the answer itself, because the server of net/http would
// conceal most habits of other servers.
type exchange struct {
	request *http.Request
	content []byte
	// number counts the requests on the connection, beginning with 1.
	number int

	response http.Response
	body     []byte
	// lacksLength is true if the head of the answer does not state the length of the body.
	lacksLength bool
	// send writes the bytes of the answer.
	send func(conn net.Conn, wire []byte) error
}

type (
	handler    func(*exchange)
	middleware func(x *exchange, next handler)
)

// around returns next inside the middleware, which may be nil.
func (m middleware) around(next handler) handler {
	if m == nil {
		return next
	}
	return func(x *exchange) { m(x, next) }
}

// serve answers requests until the listener is closed.
func serve(listener net.Listener, answer handler) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		go converse(conn, answer)
	}
}

func converse(conn net.Conn, answer handler) {
	defer func() { _ = conn.Close() }() // The client may have left.
	reader := bufio.NewReader(conn)
	for number := 1; ; number++ {
		request, err := http.ReadRequest(reader)
		if err != nil {
			return
		}
		x := &exchange{request: request, number: number, send: sendAtOnce}
		if x.content, err = io.ReadAll(request.Body); err != nil {
			return
		}
		x.response = http.Response{ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{"Content-Type": {"application/json"}}}
		answer(x)
		if x.send(conn, x.wire()) != nil || x.response.Close {
			return
		}
	}
}

func sendAtOnce(conn net.Conn, wire []byte) error {
	_, err := conn.Write(wire)
	return err
}

func (x *exchange) wire() []byte {
	x.response.Body = io.NopCloser(bytes.NewReader(x.body))
	x.response.ContentLength = int64(len(x.body))
	if x.lacksLength {
		x.response.ContentLength = -1
	}
	var wire bytes.Buffer
	_ = x.response.Write(&wire) // A buffer cannot fail.
	return wire.Bytes()
}

func (x *exchange) is(method, prefix string) bool {
	return x.request.Method == method && strings.HasPrefix(x.request.URL.Path, prefix)
}

// isOperation reports whether the request reads or changes data.
func (x *exchange) isOperation() bool {
	return strings.HasPrefix(x.request.URL.Path, "/v1/kv/") || x.is(http.MethodPost, "/op/")
}

func (x *exchange) isOK() bool { return x.response.StatusCode == http.StatusOK }

func (x *exchange) reply(status int, body any) {
	x.response.StatusCode, x.body = status, must(json.Marshal(body))
}

// refuse answers that the request had no effect.
func (x *exchange) refuse(reason string) {
	x.reply(http.StatusServiceUnavailable, map[string]string{"error": reason, "outcome": "definite"})
}

func (x *exchange) redirect(status int, location string) {
	x.response.StatusCode = status
	x.response.Header.Set("Location", location)
}

func (x *exchange) replace(pattern, replacement string) {
	x.body = regexp.MustCompile(pattern).ReplaceAll(x.body, []byte(replacement))
}

// after returns a middleware that changes each answer.
func after(change handler) middleware {
	return func(x *exchange, next handler) {
		next(x)
		change(x)
	}
}

// rewire changes the bytes that are sent.
func (x *exchange) rewire(change func(wire string) string) {
	send := x.send
	x.send = func(conn net.Conn, wire []byte) error { return send(conn, []byte(change(string(wire)))) }
}

// onWire returns a middleware that changes the head of each answer.
func onWire(change func(head string) string) middleware {
	return after(func(x *exchange) {
		x.rewire(func(wire string) string {
			head, body, _ := strings.Cut(wire, "\r\n\r\n")
			return change(head) + "\r\n\r\n" + body
		})
	})
}

// refusing returns a middleware that refuses operations while a condition holds.
func refusing(reason string, holds func(*exchange) bool) middleware {
	return func(x *exchange, next handler) {
		if x.isOperation() && holds(x) {
			x.refuse(reason)
			return
		}
		next(x)
	}
}

// nodeTimeout is longer than the node's own timeout of a request.
const nodeTimeout = 10 * time.Second

// toNode is the client for the node of this process, which may be asked by all of Capsize's clients at once.
var toNode = &http.Client{Timeout: nodeTimeout, Transport: &http.Transport{MaxIdleConnsPerHost: 64}}

// call sends a request to a server, and returns the status and the body of its answer.
func call(address, method, path string, content []byte) (int, []byte) {
	response, err := toNode.Do(must(http.NewRequest(method, "http://"+address+path, bytes.NewReader(content))))
	var body []byte
	if err == nil {
		body, err = io.ReadAll(response.Body)
		_ = response.Body.Close() // It was only read.
	}
	if err != nil {
		return http.StatusBadGateway, []byte(`{"error":"no answer","outcome":"indefinite"}`)
	}
	return response.StatusCode, body
}

// ask sends a request to the node of this process, and reports whether it has succeeded.
func ask(method, path string, content []byte, answer any) bool {
	code, body := call(*nodeAddress, method, path, content)
	return code == http.StatusOK && json.Unmarshal(body, answer) == nil
}

// route answers a request as a server without habits does.
func route(x *exchange, r *reporter) {
	switch {
	case x.is(http.MethodGet, "/v1/status"):
		r.answer(x)
	case x.is(http.MethodPost, "/op/"):
		operate(x)
	default:
		x.response.StatusCode, x.body = call(*nodeAddress, x.request.Method, x.request.URL.RequestURI(), x.content)
	}
}
