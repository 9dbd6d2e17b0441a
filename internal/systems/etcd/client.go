package etcd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

// client is the client of one process, of one node. It sends each request at most once.
type client struct {
	web  *web.Client
	base string // "http://host:port"

	stream *stream          // of the last Watch; nil if there is none
	lease  *lease           // of the client's locks; nil if there is none
	tokens map[string]int64 // fencing tokens, by lock
}

// Client returns a client without a connection. A type assertion on it shows what the clients of Open can do.
func Client() systems.KV { return new(client) }

// In JSON, bytes are base64, as Go encodes a []byte, and 64-bit numbers are strings (protobuf's mapping to
// JSON).
type (
	header struct {
		Revision int64 `json:"revision,string"`
	}
	rangeRequest struct {
		Key          []byte `json:"key"`
		End          []byte `json:"range_end,omitempty"` // exclusive
		Limit        int64  `json:"limit,omitempty,string"`
		Order        string `json:"sort_order,omitempty"`
		By           string `json:"sort_target,omitempty"`
		Serializable bool   `json:"serializable,omitempty"`
	}
	entry struct {
		Key            []byte `json:"key"`
		Value          []byte `json:"value"`
		CreateRevision int64  `json:"create_revision,string"`
		ModRevision    int64  `json:"mod_revision,string"`
	}
	rangeAnswer struct {
		KVs []entry `json:"kvs"`
	}
	putRequest struct {
		Key   []byte `json:"key"`
		Value []byte `json:"value"`
		Lease int64  `json:"lease,omitempty,string"`
	}
	deleteRequest struct {
		Key []byte `json:"key"`
		End []byte `json:"range_end,omitempty"`
	}
	deleteAnswer struct {
		Header  header `json:"header"`
		Deleted int64  `json:"deleted,string"`
	}
	// comparison compares the value or a revision, which Target names. The revisions of a missing key are 0.
	comparison struct {
		Target         string `json:"target"`
		Result         string `json:"result"`
		Key            []byte `json:"key"`
		Value          []byte `json:"value,omitempty"`
		CreateRevision int64  `json:"create_revision,omitempty,string"`
		ModRevision    int64  `json:"mod_revision,omitempty,string"`
	}
	action struct {
		Put    *putRequest    `json:"request_put,omitempty"`
		Range  *rangeRequest  `json:"request_range,omitempty"`
		Delete *deleteRequest `json:"request_delete_range,omitempty"`
	}
	txnRequest struct {
		Compare []comparison `json:"compare"`
		Success []action     `json:"success"`
		Failure []action     `json:"failure,omitempty"`
	}
	txnAnswer struct {
		Header    header `json:"header"`
		Succeeded bool   `json:"succeeded"`
		Responses []struct {
			Range rangeAnswer `json:"response_range"`
		} `json:"responses"`
	}
)

// Get reads a key.
func (c *client) Get(ctx context.Context, key string) (histories.Reply, error) {
	return c.get(ctx, rangeRequest{Key: []byte(key)})
}

// GetStale reads a key from the node's own state: etcd's serializable read.
func (c *client) GetStale(ctx context.Context, key string) (histories.Reply, error) {
	return c.get(ctx, rangeRequest{Key: []byte(key), Serializable: true})
}

func (c *client) get(ctx context.Context, request rangeRequest) (histories.Reply, error) {
	var got rangeAnswer
	if err := c.call(ctx, "/v3/kv/range", request, &got); err != nil {
		return histories.Reply{}, err
	}
	return got.reply()
}

func (a rangeAnswer) reply() (histories.Reply, error) {
	if len(a.KVs) == 0 {
		return histories.Reply{Value: histories.Nil}, nil
	}
	value, err := payload.Decode(string(a.KVs[0].Value))
	if err != nil {
		return histories.Reply{}, fmt.Errorf("the value is not a number: %w", err)
	}
	return histories.Reply{Value: histories.Int(value), Revision: a.KVs[0].ModRevision}, nil
}

// Put writes a key.
func (c *client) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	var got struct {
		Header header `json:"header"`
	}
	err := c.call(ctx, "/v3/kv/put", putRequest{Key: []byte(key), Value: []byte(payload.Encode(ctx, value))}, &got)
	return histories.Reply{Revision: got.Header.Revision}, err
}

func put(key string, value int64) putRequest {
	return putRequest{Key: []byte(key), Value: strconv.AppendInt(nil, value, 10)}
}

// CompareAndSwap replaces the value of a key in a transaction, if the value is the expected one. Otherwise
// the transaction reads the value.
func (c *client) CompareAndSwap(ctx context.Context, key string, expected, replacement int64) (histories.Reply, error) {
	swap, holds := put(key, replacement), valueIs(key, expected)
	swap.Value, holds.Value = []byte(payload.Encode(ctx, replacement)), []byte(payload.Encode(ctx, expected))
	got, err := c.txn(ctx, txnRequest{
		Compare: []comparison{holds},
		Success: []action{{Put: &swap}},
		Failure: []action{{Range: &rangeRequest{Key: []byte(key)}}},
	})
	switch {
	case err != nil:
		return histories.Reply{}, err
	case got.Succeeded:
		return histories.Reply{Revision: got.Header.Revision}, nil
	}
	found, err := got.Responses[0].Range.reply()
	return histories.Reply{}, &histories.Refusal{Found: found.Value, Said: err == nil, Revision: found.Revision}
}

func valueIs(key string, value int64) comparison {
	return comparison{Target: "VALUE", Result: "EQUAL", Key: []byte(key), Value: strconv.AppendInt(nil, value, 10)}
}

// txn executes a transaction. The answer has one response for each action of the branch that was executed.
func (c *client) txn(ctx context.Context, request txnRequest) (txnAnswer, error) {
	var got txnAnswer
	if err := c.call(ctx, "/v3/kv/txn", request, &got); err != nil {
		return txnAnswer{}, err
	}
	done := request.Failure
	if got.Succeeded {
		done = request.Success
	}
	if len(got.Responses) != len(done) {
		return txnAnswer{}, fmt.Errorf("/v3/kv/txn: %d responses to %d actions", len(got.Responses), len(done))
	}
	return got, nil
}

// Close ends the watch and closes the connections.
func (c *client) Close() error {
	c.endWatch()
	c.web.Close()
	return nil
}

// call sends one request.
func (c *client) call(ctx context.Context, path string, body, into any) error {
	request, err := web.NewRequest(ctx, http.MethodPost, c.base+path, body)
	if err != nil {
		return histories.InHarness(err)
	}
	response, data, err := c.web.Exchange(request)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if response.StatusCode == http.StatusOK {
		if err := json.Unmarshal(data, into); err != nil {
			return fmt.Errorf("%s: invalid answer: %w", path, err)
		}
		return nil
	}
	var failure struct {
		Error   string `json:"error"`
		Message string `json:"message"`
	}
	if json.Unmarshal(data, &failure) != nil || failure.Error+failure.Message == "" {
		failure.Error = strings.TrimSpace(string(data[:min(len(data), 200)]))
	}
	failure.Error = cmp.Or(failure.Error, failure.Message)
	err = fmt.Errorf("%s: %s: %s", path, response.Status, failure.Error)
	if refused.MatchString(failure.Error) {
		return histories.Definite(err)
	}
	return err
}

// refused matches the errors which prove that a request had no effect. The first four are returned before
// the proposal (EtcdServer.processInternalRaftRequestOnce, and the interceptor of each call), the last two by
// the checks of a put or a transaction before its first write. This holds from 3.4.3 to 3.6.
//
// "mvcc: database space exceeded" is not among them: a member that exceeds its quota applies the write and
// returns that error (quotaApplierV3). After "request timed out" and "leader changed" the proposal may still
// be committed.
var refused = lazy.Compile(`^etcdserver: (too many requests|not capable|rpc not supported for learner|request is too large|requested lease not found|mvcc: required revision .*)$`)

// Capabilities returns the capabilities of the client.
func (c *client) Capabilities() systems.ClientCapabilities {
	return systems.ClientCapabilities{Documented: documented, Continue: c.takeOverLease}
}

// documented reports whether etcd's documentation lists an error (api/v3rpc/rpctypes), or this client
// rejected the operation because it did not hold the lock. A leader that cannot confirm its leadership also refuses to
// renew a lease on purpose, so that the client tries another member. A member that shuts down closes the connection
// from its HTTP gateway to its gRPC server.
func documented(text string) bool {
	return strings.Contains(text, errNotHeld.Error()) || strings.Contains(text, "etcdserver: ") ||
		strings.Contains(text, "raft: stopped") || strings.Contains(text, "raft proposal dropped") ||
		strings.Contains(text, "not a primary lessor") || strings.Contains(text, "grpc: the client connection is closing")
}
