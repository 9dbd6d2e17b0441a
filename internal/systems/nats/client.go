package nats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/systems"
)

// client is the client of one process, of one node. It uses JetStream's protocol directly
// (https://docs.nats.io/reference/reference-protocols/nats_api_reference), with the layout of key-value
// buckets (https://github.com/nats-io/nats-architecture-and-design/blob/main/adr/ADR-8.md), because the
// client library republishes a message if no server answers.
type client struct {
	system   *System
	address  string
	replicas int        // of a bucket, if this client creates it
	conn     *nats.Conn // opened when it is first needed
}

// Client returns a client without a connection. A type assertion on it shows what the clients of Open can do.
func Client() systems.KV { return new(client) }

const (
	turnKey = "turn" // which confirmed reads write

	readRequest  = "STREAM.MSG.GET"
	staleRequest = "DIRECT.GET"
	makeRequest  = "STREAM.CREATE"

	revisionHeader = "Nats-Expected-Last-Subject-Sequence"
	subjectHeader  = revisionHeader + "-Subject" // for a condition on a subject other than the written one

	dialLimit = time.Second
)

// Codes of JetStream's errors (server/errors.json in its source).
const (
	noMessage     = 10037
	notMember     = 10044
	nameInUse     = 10058
	noStream      = 10059
	wrongSequence = 10071
	wrongConstant = 10164 // the same, without the sequence that it found
)

// apiError is JetStream's refusal of a request.
type apiError struct {
	Code        int    `json:"err_code"`
	Description string `json:"description"`
}

func (e *apiError) Error() string {
	return fmt.Sprintf("JetStream error %d: %s", e.Code, e.Description)
}

// conflict reports whether a condition was not met.
func (e *apiError) conflict() bool { return e.Code == wrongSequence || e.Code == wrongConstant }

// newer reports whether the error proves that a key has changed since a revision. Any other conflict can come from a
// former leader, which lags behind or has pending writes that never commit.
func (e *apiError) newer(revision int64) bool {
	found := wrongLast.FindStringSubmatch(e.Description)
	if e.Code != wrongSequence || found == nil {
		return false
	}
	last, err := strconv.ParseInt(found[1], 10, 64)
	return err == nil && last > revision
}

var wrongLast = lazy.Compile(`^wrong last sequence: (\d+)$`)

// Get reads a key from the stream's leader and confirms the value. A leader without a quorum answers reads
// for seconds, as NATS documents: only writes are linearizable (see the package). So a read ends with a write
// to another key, on condition that its own key has not changed. After a conflict Get starts again.
func (c *client) Get(ctx context.Context, key string) (histories.Reply, error) {
	for {
		found, err := c.readOnce(ctx, key)
		if err != nil {
			return histories.Reply{}, err
		}
		if err = c.confirm(ctx, key, found); err == nil {
			return c.withoutOwnRevisions(found), nil
		}
		if apiErr := (*apiError)(nil); !errors.As(err, &apiErr) || !apiErr.conflict() {
			return histories.Reply{}, fmt.Errorf("confirm the read of %s: %w", key, err)
		}
	}
}

// confirm returns a conflict if the key has changed since it was read.
func (c *client) confirm(ctx context.Context, key string, found histories.Reply) error {
	b := c.system.buckets.of(key)
	confirmation := &nats.Msg{
		Subject: b.subject(turnKey), Header: nats.Header{revisionHeader: {strconv.FormatInt(found.Revision, 10)}},
	}
	if !c.rewrites() {
		confirmation.Header.Set(subjectHeader, b.subject(key))
	} else {
		confirmation.Subject = b.subject(key)
		if value, there := found.Value.Int(); there {
			confirmation.Data = strconv.AppendInt(nil, value, 10)
		}
	}
	_, err := c.publish(ctx, b, confirmation)
	return err
}

// rewrites reports whether a read must write the value that it found: before release 2.11 a condition always
// applies to the written subject. These releases also ignore the condition if an earlier header has a name
// with the same beginning. The oldest release of the run decides for all clients, because every replica
// evaluates the condition, not only the server to which a client is connected.
func (c *client) rewrites() bool { return c.system.hasOldRelease.Load() }

// expectRelease takes note of a release that some server runs, or will run. The harness asks every node before the
// workload begins, so the clients have seen the first release by then.
func (s *System) expectRelease(version string) {
	if beforeConditions.MatchString(version) {
		s.hasOldRelease.Store(true)
	}
}

// beforeConditions matches a version as a server reports it, and as its flag --version prints it.
var beforeConditions = lazy.Compile(`(^|\bv)2\.(\d|10)\.`)

// withoutOwnRevisions omits the revision of a read if reads create revisions: a value then has many.
func (c *client) withoutOwnRevisions(found histories.Reply) histories.Reply {
	if c.rewrites() {
		found.Revision = 0
	}
	return found
}

// readOnce reads a key from a server that considers itself the stream's leader.
func (c *client) readOnce(ctx context.Context, key string) (histories.Reply, error) {
	b := c.system.buckets.of(key)
	request, err := json.Marshal(map[string]string{"last_by_subj": b.subject(key)})
	if err != nil {
		return histories.Reply{}, histories.Definite(err)
	}
	var answer struct {
		Error   *apiError `json:"error"`
		Message struct {
			Sequence int64  `json:"seq"`
			Data     []byte `json:"data"`
		} `json:"message"`
	}
	if err := c.call(ctx, b, &nats.Msg{Subject: b.api(readRequest), Data: request}, &answer); err != nil {
		return histories.Reply{}, err
	}
	switch {
	case answer.Error != nil && answer.Error.Code == noMessage:
		return histories.Reply{Value: histories.Nil}, nil
	case answer.Error != nil:
		if answer.Error.Code == noStream {
			c.system.made.Delete(b)
		}
		return histories.Reply{}, histories.Definite(answer.Error)
	}
	return replyOf(answer.Message.Data, answer.Message.Sequence)
}

func replyOf(data []byte, revision int64) (histories.Reply, error) {
	if len(data) == 0 { // a read of a missing key writes this to an old server
		return histories.Reply{Revision: revision}, nil
	}
	value, err := payload.Decode(string(data))
	if err != nil {
		return histories.Reply{}, fmt.Errorf("the value is not a number: %w", err)
	}
	return histories.Reply{Value: histories.Int(value), Revision: revision}, nil
}

// GetStale reads a key from any replica: JetStream's direct get.
func (c *client) GetStale(ctx context.Context, key string) (histories.Reply, error) {
	b := c.system.buckets.of(key)
	answer, err := c.exchange(ctx, b, &nats.Msg{Subject: b.api(staleRequest) + "." + b.subject(key)})
	if err != nil {
		return histories.Reply{}, err
	}
	switch status := answer.Header.Get("Status"); status {
	case "404":
		return histories.Reply{Value: histories.Nil}, nil
	case "":
	default:
		return histories.Reply{}, histories.Definite(fmt.Errorf("JetStream status %s: %s", status,
			answer.Header.Get("Description")))
	}
	revision, err := strconv.ParseInt(answer.Header.Get("Nats-Sequence"), 10, 64)
	if err != nil {
		return histories.Reply{}, fmt.Errorf("direct get: %w", err)
	}
	found, err := replyOf(answer.Data, revision)
	return c.withoutOwnRevisions(found), err
}

// Put writes a key.
func (c *client) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	b := c.system.buckets.of(key)
	message := b.message(key, value)
	message.Data = []byte(payload.Encode(ctx, value))
	return c.publish(ctx, b, message)
}

func (b bucket) message(key string, value int64) *nats.Msg {
	return &nats.Msg{Subject: b.subject(key), Header: make(nats.Header), Data: strconv.AppendInt(nil, value, 10)}
}

// CompareAndSwap reads a key and, if the value is the expected one, replaces exactly this revision. A refusal
// of the replacement can be due to a pending write that never commits, so it says nothing about the value.
func (c *client) CompareAndSwap(ctx context.Context, key string, expected, replacement int64) (histories.Reply, error) {
	found, err := c.readOnce(ctx, key)
	if err == nil && !found.Value.Equal(histories.Int(expected)) {
		found, err = c.Get(ctx, key)
	}
	if err != nil {
		return histories.Reply{}, histories.Definite(fmt.Errorf("read before the compare-and-swap: %w", err))
	}
	if !found.Value.Equal(histories.Int(expected)) {
		return histories.Reply{}, &histories.Refusal{Found: found.Value, Said: true, Revision: found.Revision}
	}
	b := c.system.buckets.of(key)
	swap := b.message(key, replacement)
	swap.Header.Set(revisionHeader, strconv.FormatInt(found.Revision, 10))
	reply, err := c.publish(ctx, b, swap)
	// With several replicas, a former leader and the present one can both receive the request. The newer revision can
	// then be that of this swap or follow it, while its acknowledgement is delayed.
	if apiErr, refused := errors.AsType[*apiError](err); refused && apiErr.newer(found.Revision) && c.replicas == 1 {
		err = histories.Definite(err)
	}
	return reply, err
}

func (c *client) publish(ctx context.Context, b bucket, message *nats.Msg) (histories.Reply, error) {
	var answer struct {
		Error    *apiError `json:"error"`
		Sequence int64     `json:"seq"`
	}
	if err := c.call(ctx, b, message, &answer); err != nil {
		return histories.Reply{}, err
	}
	if answer.Error != nil {
		return histories.Reply{}, answer.Error
	}
	return histories.Reply{Revision: answer.Sequence}, nil
}

// Close closes the connection.
func (c *client) Close() error {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
	return nil
}

// call sends one request and decodes its JSON answer.
func (c *client) call(ctx context.Context, b bucket, request *nats.Msg, into any) error {
	answer, err := c.exchange(ctx, b, request)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(answer.Data, into); err != nil {
		return fmt.Errorf("%s: invalid answer: %w", request.Subject, err)
	}
	return nil
}

// exchange sends a request once, after it has made sure that there are a connection and a bucket.
func (c *client) exchange(ctx context.Context, b bucket, request *nats.Msg) (*nats.Msg, error) {
	if err := c.prepare(ctx, b); err != nil {
		return nil, histories.Definite(err)
	}
	answer, err := ask(ctx, c.conn, request)
	if errors.Is(err, nats.ErrNoResponders) {
		c.system.made.Delete(b)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", request.Subject, err)
	}
	return answer, nil
}

// ask sends a request. "No responders" means that no server received it, which is definite.
func ask(ctx context.Context, conn *nats.Conn, request *nats.Msg) (*nats.Msg, error) {
	answer, err := conn.RequestMsgWithContext(ctx, request)
	if errors.Is(err, nats.ErrNoResponders) {
		err = histories.Definite(err)
	}
	return answer, err
}

// connect opens a connection if there is none. The library must neither reconnect nor buffer messages.
func (c *client) connect() error {
	if c.conn != nil && c.conn.IsConnected() {
		return nil
	}
	_ = c.Close() // always nil
	conn, err := connect(c.address)
	if err != nil {
		return err
	}
	c.conn = conn
	c.system.expectRelease(conn.ConnectedServerVersion())
	return nil
}

func connect(address string, options ...nats.Option) (*nats.Conn, error) {
	conn, err := nats.Connect("nats://"+address, append(options, nats.NoReconnect(), nats.ReconnectBufSize(-1),
		nats.Timeout(dialLimit),
		nats.IgnoreDiscoveredServers(), nats.DontRandomize())...)
	if err != nil {
		return nil, fmt.Errorf("connect: %w", err)
	}
	return conn, nil
}

// Capabilities returns the capabilities of the client.
func (c *client) Capabilities() systems.ClientCapabilities {
	return systems.ClientCapabilities{Documented: documented.MatchString}
}

// documented matches the errors that JetStream and the client library list.
var documented = lazy.Compile(`JetStream (error|status) \d+: |nats: `)
