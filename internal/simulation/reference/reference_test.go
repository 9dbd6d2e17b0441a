package reference

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/checkers/consensus"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	_ "github.com/capsize-raft/capsize/nemesis" // registers the faults
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/replica"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/bank"
	"github.com/capsize-raft/capsize/workloads/collections"
	"github.com/capsize-raft/capsize/workloads/example"
	"github.com/capsize-raft/capsize/workloads/generators"
	"github.com/capsize-raft/capsize/workloads/locks"
	"github.com/capsize-raft/capsize/workloads/queue"
	"github.com/capsize-raft/capsize/workloads/ranges"
	"github.com/capsize-raft/capsize/workloads/register"
	"github.com/capsize-raft/capsize/workloads/rolling"
	"github.com/capsize-raft/capsize/workloads/transact"
)

// optionsFor returns the options of a simulation with random faults of all kinds.
func optionsFor(seed uint64, workload workloads.Workload, lasts time.Duration) Options {
	o := Options{
		Seed: seed, Nodes: []string{"n1", "n2", "n3", "n4", "n5"}, Workload: workload, Clients: 10,
		Generator: generators.Stagger(10*time.Millisecond, workload.NewGenerator(seed, 10)),
		TimeLimit: lasts, OpTimeout: 2 * time.Second, RecoveryLimit: 10 * time.Second,
	}
	random := []schedule.RandomSteps{
		{From: []string{schedule.AllGroups}, Interval: 2 * time.Second, Overlap: 2},
		{From: []string{"membership"}, Interval: 2 * time.Second},
	}
	o.Schedule = schedule.Schedule{Seed: seed, OutageLimit: 10 * time.Second, Random: random}.
		Expand(schedule.Circumstances{Nodes: o.Nodes, TimeLimit: lasts, Works: Works})
	return o
}

func made[W workloads.Workload](t testing.TB) func(W, error) workloads.Workload {
	return func(w W, err error) workloads.Workload {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return w
	}
}

func registers(t testing.TB, name string) workloads.Workload {
	t.Helper()
	return made[*register.Workload](t)(register.New(register.OptionsOf(name, 0, 0, nil)))
}

// judge returns the first violation of a simulation; "" if there is none.
func judge(t testing.TB, o *Options, r *Result) string {
	t.Helper()
	if r.Broken != "" {
		return r.Broken
	}
	if len(r.Invariants.Violations) > 0 {
		v := r.Invariants.Violations[0]
		return fmt.Sprintf("%s, %s: %s", v.Invariant, v.Name, v.Explanation)
	}
	run := &checkers.Run{Nodes: o.Nodes, History: r.Events}
	all := append(o.Workload.Checkers(checkers.Limits{Timeout: time.Minute}),
		&consensus.Agreement{Promised: true}, &processes.Exits{}, &service.Liveness{Bound: o.RecoveryLimit})
	for _, result := range judging.JudgeAll(t.Context(), run, all) {
		if result.EffectiveVerdict() != checkers.Valid {
			return fmt.Sprintf("%s: %s: %s", result.Checker, result.Verdict, result.Summary)
		}
	}
	return ""
}

func TestACorrectNodeSurvivesEveryFault(t *testing.T) {
	testenv.Slow(t)
	effective, tested := make(map[string]int), make(map[invariants.Invariant]uint64)
	for seed := range uint64(12) {
		o := optionsFor(seed, registers(t, register.Usual), 20*time.Second)
		r := Run(t.Context(), o)
		if wrong := judge(t, &o, &r); wrong != "" {
			t.Fatalf("seed %d: %s", seed, wrong)
		}
		for _, e := range r.Events {
			if e.Fault != nil && e.Fault.Phase == histories.TookEffect {
				effective[e.Fault.Name]++
			}
		}
		for invariant, times := range r.Invariants.Checks {
			tested[invariant] += times
		}
	}
	for _, fault := range []string{"partition", "packet", "pause", "kill", "power-failure", "clock", "disk", "transfer",
		"remove", "replace", "demote", "churn"} {
		if effective[fault] == 0 {
			t.Errorf("no %s took effect: %v", fault, effective)
		}
	}
	for _, invariant := range invariants.All() {
		if tested[invariant] == 0 {
			t.Errorf("%s, %s, was not tested", invariant, invariant.Name())
		}
	}
}

func TestSeveralGroupsSurviveEveryFault(t *testing.T) {
	testenv.Slow(t)
	const count = 4
	groups := Groups{Count: count, Main: "0", Keys: make(map[string]string)}
	groupOf := func(key string) string { return fmt.Sprint(kv.GroupOf(key, count)) }
	groups.Of = func(op workloads.Op) string { return groupOf(op.Key) }
	for i := 0; len(groups.Keys) < count; i++ {
		groups.Keys[groupOf(fmt.Sprint("last", i))] = fmt.Sprint("last", i)
	}
	run := func(seed uint64) (Options, Result) {
		o := optionsFor(seed, registers(t, register.Usual), 10*time.Second)
		random := []schedule.RandomSteps{{From: []string{schedule.AllGroups}, Interval: time.Second, Overlap: 2}}
		o.Groups, o.Schedule = groups, schedule.Schedule{Seed: seed, OutageLimit: 10 * time.Second, Random: random}.
			Expand(schedule.Circumstances{Nodes: o.Nodes, TimeLimit: o.TimeLimit, Works: groups.Works})
		return o, Run(t.Context(), o)
	}
	for seed := range uint64(4) {
		o, r := run(seed)
		if wrong := judge(t, &o, &r); wrong != "" {
			t.Fatalf("seed %d: %s", seed, wrong)
		}
		written := 0
		for _, e := range r.Events {
			if e.F == histories.Probed && e.Group != "" && e.Error == "" {
				written++
			}
		}
		if written != count {
			t.Errorf("seed %d: %d groups accepted the last write, want %d", seed, written, count)
		}
		if seed == 0 {
			if _, again := run(seed); !reflect.DeepEqual(r.Events, again.Events) {
				t.Error("two simulations with the same seed differ")
			}
		}
	}
}

func TestTheNodesHaveALeaderWhenTheClientsStart(t *testing.T) {
	c := newCluster(optionsFor(1, registers(t, register.Usual), 10*time.Second))
	defer c.stop()
	c.runUntil(-1, func() bool { return false })
	if !slices.ContainsFunc(c.hosts, func(h *host) bool { return h.process.replica.Status().Role == raft.Leader }) {
		t.Errorf("no node leads at %s", c.now)
	}
}

func TestAPanicOfANodeIsAnExit(t *testing.T) {
	o := optionsFor(1, registers(t, register.Usual), 10*time.Second)
	c := newCluster(o)
	defer c.stop()
	c.runUntil(time.Second, func() bool { return false })
	c.hosts[0].process.input(func() error { panic("index out of range") })
	c.runUntil(2*time.Second, func() bool { return false })
	exits := (&processes.Exits{NoSetup: true}).Check(t.Context(), &checkers.Run{Nodes: o.Nodes, History: c.history.Events()})
	if exits.Verdict != checkers.Invalid || !strings.Contains(exits.Summary, "panic: index out of range") {
		t.Errorf("%s: %s", exits.Verdict, exits.Summary)
	}
}

func TestARequestWithoutAnswerEndsTheSimulation(t *testing.T) {
	for _, answered := range []bool{true, false} {
		o := optionsFor(1, registers(t, register.Usual), 10*time.Second)
		o.Schedule = schedule.Schedule{}
		c := newCluster(o)
		p := c.hosts[0].process
		p.input(func() error {
			p.request(replica.Request{Kind: replica.ReadStale, Ticks: 4}, func(replica.Reply, error) {})
			if !answered {
				p.waiting[0] = request{due: 4}
			}
			return nil
		})
		c.runUntil(2*time.Second, func() bool { return false })
		c.stop()
		if (c.broken == "") != answered {
			t.Errorf("answered %v: %q", answered, c.broken)
		}
	}
}

func TestEveryWorkloadRuns(t *testing.T) {
	testenv.Slow(t)
	limits := rolling.Limits{}
	for _, workload := range []workloads.Workload{
		registers(t, register.StaleReads), example.Workload{},
		made[*collections.Workload](t)(collections.NewLists(collections.Options{})),
		made[*collections.Workload](t)(collections.NewSets(collections.Options{})),
		made[*collections.Workload](t)(collections.NewCounters(collections.Options{})),
		made[*queue.Workload](t)(queue.New(limits)),
		made[*locks.Workload](t)(locks.New(locks.Options{})),
		made[*bank.Workload](t)(bank.New(limits)),
		made[*ranges.Workload](t)(ranges.New(limits)),
		made[*ranges.Workload](t)(ranges.NewWatch(rolling.Limits{Ops: 1000, Unknown: 100}, []string{"n1", "n2", "n3",
			"n4", "n5"})),
		made[*transact.Workload](t)(transact.NewLists(limits)),
		made[*transact.Workload](t)(transact.NewRegisters(limits)),
	} {
		t.Run(workload.Name(), func(t *testing.T) {
			o := optionsFor(1, workload, 10*time.Second)
			r := Run(t.Context(), o)
			if wrong := judge(t, &o, &r); wrong != "" {
				t.Error(wrong)
			}
			answered := 0
			for _, e := range r.Events {
				if e.Type == histories.OK {
					answered++
				}
			}
			if answered < 10 {
				t.Errorf("%d operations succeeded", answered)
			}
		})
	}
}

func TestMembersLeaveAndJoinAgain(t *testing.T) {
	const second = time.Second
	o := optionsFor(1, registers(t, register.Usual), 60*second)
	o.Schedule = schedule.Schedule{Seed: 1, Steps: []schedule.Step{
		{At: second, Duration: 4 * second, Fault: "remove", Target: "n2"},
		{At: 3 * second, Duration: second, Fault: "add", Target: "removed", Params: map[string]string{"as": "learner"}},
		{At: 10 * second, Duration: 8 * second, Fault: "demote", Target: "n3"},
		{At: 14 * second, Duration: second, Fault: "promote", Target: "learner"},
		{At: 26 * second, Duration: second, Fault: "replace", Target: "leader"},
		{At: 36 * second, Duration: second, Fault: "churn", Target: "n4"},
		{At: 50 * second, Duration: 20 * second, Fault: "kill", Target: "n1,n2,n3"},
		{At: 51 * second, Duration: second, Fault: "remove", Target: "n5"}, // no majority can remove it
	}}
	r := Run(t.Context(), o)
	phases, removed := make(map[string]int), ""
	for _, e := range r.Events {
		if e.Fault != nil {
			phases[fmt.Sprintf("%d %s", e.Fault.ID, e.Fault.Phase)]++
		}
		if e.Fault != nil && e.Fault.ID == 1 && e.Fault.Phase == histories.TookEffect {
			removed = strings.Join(e.Fault.Proof, "")
		}
	}
	for id := range 7 {
		if phases[fmt.Sprint(id+1, " landed")] != 1 || phases[fmt.Sprint(id+1, " healed")] != 1 {
			t.Errorf("step %d: %v", id+1, phases)
		}
	}
	if phases["8 missed"] != 1 || phases["8 landed"]+phases["8 stuck"] > 0 {
		t.Errorf("a member is removed without a majority: %v", phases)
	}
	if want := "n2 is no member: the leader lists n1#1 voter, n3#3 voter, n4#4 voter, n5#5 voter"; removed != want {
		t.Errorf("evidence %q, want %q", removed, want)
	}
	if wrong := judge(t, &o, &r); wrong != "" {
		t.Error(wrong)
	}
	if e := r.Events[len(r.Events)-1]; e.F != histories.Probed || e.Error != "" {
		t.Errorf("the last event is %+v, want an accepted write", e)
	}
	at := slices.IndexFunc(r.Events, func(e histories.Event) bool { return e.State != nil })
	if last := r.Events[at+len(o.Nodes)-1].State; strings.Count(last.Parts["members"], "voter") != 5 {
		t.Errorf("members at the end: %v", last)
	}
}

func TestAViolationIsFound(t *testing.T) {
	steps := func(steps ...schedule.Step) schedule.Schedule { return schedule.Schedule{Seed: 1, Steps: steps} }
	const second = time.Second
	for name, c := range map[string]struct {
		workload string
		faults   schedule.Schedule
		want     string
	}{
		"reads from a follower behind a partition": {
			register.LocalReads, steps(schedule.Step{At: second, Duration: 5 * second, Fault: "partition",
				Target: "n2"}), "linearizability: invalid",
		},
		"disks that lose what they had synced": {
			register.Usual, steps(
				schedule.Step{At: 2 * second, Duration: second, Fault: "disk", Target: schedule.Leader,
					Params: map[string]string{"kind": "fsyncgate"}},
				schedule.Step{At: 4 * second, Duration: second, Fault: "power-failure", Target: "all",
					Params: map[string]string{"lost": "all"}},
			), "corrupt log",
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := optionsFor(1, registers(t, c.workload), 10*second)
			o.Schedule = c.faults
			r := Run(t.Context(), o)
			if wrong := judge(t, &o, &r); !strings.Contains(wrong, c.want) {
				t.Errorf("found %q, want %q", wrong, c.want)
			}
		})
	}
}

func TestAStepBeginsAtAnEvent(t *testing.T) {
	for name, trigger := range map[string]schedule.Trigger{"state": {State: schedule.Elected},
		"trace": {Trace: "Leader"}, "acknowledgement": {State: schedule.Acknowledged}} {
		o := optionsFor(1, registers(t, register.Usual), 20*time.Second)
		o.Schedule = schedule.Schedule{Steps: []schedule.Step{
			{At: time.Second, Duration: 5 * time.Second, Fault: "kill", Target: schedule.Leader},
			{At: time.Second, Duration: 3 * time.Second, Fault: "pause", Target: "origin", When: &trigger},
		}}
		var phases []string
		for _, e := range Run(t.Context(), o).Events {
			if e.Fault != nil && (e.Fault.Phase == histories.TookEffect || e.Fault.Phase == histories.Missed) {
				phases = append(phases, fmt.Sprint(e.Fault.Name, " ", e.Fault.Phase))
			}
		}
		if want := []string{"kill landed", "pause landed"}; !reflect.DeepEqual(phases, want) {
			t.Errorf("%s: %q, want %q", name, phases, want)
		}
	}
}

// buffer is a trace in memory.
type buffer struct {
	bytes.Buffer
	closed bool
}

func (b *buffer) Close() error { b.closed = true; return nil }

func TestTheSameSeedGivesTheSameBytes(t *testing.T) {
	run := func(seed uint64) (history []byte, traces map[string]*buffer) {
		traces = make(map[string]*buffer)
		o := optionsFor(seed, registers(t, register.Usual), 20*time.Second)
		o.Trace = func(node string) io.WriteCloser {
			traces[node] = new(buffer)
			return traces[node]
		}
		for _, e := range Run(t.Context(), o).Events {
			history = append(e.AppendJSON(history), '\n')
		}
		return history, traces
	}
	history, traces := run(7)
	again, tracesAgain := run(7)
	for node, trace := range traces {
		if !trace.closed {
			t.Errorf("the trace of %s is open", node)
		}
	}
	if len(history) == 0 || !bytes.Equal(history, again) || !reflect.DeepEqual(traces, tracesAgain) {
		t.Error("two simulations with the same seed differ")
	}
	untraced := optionsFor(7, registers(t, register.Usual), 20*time.Second)
	var swept []byte
	for _, e := range Run(t.Context(), untraced).Events {
		swept = append(e.AppendJSON(swept), '\n')
	}
	if !bytes.Equal(history, swept) {
		t.Error("a simulation without traces, as in a sweep, differs")
	}
	if other, _ := run(8); bytes.Equal(history, other) {
		t.Error("two seeds give the same simulation")
	}
}

func TestAnEventIsConvertedLikeItsLine(t *testing.T) {
	o := optionsFor(3, registers(t, register.Usual), 20*time.Second)
	traces := make(map[string]*buffer)
	o.Trace = func(node string) io.WriteCloser {
		traces[node] = new(buffer)
		return traces[node]
	}
	live := Run(t.Context(), o).Invariants
	var events []invariants.Event
	for _, trace := range traces {
		for line := range bytes.Lines(trace.Bytes()) {
			e, err := invariants.Decode(line)
			if err != nil {
				t.Fatal(err)
			}
			events = append(events, e)
		}
	}
	slices.SortStableFunc(events, func(a, b invariants.Event) int { return cmp.Compare(a.Time, b.Time) })
	checker := invariants.New(invariants.Options{OneClock: true})
	for _, e := range events {
		checker.Add(e)
	}
	read := checker.Finish()
	if !reflect.DeepEqual(live.Checks, read.Checks) {
		t.Errorf("checks as it happened %v, of the traces %v", live.Checks, read.Checks)
	}
}

// A leader without that report waits forever, and the correct receiver never catches up.
func TestASnapshotThatCannotBeReceivedIsReportedToItsSender(t *testing.T) {
	var reports []bool
	p := &process{receiving: func(arrived bool) { reports = append(reports, arrived) }}
	if err := p.receiveSnapshot(0, []byte{0xff}, nil); err == nil || len(reports) != 1 || reports[0] {
		t.Errorf("error %v, reports %v: want an error and one failure", err, reports)
	}
}
