package verdict

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestACrashNamesTheRunOnlyIfItCameFirst(t *testing.T) {
	const at = 10 * time.Second
	stale := &checkers.LinearizabilityEvidence{Violations: []checkers.Violation{{
		Anomaly: checkers.StaleRead, At: at, Core: []histories.Operation{{F: "read", Node: "n3", Return: at}},
	}}}
	states := &checkers.AgreementEvidence{
		States: []checkers.NodeState{{Time: at}}, Differences: []checkers.Difference{{Held: map[string][]string{"a": {"n3"}}}},
	}
	leaders := &checkers.LeadersEvidence{Conflicts: []checkers.LeaderConflict{{Term: 2}}}
	early, late := checkers.ProcessEnd{Node: "n1", Time: at / 2}, checkers.ProcessEnd{Node: "n1", Time: 2 * at}
	excused := checkers.ProcessEnd{Node: "n2", Time: at / 2, Excused: "a fault"}
	for name, c := range map[string]struct {
		other checkers.Evidence
		ends  []checkers.ProcessEnd
		kind  string
	}{
		"before a stale read":       {stale, []checkers.ProcessEnd{early}, "crash"},
		"before different states":   {states, []checkers.ProcessEnd{early}, "crash"},
		"after a stale read":        {stale, []checkers.ProcessEnd{late}, "stale-read"},
		"an excused exit before it": {stale, []checkers.ProcessEnd{excused, late}, "stale-read"},
		"an unknown order":          {leaders, []checkers.ProcessEnd{early}, "two-leaders"},
	} {
		results := []checkers.Result{
			{Checker: "valid", Verdict: checkers.Valid},
			{Checker: "other", Verdict: checkers.Invalid, Evidence: c.other},
			{Checker: "exits", Verdict: checkers.Invalid, Evidence: &checkers.ExitsEvidence{Ends: c.ends}},
		}
		putEarlierCrashFirst(results, new(checkers.Run))
		if _, kind := TitleOf("invalid", results, new(checkers.Run), nil); kind != c.kind || results[1].Checker == results[2].Checker {
			t.Errorf("%s: %s, want %s", name, kind, c.kind)
		}
	}
}
