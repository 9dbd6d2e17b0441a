package causes

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// stale returns a violation for each node, whose read returned an old value at 10 s.
func stale(nodes ...string) (list []checkers.Violation) {
	for i, node := range nodes {
		list = append(list, checkers.Violation{
			Key: strings.Repeat("k", i), At: 10 * time.Second, Core: []histories.Operation{{F: "write"}, {F: "read", Node: node, Call: 9 * time.Second, Return: 10 * time.Second}},
			Anomaly: checkers.StaleRead,
		})
	}
	return list
}

func status(second time.Duration, node, role string, term uint64) histories.Event {
	return histories.Event{Time: second * time.Second, Process: histories.Observer, Node: node, Status: &histories.Status{Up: true, Role: role, Term: term}}
}

func invalid(e checkers.Evidence) []checkers.Result {
	return []checkers.Result{{Checker: "checker", Verdict: checkers.Invalid, Evidence: e}}
}

func TestTheLikelyCause(t *testing.T) {
	type events = []histories.Event
	exit := func(second time.Duration, excuse string) []checkers.Result {
		return invalid(&checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{
			Node: "n2", Time: second * time.Second, Text: "exit status 2", Excused: excuse,
			Exit: &histories.Exit{Code: 2, Tail: []string{"panic: no entry", "  main.go:7"}},
		}}})
	}
	silent := invalid(&checkers.LivenessEvidence{HealedAt: time.Second, Bound: 10 * time.Second, Silent: []string{"n1"}})
	killed := histories.Event{Time: time.Second, Fault: &histories.Fault{Name: "kill", Phase: histories.TookEffect, Nodes: []string{"n1"}}}
	for name, c := range map[string]struct {
		run        Run
		text, sure string
	}{
		"nothing":                   {},
		"an exit":                   {Run{Results: exit(3, ""), Violations: stale("n1")}, "n2: exit status 2; its log has: panic: no entry", "likely"},
		"an exit after the symptom": {Run{Results: exit(11, ""), Violations: stale("n1")}, "", ""},
		"an exit under a fault":     {Run{Results: exit(3, "a fault")}, "", ""},
		"a data race":               {Run{Results: invalid(&checkers.LogsEvidence{Found: []checkers.LogLine{{Node: "n1", Text: "DATA RACE"}}})}, "n1 logged: DATA RACE", "likely"},
		"two leaders of a term before an exit": {Run{
			Results: append(exit(3, ""), invalid(&checkers.LeadersEvidence{Conflicts: []checkers.LeaderConflict{{Term: 2, Claims: []checkers.Leadership{{Node: "n1"}, {Node: "n2"}}}}})...),
			History: events{status(1, "n1", "leader", 2), status(2, "n2", "leader", 2)},
		}, "n1 and n2 were leaders of the same term 2", "proven"},
		"an old leader":  {Run{Violations: stale("n1"), History: events{status(1, "n1", "leader", 2), status(2, "n2", "leader", 3)}}, "was leader in term 2. n2 was seen as the leader of term 3", "likely"},
		"the new leader": {Run{Violations: stale("n2"), History: events{status(1, "n1", "leader", 2), status(2, "n2", "leader", 3)}}, "", ""},
		"an old leader that was killed": {Run{
			Violations: stale("n1"), History: events{status(1, "n1", "leader", 2), killed, status(2, "n2", "leader", 3)},
			Faults: histories.FaultEffects{"kill": {Process: histories.ProcessEnded}},
		}, "", ""},
		"a stale read under one leader": {Run{Violations: stale("n2"), History: events{status(0, "n1", "leader", 2)}}, "n2 answered without a write", "likely"},
		"a write took effect twice":     {Run{Violations: []checkers.Violation{{Anomaly: checkers.AppliedTwice}}}, "executed twice", "proven"},
		"a value with those words":      {Run{Violations: []checkers.Violation{{Explanation: `a stale read of "it took effect twice: no"`}}}, "", ""},
		"a write may have":              {Run{Violations: []checkers.Violation{{Explanation: "4 was lost, unless the write of 3 took effect twice"}}}, "", ""},
		"different states": {Run{Results: invalid(&checkers.AgreementEvidence{Differences: []checkers.Difference{
			{Part: "content", Held: map[string][]string{"a": {"n1", "n3"}, "b": {"n2"}}},
		}})}, "content: n1 n3 | n2", "proven"},
		"endless elections": {Run{Results: silent, History: events{status(1, "n1", "candidate", 2), status(9, "n1", "candidate", 30)}}, "from 2 to 30", "possible"},
		"no election":       {Run{Results: silent, History: events{status(1, "n1", "follower", 2)}}, "without a node that claimed to lead", "possible"},
		"a leader that does not serve": {Run{Results: silent, History: events{status(1, "n1", "leader", 2), {Time: time.Second, Node: "n1", F: "write", Type: histories.OK}, {Time: 5 * time.Second, Node: "n1", F: "read", Error: "timeout"}}},
			"n1 leader in term 2.", "possible"},
		"correct traces": {Run{Violations: []checkers.Violation{{}}, Results: []checkers.Result{
			{Verdict: checkers.Valid, Evidence: &checkers.InvariantsEvidence{Nodes: []string{"n1"}}},
		}}, "outside of elections", "possible"},
		"no traces": {Run{Violations: []checkers.Violation{{}}, Results: []checkers.Result{{Verdict: checkers.Valid, Evidence: &checkers.InvariantsEvidence{}}}}, "", ""},
	} {
		got := c.run.Likely()
		if !strings.Contains(got.Text, c.text) || !strings.HasPrefix(degreeOf(got), c.sure) || c.text == "" && got.Text != "" {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// A follower of the majority misses a write that n1 acknowledged.
func TestAWriteWithoutAMajorityIsBlamedInsteadOfTheNodeThatMissedIt(t *testing.T) {
	isolated, bridged := []string{"n1>n2", "n3>n1"}, []string{"n1>n2"}
	for name, c := range map[string]struct {
		cut      []string
		role     string
		healed   time.Duration
		attempts int
		blamed   bool
	}{
		"an isolated leader":                   {isolated, "leader", 20, 0, true},
		"an isolated node without a status":    {isolated, "", 20, 0, true},
		"a follower, which may redirect":       {isolated, "follower", 20, 0, false},
		"a leader that reaches a majority":     {bridged, "leader", 20, 0, false},
		"an answer after the heal began":       {isolated, "leader", 4, 0, false},
		"a request that was sent to two nodes": {isolated, "leader", 20, 2, false},
	} {
		violations := stale("n2")
		violations[0].Core[0] = histories.Operation{F: "write", Node: "n1", Type: histories.OK, Call: 3 * time.Second, Return: 5 * time.Second, Attempts: c.attempts}
		got := (&Run{Nodes: []string{"n1", "n2", "n3"}, Violations: violations, History: []histories.Event{
			status(1, "n1", c.role, 0),
			{Time: 2 * time.Second, Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Phase: histories.TookEffect, Cut: c.cut}},
			{Time: c.healed * time.Second, Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Phase: histories.Heal}},
		}}).Likely()
		if strings.HasPrefix(got.Text, "n1 acknowledged a write while it was cut off") != c.blamed {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestExitsAndStallsNameALayerOnlyIfTheirEvidenceDoes(t *testing.T) {
	exit := func(line string) Run {
		return Run{
			Results: invalid(&checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{Node: "n1", Time: time.Minute, Text: line}}}),
		}
	}
	stall := func(leader, silent uint64) Run {
		return Run{
			Results: invalid(&checkers.LivenessEvidence{Bound: time.Second, Silent: []string{"n2"}}),
			History: []histories.Event{
				status(0, "n1", "leader", 2), status(0, "n2", "follower", 2),
				{Node: "n1", State: &histories.State{At: leader}}, {Node: "n2", State: &histories.State{At: silent}},
			},
		}
	}
	const lost = "tocommit(9) is out of range [lastIndex(4)]. Was the raft log corrupted, truncated, or lost?"
	for name, c := range map[string]struct {
		run  Run
		want [2]string
	}{
		"entries are lost":                 {exit(lost), [2]string{storage, replication}},
		"a committed entry is replaced":    {exit("entry 7 conflict with committed entry"), [2]string{replication, consensus}},
		"a word without an event":          {exit("failed to restore snapshot"), [2]string{}},
		"another panic":                    {exit("index out of range [3]"), [2]string{}},
		"the silent node is behind":        {stall(9, 4), [2]string{replication, snapshot}},
		"the silent node has caught up":    {stall(9, 9), [2]string{reads, server}},
		"the leader is behind":             {stall(4, 9), [2]string{}},
		"the silent node reported nothing": {stall(9, 0), [2]string{}},
	} {
		if got := c.run.Likely(); got.Text == "" || got.Place.Layers != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestAStallPointsToElectionsIfItsLeaderHearsNoQuorum(t *testing.T) {
	for links, blamed := range map[string]bool{"n2>n1 n3>n1": true, "n2>n1": false} {
		cut := &histories.Fault{ID: 1, Phase: histories.TookEffect, Cut: strings.Fields(links)}
		silence := checkers.Silence{From: 2 * time.Second, To: time.Minute, Quorum: []string{"n2", "n3"}}
		r := Run{
			Nodes:   []string{"n1", "n2", "n3"},
			Results: invalid(&checkers.ServingEvidence{Silent: []checkers.Silence{silence}}),
			History: []histories.Event{status(1, "n1", "leader", 2), {Time: silence.From, Fault: cut}},
		}
		if got := r.Likely(); got.Text == "" || (got.Place.Layers[0] == consensus) != blamed {
			t.Errorf("%s: %+v", links, got)
		}
	}
}

func TestAnExitAfterTheViolationIsNotItsCause(t *testing.T) {
	run := func(second time.Duration, line, kind string) *Run {
		return &Run{
			Violations: stale("n2"), History: []histories.Event{status(0, "n1", "leader", 2)},
			Results: slices.Concat(
				invalid(&checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{Node: "n3", Time: second * time.Second, Text: line}}}),
				invalid(&checkers.LogsEvidence{Found: []checkers.LogLine{{Node: "n3", Kind: kind, Text: line}}})),
		}
	}
	noService := run(11, "panic: nil map", "panic")
	noService.Violations = nil
	noService.Results = append(noService.Results, invalid(&checkers.ServingEvidence{
		Silent: []checkers.Silence{{From: time.Second, To: 9 * time.Second, Quorum: []string{"n1"}}},
	})...)
	for name, c := range map[string]struct {
		run  *Run
		text string
	}{
		"before":                 {run(9, "panic: nil map", "panic"), "n3: panic: nil map"},
		"after":                  {run(11, "panic: nil map", "panic"), "n2 answered without a write"},
		"after a stall":          {noService, "ended with n1 as the leader."},
		"after, of lost entries": {run(11, "panic: tocommit(9) is out of range", "panic"), "n2 answered without a write"},
		"a race of unknown time": {run(11, "WARNING: DATA RACE", "data race"), "n3 logged: WARNING"},
	} {
		if got := c.run.Likely(); !strings.Contains(got.Text, c.text) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestTheAdviceForAFallingTermSpeaksOfStartsOnlyAfterARestart(t *testing.T) {
	high, low := status(2, "n1", "follower", 5), status(9, "n1", "follower", 3)
	healed := func(second time.Duration) histories.Event {
		return histories.Event{Time: second * time.Second, Fault: &histories.Fault{Name: "kill", Phase: histories.Healed}}
	}
	polled := invariants.Violation{Node: "n1", At: 9 * time.Second}
	traced := func(incarnation uint64) invariants.Violation {
		return invariants.Violation{Events: []invariants.Event{{Incarnation: incarnation}, {Incarnation: 1}}}
	}
	type events = []histories.Event
	for name, c := range map[string]struct {
		violation invariants.Violation
		history   events
		restarted bool
	}{
		"no fault":                  {polled, events{high, low}, false},
		"a pause":                   {polled, events{high, fault(3, "pause", "", "n1"), low}, false},
		"power failure of another":  {polled, events{high, fault(3, "power-failure", "", "n2"), low}, false},
		"a kill before both terms":  {polled, events{fault(0, "kill", "", "n1"), healed(1), high, low}, false},
		"a kill between them":       {polled, events{high, fault(3, "kill", "", "n1"), healed(4), low}, true},
		"a fault that still kills":  {polled, events{fault(0, "kill", "", "n1"), high, low}, true},
		"an exit between them":      {polled, events{high, {Time: 3 * time.Second, Node: "n1", F: histories.Exited}, low}, true},
		"traces of one incarnation": {traced(1), nil, false},
		"traces of two":             {traced(2), nil, true},
	} {
		c.violation.Invariant = invariants.TermMonotone
		r := missed(c.history...)
		r.Violations = nil
		r.Results = invalid(&checkers.InvariantsEvidence{Report: invariants.Report{Violations: []invariants.Violation{c.violation}}})
		place := r.Likely().Place
		if strings.Contains(place.Detail, "stored") != c.restarted || (place.Part == RunningTerm) == c.restarted {
			t.Errorf("%s: %+v", name, place)
		}
	}
}

func TestAnExitAtTheStartPointsToStorage(t *testing.T) {
	for name, want := range map[string]string{"power-failure": storage, "kill": storage, "partition": ""} {
		restart := fault(3, name, "", "n1")
		restart.Fault.Phase = histories.Heal
		r := missed(fault(3, name, "", "n1"), restart)
		r.Results = invalid(&checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{Node: "n1", Time: 4 * time.Second, Text: "EOF"}}})
		if got := r.Likely(); got.Text == "" || got.Place.Layers[0] != want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// The read on n2 completes the violation, but the earlier one on n1 may be the stale one.
func TestADeposedLeaderIsBlamedAlthoughAnotherReadCompletesTheViolation(t *testing.T) {
	for dependsOnIt, text := range map[bool]string{true: "n1 answered a read at 5.000 s", false: ""} {
		r := missed(status(1, "n1", "leader", 2), status(2, "n2", "leader", 3))
		v := &r.Violations[0]
		v.Core[0] = histories.Operation{F: "read", Node: "n1", Type: histories.OK, Call: 4 * time.Second, Return: 5 * time.Second}
		if dependsOnIt {
			v.Order = []checkers.Precedence{{To: 0, Kind: checkers.ByRealTime}}
		}
		if got := r.Likely(); !strings.Contains(got.Text, text) || text == "" && got.Text != "" {
			t.Errorf("%t: %+v", dependsOnIt, got)
		}
	}
}

func TestAFailedStartBelongsToTheFaultThatStoppedTheNode(t *testing.T) {
	power := fault(1, "power-failure", "", "n1")
	restart := fault(2, "power-failure", "", "n1")
	restart.Fault.Phase = histories.Heal
	served := histories.Event{Time: 3 * time.Second, Node: "n1", Type: histories.OK}
	for name, c := range map[string]struct {
		history []histories.Event
		belongs bool
	}{
		"a late start":            {[]histories.Event{power, restart}, true},
		"it has served since":     {[]histories.Event{power, restart, served}, false},
		"another node lost power": {[]histories.Event{fault(1, "power-failure", "", "n3")}, false},
	} {
		r := missed(c.history...)
		r.Results = invalid(&checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{Node: "n1", Time: 9 * time.Second}}})
		if got := r.Likely(); strings.Contains(got.Text, "power failure") != c.belongs {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestTheCauseOfAStallPrecedesItsBeginning(t *testing.T) {
	for second, isCause := range map[time.Duration]bool{3: true, 30: false} {
		silence := checkers.Silence{From: 4 * time.Second, To: 34 * time.Second, Quorum: []string{"n1", "n2"}}
		exit := &checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{Node: "n3", Time: second * time.Second, Text: "boom"}}}
		r := Run{
			History: []histories.Event{status(0, "n1", "leader", 2)},
			Results: append(invalid(&checkers.ServingEvidence{Silent: []checkers.Silence{silence}}), invalid(exit)...),
		}
		if got := r.Likely(); strings.Contains(got.Text, "boom") != isCause || got.Text == "" || got.At > silence.From {
			t.Errorf("with an exit at %d s: %+v", second, got)
		}
	}
}

func TestAMajorityOfEqualStatesBlamesANodeOnlyIfOneOfThemWasNeverRestored(t *testing.T) {
	installs := func(node string) histories.Event {
		return histories.Event{Process: histories.Observer, F: evidence.SnapshotEvent, Key: "installed", Node: node}
	}
	for want, history := range map[string][]histories.Event{"n1": {installs("n2")}, "": {installs("n2"), installs("n3")}} {
		held := map[string][]string{"a": {"n1"}, "b": {"n2", "n3"}}
		r := Run{History: history, Results: invalid(&checkers.AgreementEvidence{Differences: []checkers.Difference{{Held: held}}})}
		if got := r.Likely().Node; got != want {
			t.Errorf("%q is blamed, want %q", got, want)
		}
	}
}

func TestNeitherOfTwoNodesIsBlamedIfOnlyTheirRevisionsDiffer(t *testing.T) {
	for earlier, want := range map[int64]string{7: "", 8: "n1"} {
		violations := stale("n1")
		violations[0].Core[0] = histories.Operation{F: "read", Node: "n2", Output: histories.Int(earlier), Revision: 73}
		violations[0].Core[1].Output = histories.Int(7)
		violations[0].Core[1].Revision = 72
		if got := (&Run{Violations: violations}).Likely(); got.Node != want {
			t.Errorf("after a read of %d, %q is blamed, want %q", earlier, got.Node, want)
		}
	}
}

func TestTheAffectedNodeOfAnOutageIsItsLeader(t *testing.T) {
	outage := &checkers.LivenessEvidence{HealedAt: 2 * time.Second, Bound: 20 * time.Second, Silent: []string{"n1", "n2"}}
	history := []histories.Event{status(1, "n1", "leader", 2), status(3, "n2", "leader", 3), status(22, "n3", "leader", 4)}
	if got := (&Run{Results: invalid(outage), History: history}).Likely(); got.Affected != "n2" || got.Node != "" {
		t.Errorf("%q is affected and %q is blamed, want n2 and nobody", got.Affected, got.Node)
	}
}

func TestTheAdviceOfAnyCheckerIsShownUnlessItsFindingFollowsTheViolation(t *testing.T) {
	for second, want := range map[time.Duration]Place{3: stated("the queue", server), 11: {}} {
		f := checkers.Finding{From: second * time.Second, Text: "it is full", LookAt: "the queue", Layers: []string{server}}
		r := Run{Violations: stale("n1"), Results: []checkers.Result{invalid(nil)[0].WithFindings(f)}}
		if got := r.Likely().Place; got != want {
			t.Errorf("with a finding at %d s: got %+v, want %+v", second, got, want)
		}
	}
}

// degreeOf returns the word with which a report says how sure a cause is, or "" if there is no cause.
func degreeOf(c Cause) string {
	switch {
	case c.Ground == 0:
		return ""
	case c.Ground.IsProof() && !c.IsIndirect:
		return "proven"
	case c.Ground < PossiblySnapshot:
		return "likely"
	}
	return "possible"
}
