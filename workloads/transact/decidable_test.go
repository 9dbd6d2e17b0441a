package transact

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// isolation says which commits the reads of a simulated store see.
type isolation string

const (
	atCommit   isolation = "at the commit"
	onReplicas isolation = "on lagging replicas" // This applies only to transactions without a write.
	atStart    isolation = "at the start"        // The later one of two concurrent writers of a key fails.
	atEachRead isolation = "at each read"
)

// version is an element of a list or a value of a register, with the number of its commit.
type version struct {
	value  int64
	commit int
}

// request is a transaction that the store has received.
type request struct {
	invoke histories.Event
	seen   []int // For each step that it has taken, this is the number of commits until then.
}

// cluster simulates a correct store with concurrent clients. In every other period, half of the clients are cut off.
// Their transactions time out, and half of those take effect when the period ends.
type cluster struct {
	isolation isolation
	isList    bool
	random    *rand.Rand
	generator workloads.Generator
	versions  map[string][]version
	commits   int
	processes []int      // by thread
	running   []*request // by thread
	delayed   []*request
	events    []histories.Event
}

// period is the number of events for which a fault lasts, and for which the cluster then stays healthy.
const period = 1000

func (c *cluster) run(transactions int) []histories.Event {
	for len(c.events) < 2*transactions {
		isCut := len(c.events)/period%2 == 1
		if !isCut {
			for _, r := range c.delayed {
				c.commit(r)
			}
			c.delayed = nil
		}
		thread := c.random.IntN(len(c.running))
		c.step(thread, isCut && thread%2 == 0)
	}
	return c.events
}

func (c *cluster) step(thread int, isCutOff bool) {
	r := c.running[thread]
	if r == nil {
		op, _ := c.generator.Next(workloads.Moment{Thread: thread, Process: c.processes[thread]}).Op()
		invoke := c.record(histories.Event{Process: c.processes[thread], F: op.F, Value: op.Value})
		c.running[thread] = &request{invoke: invoke}
		return
	}
	if micros, _ := r.invoke.Value.Micros(); len(r.seen) < len(micros) {
		r.seen = append(r.seen, c.commits)
		return
	}
	done := r.invoke
	switch {
	case !isCutOff:
		done.Type, done.Value = c.commit(r)
	case c.random.IntN(10) > 0: // A timeout takes longer than an answer.
		return
	default:
		done.Type = histories.Info
		c.processes[thread] += len(c.processes)
		if c.random.IntN(2) == 0 {
			c.delayed = append(c.delayed, r)
		}
	}
	c.generator.Completed(histories.OperationOf(r.invoke, c.record(done)))
	c.running[thread] = nil
}

func (c *cluster) record(e histories.Event) histories.Event {
	e.Index = len(c.events)
	c.events = append(c.events, e)
	return e
}

// commit applies a transaction, and returns its outcome with the results of its reads.
func (c *cluster) commit(r *request) (histories.Type, histories.Value) {
	asked, _ := r.invoke.Value.Micros()
	isWrite := func(m histories.Micro) bool { return m.F != Read }
	conflicts := func(m histories.Micro) bool {
		versions := c.versions[m.Key]
		return isWrite(m) && len(versions) > 0 && versions[len(versions)-1].commit > r.seen[0]
	}
	snapshot := c.commits
	switch {
	case c.isolation == atStart && slices.ContainsFunc(asked, conflicts):
		return histories.Fail, r.invoke.Value
	case c.isolation == atStart:
		snapshot = r.seen[0]
	case c.isolation == onReplicas && !slices.ContainsFunc(asked, isWrite):
		snapshot -= c.random.IntN(50)
	}
	c.commits++
	done := slices.Clone(asked)
	for i, m := range asked {
		if value, _ := m.Value.Int(); isWrite(m) {
			c.versions[m.Key] = append(c.versions[m.Key], version{value, c.commits})
			continue
		}
		if c.isolation == atEachRead {
			snapshot = r.seen[i]
		}
		done[i].Value = c.read(m.Key, snapshot)
	}
	return histories.OK, histories.Micros(done...)
}

// read returns the value of a key after some commits, and after the writes of the current transaction.
func (c *cluster) read(key string, commits int) histories.Value {
	var values []int64
	for _, v := range c.versions[key] {
		if v.commit <= commits || v.commit == c.commits {
			values = append(values, v.value)
		}
	}
	switch {
	case c.isList:
		return histories.Ints(values...)
	case len(values) == 0:
		return histories.Nil
	}
	return histories.Int(values[len(values)-1])
}

// An incomplete check is unknown, so the workloads must not let a correct store produce a history that is too hard.
func TestTheHistoriesOfCorrectStoresAreDecided(t *testing.T) {
	promises := map[isolation][]consistency.Model{
		atCommit:   {"strict-serializable", "serializable", "causal", "read-uncommitted"},
		onReplicas: {"serializable", "snapshot-isolation", "prefix", "parallel-snapshot-isolation"},
		atStart:    {"strong-snapshot-isolation", "snapshot-isolation", "parallel-snapshot-isolation", "read-atomic"},
		atEachRead: {"strong-session-read-committed", "monotonic-atomic-view", "read-committed"},
	}
	for isolation, models := range promises {
		for _, newWorkload := range []func(rolling.Limits) (*Workload, error){NewLists, NewRegisters} {
			w, err := newWorkload(rolling.Limits{})
			if err != nil {
				t.Fatal(err)
			}
			events := simulate(w, isolation, 20, 4000)
			for _, model := range models {
				t.Run(fmt.Sprint(w.Name(), " ", isolation, " ", model), func(t *testing.T) {
					if err := w.Promise(model); err != nil {
						t.Fatal(err)
					}
					r := w.Checkers(checkers.Limits{})[0].Check(t.Context(), &checkers.Run{History: events})
					if r.Verdict != checkers.Valid || r.Incomplete {
						t.Errorf("%s: %s", r.Verdict, r.Summary)
					}
				})
			}
		}
	}
}

func simulate(w *Workload, isolation isolation, threads, transactions int) []histories.Event {
	c := &cluster{
		isolation: isolation, isList: w.write == Append, random: rand.New(rand.NewPCG(1, 2)),
		generator: w.NewGenerator(3, threads), versions: make(map[string][]version), running: make([]*request, threads),
	}
	for thread := range threads {
		c.processes = append(c.processes, thread)
	}
	return c.run(transactions)
}
