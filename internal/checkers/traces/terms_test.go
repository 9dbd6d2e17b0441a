package traces

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

// polls makes the events of a node: a term that it reported, 0 while it starts, or down.
type polls struct{ events []histories.Event }

const down = -1

func (p *polls) at(seconds float64, term int) *polls {
	status := &histories.Status{Up: term != down, Loose: true}
	if status.Up {
		status.Term, status.Role = uint64(term), "follower"
	}
	return p.add(seconds, histories.Event{Process: histories.Observer, F: "status", Node: "n1", Status: status})
}

func (p *polls) fault(seconds float64, name string, phase histories.Phase, beyond string) *polls {
	return p.add(seconds, histories.Event{Process: histories.Nemesis, F: name, Fault: &histories.Fault{ID: 1, Name: name, Phase: phase, Nodes: []string{"n1"}, Beyond: beyond}})
}

func (p *polls) add(seconds float64, e histories.Event) *polls {
	e.Index, e.Time, e.Type = len(p.events), time.Duration(seconds*float64(time.Second)), histories.Info
	p.events = append(p.events, e)
	return p
}

func TestANodeMustRememberItsTermThoughRoleAndTermAreOfTwoMoments(t *testing.T) {
	start := func() *polls { return new(polls).at(1, 3).at(4, 5) }
	for name, c := range map[string]struct {
		polls *polls
		want  checkers.Verdict
	}{
		"rising":                                  {start().at(6, 6), checkers.Valid},
		"forgotten at a restart":                  {start().at(6, down).at(7, 0).at(8, 1), checkers.Invalid},
		"forgotten, and learned again":            {start().at(6, down).at(7, 4).at(7.1, 5), checkers.Invalid},
		"forgotten without being seen down":       {start().fault(6, "kill", histories.TookEffect, "").at(6.2, 2), checkers.Invalid},
		"no term while it starts":                 {start().at(6, down).at(7, 0).at(8, 5), checkers.Valid},
		"reported just before it ended":           {start().at(4.5, down).at(9, 4), checkers.Valid},
		"reported just before it was started":     {start().at(4.5, 0).at(9, 4), checkers.Valid},
		"an older term than the last":             {start().at(4.5, down).at(9, 2), checkers.Invalid},
		"an emptied disk":                         {start().fault(6, "amnesia", histories.Inject, "a node remembers its votes").at(8, 1), checkers.Valid},
		"removed":                                 {start().fault(6, "remove", histories.Inject, "").at(6.1, 5).fault(7, "remove", histories.Heal, "").at(9, 1).fault(10, "remove", histories.Healed, "").at(11, 5), checkers.Valid},
		"removed, though it missed":               {start().fault(6, "remove", histories.Inject, "").fault(7, "remove", histories.Missed, "").at(8, 5).at(20, 1), checkers.Valid},
		"removed, and forgotten later":            {start().fault(6, "remove", histories.Inject, "").fault(7, "remove", histories.Healed, "").at(8, 5).at(10, down).at(11, 1), checkers.Invalid},
		"reported while its disk stalled":         {new(polls).at(1, 3).fault(2, "disk", histories.Inject, "").at(4, 5).at(9, down).at(10, 4), checkers.Valid},
		"stored before its disk stalled":          {start().fault(6, "disk", histories.Inject, "").at(9, down).at(10, 4), checkers.Invalid},
		"under a fault that is not registered":    {start().fault(6, "acid", histories.TookEffect, "").at(6.2, 2), checkers.Valid},
		"its host was lost":                       {start().add(6, histories.Event{Process: histories.Observer, F: histories.Lost, Node: "n1"}).at(8, 1), checkers.Valid},
		"another node":                            {start().add(6, histories.Event{Process: histories.Observer, F: "status", Node: "n2", Status: &histories.Status{Up: true, Term: 1}}), checkers.Valid},
		"a fall that lasts is reported only once": {start().at(6, down).at(7, 1).at(9, 2).at(20, 3), checkers.Invalid},
	} {
		run := &checkers.Run{Nodes: []string{"n1", "n2"}, History: c.polls.events, Faults: checktest.Effects}
		r := new(Invariants).Check(context.Background(), run)
		if r.Verdict != c.want || c.want == checkers.Invalid && (len(checkers.Find[*checkers.InvariantsEvidence](r).Report.Violations) != 1 || !strings.Contains(r.Summary, "I5")) {
			t.Errorf("%s: %s: %s", name, r.Verdict, r.Summary)
		}
		if r := (&Invariants{AppliedTerms: true}).Check(context.Background(), run); r.Verdict != checkers.Valid || !r.Skipped() {
			t.Errorf("%s, where the term is of the last applied change: %s: %s", name, r.Verdict, r.Summary)
		}
	}
	r := new(Invariants).Check(context.Background(), &checkers.Run{History: start().at(6, down).at(8, 1).events})
	if want := "I5, term never falls: n1 reported term 5 at 4.000 s, and the lower term 1 at 8.000 s."; r.Summary != want {
		t.Errorf("%q, want %q", r.Summary, want)
	}
	if slices.Contains(checkers.Find[*checkers.InvariantsEvidence](r).NotTested, 5) || !slices.Contains(checkers.Find[*checkers.InvariantsEvidence](r).NotTested, 1) {
		t.Errorf("not tested: %v", checkers.Find[*checkers.InvariantsEvidence](r).NotTested)
	}
}

func TestATermMayBeLostOnlyIfASimulatedKillHasBlockedItsWrite(t *testing.T) {
	for name, c := range map[string]struct {
		isVirtual bool
		targets   []string
		restored  int
		want      checkers.Verdict
	}{
		"it waited for another node": {true, []string{"n1", "n2"}, 3, checkers.Valid},
		"an earlier term is lost":    {true, []string{"n1", "n2"}, 2, checkers.Invalid},
		"a single node dies at once": {true, []string{"n1"}, 3, checkers.Invalid},
		"real processes die at once": {false, []string{"n1", "n2"}, 3, checkers.Invalid},
	} {
		p := new(polls).at(1, 3).fault(3, "kill-at", histories.Inject, "").at(4, 5)
		p.fault(6, "kill-at", histories.TookEffect, "").at(6.1, down).at(8, c.restored)
		for _, e := range p.events {
			if e.Fault != nil {
				e.Fault.Nodes = c.targets
			}
		}
		run := &checkers.Run{
			Nodes: []string{"n1", "n2"}, History: p.events, Virtual: c.isVirtual,
			Faults: histories.FaultEffects{"kill-at": {Process: histories.ProcessEnded, WaitsForWrite: true}},
		}
		if r := new(Invariants).Check(t.Context(), run); r.Verdict != c.want {
			t.Errorf("%s: %s: %s", name, r.Verdict, r.Summary)
		}
	}
}
