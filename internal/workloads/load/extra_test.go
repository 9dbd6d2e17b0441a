package load

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// A fault hits n1 at faultAt, and n2 leads from electedAt on.
const faultAt, electedAt, steppedDownAt = time.Second, 1400 * time.Millisecond, 2200 * time.Millisecond

// toy is a store whose followers forward to the leader. A request that has gone to a lost leader gets no answer.
type toy struct {
	staleReads bool // a bug: n1 answers reads until it steps down
	losesPower bool // the fault is a power failure of all nodes, which refuse requests until the election
	losesWrite bool // a bug: that power failure loses the last write
	blind      bool // nothing reveals the leader

	clock   clock.Clock
	crashes atomic.Int64
	mu      sync.Mutex
	values  map[string]histories.Value
	old     map[string]histories.Value // the values that were overwritten after the fault
	undo    func()                     // the last write
}

func (*toy) Ready(context.Context, string) error { return nil }
func (*toy) Close() error                        { return nil }

func (s *toy) leader() string {
	switch {
	case s.blind:
		return ""
	case s.clock.Now() < electedAt:
		return "n1"
	}
	return "n2"
}

type toyClient struct {
	*toy
	node string
}

func (c toyClient) Perform(ctx context.Context, op workloads.Op) (answer clientloop.Answer) {
	time.Sleep(time.Millisecond)
	answer.Node = c.node
	now := c.clock.Now()
	isCutOff := now >= faultAt && (now < electedAt || c.node == "n1" && !c.losesPower && now < steppedDownAt)
	isStale := isCutOff && c.staleReads && c.node == "n1" && op.F == register.Read
	switch {
	case isCutOff && c.losesPower:
		answer.Err = histories.ErrNotSent
	case isCutOff && !isStale:
		<-ctx.Done()
		answer.Err = ctx.Err()
	default:
		answer.Reply.Value = c.apply(op, isStale)
	}
	return answer
}

func (s *toy) apply(op workloads.Op, isStale bool) histories.Value {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.values[op.Key]
	old, changed := s.old[op.Key]
	if op.F == register.Read {
		if isStale && changed {
			return old
		}
		return before
	}
	if s.clock.Now() >= faultAt && !changed {
		s.old[op.Key] = before
	}
	s.values[op.Key] = op.Value
	s.undo = func() { s.values[op.Key] = before }
	return histories.Value{}
}

func (s *toy) cutPower() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.crashes.Add(1)
	if s.losesWrite {
		s.undo()
	}
}

// test returns the history of a run, and whether that is linearizable.
func (s *toy) test(t *testing.T, seed uint64, extra bool) (events []histories.Event, isValid bool) {
	t.Helper()
	workload, err := register.New(register.Options{Keys: 2, Reads: 1, Writes: 3})
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		s.clock = clock.Goroutines{Origin: time.Now()}
		s.values = make(map[string]histories.Value)
		s.old = make(map[string]histories.Value)
		var recording sync.Mutex
		pace := &plans.Plan{Seed: seed, Rate: 200, TimeLimit: 4 * time.Second}
		loop := &clientloop.Loop{
			Generator: Paced(pace, workload.NewGenerator(seed, 4)), Nodes: []string{"n1", "n2", "n3"}, Threads: 4,
			Clock: s.clock, OpTimeout: 2 * time.Second, Backoff: clientloop.DefaultBackoff,
			Open: func(home string, _ bool) clientloop.Client { return toyClient{s, home} },
			Record: func(e histories.Event) histories.Event {
				recording.Lock()
				defer recording.Unlock()
				e.Index = len(events)
				e.Time = s.clock.Now()
				events = append(events, e)
				return e
			},
		}
		if extra {
			c := ExtraClients{Nodes: loop.Nodes, Clients: 4, OpTimeout: loop.OpTimeout, Leader: s.leader, Crashes: s.crashes.Load}
			loop.Threads = c.Threads()
			loop.Generator = c.Beside(loop.Generator)
		}
		if s.losesPower {
			time.AfterFunc(faultAt+time.Millisecond, s.cutPower)
		}
		ctx, cancel := context.WithTimeout(t.Context(), pace.LatestEnd())
		defer cancel()
		if _, err := loop.Start(ctx).Await(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := loop.StartReads(t.Context(), loop.FinalReads()).Await(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
	if err := histories.Validate(events); err != nil {
		t.Fatal(err)
	}
	checker := &linearizability.Checker{Object: linearizability.Register}
	return events, checker.Check(t.Context(), &checkers.Run{History: events}).Verdict == checkers.Valid
}

func TestExtraClientsSeeWhatOrdinaryOnesMiss(t *testing.T) {
	const seeds = 6
	for name, c := range map[string]struct {
		store    func() *toy
		isBroken bool
	}{
		"a correct election":            {func() *toy { return new(toy) }, false},
		"a harmless power failure":      {func() *toy { return &toy{losesPower: true} }, false},
		"a deposed leader reads":        {func() *toy { return &toy{staleReads: true} }, true},
		"an unknown leader does":        {func() *toy { return &toy{staleReads: true, blind: true} }, true},
		"a power failure loses a write": {func() *toy { return &toy{losesPower: true, losesWrite: true} }, true},
	} {
		missed := 0
		for seed := range uint64(seeds) {
			if _, isValid := c.store().test(t, seed, true); isValid == c.isBroken {
				t.Errorf("%s, seed %d: valid: %t", name, seed, isValid)
			}
			if _, isValid := c.store().test(t, seed, false); isValid {
				missed++
			}
		}
		if 2*missed < seeds {
			t.Errorf("%s: the ordinary clients were enough in %d of %d runs", name, seeds-missed, seeds)
		}
	}
}

func TestExtraClientsWriteFewKeysAndEachOnce(t *testing.T) {
	events, _ := new(toy).test(t, 1, true)
	var written, calm, final []string
	for _, op := range histories.Operations(events) {
		switch {
		case len(op.Key) < len("k1000000001"):
		case op.Final:
			final = append(final, op.Key)
		case op.F == register.Write && slices.Contains(written, op.Key):
			t.Fatalf("%s is written twice", op.Key)
		case op.F == register.Write:
			written = append(written, op.Key)
			if op.Call < faultAt {
				calm = append(calm, op.Key)
			}
		}
	}
	if len(calm) == 0 || len(calm) > 3 || !slices.Contains(final, calm[len(calm)-1]) {
		t.Errorf("written before the fault: %s; read at the end: %s", calm, final)
	}
}
