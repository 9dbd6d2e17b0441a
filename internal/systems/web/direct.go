package web

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"strings"
	"unicode"

	"github.com/capsize-raft/capsize/histories"
)

// Most requests are small and have no TLS. The caller's goroutine sends these itself, because [http.Transport] passes
// each request between three goroutines, which takes a tenth of the processor time of a simulation.

// maxDirectBody is the size of a body that fits into the buffers of any socket. A server can answer before it has read
// a larger one, so the client has to read while it still writes.
const maxDirectBody = 4 << 10

// isDirect reports whether a request needs nothing that only the transport does, such as refusing an invalid header.
func isDirect(request *http.Request) bool {
	for name, values := range request.Header {
		if name == "" || strings.ContainsFunc(name, isUnusualInName) ||
			len(values) != 1 || strings.ContainsFunc(values[0], unicode.IsControl) {
			return false
		}
	}
	isSmall := request.ContentLength > 0 && request.ContentLength <= maxDirectBody ||
		request.Body == nil || request.Body == http.NoBody
	return canPeek && isSmall && request.URL.Scheme == "http" && request.URL.Port() != ""
}

func isUnusualInName(r rune) bool {
	return r > unicode.MaxASCII || r != '-' && !unicode.IsLetter(r) && !unicode.IsDigit(r)
}

// directConnection is a connection of HTTP/1 that no goroutine reads between two requests.
type directConnection struct {
	*net.TCPConn
	// limited lies between the socket and in, and bounds the header of an answer.
	limited io.LimitedReader
	in      *bufio.Reader
	out     *bufio.Writer
	// hasAnswer is true once the first byte of the answer to the latest request has arrived.
	hasAnswer bool
}

// exchangeDirectly is like [Client.Exchange] for a request for which isDirect holds.
func (c *Client) exchangeDirectly(request *http.Request) (*http.Response, []byte, error) {
	ctx := request.Context()
	connection, err := c.connectDirectly(ctx, request.URL.Host)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", histories.ErrNotSent, cmp.Or(context.Cause(ctx), err))
	}
	spare := context.AfterFunc(ctx, func() { _ = connection.Close() }) // This ends the wait for an answer.
	response, data, err := connection.exchange(request)
	isSpared := spare()
	if isSpared && err == nil && !response.Close && !asksToClose(request) && connection.in.Buffered() == 0 {
		c.direct.put(request.URL.Host, connection)
		return response, data, nil
	}
	_ = connection.Close() // It carries no request.
	if err == nil {
		return response, data, nil
	}
	if !isSpared {
		err = context.Cause(ctx)
	}
	switch {
	case response != nil:
		err = unreadAnswer(request, response, statusOfFailure(ctx, err), err)
	case connection.hasAnswer:
		err = unreadHeader(ctx, err)
	}
	return nil, nil, err
}

// asksToClose reports whether a request is the last one of its connection. The server need not confirm that (RFC 9112,
// section 9.6).
func asksToClose(request *http.Request) bool {
	return request.Close || strings.Contains(strings.ToLower(request.Header.Get("Connection")), "close")
}

// connectDirectly returns an idle connection that the server has not closed, or else dials once. A request on a closed
// connection would be indeterminate, although the server has never seen it.
func (c *Client) connectDirectly(ctx context.Context, address string) (*directConnection, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if idle, found := c.direct.take(address, func(idle *directConnection) bool { return isQuiet(idle.TCPConn) }); found {
		return idle, nil
	}
	socket, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	connection := &directConnection{TCPConn: socket.(*net.TCPConn), out: bufio.NewWriter(socket)}
	connection.limited.R = socket
	connection.in = bufio.NewReader(&connection.limited)
	return connection, nil
}

// exchange sends a request and reads its answer. If only the body cannot be read, it returns the response too.
func (d *directConnection) exchange(request *http.Request) (*http.Response, []byte, error) {
	d.hasAnswer = false
	if err := request.Write(d.out); err != nil {
		return nil, nil, err
	}
	if err := d.out.Flush(); err != nil {
		return nil, nil, err
	}
	d.limited.N = maxHeaderBytes
	if _, err := d.in.Peek(1); err != nil {
		return nil, nil, err
	}
	d.hasAnswer = true
	response, err := http.ReadResponse(d.in, request)
	for err == nil && isInterim(response.StatusCode) {
		response, err = http.ReadResponse(d.in, request)
	}
	if err != nil && d.limited.N == 0 {
		return nil, nil, fmt.Errorf("it has more than %d bytes", maxHeaderBytes)
	}
	if err != nil {
		return nil, nil, err
	}
	d.limited.N = math.MaxInt64
	response.Close = response.Close || response.StatusCode == http.StatusSwitchingProtocols
	data, err := readAll(request.Context(), response.Body) // Closing the body would wait for the rest of a long one.
	return response, data, err
}

// isInterim reports whether another answer follows one with this status.
func isInterim(status int) bool { return status/100 == 1 && status != http.StatusSwitchingProtocols }
