package faults

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/damage"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// programs is a fake whose nodes are processes that can exit by themselves.
type programs struct {
	*fake
	exitsAt  map[string]time.Duration // of the present process
	stopTime time.Duration            // that a process takes to exit
	idle     bool                     // no process uses its disk
	refuses  bool                     // a process exits over damaged files
	damaged  map[string]bool
	held     int

	needsRestart bool // the system declares that after a disk error
}

func newPrograms(t rapid.TB) *programs {
	return &programs{
		fake: newFake(t), exitsAt: map[string]time.Duration{}, stopTime: 90 * time.Millisecond, damaged: map[string]bool{},
	}
}

func (p *programs) runs(node string) bool {
	at, exits := p.exitsAt[node]
	return !p.down[node] && (!exits || p.now < at)
}

func (p *programs) cluster() Cluster {
	c := p.fake.cluster()
	start := c.Start
	c.Runs = p.runs
	c.DiskErrorsNeedRestart = p.needsRestart
	c.Affected = func(node string, _ faultspec.Rule) bool {
		// Like the simulated kernel, the fake forgets the effects of the rules that were removed.
		rules, hadRules := p.rules[node]
		return !p.idle && (rules > 0 || !hadRules)
	}
	c.Cores = func(node string, cores float64) { p.say("cores %s %v", node, cores) }
	c.Delay = func(node string, longest time.Duration) { p.say("delay %s %s", node, longest) }
	c.Readdress = func(node string) { p.say("readdress %s", node) }
	c.Start = func(node string) {
		p.down[node] = !p.runs(node)
		p.paused[node] = false
		start(node)
		delete(p.exitsAt, node)
		if p.refuses && p.damaged[node] {
			p.exitsAt[node] = p.now + time.Millisecond
		}
	}
	c.Stop = func(node string) {
		if p.runs(node) {
			p.exitsAt[node] = p.now + p.stopTime
		}
		p.say("stop %s", node)
	}
	c.Damage = func(node string, request damage.Request) (damage.Reply, error) {
		p.must(request.Kind == damage.Keep || !p.runs(node), request.Kind, node)
		p.damaged[node] = request.Kind != damage.Keep && request.Kind != damage.Restore
		p.say("%s %s", request.Kind, node)
		return damage.Reply{}, nil
	}
	c.Hold = func(pairs []faultspec.Pair, clientsOf []string) {
		p.held = len(pairs) + len(clientsOf)
		p.say("hold %d %v", len(pairs), clientsOf)
	}
	return c
}

func (p *programs) nemesis(s schedule.Schedule) *Nemesis {
	return New(s, p.cluster(), func(e histories.Event) { p.events = append(p.events, e) })
}

func TestFaultsThatWaitForTheProcess(t *testing.T) {
	for name, c := range map[string]struct {
		fault   string
		params  schedule.Params
		prepare func(p *programs)
		want    []string
		last    histories.Phase
	}{
		"a process that exits": {"term", nil, nil, []string{"1s stop n1", "2.1s start n1"}, histories.Healed},
		"a process that ignores the signal": {
			"term", nil, func(p *programs) { p.stopTime = time.Hour }, []string{"1s stop n1", "6s kill n1 ", "6s start n1"},
			histories.Missed,
		},
		"a failing disk": {
			"disk", nil, nil, []string{"1s disk n1 1", "2s disk n1 0", "2s kill n1 ", "2s start n1"}, histories.Healed,
		},
		"a process that is to survive a full disk": {
			"disk", schedule.Params{"kind": "full", "restart": "exited"}, nil,
			[]string{"1s disk n1 2", "2s disk n1 0"}, histories.Healed,
		},
		"a process that exits just after a full disk": {
			"disk", schedule.Params{"kind": "full", "restart": "exited"},
			func(p *programs) { p.exitsAt["n1"] = 2100 * time.Millisecond },
			[]string{"1s disk n1 2", "2s disk n1 0", "2.5s start n1"}, histories.Healed,
		},
		"a process that needs a restart after a full disk": {
			"disk", schedule.Params{"kind": "full", "restart": "exited"}, func(p *programs) { p.needsRestart = true },
			[]string{"1s disk n1 2", "2s disk n1 0", "2s kill n1 ", "2s start n1"}, histories.Healed,
		},
		"a slow disk": {"disk", schedule.Params{"kind": "slow"}, nil, []string{"1s disk n1 1", "2s disk n1 0"}, histories.Healed},
		"a watchdog that ends its process during a stall": {
			"disk", schedule.Params{"kind": "stall"}, func(p *programs) { p.exitsAt["n1"] = 1500 * time.Millisecond },
			[]string{"1s disk n1 1", "2s disk n1 0", "2s start n1"}, histories.Healed,
		},
		"an unused disk": {
			"disk", nil, func(p *programs) { p.idle = true }, []string{"1s disk n1 1", "4s disk n1 0"}, histories.Missed,
		},
		"a kill at an fsync": {
			"kill-at", nil, nil, []string{"1s disk n1 1", "1s kill n1 all", "2s disk n1 0", "2s start n1"}, histories.Healed,
		},
		"no fsync to kill at": {
			"kill-at", nil, func(p *programs) { p.idle = true }, []string{"1s disk n1 1", "4s disk n1 0"}, histories.Missed,
		},
		"a limited processor": {"cpu", nil, nil, []string{"1s cores n1 0.1", "2s cores n1 0"}, histories.Healed},
		"delayed goroutines": {
			"cpu", schedule.Params{"delay": "2s"}, nil, []string{"1s delay n1 2s", "2s delay n1 0s"}, histories.Healed,
		},
		"older files": {
			"file", schedule.Params{"kind": "swap"}, nil, []string{"1s keep n1", "2s kill n1 ", "2s swap n1", "2s start n1"},
			histories.Healed,
		},
		"a process that refuses an empty disk": {
			"amnesia", nil, func(p *programs) { p.refuses = true },
			[]string{"1s kill n1 ", "1s wipe n1", "1s start n1", "4s restore n1", "4s start n1"}, histories.Healed,
		},
		"another address": {
			"readdress", nil, nil, []string{"1s kill n1 ", "1s readdress n1", "1s kill n1 ", "2s start n1"}, histories.Healed,
		},
		"held messages": {
			"hold", nil, nil, []string{"1s hold 4 []", "1.1s hold 8 [n1]", "2.15s hold 8 []", "2.16s hold 0 []"}, histories.Healed,
		},
	} {
		p := newPrograms(t)
		if c.prepare != nil {
			c.prepare(p)
		}
		step := schedule.Step{At: time.Second, Duration: time.Second, Fault: c.fault, Target: "n1", Params: c.params}
		p.until(p.nemesis(schedule.Schedule{Steps: []schedule.Step{step}}), time.Minute)
		if diff := cmp.Diff(c.want, p.log); diff != "" || p.events[len(p.events)-1].Fault.Phase != c.last {
			t.Errorf("%s: %v (-want +got)\n%s", name, p.phases(), diff)
		}
	}
}

func TestAHoldEndsAtTheNextElection(t *testing.T) {
	p := newPrograms(t)
	n := p.nemesis(schedule.Schedule{Steps: []schedule.Step{{Duration: time.Minute, Fault: "hold", Target: "n1"}}})
	p.until(n, time.Second)
	n.Observe(time.Second, schedule.Event{Node: "n2", State: schedule.Elected})
	p.until(n, 2*time.Second)
	if !slices.Contains(p.log, "1.06s hold 0 []") {
		t.Errorf("%q", p.log)
	}
}

func TestAProcessThatHasJustStartedDoesNotKeepDamagedFiles(t *testing.T) {
	p := newPrograms(t)
	p.refuses = true
	n := p.nemesis(schedule.Schedule{Steps: []schedule.Step{
		{Duration: time.Second, Fault: "file", Target: "n1"},
		{At: time.Second, Duration: time.Minute, Fault: "kill", Target: "n1"},
	}})
	p.until(n, refusalTime+time.Second-time.Millisecond)
	p.now = refusalTime + time.Second // the files are due to be restored when the kill ends
	n.HealAll(p.now)
	p.until(n, time.Minute)
	p.now = time.Minute
	if !p.runs("n1") {
		t.Errorf("n1 is not healed: %q", p.log)
	}
}

func TestEveryProcessRunsAfterOverlappingFaults(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := newPrograms(t)
		p.refuses = rapid.Bool().Draw(t, "refuses")
		p.stopTime = rapid.SampledFrom([]time.Duration{0, time.Second, time.Hour}).Draw(t, "stop time")
		var s schedule.Schedule
		for i := range 6 {
			s.Steps = append(s.Steps, schedule.Step{
				At: time.Duration(i) * time.Second, Duration: time.Duration(rapid.IntRange(1, 4).Draw(t, "lasts")) * time.Second,
				Fault: rapid.SampledFrom([]string{
					"term", "kill", "pause", "disk", "kill-at", "file", "amnesia", "hold", "readdress",
				}).Draw(t, "fault"),
				Target: rapid.SampledFrom([]string{"n1", "n2", "n1,n2"}).Draw(t, "target"),
			})
		}
		n := p.nemesis(s)
		end := time.Duration(rapid.IntRange(1, 12).Draw(t, "end")) * time.Second
		p.until(n, end)
		p.now = end
		n.HealAll(end)
		p.until(n, time.Minute)
		for _, node := range []string{"n1", "n2"} {
			if !p.runs(node) || p.paused[node] || p.rules[node] > 0 || p.held > 0 {
				t.Fatalf("%s is not healed: %q", node, p.log)
			}
		}
	})
}
