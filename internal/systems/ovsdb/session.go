package ovsdb

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/capsize-raft/capsize/histories"
)

// If a server loses leadership while it executes a transaction, it restarts the transaction once there is a
// leader again, although the other servers may have committed it meanwhile. The transaction is then applied
// twice, and writes in between are lost. ovsdb(7) promises that transactions are linearizable "if clients
// take care to use correct prerequisites". So each writing transaction has a prerequisite: the number of
// transactions before it in the client's session. It also increments that number, and therefore cannot be
// applied a second time.

// errDone means that a transaction was executed, but its results are lost.
var errDone = errors.New("transact: ovsdb: the transaction was executed and then restarted, so its results are lost")

// write executes a writing transaction, at most once.
func (c *client) write(ctx context.Context, operations ...operation) ([]result, error) {
	if c.plain {
		return c.transact(ctx, database, operations...)
	}
	if err := c.openSession(ctx); err != nil {
		return nil, histories.Definite(fmt.Errorf("not sent, since there is no session: %w", err))
	}
	own, now := [][3]any{{"key", "==", c.session}}, 0
	guard := []operation{
		{
			Op: "wait", Table: "session", Where: own, Columns: []string{"requests"}, Until: "==", Timeout: &now,
			Rows: []any{map[string]int{"requests": c.requests}},
		},
		{Op: "update", Table: "session", Where: own, Row: map[string]int{"requests": c.requests + 1}},
	}
	results, err := c.transact(ctx, database, append(guard, operations...)...)
	if failed := (*failure)(nil); errors.As(err, &failed) && failed.at == 0 && failed.reason == "timed out" {
		// No other client increments the number of this session.
		results, err = nil, errDone
	}
	if err != nil {
		c.session = "" // the next transaction must not depend on the outcome of this one
		return nil, err
	}
	c.requests++
	return results[len(guard):], nil
}

// openSession inserts the client's row into the table "session".
func (c *client) openSession(ctx context.Context) error {
	if c.session != "" {
		return nil
	}
	key := rand.Text()
	_, err := c.transact(ctx, database, operation{
		Op: "insert", Table: "session", Row: map[string]any{"key": key, "requests": 0},
	})
	if err == nil {
		c.session, c.requests = key, 0
	}
	return err
}
