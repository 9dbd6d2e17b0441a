package raftnode

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/systems"
)

// client is the client of one process. It sends the commands of a [Requester] over HTTP.
type client struct {
	Requester
	web        *web.Client
	addresses  []string // of all nodes, the client's own first
	nodes      []string // in the order of addresses
	retries    int
	attempts   int
	answeredBy string
}

func newClient(c clusters.Cluster, node string, retries int) (*client, error) {
	nodes := c.Nodes()
	at := slices.Index(nodes, node)
	if at < 0 {
		return nil, fmt.Errorf("open a client of %s: the cluster has %v", node, nodes)
	}
	session, err := newSession()
	if err != nil {
		return nil, fmt.Errorf("open a client of %s: %w", node, err)
	}
	client := &client{web: web.New(), retries: retries}
	client.Transport, client.ID = client, session
	for i := range nodes {
		next := nodes[(at+i)%len(nodes)]
		client.nodes = append(client.nodes, next)
		client.addresses = append(client.addresses, c.Dial(clusters.Client, next, clientPort))
	}
	return client, nil
}

func newSession() (string, error) {
	var b [12]byte
	if _, err := rand.Read(b[:]); err != nil {
		return "", err
	}
	return hex.EncodeToString(b[:]), nil
}

// Do implements [Transport].
func (c *client) Do(ctx context.Context, command kv.Command, stale bool) (kv.Result, error) {
	method, path, body := encode(command)
	if stale {
		path += "?consistency=stale"
	}
	got, err := c.do(ctx, method, path, body)
	result := kv.Result{
		Revision: got.Revision, Found: got.found(), Lock: kv.Lock{Token: got.Token}, Succeeded: got.Succeeded,
	}
	for _, action := range got.Answers {
		result.Answers = append(result.Answers, action.found())
	}
	return result, err
}

// Changes implements [Transport].
func (c *client) Changes(ctx context.Context, from, to string, after int64) (changes []kv.Change, _ int64, _ error) {
	query := url.Values{"from": {from}, "to": {to}, "after": {strconv.FormatInt(after, 10)}}
	got, err := c.do(ctx, http.MethodGet, "/v1/watch?"+query.Encode(), nil)
	if compacted := (*compactedError)(nil); errors.As(err, &compacted) {
		return nil, 0, &histories.Refusal{Found: histories.Int(compacted.since), Said: true}
	}
	for _, change := range got.Changes {
		found := change.found()
		changes = append(changes, kv.Change{
			Key: change.Key, Value: found.Entry.Value, Deleted: !found.Present, Revision: change.Revision,
		})
	}
	return changes, int64(got.Revision), err
}

// encode returns the HTTP request for a command.
func encode(c kv.Command) (method, path string, body map[string]any) {
	key, keys := "/v1/kv/"+url.PathEscape(c.Key), "/v1/range?"+url.Values{"from": {c.Key}, "to": {c.End}}.Encode()
	lock := "/v1/locks/" + url.PathEscape(c.Key)
	switch c.Op {
	case kv.Get:
		return http.MethodGet, key, nil
	case kv.Range:
		return http.MethodGet, keys, nil
	case kv.Delete:
		return http.MethodDelete, key, nil
	case kv.DeleteRange:
		return http.MethodDelete, keys, nil
	case kv.Put:
		body = map[string]any{"value": c.Value}
		if c.Fence.Lock != "" {
			body["fence"] = map[string]any{"lock": c.Fence.Lock, "token": c.Fence.Token}
		}
		return http.MethodPut, key, body
	case kv.Append:
		return http.MethodPost, key + "/append", map[string]any{"value": c.Value}
	case kv.CompareAndSwap:
		return http.MethodPost, key + "/cas", map[string]any{"expected": encodeExpectation(c.Expected), "value": c.Value}
	case kv.Acquire:
		return http.MethodPost, lock + "/acquire", map[string]any{"owner": c.Owner}
	case kv.Steal:
		return http.MethodPost, lock + "/steal", map[string]any{"owner": c.Owner}
	case kv.Release:
		return http.MethodPost, lock + "/release", map[string]any{"owner": c.Owner, "token": c.Token}
	default:
		return http.MethodPost, "/v1/txn", encodeTransaction(c)
	}
}

func encodeExpectation(e kv.Expectation) map[string]any {
	switch e.Kind {
	case kv.KindAbsent:
		return map[string]any{"absent": true}
	case kv.KindModRevision:
		return map[string]any{"modRevision": e.Number}
	default:
		return map[string]any{"value": e.Value}
	}
}

func encodeTransaction(c kv.Command) map[string]any {
	var conditions, actions []map[string]any
	for _, compare := range c.Compares {
		condition := encodeExpectation(compare.Expectation)
		condition["key"] = compare.Key
		conditions = append(conditions, condition)
	}
	for _, a := range c.Then {
		action := map[string]any{"op": a.Op.String(), "key": a.Key}
		if a.Op != kv.Get {
			action["value"] = a.Value
		}
		actions = append(actions, action)
	}
	return map[string]any{"if": conditions, "then": actions}
}

// Capabilities returns the capabilities of the client. It can retry on other nodes, because the node's
// sessions apply an operation once.
func (c *client) Capabilities() systems.ClientCapabilities {
	return systems.ClientCapabilities{
		Attempts:   func() int { return c.attempts },
		AnsweredBy: func() string { return c.answeredBy },
		Stay:       func() { c.addresses = c.addresses[:1] },
		Rewind:     c.Rewind,
		Continue:   c.takeOverSession,
		Documented: documented.MatchString,
	}
}

// takeOverSession continues the session of the client that the process used before, and so owns its locks.
func (c *client) takeOverSession(previous systems.KV) {
	if p, ok := previous.(*client); ok {
		c.Session = p.Session
	}
}

// Close closes the connections.
func (c *client) Close() error {
	c.web.Close()
	return nil
}

// answer is the body of every answer, and also an entry, a change or the result of an action in it.
type answer struct {
	Key         string   `json:"key"`
	Value       *string  `json:"value"`
	Revision    uint64   `json:"revision"`
	ModRevision uint64   `json:"modRevision"`
	Entries     []answer `json:"entries"`
	More        bool     `json:"more"`
	Deleted     uint64   `json:"deleted"`
	Token       uint64   `json:"token"` // of a lock
	Error       string   `json:"error"`
	Outcome     string   `json:"outcome"`

	Succeeded bool     `json:"succeeded"` // of a transaction
	Answers   []answer `json:"answers"`   // of its actions

	Changes []answer `json:"changes"` // of a watch
	Since   int64    `json:"since"`   // oldest revision whose changes are available
}

// found returns what an answer says about keys.
func (a answer) found() kv.Found {
	found := kv.Found{Entry: kv.Entry{Key: a.Key, ModRevision: a.ModRevision}, More: a.More, Deleted: a.Deleted}
	if a.Value != nil {
		found.Entry.Value, found.Present = *a.Value, true
	}
	for _, entry := range a.Entries {
		found.Entries = append(found.Entries, entry.found().Entry)
	}
	return found
}

// compactedError means that the changes to watch have been compacted.
type compactedError struct {
	error
	since int64
}

func (f *compactedError) Unwrap() error { return f.error }

// do executes one operation. As long as the outcome is indeterminate and retries are left, it sends the request, with
// the same session and sequence number, to the next node.
func (c *client) do(ctx context.Context, method, path string, body map[string]any) (answer, error) {
	c.Sequence++
	c.attempts = 0
	c.answeredBy = ""
	return retry(ctx, c.retries+1, func(attempt int) (answer, error) {
		got, err := c.try(ctx, attempt, method, path, body)
		if isAnswer(err) {
			c.answeredBy = c.nodes[attempt%len(c.addresses)]
		}
		return got, err
	})
}

// try sends the request once. Each attempt but the last gets a share of the remaining time. The node is asked
// to answer slightly earlier, so that its answer arrives in time and the connection can be reused.
func (c *client) try(ctx context.Context, attempt int, method, path string, body map[string]any) (answer, error) {
	var nodeTimeout time.Duration
	if deadline, ok := ctx.Deadline(); ok {
		share := time.Until(deadline) / time.Duration(c.retries-attempt+1)
		nodeTimeout = share * 9 / 10
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, share)
		defer cancel()
	}
	address := c.addresses[attempt%len(c.addresses)]
	request, err := c.request(ctx, address, method, path, body, nodeTimeout)
	if err != nil {
		return answer{}, histories.InHarness(err)
	}
	response, data, err := c.web.Exchange(request)
	if !errors.Is(err, histories.ErrNotSent) {
		c.attempts++
	}
	if err != nil {
		return answer{}, err
	}
	return decodeAnswer(request, response, data)
}

func (c *client) request(
	ctx context.Context, address, method, path string, body map[string]any, nodeTimeout time.Duration,
) (*http.Request, error) {
	var content any
	if body != nil { // a nil map would be sent as null
		content = body
	}
	request, err := web.NewRequest(ctx, method, "http://"+address+path, content)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Capsize-Session", c.ID)
	request.Header.Set("Capsize-Sequence", strconv.FormatUint(c.Sequence, 10))
	if nodeTimeout > 0 {
		request.Header.Set("Capsize-Timeout", nodeTimeout.String())
	}
	return request, nil
}

// decodeAnswer decodes an answer. Its error is the outcome of the request.
func decodeAnswer(request *http.Request, response *http.Response, data []byte) (answer, error) {
	var got answer
	if err := json.Unmarshal(data, &got); err != nil {
		return answer{}, fmt.Errorf("%s %s: answer %s is not JSON: %w", request.Method, request.URL, response.Status, err)
	}
	return got, got.toError(request, response)
}

// toError returns the outcome of a request. A failure is definite only if the node says so explicitly.
func (a answer) toError(request *http.Request, response *http.Response) error {
	if response.StatusCode == http.StatusOK && a.Error == "" {
		return nil
	}
	err := fmt.Errorf("%s %s: %s: %s", request.Method, request.URL, response.Status, a.Error)
	switch {
	case a.Outcome != "definite" || response.StatusCode < http.StatusBadRequest:
		return err
	case response.StatusCode == http.StatusConflict && a.Error == "mismatch":
		return Mismatch(a.found())
	case response.StatusCode == http.StatusConflict && a.Error == "another owner holds the lock":
		return &histories.Refusal{}
	case response.StatusCode == http.StatusGone:
		return &compactedError{histories.Definite(err), a.Since}
	}
	return histories.Definite(err)
}

// documented matches the errors that raftnode/README.md lists, and the client's own. The answer to a malformed
// request is not among them, since the client sends none. Histories of earlier releases have "never took that
// lock".
var documented = regexp.MustCompile(`: (503 Service Unavailable|504 Gateway Timeout|409 Conflict|410 Gone): .` +
	`|since others were always faster|other clients kept changing the key|the keys are not in one group` +
	`|this client (never took that|does not hold the) lock`)
