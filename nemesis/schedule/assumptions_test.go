package schedule_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	. "github.com/capsize-raft/capsize/nemesis/schedule"
)

// happened is a step of a run: when it began, and when it had taken effect.
type happened struct {
	at, done float64
	fault    string // and its kind
	params   map[string]string
	nodes    string
}

func eventsOf(steps ...happened) []histories.Event {
	seconds := func(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
	var events []histories.Event
	for i, s := range steps {
		name, kind, _ := strings.Cut(s.fault, " ")
		fault := histories.Fault{ID: i + 1, Name: name, Nodes: strings.Fields(s.nodes), Params: s.params}
		if kind != "" {
			fault.Params = map[string]string{"kind": kind}
		}
		began, done := fault, fault
		began.Phase, done.Phase = histories.Inject, histories.TookEffect
		events = append(events, histories.Event{Time: seconds(s.at), Fault: &began}, histories.Event{Time: seconds(s.done), Fault: &done})
	}
	slices.SortStableFunc(events, func(a, b histories.Event) int { return int(a.Time - b.Time) })
	return events
}

func TestWhatACorrectSystemMayNotSurvive(t *testing.T) {
	gate := happened{1, 2, "disk fsyncgate", nil, "n2 n3"}
	for name, c := range map[string]struct {
		steps []happened
		want  string // of all broken assumptions; the node, the second and the faults
	}{
		"nothing":                        {nil, ""},
		"faults that Raft survives":      {[]happened{{1, 2, "kill", nil, "n1"}, {3, 4, "power-failure", nil, "n1"}, {5, 6, "disk error", nil, "n1"}}, ""},
		"amnesia":                        {[]happened{{1, 2, "amnesia", nil, "n1"}}, "n1 1s amnesia"},
		"a bit that is read wrong":       {[]happened{{1, 2, "disk flip", nil, "n1"}}, "n1 1s disk flip"},
		"fsyncgate alone":                {[]happened{gate}, ""},
		"fsyncgate, then a power loss":   {[]happened{gate, {60, 61, "power-failure", nil, "n1 n2"}}, "n2 1m0s disk fsyncgate and power-failure"},
		"the power loss first":           {[]happened{{0, 0.5, "power-failure", nil, "n2"}, gate}, ""},
		"both at once":                   {[]happened{{0, 3, "kill-at", nil, "n2"}, gate}, "n2 1s disk fsyncgate and kill-at"},
		"the power loss of another node": {[]happened{gate, {3, 4, "power-failure", nil, "n1"}}, ""},
		"only the process dies":          {[]happened{gate, {3, 4, "kill-at", map[string]string{"lost": "none"}, "n2"}}, ""},
		"twice":                          {[]happened{gate, {3, 4, "power-failure", nil, "n2"}, {5, 6, "power-failure", nil, "n2"}}, "n2 3s disk fsyncgate and power-failure"},
	} {
		var got []string
		for _, b := range BrokenAssumptions(eventsOf(c.steps...)) {
			if b.Why == "" {
				t.Errorf("%s: %+v does not say why", name, b)
			}
			got = append(got, b.Node+" "+b.At.String()+" "+b.Faults)
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// A fault that this version does not know is taken for what the history says of it; of one that it knows, an
// old history may say too much.
func TestAFaultOfAnotherVersionSpeaksForItself(t *testing.T) {
	event := func(name string) histories.Event {
		return histories.Event{Fault: &histories.Fault{ID: 1, Name: name, Phase: histories.Inject, Nodes: []string{"n1"}, Beyond: "disks keep what was synced", Params: map[string]string{"kind": "fsyncgate"}}}
	}
	if got := BrokenAssumptions([]histories.Event{event("acid")}); len(got) != 1 || got[0].Why != "disks keep what was synced" {
		t.Errorf("an unknown fault: %+v", got)
	}
	if got := BrokenAssumptions([]histories.Event{event("disk")}); len(got) != 0 {
		t.Errorf("fsyncgate alone: %+v", got)
	}
}

// What finds the known bugs must excuse nothing, in any order: or a bug would be taken for the fault's doing.
func TestDrawnFaultsAndThoseOfKnownBugsExcuseNothing(t *testing.T) {
	var steps []Step
	for _, fault := range Faults() {
		for _, template := range fault.About().Cards {
			steps = append(steps, Step{Fault: fault.About().Name, Params: template.Params})
		}
	}
	known, err := filepath.Glob("../../ci/regress/schedules/*.yaml")
	if err != nil || len(known) == 0 {
		t.Fatalf("there are no schedules of known bugs: %v", err)
	}
	for _, path := range known {
		schedule, err := Load(path)
		if err != nil {
			t.Fatal(err)
		}
		steps = append(steps, schedule.Steps...)
	}
	var events []histories.Event
	for i, step := range append(steps, steps...) {
		events = append(events, histories.Event{Time: time.Duration(i) * time.Second, Fault: &histories.Fault{
			ID: i + 1, Name: step.Fault, Phase: histories.Inject, Params: step.Params, Nodes: []string{"n1"},
		}})
	}
	if broken := BrokenAssumptions(events); len(broken) > 0 {
		t.Errorf("%+v", broken)
	}
}

func TestWhichDamageChecksumsCanTellFromALoss(t *testing.T) {
	flip, read := happened{1, 2, "file flip", nil, "n1"}, happened{1, 2, "disk flip", nil, "n1"}
	nearEnd := eventsOf(flip)
	nearEnd[1].Fault.LosesData = true
	restored := histories.Event{Time: time.Minute, Fault: &histories.Fault{ID: 1, Phase: histories.Healed, LosesData: true}}
	for name, c := range map[string]struct {
		events []histories.Event
		want   bool
	}{
		"a flipped bit":              {eventsOf(flip), true},
		"in a stream":                {eventsOf(happened{1, 2, "packet garble", nil, "n1"}), true},
		"in a read":                  {eventsOf(read, happened{3, 4, "kill", nil, "n2"}), true},
		"in a read during a restart": {eventsOf(read, happened{3, 4, "kill", nil, "n1"}), false},
		"near the end of the file":   {nearEnd, false},
		"with older files restored":  {append(eventsOf(flip), restored), false},
		"not yet verified":           {eventsOf(flip)[:1], false},
		"a truncated file":           {eventsOf(happened{1, 2, "file truncate", nil, "n1"}), false},
	} {
		if got := BrokenAssumptions(c.events); len(got) != 1 || got[0].Detectable != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
