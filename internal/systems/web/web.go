// Package web sends HTTP requests as clients of a system under test must: at most once, over their own
// connections, and with an error that shows whether the request was sent.
package web

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
)

const (
	dialLimit      = time.Second
	handshakeLimit = 10 * time.Second // it continues after its request has ended
)

// maxHeaderBytes lets the header of an answer have the largest value, in base64.
const maxHeaderBytes = 2 * payload.MaxSize

var dialer = net.Dialer{Timeout: dialLimit}

// errLost has a text that the errors checker recognises as a lost connection.
var errLost = errors.New("connection closed before the server answered")

// Client sends each request at most once. It can be used concurrently.
type Client struct {
	transport *http.Transport
	direct    idleConnections[*directConnection]
	http2     idleConnections[*http.ClientConn]
}

// New returns a client with its own connection pool. It does not follow redirects, because a server may have
// executed the request that it redirects.
func New() *Client { return NewTLS(nil) }

// NewTLS is like [New], with a configuration for HTTPS.
func NewTLS(config *tls.Config) *Client {
	return &Client{transport: &http.Transport{
		DialContext:            dialer.DialContext,
		TLSClientConfig:        config,
		TLSHandshakeTimeout:    handshakeLimit,
		MaxIdleConnsPerHost:    maxIdle,
		IdleConnTimeout:        time.Minute,
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxHeaderBytes,
	}}
}

// Close closes idle connections.
func (c *Client) Close() {
	c.transport.CloseIdleConnections()
	c.direct.close()
	c.http2.close()
}

// Exchange sends a request and reads the whole answer, which it decompresses. After any error but
// [histories.ErrNotSent] the server may have received the request. An answer that is too long is an error, because a
// part of it could be mistaken for the whole. Any other answer that cannot be read is an [answers.Unread].
func (c *Client) Exchange(request *http.Request) (response *http.Response, data []byte, err error) {
	askForIdentity(request)
	if isDirect(request) {
		response, data, err = c.exchangeDirectly(request)
	} else {
		response, data, err = c.exchangeByTransport(request)
	}
	if err != nil {
		return nil, nil, err
	}
	data, err = contentOf(request.Context(), response, data)
	if err != nil {
		return nil, nil, unreadAnswer(request, response, answers.Malformed, err)
	}
	return response, data, nil
}

func (c *Client) exchangeByTransport(request *http.Request) (*http.Response, []byte, error) {
	response, err := c.send(request)
	if err != nil {
		return nil, nil, err
	}
	data, err := readBody(request.Context(), response)
	if err != nil {
		return nil, nil, unreadAnswer(request, response, statusOfFailure(request.Context(), err), err)
	}
	return response, data, nil
}

// ValueAllowance returns by how many bytes an answer may exceed [answers.MaxBytes] in a run with large values. It may
// have the present and the previous value, each in base64.
func ValueAllowance(ctx context.Context) int64 { return 3 * attached.To(ctx).ValueSize }

// Stream sends a request and returns its answer as soon as the headers have arrived. The body can be read
// until the server ends it or the request's context ends. The caller must close it.
func (c *Client) Stream(request *http.Request) (*http.Response, error) {
	askForIdentity(request)
	response, err := c.send(request)
	if err != nil || response.ContentLength == 0 {
		return response, err
	}
	content, err := decompressor(response, response.Body)
	if err != nil {
		_ = response.Body.Close() // The first error matters.
		return nil, unreadAnswer(request, response, statusOfFailure(request.Context(), err), err)
	}
	response.Body = streamedContent{content, response.Body}
	return response, nil
}

// send returns the answer to a request with its body unread.
//
// [http.Transport] retries a request on a new connection if a reused one ends without an answer and the
// method or an Idempotency-Key marks the request as idempotent. But the server may have executed it, and some
// systems write by GET. So each request gets one connection: a second one is closed before the transport
// writes to it.
func (c *Client) send(request *http.Request) (*http.Response, error) {
	connections := 0
	var hasBegun atomic.Bool
	trace := httptrace.ClientTrace{
		GotConn: func(got httptrace.GotConnInfo) {
			if connections++; connections > 1 {
				_ = got.Conn.Close()
			}
		},
		GotFirstResponseByte: func() { hasBegun.Store(true) },
	}
	response, err := c.transport.RoundTrip(request.WithContext(httptrace.WithClientTrace(request.Context(), &trace)))
	switch {
	case err != nil && connections == 0:
		return nil, fmt.Errorf("%w: %w", histories.ErrNotSent, err)
	case err != nil && connections > 1:
		return nil, errLost
	case err != nil && hasBegun.Load():
		return nil, unreadHeader(request.Context(), err)
	}
	return response, err
}

// NewRequest returns a request with a body in JSON, or without a body if that is nil.
func NewRequest(ctx context.Context, method, url string, body any) (*http.Request, error) {
	if body == nil {
		return http.NewRequestWithContext(ctx, method, url, nil)
	}
	data, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	return http.NewRequestWithContext(ctx, method, url, bytes.NewReader(data))
}

// GetJSON sends a GET request, whose body may be nil, and decodes an answer with the status 200.
func (c *Client) GetJSON(ctx context.Context, url string, body io.Reader, into any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, body)
	if err != nil {
		return err
	}
	response, data, err := c.Exchange(request)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("answer %s", response.Status)
	}
	if err := json.Unmarshal(data, into); err != nil {
		return fmt.Errorf("invalid answer: %w", err)
	}
	return nil
}
