package verdict

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/statistics"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/rundir"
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
		tried := newTrial(t.Context(), run, timeline.New(run.History.Events, nil, nil, nil), Options{HasSystemFile: true})
		tried.addMistake(j, tried.mistake(j.Results), new(checkers.Run))
		got := judging.Overall(j.Results)
		if c.want == "" && (got != c.verdict || j.Mistake != "") {
			t.Errorf("%s: %s: %s", name, got, j.Mistake)
		}
		if c.want != "" && (got != checkers.Unknown || !strings.Contains(Headline("unknown", j.Results), c.want)) {
			t.Errorf("%s: %+v", name, j.Results)
		}
		run.Facts.FormsCluster = true
		refuted := newTrial(t.Context(), run, timeline.New(run.History.Events, nil, nil, nil), Options{HasSystemFile: true}).mistake(j.Results)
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

func TestAMistakeWeakensOnlyWhatItCanExplain(t *testing.T) {
	workload := &statistics.Stats{} // Any checker can stand for those of a workload.
	kill := histories.Event{
		Time: 5 * time.Second, Process: histories.Nemesis,
		Fault: &histories.Fault{ID: 1, Name: "kill", Phase: histories.Inject, Nodes: []string{"n1"}},
	}
	for name, c := range map[string]struct {
		checker string
		class   checkers.Class
		node    string
		second  time.Duration
		want    string // It has the verdicts for a mistake in the roles, in the answers, and in a command.
	}{
		"a crash before the restart": {"exits", checkers.ClassCrash, "n1", 2, "invalid invalid invalid"},
		"a crash of another node":    {"exits", checkers.ClassCrash, "n2", 9, "invalid invalid invalid"},
		"a crash after the restart":  {"exits", checkers.ClassCrash, "n1", 9, "invalid invalid unknown"},
		"a data race":                {"logs", checkers.ClassSafety, "n1", 9, "invalid invalid invalid"},
		"different states":           {"state-agreement", checkers.ClassSafety, "n1", 9, "invalid invalid unknown"},
		"a wrong answer":             {workload.Name(), checkers.ClassSafety, "n1", 2, "invalid unknown unknown"},
		"a timeout":                  {"progress", checkers.ClassLiveness, "n1", 2, "unknown unknown unknown"},
	} {
		got := lists.Join([]string{grounds.PartIndexes, grounds.PartRoles, grounds.PartAnswers, ""}, " ", func(part string) string {
			events := []histories.Event{kill, {Time: time.Minute, Process: histories.Observer, F: histories.Mistaken, Key: part}}
			run := &checkers.Run{History: events, Faults: histories.FaultEffects{"kill": {Process: histories.ProcessEnded}}}
			f := checkers.Finding{Class: c.class, Nodes: []string{c.node}, From: c.second * time.Second, To: c.second * time.Second}
			result := checkers.Result{Checker: c.checker, Verdict: checkers.Invalid, Evidence: &checkers.Table{}}
			j := &rundir.Judgement{Results: []checkers.Result{result.WithFindings(f)}}
			tried := newTrial(t.Context(), &rundir.Run{History: &histories.History{Events: events}}, withTimeline(run, nil).timeline,
				Options{Workload: []checkers.Checker{workload}})
			tried.addMistake(j, tried.mistake(j.Results), run)
			if kept := j.Results[1]; j.Mistake == "" || kept.Evidence == nil || len(kept.Findings()) != 1 {
				t.Errorf("%s: the mistake or the finding is lost: %+v", name, j)
			}
			return string(judging.Overall(j.Results))
		})
		// A wrong index explains no finding.
		if want := "invalid " + c.want; got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
