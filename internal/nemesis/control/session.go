package control

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
)

const (
	maxReply      = 1 << 20 // bytes
	requestsQueue = 64      // requests that wait to be written; further callers block
	requestLimit  = 5 * time.Second
	leaveLimit    = 25 * time.Second // for an agent to exit: it heals for 20 s at most
)

// LostError reports that the agent of a node, or a part of it, was lost: what happens on that node afterwards is no
// evidence against the system.
type LostError struct {
	What    string    // "the agent", or a part of it, such as "the disk layer of db"
	Worked  time.Time // when it is last known to have worked; zero: not known
	Answers bool      // the agent still answers
	Err     error     // the cause
}

func (e *LostError) Error() string { return fmt.Sprintf("%s was lost: %v", e.What, e.Err) }
func (e *LostError) Unwrap() error { return e.Err }

// ErrFutile matches the error of a fault that cannot take effect on a node as it is set up, whatever other faults are
// active. For example, the node ignores the signal, or runs as a user whom the agent cannot reach.
var ErrFutile = errors.New("the fault cannot take effect on this node")

type futileError struct{ error }

func (futileError) Is(target error) bool { return target == ErrFutile }

// ErrStillRuns matches the error for a process that has got the request to stop, and has not exited in time.
var ErrStillRuns = errors.New("the process has not exited")

type stillRunsError struct{ error }

func (stillRunsError) Is(target error) bool { return target == ErrStillRuns }

// session is the controller's side of one agent.
type session struct {
	node      string
	stream    io.ReadWriteCloser
	mechanism string // how the agent makes partitions, or "none: why"

	requests chan []byte
	done     chan struct{} // closed when the agent is lost or has exited
	work     sync.WaitGroup

	mu       sync.Mutex // guards what is below
	lastID   uint64
	waiting  map[uint64]chan agent.Reply
	err      error     // why the session has ended
	leaving  bool      // the agent was asked to exit: its end is no loss
	reported bool      // its loss was reported
	worked   time.Time // when the last ping was sent that was answered
}

func newSession(node string, stream io.ReadWriteCloser) *session {
	return &session{
		node: node, stream: stream, requests: make(chan []byte, requestsQueue),
		done: make(chan struct{}), waiting: make(map[uint64]chan agent.Reply),
	}
}

// begin starts the session's goroutines, which end with it.
func (s *session) begin(exited func(agent.Exited), lost func(*LostError)) {
	s.work.Go(func() { s.write(lost) })
	s.work.Go(func() { s.read(exited, lost) })
}

func (s *session) write(lost func(*LostError)) {
	for {
		select {
		case line := <-s.requests:
			if _, err := s.stream.Write(line); err != nil {
				s.end(fmt.Errorf("write to it: %w", err), lost)
				return
			}
		case <-s.done:
			return
		}
	}
}

func (s *session) read(exited func(agent.Exited), lost func(*LostError)) {
	scanner := bufio.NewScanner(s.stream)
	scanner.Buffer(nil, maxReply)
	for scanner.Scan() {
		if err := s.dispatch(scanner.Bytes(), exited, lost); err != nil {
			s.end(err, lost)
			return
		}
	}
	if err := scanner.Err(); err != nil {
		s.end(fmt.Errorf("read from it: %w", err), lost)
		return
	}
	s.end(errors.New("its session has ended"), lost)
}

// dispatch passes a reply to its caller. It drops the reply if the caller no longer waits.
func (s *session) dispatch(line []byte, exited func(agent.Exited), lost func(*LostError)) error {
	var reply agent.Reply
	if err := json.Unmarshal(line, &reply); err != nil {
		return fmt.Errorf("it printed %.100q, which is no reply of an agent: if you have set --agent-binary, omit it or "+
			"name a build of cmd/agent, and otherwise let no login script of the host print anything", line)
	}
	if reply.Exited != nil {
		exited(*reply.Exited)
		return nil
	}
	if part := reply.Lost; part != nil {
		if part.What == agent.Itself {
			return fmt.Errorf("it exited: %s", part.Why)
		}
		s.mu.Lock()
		worked := s.worked.Add(-max(0, part.Ago)) // the notice came after the answer to the last ping
		s.mu.Unlock()
		lost(&LostError{What: part.What, Worked: worked, Answers: true, Err: errors.New(part.Why)})
		return nil
	}
	if reply.ID == 0 {
		return fmt.Errorf("it did not understand a request: %s", reply.Error)
	}
	s.mu.Lock()
	waiter := s.waiting[reply.ID]
	delete(s.waiting, reply.ID)
	s.mu.Unlock()
	if waiter != nil {
		waiter <- reply // the channel has room for one
	}
	return nil
}

// end ends the session, once. That is a loss unless the agent was asked to exit.
func (s *session) end(err error, lost func(*LostError)) {
	s.mu.Lock()
	if s.err != nil {
		s.mu.Unlock()
		return
	}
	s.err = err
	leaving := s.leaving
	close(s.done)
	s.mu.Unlock()
	if !leaving {
		s.reportLoss(err, lost)
	}
	_ = s.stream.Close() // wakes the other goroutines; it may wait for the agent, so it comes last
}

// reportLoss reports once that the agent is lost.
func (s *session) reportLoss(err error, lost func(*LostError)) {
	s.mu.Lock()
	reported, worked := s.reported, s.worked
	s.reported = true
	s.mu.Unlock()
	if !reported {
		lost(&LostError{What: agent.Itself, Worked: worked, Err: err})
	}
}

// ping renews the lease, and detects an agent that does not answer. An agent that is about to exit answers no pings.
func (s *session) ping(every, lease time.Duration, lost func(*LostError)) {
	s.work.Go(func() {
		ticker := time.NewTicker(every)
		defer ticker.Stop()
		for {
			select {
			case <-s.done:
				return
			case <-ticker.C:
			}
			if s.isLeaving() {
				return
			}
			sent := time.Now()
			ctx, cancel := context.WithTimeout(context.Background(), lease)
			_, err := call(ctx, s, agent.Ping{})
			cancel()
			if errors.Is(err, context.DeadlineExceeded) && !s.isLeaving() {
				s.end(fmt.Errorf("it did not answer for %s", lease), lost)
			} else if err == nil {
				s.answered(sent)
			}
		}
	})
}

func (s *session) isLeaving() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.leaving
}

// isBroken reports whether the loss of the agent was reported.
func (s *session) isBroken() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reported
}

// answered records that the agent still worked when a request was sent.
func (s *session) answered(sent time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.worked = sent
}

// call sends a request and waits for its answer.
func call[A any](ctx context.Context, s *session, r agent.Request[A]) (answer A, err error) {
	reply, err := s.exchange(ctx, r)
	if err == nil {
		err = s.check(reply)
	}
	if err == nil {
		if err = json.Unmarshal(reply.Answer, &answer); err != nil {
			err = fmt.Errorf("agent on %s: invalid answer to %T: %w", s.node, r, err)
		}
	}
	if err != nil && !reply.Gone {
		err = AgentError{err}
	}
	return answer, err
}

// check returns the error of a reply.
func (s *session) check(reply agent.Reply) error {
	switch {
	case reply.Gone:
		return fmt.Errorf("%s: %s (%w)", s.node, reply.Error, faultspec.ErrEnded)
	case reply.Futile:
		return futileError{fmt.Errorf("%s: %s", s.node, reply.Error)}
	case reply.StillRuns:
		return stillRunsError{fmt.Errorf("%s: %s", s.node, reply.Error)}
	case reply.Error != "":
		return fmt.Errorf("%s: %s", s.node, reply.Error)
	}
	return nil
}

// exchange sends a request and waits for its reply. An error means that there is none.
func (s *session) exchange(ctx context.Context, message any) (reply agent.Reply, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("agent on %s: %w", s.node, err)
		}
	}()
	waiter := make(chan agent.Reply, 1)
	s.mu.Lock()
	if s.err != nil {
		defer s.mu.Unlock()
		return reply, s.err
	}
	s.lastID++
	id := s.lastID
	s.waiting[id] = waiter
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		delete(s.waiting, id)
		s.mu.Unlock()
	}()
	line, err := agent.EncodeRequest(id, message)
	if err != nil {
		return reply, err
	}
	select {
	case s.requests <- line:
	case <-s.done:
		return reply, s.failure()
	case <-ctx.Done():
		return reply, fmt.Errorf("no answer: %w", ctx.Err())
	}
	select {
	case reply := <-waiter:
		return reply, nil
	case <-ctx.Done():
		return reply, fmt.Errorf("no answer: %w", ctx.Err())
	case <-s.done:
		select {
		case reply := <-waiter: // the last reply
			return reply, nil
		default:
			return reply, s.failure()
		}
	}
}

func (s *session) failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// bye asks the agent to heal everything, stop its processes and exit, and waits until it has. An agent that does not
// answer is lost.
func (s *session) bye(ctx context.Context, lost func(*LostError)) error {
	s.mu.Lock()
	over := s.err != nil
	s.leaving = true
	s.mu.Unlock()
	if over {
		return nil // its loss was reported
	}
	ctx, cancel := context.WithTimeout(ctx, leaveLimit)
	defer cancel()
	reply, err := s.exchange(ctx, agent.Bye{Stop: true})
	if err != nil {
		s.reportLoss(err, lost)
		return nil
	}
	if err = s.check(reply); err == nil {
		select {
		case <-s.done:
		case <-ctx.Done():
			err = fmt.Errorf("agent on %s: it does not exit: %w", s.node, ctx.Err())
		}
	}
	return err
}

// abandon closes the session: the agent reads the end of its input, and heals. It returns when the session's goroutines
// have ended, or when ctx ends.
func (s *session) abandon(ctx context.Context) error {
	s.mu.Lock()
	s.leaving = true
	s.mu.Unlock()
	over := make(chan struct{})
	go func() {
		defer close(over)
		s.end(errors.New("the session was closed"), nil)
		s.work.Wait()
	}()
	select {
	case <-over:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("agent on %s: its session does not end: %w", s.node, ctx.Err())
	}
}

// AgentError reports that an agent has rejected a request, or has not answered.
type AgentError struct{ error }

func (e AgentError) Unwrap() error { return e.error }

// OfHarness marks the error as one for which the system under test is not to blame.
func (AgentError) OfHarness() {}
