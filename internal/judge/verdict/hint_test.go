package verdict

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// hint returns the title of a run and its hint.
func (s *script) hint(t *testing.T, checker checkers.Checker, added ...checkers.Checker) string {
	s.Nodes = []string{"n1", "n2", "n3"}
	j := &rundir.Judgement{Results: judging.JudgeAll(t.Context(), WithFaults(&s.Run), []checkers.Checker{checker})}
	Conclude(j)
	SetTitle(j, &s.Run)
	return j.Title + "\n" + hintFor(j, withTimeline(&s.Run, nil), Options{Registered: added}, nil)
}

func (s *script) fault(name, node string, phases ...histories.Phase) {
	id := len(s.History)
	for _, phase := range phases {
		fault := &histories.Fault{ID: id, Name: name, Nodes: []string{node}, Phase: phase}
		s.add(histories.Event{Process: histories.Nemesis, Type: histories.Info, Fault: fault})
	}
}

func TestStaleReadsAreOfferedOnlyIfNothingWasLost(t *testing.T) {
	for name, c := range map[string]struct {
		fault, node  string
		later        int64 // the answer of that node to a final read
		title, entry string
	}{
		"the node catches up":     {"", "n2", 2, "Stale read", "{kind: stale-read}"},
		"only another one has it": {"", "n1", 2, "Stale read", "{kind: stale-read}"},
		"no node has it":          {"kill", "n3", 1, "Lost write", "{kind: lost-write}"},
		"after a power failure":   {"power-failure", "n3", 1, "Lost write", "{kind: lost-write}"},
		"without a fault":         {"", "n3", 1, "Lost write", "{kind: lost-write}"},
	} {
		s := new(script)
		s.do("write", "n1", 1)
		s.do("write", "n1", 2)
		if c.fault != "" {
			s.fault(c.fault, "n1", histories.TookEffect, histories.Healed)
			s.fault("partition", "n1", histories.TookEffect, histories.Healed)
		}
		s.do("read", "n2", 1)
		s.do("read", c.node, c.later)
		s.History[len(s.History)-2].Final = true
		s.History[len(s.History)-1].Final = true
		got := s.hint(t, &linearizability.Checker{Object: linearizability.Register})
		offers := strings.Contains(got, "allow stale reads")
		if !strings.HasPrefix(got, c.title) || !strings.Contains(got, c.entry) || offers != (name == "the node catches up") {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestAnExitAfterARemovalLeadsToItsKey(t *testing.T) {
	for name, c := range map[string]struct{ fault, output, want string }{
		"a removal":    {"remove-running", "node 7 was removed", "If a node may exit when it is no member"},
		"its key":      {"remove-running", "node 7 was removed", "members:\n  exits: 'node \\d+ was removed'"},
		"a panic":      {"remove-running", "panic: no such peer", "{kind: crash, match: 'panic: no such peer'}"},
		"another step": {"partition", "node 7 was removed", "{kind: crash, "},
	} {
		s := new(script)
		s.do("write", "n1", 1)
		s.fault(c.fault, "n1", histories.Inject, histories.TookEffect)
		s.exit("n1", c.output)
		if got := s.hint(t, new(processes.Exits)); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// ownCheck reports its lines as findings.
type ownCheck []string

func (ownCheck) Name() string { return "check-a" }

func (c ownCheck) Check(context.Context, *checkers.Run) checkers.Result {
	var findings []checkers.Finding
	for _, line := range c {
		findings = append(findings, checkers.Finding{Class: checkers.ClassSafety, To: time.Second, Text: line, Title: "Finding"})
	}
	return checkers.Result{Verdict: checkers.Invalid, Title: "Finding", Summary: c[0]}.WithFindings(findings...)
}

func TestTheHintForAnOwnCheckCoversOneMessage(t *testing.T) {
	const entry = `{kind: check-a, match: '^n\d+ leaked \d+ files$'}`
	check := ownCheck{"n1 leaked 3 files", "n2 has no lock"}
	if got := new(script).hint(t, check, check); !strings.HasSuffix(got, entry) {
		t.Fatal(got)
	}
	list := known.List{entryForMessage("check-a", check[0])}
	for line, want := range map[string]checkers.Verdict{
		"n2 leaked 12 files": checkers.Valid, "n2 leaked 12 files twice": checkers.Invalid, check[1]: checkers.Invalid,
	} {
		if got, _, _ := new(script).judge(t, list, ownCheck{check[0], line}); got != want {
			t.Errorf("%q is %s", line, got)
		}
	}
}

func TestAStallWithoutALeaderLeadsToNeverLead(t *testing.T) {
	stall := &checkers.Stall{Nodes: []string{"n2", "n3"}, From: time.Minute, To: time.Hour}
	for leader, want := range map[string]bool{"n1": true, "n2": false} {
		s := new(script)
		s.add(histories.Event{Process: histories.Observer, Node: leader, Status: &histories.Status{Up: true, Role: "leader"}})
		if got := stallHint(stall, withTimeline(&s.Run, nil)); strings.Contains(got, "If n2 or n3 never leads") != want {
			t.Errorf("with the leader %s: %s", leader, got)
		}
	}
}

func TestProposedEntriesAcceptTheWholeRunUnderOtherFaultsButNoOtherKind(t *testing.T) {
	reads := func(value int64) *script {
		s := new(script)
		s.do("write", "n1", 1)
		s.do("write", "n1", 2)
		s.do("read", "n2", value)
		return s
	}
	second := ownCheck{"n2 lags"}
	list := hinted(t, reads(1), &linearizability.Checker{Object: linearizability.Register}, second)
	list = list.In("another-rule", []string{"clock"})
	for value, want := range map[int64]checkers.Verdict{1: checkers.Valid, 77: checkers.Invalid} {
		if got, kind, _ := reads(value).judge(t, list, second); got != want {
			t.Errorf("a read of %d is %s (%s) with %v", value, got, kind, list)
		}
	}
}

func TestAKnownStaleReadExplainsALostWriteOnlyIfTheWritesOverlap(t *testing.T) {
	for name, c := range map[string]struct {
		overlaps bool
		lastOnN2 int64
		kind     string
		want     checkers.Verdict
	}{
		"either write can be last":  {true, 4, "stale-read", checkers.Valid},
		"the lost write was last":   {false, 4, "stale-read", checkers.Invalid},
		"stale reads are not known": {true, 4, "g0", checkers.Invalid},
		"n2 has diverged":           {true, 5, "stale-read", checkers.Invalid},
	} {
		s := new(script)
		write := histories.Event{Process: 1, Type: histories.Invoke, F: "write", Key: "k", Node: "n1", Value: histories.Int(5)}
		if c.overlaps {
			s.add(write)
		}
		s.do("write", "n1", 4)
		if !c.overlaps {
			s.add(write)
		}
		write.Type = histories.OK
		s.add(write)
		s.do("read", "n2", 5)
		for _, node := range []string{"n1", "n2", "n3", "n1", "n2", "n3"} {
			s.do("read", node, map[string]int64{"n1": 4, "n2": c.lastOnN2, "n3": 4}[node])
			s.History[len(s.History)-2].Final = true
			s.History[len(s.History)-1].Final = true
		}
		got, kind, _ := s.judge(t, known.List{{Kind: c.kind}})
		if got != c.want || kind == "stale-read" {
			t.Errorf("%s: %s, %s", name, got, kind)
		}
	}
}

func TestAWriteIsNotLostIfAnotherNodeHasItInTheSameRoundOfFinalReads(t *testing.T) {
	for gap, want := range map[time.Duration]string{time.Millisecond: "Stale read", time.Second: "Lost write"} {
		s := new(script)
		s.do("write", "n1", 1)
		s.do("write", "n1", 2)
		s.do("read", "n1", 2)
		s.do("read", "n2", 1)
		for i := 4; i < len(s.History); i++ {
			s.History[i].Final = true
			s.History[i].Time = s.History[i-1].Time + gap
		}
		if got := s.hint(t, &linearizability.Checker{Object: linearizability.Register}); !strings.HasPrefix(got, want) {
			t.Errorf("with reads %s apart: %s", gap, got)
		}
	}
}

func TestOnlyTheUserOfASystemFileIsToldOfItsKeys(t *testing.T) {
	for _, hasFile := range []bool{true, false} {
		run := &rundir.Run{Facts: rundir.Facts{Nodes: []string{"n1"}, StatusAdvice: "own words"}}
		run.History = new(histories.History)
		o := Options{HasSystemFile: hasFile, QuorumServes: new(service.QuorumServes)}
		if note := UncheckedNote(Judge(t.Context(), run, o).Results); strings.Contains(note, "system file") != hasFile {
			t.Errorf("with a file: %v: %s", hasFile, note)
		}
		for _, isUnknown := range []bool{true, false} {
			faults := checkers.Result{Evidence: &checkers.FaultsEvidence{Landed: 1, LeaderUnknown: isUnknown}}
			note := strings.Join(leaderNotes(&run.Facts, []checkers.Result{faults}, o), "")
			if strings.Contains(note, "system file") != (isUnknown && hasFile) ||
				strings.Contains(note, "own words") != (isUnknown && !hasFile) {
				t.Errorf("with a file: %v, and an unknown leader: %v: %q", hasFile, isUnknown, note)
			}
		}
	}
}
