package faults

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// fake is a cluster that records what is done to it, and rejects what makes no sense.
type fake struct {
	t            rapid.TB
	now          time.Duration
	log          []string
	down, paused map[string]bool
	cut, shaped  int
	rates        map[string]float64
	rules        map[string]int
	leader       string
	events       []histories.Event
}

func newFake(t rapid.TB) *fake {
	return &fake{t: t, down: map[string]bool{}, paused: map[string]bool{}, rates: map[string]float64{}, rules: map[string]int{}, leader: "n1"}
}

func (f *fake) say(format string, args ...any) {
	f.log = append(f.log, fmt.Sprintf("%s ", f.now)+fmt.Sprintf(format, args...))
}

func (f *fake) must(holds bool, what, node string) {
	if !holds {
		f.t.Fatalf("%s %s at %s: %q", what, node, f.now, f.log)
	}
}

func (f *fake) cluster() Cluster {
	return Cluster{
		Nodes:  []string{"n1", "n2", "n3", "n4", "n5"},
		Leader: func() string { return f.leader },
		Cut: func(pairs []faultspec.Pair) {
			f.cut = len(pairs)
			f.say("cut %s", schedule.DescribePairs(pairs))
		},
		Kill: func(node, lost string) {
			f.down[node], f.paused[node] = true, false
			f.say("kill %s %s", node, lost)
		},
		Start: func(node string) {
			f.must(f.down[node], "start", node)
			f.down[node] = false
			f.say("start %s", node)
		},
		Pause: func(node string) {
			f.must(!f.down[node] && !f.paused[node], "pause", node)
			f.paused[node] = true
			f.say("pause %s", node)
		},
		Resume: func(node string) {
			f.must(!f.down[node] && f.paused[node], "resume", node)
			f.paused[node] = false
			f.say("resume %s", node)
		},
		Shape: func(links []faultspec.ShapedPair) { f.shaped = len(links); f.say("shape %d", len(links)) },
		Rate:  func(node string, rate float64) { f.rates[node] = rate; f.say("rate %s %g", node, rate) },
		Disk: func(node string, rules []faultspec.Rule) {
			f.rules[node] = len(rules)
			f.say("disk %s %d", node, len(rules))
		},
		Transfer: func(to string) { f.leader = to; f.say("transfer %s", to) },
	}
}

// run runs a schedule until an end, with events at their times.
func (f *fake) run(s schedule.Schedule, end time.Duration, events map[time.Duration]schedule.Event) {
	n := New(s, f.cluster(), func(e histories.Event) { f.events = append(f.events, e) })
	for _, at := range slices.Sorted(func(yield func(time.Duration) bool) {
		for at := range events {
			if !yield(at) {
				return
			}
		}
	}) {
		f.until(n, at)
		f.now = at
		n.Observe(at, events[at])
	}
	f.until(n, end)
	f.now = end
	n.HealAll(end)
	f.until(n, end+2*time.Minute)
}

func (f *fake) until(n *Nemesis, end time.Duration) {
	for {
		at, more := n.Next()
		if !more || at >= end {
			return
		}
		f.must(at >= f.now, "time goes back", "")
		f.now = at
		n.Run(at)
	}
}

func (f *fake) phases() (phases []string) {
	for _, e := range f.events {
		phases = append(phases, fmt.Sprintf("%d %s", e.Fault.ID, e.Fault.Phase))
	}
	return phases
}

func TestAScheduleBecomesActions(t *testing.T) {
	const second = time.Second
	elected := &schedule.Trigger{State: schedule.Elected}
	for name, c := range map[string]struct {
		steps  []schedule.Step
		events map[time.Duration]schedule.Event
		want   []string
	}{
		"a kill and a partition": {
			steps: []schedule.Step{
				{At: second, Duration: 2 * second, Fault: "kill", Target: "leader"},
				{At: 2 * second, Duration: second, Fault: "partition", Target: "n1,n2"},
			},
			want: []string{"1s kill n1 ", "2s cut n1->n3,n4,n5 n2->n3,n4,n5 n3->n1,n2 n4->n1,n2 n5->n1,n2", "3s cut ", "3s start n1"},
		},
		"two kills of one node": {
			steps: []schedule.Step{
				{At: second, Duration: 3 * second, Fault: "kill", Target: "n2"},
				{At: 2 * second, Duration: second, Fault: "power-failure", Target: "n2"},
			},
			want: []string{"1s kill n2 ", "2s kill n2 all", "4s start n2"},
		},
		"a pause that a kill ends": {
			steps: []schedule.Step{
				{At: second, Duration: 4 * second, Fault: "pause", Target: "n3"},
				{At: 2 * second, Duration: second, Fault: "kill", Target: "n3"},
			},
			want: []string{"1s pause n3", "2s kill n3 ", "3s start n3", "3s pause n3", "5s resume n3"},
		},
		"a partition that flaps": {
			steps: []schedule.Step{{At: second, Duration: 2 * second, Fault: "partition", Target: "n1", Params: map[string]string{"kind": "clients", "period": "1s"}}},
			want:  []string{"1s cut client->n1 n1->client", "1.5s cut ", "2s cut client->n1 n1->client", "2.5s cut "},
		},
		"a crash loop": {
			steps: []schedule.Step{{At: second, Duration: 1200 * time.Millisecond, Fault: "crash-loop", Target: "n4", Params: map[string]string{"up": "900ms"}}},
			want:  []string{"1s kill n4 ", "1.1s start n4", "2s kill n4 ", "2.1s start n4"},
		},
		"a slow clock, a slow disk, a slow network and a transfer": {
			steps: []schedule.Step{
				{At: second, Duration: second, Fault: "clock", Target: "n1", Params: map[string]string{"kind": "rate", "clock": "both", "rate": "0.2"}},
				{At: second, Duration: second, Fault: "disk", Target: "n2", Params: map[string]string{"kind": "slow"}},
				{At: second, Duration: second, Fault: "packet", Target: "n3"},
				{At: second, Duration: second, Fault: "transfer", Target: "n5"},
			},
			want: []string{"1s transfer n5", "1s shape 8", "1s rate n1 0.2", "1s disk n2 1", "2s shape 0", "2s rate n1 1", "2s disk n2 0"},
		},
		"a pause of the elected leader, until no node leads": {
			steps: []schedule.Step{{At: second, Duration: 9 * second, Fault: "pause", Target: "origin", When: elected, Until: &schedule.Trigger{State: schedule.Leaderless}}},
			events: map[time.Duration]schedule.Event{
				second / 2: {Node: "n1", State: schedule.Elected}, // too early
				3 * second: {Node: "n2", State: schedule.Elected},
				4 * second: {Node: "n4", State: schedule.Elected}, // once is enough
				5 * second: {Node: "n2", State: schedule.Leaderless},
			},
			want: []string{"3s pause n2", "5s resume n2"},
		},
		"a log line": {
			steps:  []schedule.Step{{At: 0, Duration: second, Fault: "kill", Target: "origin", When: &schedule.Trigger{Log: "election won.*term=[0-9]"}}},
			events: map[time.Duration]schedule.Event{second: {Node: "n2", Log: "election lost"}, 2 * second: {Node: "n3", Log: "[INFO] election won: term=4"}},
			want:   []string{"2s kill n3 ", "3s start n3"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := schedule.Schedule{Seed: 1, Steps: c.steps}
			f := newFake(t)
			if err := s.Validate(f.cluster().Nodes, 0); err != nil {
				t.Fatal(err)
			}
			f.run(s, 20*second, c.events)
			if diff := cmp.Diff(c.want, f.log); diff != "" {
				t.Errorf("(-want +got)\n%s", diff)
			}
		})
	}
}

func TestAFaultWithoutEffectIsMissed(t *testing.T) {
	steps := []schedule.Step{
		{At: time.Second, Duration: 5 * time.Second, Fault: "kill", Target: "n2"},
		{At: 2 * time.Second, Duration: time.Second, Fault: "pause", Target: "n2"},    // down
		{At: 2 * time.Second, Duration: time.Second, Fault: "transfer", Target: "n3"}, // refused
		{At: 3 * time.Second, Duration: time.Second, Fault: "amnesia", Target: "n4"},  // does not exist in virtual time
		{At: 3 * time.Second, Duration: time.Second, Fault: "kill", Target: "n4", When: &schedule.Trigger{Trace: "Leader"}},
	}
	f := newFake(t)
	cluster := f.cluster()
	cluster.Transfer = func(string) {}
	n := New(schedule.Schedule{Steps: steps}, cluster, func(e histories.Event) { f.events = append(f.events, e) })
	f.until(n, 20*time.Second)
	n.HealAll(20 * time.Second)
	want := []string{"1 inject", "1 landed", "2 missed", "3 inject", "4 missed", "1 heal", "1 healed", "3 missed", "5 missed"}
	if diff := cmp.Diff(want, f.phases()); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func TestTheNextFaultOfALaneFindsItsNodeUp(t *testing.T) {
	f := newFake(t)
	f.run(schedule.Schedule{Steps: []schedule.Step{
		{At: time.Second, Duration: time.Second, Fault: "kill", Target: "n2", Lane: 1},
		{At: time.Second, Duration: time.Second, Fault: "pause", Target: "n2", Lane: 1},
	}}, 20*time.Second, nil)
	if diff := cmp.Diff([]string{"1s kill n2 ", "2s start n2", "2s pause n2", "3s resume n2"}, f.log); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func TestAnOutageHasALimit(t *testing.T) {
	f := newFake(t)
	f.run(schedule.Schedule{OutageLimit: 3 * time.Second, Steps: []schedule.Step{
		{At: time.Second, Duration: 20 * time.Second, Fault: "kill", Target: "n1,n2"},
		{At: 2 * time.Second, Duration: 20 * time.Second, Fault: "kill", Target: "n3"},
	}}, 30*time.Second, nil)
	want := []string{"1s kill n1 ", "1s kill n2 ", "2s kill n3 ", "5s start n3", "21s start n1", "21s start n2"}
	if diff := cmp.Diff(want, f.log); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func TestEveryRandomFaultIsHealed(t *testing.T) {
	testenv.Slow(t)
	rapid.Check(t, func(t *rapid.T) {
		f := newFake(t)
		cluster := f.cluster()
		s := schedule.Schedule{
			Seed: rapid.Uint64().Draw(t, "seed"), OutageLimit: 5 * time.Second,
			Random: []schedule.RandomSteps{{From: []string{"all"}, Interval: time.Second, Overlap: rapid.IntRange(1, 4).Draw(t, "overlap")}},
		}.Expand(schedule.Circumstances{Nodes: cluster.Nodes, TimeLimit: time.Minute, Works: func(fault schedule.Fault, params schedule.Params) bool {
			return cluster.Supports(fault.About().Name, params)
		}})
		if len(s.Steps) < 10 {
			t.Fatalf("%d steps", len(s.Steps))
		}
		end := time.Duration(rapid.IntRange(1, 70).Draw(t, "end")) * time.Second
		f.run(s, end, nil)
		for _, node := range cluster.Nodes {
			rate, changed := f.rates[node]
			if f.down[node] || f.paused[node] || f.rules[node] > 0 || changed && rate != 1 {
				t.Fatalf("%s is not healed: %q", node, f.log)
			}
		}
		if f.cut+f.shaped > 0 {
			t.Fatalf("links are not healed: %q", f.log)
		}
		last := map[int]histories.Phase{}
		for _, e := range f.events {
			last[e.Fault.ID] = e.Fault.Phase
		}
		for id, phase := range last {
			if phase != histories.Healed && phase != histories.Missed {
				t.Fatalf("step %d ends as %s: %s", id, phase, strings.Join(f.phases(), ", "))
			}
		}
	})
}
