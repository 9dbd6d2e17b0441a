package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
)

const (
	readyTimeout      = 5 * time.Second       // of one question
	readyRequestPause = 50 * time.Millisecond // after a node was not ready
	readyProcessPause = 200 * time.Millisecond
)

// errNotReady is why a request was not sent to a node.
var errNotReady = errors.New(answers.NotReady)

func (s *Spec) compileReady() error {
	if s.Ready == nil {
		return nil
	}
	return s.compileCall("ready", "ready", s.Ready, nil)
}

// readiness has, for each node, the latest question whether its present process is ready.
type readiness struct {
	mu     sync.Mutex // is never held while time passes
	latest map[string]*readyQuestion
}

// readyQuestion is one use of the call ready. All requests that wait for the node share it, so that they cause neither
// a flood of questions nor a question with too short a timeout.
type readyQuestion struct {
	answered chan struct{}
	err      error         // valid once answered is closed
	repeatAt time.Time     // likewise
	starts   startup.Meter // of the client programs that ask it
}

// starting forgets what the previous process of a node has answered.
func (r *readiness) starting(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.latest, node)
}

// question returns the question whose answer counts now, and whether the caller must ask it.
func (r *readiness) question(node string) (q *readyQuestion, isNew bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	q = r.latest[node]
	if q != nil && (!wait.Closed(q.answered) || q.err == nil || time.Now().Before(q.repeatAt)) {
		return q, false
	}
	if r.latest == nil {
		r.latest = make(map[string]*readyQuestion)
	}
	r.latest[node] = &readyQuestion{answered: make(chan struct{})}
	return r.latest[node], true
}

func (r *readiness) isLatest(node string, q *readyQuestion) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.latest[node] == q
}

// ready returns nil if a node has been ready since its last start, and asks it if that is not known. Everything that is
// sent to a node calls it first. Its error is [histories.ErrNotSent].
func (s *System) ready(ctx context.Context, c clusters.Cluster, node string) error {
	if !s.spec.waitsForNodes() {
		return nil
	}
	q, isNew := s.readiness.question(node)
	if isNew {
		go s.askReady(c, node, q) // each of its calls has a timeout
	}
	if q.starts.IsActive() {
		end := startup.Begin(ctx)
		defer end()
	}
	var why error
	select {
	case <-q.answered:
		why = q.err
	case <-ctx.Done():
		if q.starts.IsActive() {
			return fmt.Errorf("%w: %w", histories.ErrNotSent, startup.ErrUnfinished)
		}
		why = ctx.Err()
	}
	if why == nil && !s.readiness.isLatest(node, q) {
		why = errors.New("it is started again")
	}
	if why != nil { // only its text, because the outcome of the question is not that of the request
		return fmt.Errorf("%w: %w: %s", histories.ErrNotSent, errNotReady, why.Error())
	}
	return nil
}

func (s *System) askReady(c clusters.Cluster, node string, q *readyQuestion) {
	q.err = s.makeReady(startup.Observe(context.Background(), q.starts.Begin), c, node)
	pause := readyRequestPause
	if s.spec.Ready == nil || s.spec.Ready.Method == "" {
		pause = readyProcessPause
	}
	q.repeatAt = time.Now().Add(pause)
	close(q.answered)
}

// readyAt returns [System.ready] for the clients of one node.
func (s *System) readyAt(c clusters.Cluster, node string) func(context.Context) error {
	return func(ctx context.Context) error { return s.ready(ctx, c, node) }
}

// ownErrors are the words in which Capsize itself reports an ordinary outcome of an operation.
var ownErrors = []error{errNotReady, errOldToken, declared.ErrNotKept}

// documented returns the capability Documented of clients. The file need not list [ownErrors].
func (s *Spec) documented() func(text string) bool {
	if s.expected == nil {
		return nil
	}
	return func(text string) bool {
		isOwn := func(err error) bool { return strings.Contains(text, err.Error()) }
		return s.expected.MatchString(text) || slices.ContainsFunc(ownErrors, isOwn)
	}
}
