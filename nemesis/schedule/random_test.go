package schedule_test

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	. "github.com/capsize-raft/capsize/nemesis/schedule"
)

var minute = Circumstances{Nodes: names(5), TimeLimit: time.Minute}

func TestADrawIsTheSameFromTheSameSeedAndValid(t *testing.T) {
	testenv.Slow(t)
	rapid.Check(t, func(t *rapid.T) {
		s := Schedule{
			Seed: rapid.Uint64().Draw(t, "seed"),
			Random: []RandomSteps{{
				From:     rapid.SliceOfNDistinct(rapid.SampledFrom(Groups()), 1, 3, rapid.ID).Draw(t, "from"),
				Interval: time.Duration(rapid.Int64Range(int64(time.Second), int64(20*time.Second)).Draw(t, "interval")),
				Overlap:  rapid.IntRange(0, 3).Draw(t, "overlap"), Swarm: rapid.Bool().Draw(t, "swarm"),
			}},
			Steps: []Step{{At: time.Second, Duration: time.Second, Fault: "kill"}},
		}
		c := Circumstances{Nodes: names(rapid.IntRange(3, 9).Draw(t, "nodes")), TimeLimit: time.Minute}
		if err := s.Validate(c.Nodes, c.TimeLimit); err != nil {
			t.Fatal(err)
		}
		drawn := s.Expand(c)
		if err := drawn.Validate(c.Nodes, c.TimeLimit); err != nil {
			t.Fatal(err)
		}
		if len(drawn.Random) != 0 || !cmp.Equal(drawn, s.Expand(c)) {
			t.Fatal("another schedule from the same seed")
		}
		inForce := func(at time.Duration) int {
			n := 0
			for _, step := range drawn.Steps[:] {
				if step.At <= at && at < step.At+step.Duration {
					n++
				}
			}
			return n
		}
		for _, step := range drawn.Steps {
			if n := inForce(step.At); n > max(1, s.Random[0].Overlap)+1 { // and the one written by hand
				t.Fatalf("%d faults in force at %s", n, step.At)
			}
		}
	})
}

func TestOverlappingDrawsDoOverlap(t *testing.T) {
	s := Schedule{Seed: 1, Random: []RandomSteps{{From: []string{"partition", "kill"}, Interval: 4 * time.Second, Overlap: 3}}}.Expand(minute)
	most := 0
	for _, step := range s.Steps {
		n := 0
		for _, other := range s.Steps {
			if other.At <= step.At && step.At < other.At+other.Duration {
				n++
			}
		}
		most = max(most, n)
	}
	if most < 2 {
		t.Errorf("no two faults overlap: %+v", s.Steps)
	}
}

func TestADrawKeepsToItsTime(t *testing.T) {
	s := Schedule{Seed: 1, Random: []RandomSteps{{From: []string{"pause"}, Interval: 2 * time.Second, At: 20 * time.Second, Duration: 10 * time.Second}}}.Expand(minute)
	if len(s.Steps) < 2 {
		t.Fatalf("steps %+v", s.Steps)
	}
	for _, step := range s.Steps {
		if step.At < 20*time.Second || step.At+step.Duration > 30*time.Second {
			t.Errorf("%+v", step)
		}
	}
}

// Swarms differ from one another in which faults they have, and all faults come up.
func TestASwarmIsAPartOfTheFaults(t *testing.T) {
	seen := make(map[string]bool)
	sets := make(map[string]bool)
	for seed := range uint64(60) {
		s := Schedule{Seed: seed, Random: []RandomSteps{{From: []string{"partition", "pause", "kill"}, Interval: 2 * time.Second, Swarm: true}}}.Expand(minute)
		set := make(map[string]bool)
		for _, step := range s.Steps {
			set[step.Fault], seen[step.Fault] = true, true
		}
		if len(set) == 0 {
			t.Errorf("seed %d draws nothing", seed)
		}
		sets[strings.Join(slices.Sorted(maps.Keys(set)), " ")] = true
	}
	if len(sets) < 8 {
		t.Errorf("only %d different sets of faults", len(sets))
	}
	for _, name := range append(FaultsIn("partition"), "pause", "kill", "term", "crash-loop", "rolling-restart") {
		if !seen[name] {
			t.Errorf("%s never came up", name)
		}
	}
	if seen["amnesia"] {
		t.Error("a fault was drawn that a correct system may fail under")
	}
}

// A run that asks for several packages is unknown where one of them had no effect. A swarm leaves some out.
func TestAStepIsDrawnForItsEntryAndInASwarmForAll(t *testing.T) {
	for _, swarm := range []bool{false, true} {
		draw := RandomSteps{From: []string{"kill", "pause"}, Interval: 2 * time.Second, Swarm: swarm}
		steps := Schedule{Seed: 5, Random: []RandomSteps{draw}}.Expand(Circumstances{Nodes: names(5), TimeLimit: time.Minute}).Steps
		if len(steps) == 0 {
			t.Fatal("nothing is drawn")
		}
		for _, step := range steps {
			want := "kill"
			if step.Fault == "pause" || step.Fault == "freeze" {
				want = "pause"
			}
			if swarm {
				want = "kill,pause"
			}
			if step.Entry != want {
				t.Errorf("%s is drawn for %q, want %q", step.Fault, step.Entry, want)
			}
		}
	}
}

func TestOnlyWhatWorksIsDrawn(t *testing.T) {
	c := minute
	c.Works = func(fault Fault, params Params) bool { return fault.About().Name == "pause" }
	s := Schedule{Seed: 1, Random: []RandomSteps{{From: []string{AllGroups}, Interval: 3 * time.Second}}}.Expand(c)
	if len(s.Steps) == 0 || slices.ContainsFunc(s.Steps, func(step Step) bool { return step.Fault != "pause" }) {
		t.Errorf("steps %+v", s.Steps)
	}
	c.Works = func(Fault, Params) bool { return false }
	if s := (Schedule{Random: []RandomSteps{{From: []string{AllGroups}, Interval: time.Second, Swarm: true}}}).Expand(c); len(s.Steps) != 0 {
		t.Errorf("drawn though nothing works: %+v", s.Steps)
	}
}

func TestWhereNobodyTellsWhoLeadsNoStepAimsAtIt(t *testing.T) {
	told, untold := minute, minute
	untold.Leaderless = true
	aimed := 0
	for seed := range uint64(40) {
		s := Schedule{Seed: seed, Random: []RandomSteps{{From: []string{"partition", "pause", "kill"}, Interval: 3 * time.Second}}}
		if drawn := s.Expand(untold); drawn.NeedingLeader() != 0 || len(drawn.Steps) < 5 {
			t.Fatalf("seed %d: step %d of %+v", seed, drawn.NeedingLeader(), drawn.Steps)
		}
		if s.Expand(told).NeedingLeader() > 0 {
			aimed++
		}
	}
	if aimed < 30 {
		t.Errorf("only %d of 40 schedules aim at a leader that is told", aimed)
	}
	byDefault := Schedule{Steps: []Step{{Fault: "kill"}, {Fault: "partition", Params: kindOf("isolate-leader")}}}
	if step := byDefault.NeedingLeader(); step != 2 {
		t.Errorf("step %d aims at the leader by its fault's default", step)
	}
}

func TestAnInvalidRandomPartOrDemandIsNamed(t *testing.T) {
	for _, c := range []struct {
		key, value string
		schedule   Schedule
	}{
		{"draw 1: from", "flood", Schedule{Random: []RandomSteps{{From: []string{"flood"}, Interval: time.Second}}}},
		{"draw 2: from", "", Schedule{Random: []RandomSteps{{From: []string{"kill"}, Interval: time.Second}, {Interval: time.Second}}}},
		{"draw 1: from", "amnesia", Schedule{Random: []RandomSteps{{From: []string{"amnesia"}, Interval: time.Second}}}}, // a correct system may fail under it
		{"draw 1: interval", "", Schedule{Random: []RandomSteps{{From: []string{"kill"}}}}},
		{"draw 1: overlap", "99", Schedule{Random: []RandomSteps{{From: []string{"kill"}, Interval: time.Second, Overlap: 99}}}},
		{"coverage 1: fault", "flood", Schedule{Coverage: []Demand{{Fault: "flood"}}}},
		{"coverage 1: leader", "left", Schedule{Coverage: []Demand{{Fault: "kill", Leader: "left"}}}},
		{"coverage 1: params.kind", "half", Schedule{Coverage: []Demand{{Fault: "partition", Params: kindOf("half")}}}},
		{"outage-limit", "-1s", Schedule{OutageLimit: -time.Second}},
	} {
		var wrong *Error
		if err := c.schedule.Validate(names(5), 0); !errors.As(err, &wrong) || wrong.Key != c.key || wrong.Value != c.value || wrong.Allowed == "" {
			t.Errorf("%v, want %s %q", err, c.key, c.value)
		}
	}
}

func TestAMajorityWorksAsLongAsSomebodyCouldLeadIt(t *testing.T) {
	nodes := names(5)
	plan := func(kind, target string) Planned {
		p, err := Schedule{Steps: []Step{{Fault: "partition", Target: target, Params: kindOf(kind)}}}.Plan(1, View{Nodes: nodes, Leader: "n1"})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	ring := plan("majorities-ring", All)
	for name, c := range map[string]struct {
		active []Planned
		want   bool
	}{
		"nothing":                        {nil, true},
		"two are down":                   {[]Planned{{Down: []string{"n1", "n2"}}}, true},
		"three are down":                 {[]Planned{{Down: []string{"n1", "n2"}}, {Down: []string{"n3"}}}, false},
		"halves":                         {[]Planned{plan("halves", "n1,n2")}, true},
		"halves, and one of the larger":  {[]Planned{plan("halves", "n1,n2"), {Down: []string{"n4"}}}, false},
		"halves, and one of the smaller": {[]Planned{plan("halves", "n1,n2"), {Down: []string{"n1"}}}, true},
		"a ring":                         {[]Planned{ring}, true},
		"a ring, and two opposite nodes": {[]Planned{ring, {Down: []string{ring.Pairs[0].From, ring.Pairs[0].To}}}, false},
	} {
		if got := MajorityWorks(nodes, c.active); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
	leaderless := plan("isolate", "n1")
	if leaderless.LeaderSide(nodes) != InMinority || plan("isolate", "n2").LeaderSide(nodes) != InMajority || (Planned{Leader: "n1"}).LeaderSide(nodes) != "" {
		t.Error("the leader's side is told wrongly")
	}
}

func TestASpareIsNeverTheOneTooMany(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	view := View{Nodes: names(5), Active: []Planned{{Down: []string{"n4"}}}}
	for range 50 {
		if got, err := Resolve(Spare, view, random); err != nil || len(got) != 1 || got[0] == "n4" {
			t.Fatal(got, err)
		}
	}
	view.Active = append(view.Active, Planned{Down: []string{"n5"}})
	if got, err := Resolve(Spare, view, random); err != ErrNoSpare {
		t.Error(got, err)
	}
	view = View{Nodes: names(5), Leader: "n2"}
	for range 50 {
		if got, err := Resolve(Follower, view, random); err != nil || len(got) != 1 || got[0] == "n2" {
			t.Fatal(got, err)
		}
	}
}

func TestAnIntervalBelowASecondFillsTheRun(t *testing.T) {
	for _, interval := range []time.Duration{30 * time.Millisecond, 250 * time.Millisecond, 900 * time.Millisecond} {
		steps := Schedule{Seed: 1, Random: []RandomSteps{{From: []string{"kill"}, Interval: interval}}}.Expand(minute).Steps
		if want := int(40 * time.Second / interval); len(steps) < want {
			t.Errorf("interval %s: %d steps, want at least %d", interval, len(steps), want)
		}
	}
}

func TestTwoIdenticalFaultsAreNeverActiveTogether(t *testing.T) {
	for seed := range uint64(200) {
		steps := Schedule{Seed: seed, Random: []RandomSteps{
			{From: []string{"partition", "pause", "kill"}, Interval: 3 * time.Second, Overlap: 2},
		}}.Expand(Circumstances{Nodes: []string{"n1", "n2", "n3"}, TimeLimit: 30 * time.Second}).Steps
		for i, a := range steps {
			for _, b := range steps[i+1:] {
				if b.At < a.At+a.Duration && a.Fault == b.Fault && a.Target == b.Target && maps.Equal(a.Params, b.Params) {
					t.Fatalf("seed %d: %+v and %+v", seed, a, b)
				}
			}
		}
	}
}
