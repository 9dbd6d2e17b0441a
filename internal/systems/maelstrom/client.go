package maelstrom

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/systems/maelstrom/bridge"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

// client is one of Maelstrom's clients: c1, c2 and so on. It sends each request at most once.
type client struct {
	system   *System
	web      *web.Client
	url      string
	nodes    []string // as the programs know them
	node     string   // the one that gets the requests
	host     string   // that node as the cluster knows it
	name     string
	requests int64 // number of requests so far
	closed   func()
}

// answer is the body of a node's answer to a client.
type answer struct {
	Type  string              `json:"type"`
	Code  int                 `json:"code"`
	Text  string              `json:"text"`
	Value json.RawMessage     `json:"value"` // of read
	Echo  json.RawMessage     `json:"echo"`
	ID    json.RawMessage     `json:"id"` // of generate
	Txn   [][]json.RawMessage `json:"txn"`

	Role string `json:"role"` // of status
	Term uint64 `json:"term"`

	Messages []int64 `json:"messages"` // of read in the workload broadcast

	Offset  *int64                `json:"offset"`  // of send
	Polled  map[string][][2]int64 `json:"msgs"`    // of poll
	Offsets map[string]*int64     `json:"offsets"` // of list_committed_offsets
}

// Close closes the connections.
func (c *client) Close() error {
	c.closed()
	c.web.Close()
	return nil
}

// Capabilities returns the capabilities of the client.
func (c *client) Capabilities() systems.ClientCapabilities {
	return systems.ClientCapabilities{Probe: c.probe, Documented: documented, Status: c.status}
}

// status asks the node for its role and its term, which it need not have read at the same moment.
func (c *client) status(ctx context.Context) (histories.Status, error) {
	a, err := c.ask(ctx, "status", nil)
	if err != nil {
		return histories.Status{}, err
	}
	if a.Role == "" {
		return histories.Status{}, errors.New(`status: the answer has no role, such as "leader" or "follower"`)
	}
	status := histories.Status{Up: true, Loose: true, Role: strings.ToLower(a.Role), Term: a.Term}
	if status.Role == "leader" {
		status.Leader = c.host
	}
	return status, nil
}

// ask sends a request once. Its errors are definite where the protocol defines them so.
func (c *client) ask(ctx context.Context, kind string, fields map[string]any) (*answer, error) {
	c.requests++
	body := map[string]any{"type": kind, "msg_id": c.requests}
	maps.Copy(body, fields)
	line, err := json.Marshal(map[string]any{"src": c.name, "dest": c.node, "body": body})
	if err != nil {
		return nil, histories.InHarness(err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(line))
	if err != nil {
		return nil, histories.InHarness(err)
	}
	response, data, err := c.web.Exchange(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, histories.Definite(fmt.Errorf("not delivered to the node: %s", strings.TrimSpace(string(data))))
	}
	return decode(kind, data)
}

// decode reads the answer to a request. An answer that violates the protocol makes the operation
// indeterminate.
func decode(kind string, data []byte) (*answer, error) {
	var message struct {
		Body answer `json:"body"`
	}
	if err := json.Unmarshal(data, &message); err != nil {
		return nil, fmt.Errorf("%s: invalid answer: %w: %.200q", kind, err, data)
	}
	a := &message.Body
	switch a.Type {
	case kind + "_ok":
		return a, nil
	case "error":
		return nil, (&protocolError{a.Code, a.Text}).outcome()
	}
	return nil, fmt.Errorf("%s: answer of type %q, want %q or error", kind, a.Type, kind+"_ok")
}

// keyNumber returns the key of Maelstrom's workloads, which is an integer: the number at the end of the key's
// name. The keys of a run are numbered from 1.
func keyNumber(key string) (int64, error) {
	n, err := strconv.ParseInt(key[len(strings.TrimRight(key, "0123456789")):], 10, 64)
	if err != nil {
		return 0, histories.Definite(fmt.Errorf("key %q does not end in a number, which Maelstrom's protocol needs", key))
	}
	return n, nil
}

// errorCode returns the code of an error that a node returned, or -1.
func errorCode(err error) int {
	if f := (*protocolError)(nil); errors.As(err, &f) {
		return f.code
	}
	return -1
}

// Get reads a key with lin-kv's read.
func (c *client) Get(ctx context.Context, key string) (histories.Reply, error) {
	k, err := keyNumber(key)
	if err != nil {
		return histories.Reply{}, err
	}
	a, err := c.ask(ctx, "read", map[string]any{"key": k})
	if errorCode(err) == noSuchKey {
		return histories.Reply{}, nil
	}
	if err != nil {
		return histories.Reply{}, err
	}
	value, err := integer(a.Value)
	return histories.Reply{Value: value}, err
}

// integer decodes a value; null means that there is none.
func integer(data []byte) (histories.Value, error) {
	var value *int64
	if err := json.Unmarshal(data, &value); err != nil {
		return histories.Nil, fmt.Errorf("the value %.100q is not an integer: %w", data, err)
	}
	if value == nil {
		return histories.Nil, nil
	}
	return histories.Int(*value), nil
}

// Put writes a key with lin-kv's write.
func (c *client) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	k, err := keyNumber(key)
	if err == nil {
		_, err = c.ask(ctx, "write", map[string]any{"key": k, "value": value})
	}
	return histories.Reply{}, err
}

// CompareAndSwap replaces a value with lin-kv's cas. Since lin-kv is linearizable, a refusal says as much
// about the key as a read does, so it is checked, which Maelstrom itself does not do.
func (c *client) CompareAndSwap(ctx context.Context, key string, expected, replacement int64) (histories.Reply, error) {
	k, err := keyNumber(key)
	if err == nil {
		_, err = c.ask(ctx, "cas", map[string]any{"key": k, "from": expected, "to": replacement})
	}
	switch errorCode(err) {
	case noSuchKey:
		err = &histories.Refusal{Said: true}
	case preconditionFailed:
		err = &histories.Refusal{}
	}
	return histories.Reply{}, err
}

// NextID requests a unique identifier, as Maelstrom's workload unique-ids does.
func (c *client) NextID(ctx context.Context) (histories.Reply, error) {
	a, err := c.ask(ctx, "generate", nil)
	if err != nil {
		return histories.Reply{}, err
	}
	id, err := identifier(a.ID)
	if err != nil {
		return histories.Reply{}, fmt.Errorf("generate: id %.200q: %w", a.ID, err)
	}
	return histories.Reply{Value: histories.Int(id)}, nil
}

// probe checks that the node answers the requests of the workload. If it does not, and has printed an answer that
// the protocol does not allow, the error shows that answer.
func (c *client) probe(ctx context.Context) error {
	err := c.tryRequests(ctx)
	if err == nil || errorCode(err) >= 0 {
		c.system.answered.Store(true)
		return err
	}
	url := c.url
	if !c.system.answered.Load() {
		url += "?" + bridge.Starting
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second) // ctx may have ended
	defer cancel()
	request, requestErr := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if requestErr != nil {
		return err
	}
	if response, text, requestErr := c.web.Exchange(request); requestErr == nil && response.StatusCode == http.StatusOK &&
		len(text) > 0 {
		return invalidAnswer(text)
	}
	return err
}

// tryRequests sends the requests of the workload, on a key that no workload uses.
func (c *client) tryRequests(ctx context.Context) error {
	const key = "0"
	fresh := histories.Int(c.system.probes.Add(1)) // transactions must write unique values
	var err error
	switch c.system.options.Workload {
	case "unique-ids":
		_, err = c.NextID(ctx)
	case "echo":
		_, err = c.Echo(ctx, 0)
	case broadcast, gSet:
		err = c.tryCopy(ctx, probeElements+c.system.probes.Add(1))
	case gCounter, pnCounter:
		err = c.tryTotal(ctx)
	case kafkaWorkload:
		err = c.tryLogs(ctx, key, c.system.probes.Add(1))
	case "list-transactions":
		_, err = c.TransactLists(ctx, []histories.Micro{{F: "append", Key: key, Value: fresh}, {F: "r", Key: key}})
	case "register-transactions":
		_, err = c.TransactRegisters(ctx, []histories.Micro{{F: "w", Key: key, Value: fresh}, {F: "r", Key: key}})
	default:
		if _, err = c.Put(ctx, key, 1); err == nil {
			_, err = c.Get(ctx, key)
		}
		if err == nil {
			_, err = c.CompareAndSwap(ctx, key, 1, 1)
		}
		if refusal := (*histories.Refusal)(nil); errors.As(err, &refusal) {
			err = nil
		}
	}
	return err
}
