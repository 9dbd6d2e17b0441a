package verdict

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/run/timeline"
)

func TestAWrongSetupLeavesNoVerdictOnTheSystem(t *testing.T) {
	type events = []histories.Event
	status := func(node, role string, term uint64) histories.Event {
		return histories.Event{Process: histories.Observer, Node: node, Status: &histories.Status{Up: true, Role: role, Term: term}}
	}
	leading := func(term uint64) events {
		return events{status("n1", "leader", term), status("n2", "leader", term), status("n3", "leader", term)}
	}
	logged := func(first, shared uint64) checkers.Evidence {
		claims := []checkers.Leadership{{Node: "n1", Term: shared}, {Node: "n2", Term: shared}, {Node: "n3", Term: shared}}
		return &checkers.LeadersEvidence{
			Terms: []checkers.Leadership{{Node: "n1", Term: first}}, Conflicts: []checkers.LeaderConflict{{Term: shared, Claims: claims}},
		}
	}
	template := events{{Process: histories.Observer, F: histories.Mistaken, Error: "env[0]"}}
	fault := events{{Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Phase: histories.Inject}}}
	for name, c := range map[string]struct {
		events   events
		verdict  checkers.Verdict
		evidence checkers.Evidence
		want     string
	}{
		"no mistake":                   {nil, checkers.Invalid, nil, ""},
		"a template fails":             {template, checkers.Valid, nil, "env[0]"},
		"the same with a violation":    {template, checkers.Invalid, nil, "env[0]"},
		"all nodes lead":               {leading(1), checkers.Invalid, nil, "all 3 nodes lead term 1"},
		"all lead after a fault":       {append(fault, leading(1)...), checkers.Invalid, nil, ""},
		"two of three lead":            {append(events{status("n3", "follower", 1)}, leading(1)...), checkers.Invalid, nil, ""},
		"all lead without terms":       {leading(0), checkers.Invalid, nil, "lead at once"},
		"the same without a violation": {leading(0), checkers.Valid, nil, ""},
		"all log the first term":       {nil, checkers.Invalid, logged(1, 1), "lead term 1"},
		"all log a later term":         {nil, checkers.Invalid, logged(1, 4), ""},
	} {
		run := &rundir.Run{Facts: rundir.Facts{Nodes: []string{"n1", "n2", "n3"}}, History: &histories.History{Events: c.events}}
		j := &rundir.Judgement{Results: []checkers.Result{{Checker: "any", Verdict: c.verdict, Evidence: c.evidence}}}
		newTrial(run, timeline.New(run.History.Events, nil, nil, nil), Options{HasSystemFile: true}).mistake(j.Results).apply(j)
		got := checkers.Overall(j.Results)
		if c.want == "" && (got != c.verdict || j.Mistake != "") {
			t.Errorf("%s: %s: %s", name, got, j.Mistake)
		}
		if c.want != "" && (got != checkers.Unknown || !strings.Contains(Headline("unknown", j.Results), c.want)) {
			t.Errorf("%s: %+v", name, j.Results)
		}
		run.Facts.FormsCluster = true
		refuted := newTrial(run, timeline.New(run.History.Events, nil, nil, nil), Options{HasSystemFile: true}).mistake(j.Results)
		if j.AllLead && refuted.text != "" {
			t.Errorf("%s: after a valid control run: %s", name, refuted.text)
		}
	}
}

func TestBypassedLinksNameAnUndecidedRun(t *testing.T) {
	for bypassed, want := range []string{"silence", "links"} {
		results := []checkers.Result{
			{Verdict: checkers.Unknown, Summary: "silence"},
			{Verdict: checkers.Unknown, Summary: "links", Evidence: &checkers.FaultsEvidence{Bypassed: bypassed}},
		}
		putBypassFirst(results)
		if got := Headline("unknown", results); got != want {
			t.Errorf("with %d bypassed faults: %s", bypassed, got)
		}
	}
}
