package ovsdb

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
)

// client is the client of one process, of one node. It sends each request at most once.
type client struct {
	connection
	plain bool // writes have no prerequisite

	session  string // key of the client's row in the table "session"; empty if there is none
	requests int    // guarded transactions executed in this session
}

// Client returns a client without a connection. A type assertion on it shows what the clients of Open can do.
func Client() systems.KV { return new(client) }

// operation is an operation of a transaction (RFC 7047, section 5.2).
type operation struct {
	Op      string   `json:"op"`
	Table   string   `json:"table"`
	Where   [][3]any `json:"where,omitzero"`
	Columns []string `json:"columns,omitempty"`
	Row     any      `json:"row,omitempty"`
	// For "wait": the condition that the columns are equal ("==") to the rows. If it is not met within the
	// time-out, the transaction ends.
	Until   string `json:"until,omitempty"`
	Rows    []any  `json:"rows,omitempty"`
	Timeout *int   `json:"timeout,omitempty"`
}

// row is a row of the table "item".
type row struct {
	Key   string `json:"key,omitempty"`
	Value *int64 `json:"value,omitempty"`
}

var allRows = [][3]any{}

func keyIs(key string) [][3]any { return [][3]any{{"key", "==", key}} }

// orderingWrite turns a read into a writing transaction, which is ordered among all writes and therefore sees
// the earlier ones. A transaction that only reads is answered from the server's own state.
var orderingWrite = []operation{
	{Op: "delete", Table: "turn", Where: allRows},
	{Op: "insert", Table: "turn", Row: map[string]string{"by": "a read"}},
}

func selectValue(key string) operation {
	return operation{Op: "select", Table: "item", Where: keyIs(key), Columns: []string{"value"}}
}

// Get reads a key in a transaction that also writes to another table.
func (c *client) Get(ctx context.Context, key string) (histories.Reply, error) {
	return c.read(ctx, append([]operation{selectValue(key)}, orderingWrite...))
}

// GetStale reads a key from the server's own state.
func (c *client) GetStale(ctx context.Context, key string) (histories.Reply, error) {
	return c.read(ctx, []operation{selectValue(key)})
}

func (c *client) read(ctx context.Context, operations []operation) (histories.Reply, error) {
	results, err := c.transact(ctx, database, operations...)
	if err != nil {
		return histories.Reply{}, err
	}
	value, err := results[0].value()
	return histories.Reply{Value: value}, err
}

// value returns the value of the selected row, or Nil if there is none.
func (r result) value() (histories.Value, error) {
	switch {
	case len(r.Rows) == 0:
		return histories.Nil, nil
	case len(r.Rows) > 1:
		return histories.Nil, fmt.Errorf("%d rows for one key", len(r.Rows))
	}
	var found row
	if err := json.Unmarshal(r.Rows[0], &found); err != nil || found.Value == nil {
		return histories.Nil, fmt.Errorf("the key's row is %s: want a numeric value", r.Rows[0])
	}
	return histories.Int(*found.Value), nil
}

// Put writes a key by replacing its row, if there is one.
func (c *client) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	_, err := c.write(ctx,
		operation{Op: "delete", Table: "item", Where: keyIs(key)},
		operation{Op: "insert", Table: "item", Row: row{key, &value}},
	)
	if errors.Is(err, errDone) {
		err = nil // a put has no other result
	}
	return histories.Reply{}, err
}

// CanDelete returns true.
func (c *client) CanDelete() bool { return true }

// Delete deletes the row of a key. It always writes, because a server answers a transaction without changes from its
// own state, which may lack the row.
func (c *client) Delete(ctx context.Context, key string) (histories.Reply, error) {
	_, err := c.write(ctx, append([]operation{{Op: "delete", Table: "item", Where: keyIs(key)}}, orderingWrite...)...)
	if errors.Is(err, errDone) {
		err = nil // a delete has no other result
	}
	return histories.Reply{}, err
}

// CompareAndSwap replaces the value of a key if it is the expected one, and reads the resulting value. It
// always writes, so that a refusal is linearizable like a read.
func (c *client) CompareAndSwap(ctx context.Context, key string, expected, replacement int64) (histories.Reply, error) {
	results, err := c.write(ctx, append([]operation{
		{
			Op: "update", Table: "item", Where: append(keyIs(key), [3]any{"value", "==", expected}),
			Row: row{Value: &replacement},
		},
		selectValue(key),
	}, orderingWrite...)...)
	if err != nil || results[0].Count == 1 {
		return histories.Reply{}, err
	}
	found, err := results[1].value()
	return histories.Reply{}, &histories.Refusal{Found: found, Said: err == nil}
}

// Close closes the connection.
func (c *client) Close() error {
	c.drop()
	return nil
}

// transact sends one transaction.
func (c *client) transact(ctx context.Context, database string, operations ...operation) ([]result, error) {
	params := []any{database}
	for _, o := range operations {
		params = append(params, o)
	}
	answer, err := c.call(ctx, "transact", params)
	if err != nil {
		return nil, err
	}
	return results(answer, len(operations))
}

// serverStatus is what a server reports about itself in the table "Database" (ovsdb-server(5)).
type serverStatus struct {
	Leader bool   `json:"leader"`
	Index  uint64 `json:"index"` // of the last applied change
}

// serverStatus asks the server for its status.
func (c *client) serverStatus(ctx context.Context) (serverStatus, error) {
	results, err := c.transact(ctx, "_Server", operation{
		Op: "select", Table: "Database", Where: [][3]any{{"name", "==", database}}, Columns: []string{"leader", "index"},
	})
	if err != nil {
		return serverStatus{}, err
	}
	if len(results[0].Rows) != 1 {
		return serverStatus{}, fmt.Errorf("the server has %d databases named %s", len(results[0].Rows), database)
	}
	var status serverStatus
	if err := json.Unmarshal(results[0].Rows[0], &status); err != nil {
		return serverStatus{}, fmt.Errorf("not joined yet: %w", err) // the index is then an empty set
	}
	return status, nil
}

// Capabilities returns the capabilities of the client. All errors of OVSDB itself are documented.
func (c *client) Capabilities() systems.ClientCapabilities {
	return systems.ClientCapabilities{Documented: func(text string) bool { return strings.Contains(text, "ovsdb: ") }}
}
