package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync/atomic"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// ExchangeHTTP2 is like [Client.Exchange] over HTTP/2, with or without TLS.
//
// It does not use the pool of [http.Transport], which repeats a request after some errors of a stream. That pool also
// keeps a connection after a timeout, so a node would seem dead after a partition until TCP retransmits. Instead, as in
// HTTP/1, a connection carries one request at a time and is closed after any error.
func (c *Client) ExchangeHTTP2(request *http.Request) (*http.Response, []byte, error) {
	ctx := request.Context()
	connection, err := c.connectHTTP2(ctx, request.URL)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", histories.ErrNotSent, err)
	}
	var hasBegun atomic.Bool
	trace := httptrace.ClientTrace{WroteHeaderField: func(string, []string) { hasBegun.Store(true) }}
	response, err := connection.RoundTrip(request.WithContext(httptrace.WithClientTrace(ctx, &trace)))
	var data []byte
	if err == nil {
		data, err = readBody(ctx, response)
	}
	if err == nil {
		c.http2.put(request.URL.Host, connection)
		return response, data, nil
	}
	_ = connection.Close() // A request that has not begun by now can no longer be sent.
	if ctx.Err() == nil && !errors.Is(err, answers.ErrTooLong) {
		err = fmt.Errorf("%w: %w", errLost, err)
		// A server may send its header before it begins to work, so a timeout after that is an ordinary one.
		if response != nil {
			err = answers.Unread{Status: answers.Incomplete, Err: err}
		}
	}
	if !hasBegun.Load() {
		err = fmt.Errorf("%w: %w", histories.ErrNotSent, err)
	}
	return nil, nil, err
}

// connectHTTP2 returns an idle connection that the server has not closed, or else dials once.
func (c *Client) connectHTTP2(ctx context.Context, to *url.URL) (*http.ClientConn, error) {
	if idle, found := c.http2.take(to.Host, func(idle *http.ClientConn) bool { return idle.Available() > 0 }); found {
		return idle, nil
	}
	transport := c.transport.Clone()
	transport.Protocols = new(http.Protocols)
	transport.Protocols.SetHTTP2(true)
	transport.Protocols.SetUnencryptedHTTP2(true)
	return transport.NewClientConn(ctx, to.Scheme, to.Host)
}
