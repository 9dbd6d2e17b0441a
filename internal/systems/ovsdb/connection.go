package ovsdb

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

const (
	dialLimit = time.Second
	// maxIdle is how long a connection is reused after its last answer. After five seconds the server asks
	// whether the client is alive, and after ten it closes the connection; no request must coincide with
	// that.
	maxIdle = 4 * time.Second
)

// connection carries one JSON-RPC request at a time over TCP (RFC 7047, section 4). After an error the next
// request gets a new connection, so that it cannot receive a late answer to another request. It is not used
// concurrently.
type connection struct {
	address string

	conn    net.Conn // nil if there is none
	bounded *answers.Reader
	decoder *json.Decoder
	used    time.Time // time of the last answer
	id      int       // of the last request
}

// message is a request, or an answer.
type message struct {
	ID     any             `json:"id"`
	Method string          `json:"method,omitempty"`
	Params json.RawMessage `json:"params,omitempty"`
	Result json.RawMessage `json:"result,omitempty"`
	Error  json.RawMessage `json:"error,omitempty"`
}

// call sends a request once and returns the result. An error is definite if nothing was sent.
func (c *connection) call(ctx context.Context, method string, params any) (json.RawMessage, error) {
	encoded, err := json.Marshal(params)
	if err != nil {
		return nil, histories.Definite(err)
	}
	if err := c.connect(ctx); err != nil {
		return nil, histories.Definite(fmt.Errorf("not sent: %w", err))
	}
	conn := c.conn
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) }) // unblocks exchange
	defer func() {
		if !stop() {
			c.drop() // its deadline has passed
		}
	}()
	c.id++
	answer, err := c.exchange(message{ID: c.id, Method: method, Params: encoded})
	if err != nil {
		c.drop()
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return nil, fmt.Errorf("%s: %w", method, err)
	}
	c.used = time.Now()
	if text := string(answer.Error); text != "" && text != "null" {
		return nil, requestError(method, text)
	}
	return answer.Result, nil
}

// connect opens a connection if there is none that can be reused.
func (c *connection) connect(ctx context.Context) error {
	if c.conn != nil && time.Since(c.used) < maxIdle {
		return nil
	}
	c.drop()
	conn, err := (&net.Dialer{Timeout: dialLimit}).DialContext(ctx, "tcp", c.address)
	if err != nil {
		return err
	}
	c.conn, c.bounded = conn, answers.NewReader(conn)
	c.decoder = json.NewDecoder(c.bounded)
	return nil
}

// exchange sends a request and reads its answer. Meanwhile the server may ask whether the client is alive.
func (c *connection) exchange(request message) (message, error) {
	if err := json.NewEncoder(c.conn).Encode(request); err != nil {
		return message{}, err
	}
	c.bounded.Reset()
	for {
		var got message
		if err := c.decoder.Decode(&got); err != nil {
			return message{}, err
		}
		if got.Method == "echo" {
			if err := json.NewEncoder(c.conn).Encode(message{ID: got.ID, Result: got.Params}); err != nil {
				return message{}, err
			}
			continue
		}
		if id, ok := got.ID.(float64); !ok || int(id) != c.id {
			return message{}, fmt.Errorf("answer to request %v, want %d", got.ID, c.id)
		}
		return got, nil
	}
}

// requestError returns the error that a request was answered with. If the server does not know the database,
// as before it has joined, nothing was executed. "canceled" means that the server no longer tracks what it
// had proposed.
func requestError(method, text string) error {
	var detailed struct {
		Error   string `json:"error"`
		Details string `json:"details"`
	}
	if json.Unmarshal([]byte(text), &detailed) == nil && detailed.Error == "unknown database" {
		return histories.Definite(fmt.Errorf("%s: ovsdb: %s: %s", method, detailed.Error, detailed.Details))
	}
	return fmt.Errorf("%s: ovsdb: %s", method, text)
}

func (c *connection) drop() {
	if c.conn != nil {
		_ = c.conn.Close() // no further answer is expected
		c.conn = nil
	}
}

// result is the result of one operation of a transaction.
type result struct {
	Count   int               `json:"count"`
	Rows    []json.RawMessage `json:"rows"`
	Error   string            `json:"error"`
	Details string            `json:"details"`
}

// failure is the error of the operation that made a transaction fail.
type failure struct {
	at              int // index of the operation
	reason, details string
}

func (f *failure) Error() string { return fmt.Sprintf("transact: ovsdb: %s: %s", f.reason, f.details) }

// results decodes the answer to a transaction with that number of operations (RFC 7047, section 4.1.3). If
// one of them failed, nothing was executed or will be. An error after the last operation comes from the
// commit and is indeterminate.
func results(answer []byte, operations int) ([]result, error) {
	var got []*result // null after the operation that failed
	if err := json.Unmarshal(answer, &got); err != nil {
		return nil, fmt.Errorf("transact: invalid answer: %w", err)
	}
	all := make([]result, 0, operations)
	for i, r := range got {
		if r == nil {
			return nil, errors.New("transact: invalid answer: an operation was not executed, and there is no error")
		}
		if r.Error != "" {
			failed := &failure{at: i, reason: r.Error, details: r.Details}
			if i < operations {
				return nil, histories.Definite(failed)
			}
			return nil, failed
		}
		all = append(all, *r)
	}
	if len(all) != operations {
		return nil, fmt.Errorf("transact: %d results for %d operations", len(all), operations)
	}
	return all, nil
}
