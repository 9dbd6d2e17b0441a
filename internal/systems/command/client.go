package command

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

// client is the client of one process, of one node. It sends each request at most once.
type client struct {
	spec     *Spec
	web      *web.Client
	dial     func(port string) string   // returns the address of a port of the node
	requests *atomic.Int64              // sent by all clients of the system
	nodeAt   func(leader string) string // returns the node that an answer names, or ""
	stream   *stream                    // of the last watch; nil: none is open

	// These are nil for a client that only builds the requests of calls, and applies their rules.
	system  *System
	cluster clusters.Cluster
	node    string
}

// staleClient is the client of a system whose file describes stale reads.
type staleClient struct{ *client }

func newClient(c *client) systems.KV {
	if c.spec.Client.GetStale != nil {
		return &staleClient{c}
	}
	return c
}

// Capabilities returns what the file describes.
func (c *client) Capabilities() systems.ClientCapabilities {
	documented := c.spec.documented()
	if documented == nil {
		return systems.ClientCapabilities{}
	}
	return systems.ClientCapabilities{Documented: func(text string) bool {
		text, isIndeterminate := strings.CutSuffix(text, afterEffect)
		return documented(text) || isIndeterminate && strings.Contains(text, "refused: ")
	}}
}

// Get reads a key.
func (c *client) Get(ctx context.Context, key string) (histories.Reply, error) {
	return c.perform(ctx, c.spec.Client.Get, operation{Key: key})
}

// GetStale reads a key with the file's request for stale reads.
func (s *staleClient) GetStale(ctx context.Context, key string) (histories.Reply, error) {
	return s.perform(ctx, s.spec.Client.GetStale, operation{Key: key})
}

// Put writes a key.
func (c *client) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	reply, err := c.perform(ctx, c.spec.Client.Put, operation{Key: key, Value: written(ctx, value)})
	reply.Value = histories.Nil
	return reply, err
}

// written returns a value as the templates get it: an integer, or text in a run with large values.
func written(ctx context.Context, value int64) any {
	if attached.To(ctx).ValueSize == 0 {
		return value
	}
	return payload.Encode(ctx, value)
}

// CompareAndSwap replaces a key's value if it is the expected one.
func (c *client) CompareAndSwap(ctx context.Context, key string, expected, replacement int64) (histories.Reply, error) {
	if c.spec.Client.CAS == nil {
		return histories.Reply{}, histories.Definite(fmt.Errorf("the file of %s has no cas request", c.spec.Name))
	}
	reply, err := c.perform(ctx, c.spec.Client.CAS,
		operation{Key: key, Value: written(ctx, replacement), Expected: written(ctx, expected)})
	reply.Value = histories.Nil
	return reply, err
}

// Close closes the connections.
func (c *client) Close() error {
	c.endStream()
	c.web.Close()
	return nil
}

// afterSteps waits until the node is ready, and makes the steps before the request of an operation. It then calls last
// with that request and its operation. view is the data of the templates, of which o is a part.
func (c *client) afterSteps(
	ctx context.Context, r *Request, view any, o operation, last func(*http.Request, operation) error,
) error {
	port, err := c.spec.portOf(o)
	if err != nil {
		return histories.InHarness(err)
	}
	if err := c.system.ready(ctx, c.cluster, c.node); err != nil {
		return err
	}
	in := invocation{node: c.node, view: view, about: o, port: port, web: c.web}
	if o.kept != nil {
		in.values = o.values
	}
	return c.system.afterSteps(ctx, c.cluster, r.Before, in, func(in invocation) error {
		request, err := c.newRequest(ctx, port, r, in.view)
		if err != nil {
			return err
		}
		return last(request, in.about)
	})
}

// newRequest returns the request for a port.
func (c *client) newRequest(ctx context.Context, port string, r *Request, view any) (*http.Request, error) {
	target, err := r.path.fill(view)
	if err != nil {
		return nil, histories.InHarness(err)
	}
	body, err := r.body.fill(view)
	if err != nil {
		return nil, histories.InHarness(err)
	}
	url := c.spec.scheme(port) + c.dial(port) + target
	method := r.Method
	if r.grpc != nil {
		method = http.MethodPost
	}
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, histories.InHarness(err)
	}
	if err := r.setHeaders(request, &c.spec.Client, view); err != nil {
		return nil, histories.InHarness(err)
	}
	return request, nil
}

// completed returns an operation with its number and its Raft group.
func (c *client) completed(o operation) (_ operation, err error) {
	if c.requests != nil {
		o.Request = c.requests.Add(1)
	}
	o.Group, err = c.spec.groupOf(o.firstKey())
	return o, err
}

// perform sends a request once, after the steps before it, and applies the answer rules.
func (c *client) perform(ctx context.Context, r *Request, o operation) (histories.Reply, error) {
	reply, _, err := c.exchange(ctx, r, o)
	return reply, err
}

// exchange is like perform, and also returns the answer.
func (c *client) exchange(
	ctx context.Context, r *Request, o operation,
) (reply histories.Reply, answer httpAnswer, err error) {
	o, err = c.completed(o)
	if err != nil {
		return reply, answer, histories.InHarness(err)
	}
	if r.isRepeatable {
		o.Request = attached.TakeID(ctx, o.Request)
	}
	err = c.afterSteps(ctx, r, o, o, func(request *http.Request, o operation) error {
		response, got, err := c.roundTrip(r, request)
		if err != nil {
			return err
		}
		answer = got
		answer.to = o
		reply, err = c.applyRules(r, response, answer)
		return err
	})
	r.showToWatcher(ctx, answers.Received{Node: c.node, IsStated: true, Err: err}, answer)
	return reply, answer, err
}

// applyRules returns the outcome according to the first matching rule.
func (c *client) applyRules(r *Request, response *http.Response, answer httpAnswer) (histories.Reply, error) {
	failure := func() answers.Error { return answers.Error{Text: quoteAnswer(response, answer.data)} }
	for i := range r.Answers {
		a := &r.Answers[i]
		if !a.matches(response.StatusCode, &answer) {
			continue
		}
		switch a.Means {
		case meansOK, meansNotFound:
			reply, err := a.reply(answer, r.returns)
			err = c.spec.withLine(err)
			if err != nil && !endsAfterHeader(response, answer) {
				err = answers.Unreadable{Err: err}
			}
			return reply, err
		case meansRefused:
			return histories.Reply{}, a.refusal(answer)
		case meansNotLeader:
			return histories.Reply{}, c.notLeader(a, response, answer)
		case meansFail:
			return histories.Reply{}, histories.Definite(failure())
		}
		return histories.Reply{}, failure()
	}
	// With these two the request was not executed, and must be sent unchanged to another address (RFC 9110,
	// 15.4).
	if code := response.StatusCode; code == http.StatusTemporaryRedirect || code == http.StatusPermanentRedirect {
		return histories.Reply{}, c.notLeader(new(Answer), response, answer)
	}
	unmatched := failure()
	unmatched.Unmatched = uint16(response.StatusCode)
	if response.StatusCode == answers.GRPCUnimplemented {
		return histories.Reply{}, fmt.Errorf("this port does not serve %s, so check the key ports: %w", r.Method, unmatched)
	}
	if to := response.Header.Get("Location"); to != "" {
		return histories.Reply{}, fmt.Errorf("no answer rule matches: %w (redirect to %s; if the node did not "+
			"execute the request, write a rule with %s, means: not-leader)", unmatched, to,
			answers.Condition(response.StatusCode))
	}
	return histories.Reply{}, fmt.Errorf("no answer rule matches: %w", unmatched)
}

// endsAfterHeader reports whether the connection was closed before any byte of a body whose length the header does not
// state. That is how the answer of a simple server looks if a fault kills it between its two writes.
func endsAfterHeader(response *http.Response, answer httpAnswer) bool {
	return len(answer.data) == 0 && web.EndsWithConnection(response)
}

// matches reports whether a rule applies to an answer, and stores the groups of its regular expression.
func (a *Answer) matches(status int, answer *httpAnswer) bool {
	if a.status != 0 && a.status != status {
		return false
	}
	if a.match != nil {
		if answer.groups = a.match.FindSubmatch(answer.data); answer.groups == nil {
			return false
		}
	}
	if a.If == "" {
		return true
	}
	view := conditionView{operation: answer.to, Answer: answer.decoded, Event: answer.event}
	if view.Answer == nil {
		view.Answer = decode(answer.data)
	}
	holds, _ := a.condition.holds(view, view.Answer) // many answers omit false fields
	return holds
}

// notLeader returns the error of a node that refused a request because it is not the leader.
func (c *client) notLeader(a *Answer, response *http.Response, answer httpAnswer) error {
	leader := response.Header.Get("Location")
	if a.leader.steps != nil {
		var err error
		leader, err = a.leader.find(answer)
		if err == nil || c.namesOtherNode(answer) {
			a.leader.note(answer, err == nil)
		}
	}
	return &histories.NotLeader{Leader: c.nodeAt(leader), Answer: quoteAnswer(response, answer.data)}
}

// excerpt returns the beginning of an answer, for errors. It hides secrets before it cuts, so that no part of one
// remains.
func excerpt(data []byte) string {
	const maxBytes = 200
	text := strings.TrimSpace(secrets.Hide(string(data)))
	if len(text) <= maxBytes {
		return text
	}
	return fmt.Sprintf("%s … (%d bytes cut)", strings.ToValidUTF8(text[:maxBytes], ""), len(text)-maxBytes)
}

// reply reads the value and the revision from an answer. An answer without them is an error, which makes the
// operation indeterminate.
func (a *Answer) reply(answer httpAnswer, returns result) (reply histories.Reply, err error) {
	if len(a.revision.steps) > 0 {
		answer = answer.decodeOnce()
	}
	if a.revision.steps != nil {
		if reply.Revision, err = a.revision.integer(answer); err != nil && !errors.Is(err, errAbsent) {
			return reply, fmt.Errorf("revision at %s: %w", a.Revision, err)
		}
		if a.Means == meansOK { // A key without a value need not have a revision.
			a.revision.note(answer, err == nil)
		}
	}
	if a.Means == meansNotFound || a.value.steps == nil || returns == lockToken {
		return reply, nil
	}
	reply.Value, err = a.value.value(answer, returns)
	if better := a.betterSelector(answer, err); better != "" {
		return histories.Reply{}, fmt.Errorf("%s: the selector %q finds no value, but the answer has the field %s, so try "+
			"\"value: %[3]s\": %[4]s", a.value.key, a.Value, better, excerpt(answer.data))
	}
	if errors.Is(err, errAbsent) {
		// With a misspelt selector and no error here, every read would return nothing and every write would
		// look lost.
		return histories.Reply{}, fmt.Errorf("%s: the selector %q finds nothing in the answer (the selector \"body\" takes "+
			"all of it), whose body is: %s", a.value.key, a.Value, excerpt(answer.data))
	}
	if err != nil {
		return histories.Reply{}, fmt.Errorf("value at %s: %w; for an answer without a value, write a rule with "+
			"means: not-found before this one: %s", a.Value, err, excerpt(answer.data))
	}
	return reply, nil
}

// betterSelector returns the field that probably has the value, if the selector of a rule has failed and does not name
// that field. Otherwise it returns "".
func (a *Answer) betterSelector(answer httpAnswer, failure error) string {
	if failure == nil {
		return ""
	}
	fields, _ := decode(answer.data).(map[string]any)
	for _, name := range []string{"value", "Value", "val", "data", "result"} {
		if _, has := fields[name]; has && !strings.HasPrefix(a.Value, name) {
			return name
		}
	}
	return ""
}

// refusal returns the result of a compare-and-swap that changed nothing, with the value that it found if the
// answer has it.
func (a *Answer) refusal(answer httpAnswer) *histories.Refusal {
	refusal := new(histories.Refusal)
	if a.value.steps == nil {
		return refusal
	}
	// null can also mean that the answer does not say it.
	reply, err := a.reply(answer, number)
	a.value.note(answer, err == nil)
	if err == nil && !reply.Value.IsNil() {
		refusal.Found, refusal.Said, refusal.Revision = reply.Value, true, reply.Revision
	}
	return refusal
}

// quoteAnswer returns the status of an answer and the beginning of its body. A server may omit the status text.
func quoteAnswer(response *http.Response, body []byte) string {
	return strings.TrimSpace(response.Status) + ": " + excerpt(body)
}
