package causes

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/calls"
)

// diverged returns a run in which the state of n1 differs from that of the others.
func diverged(history ...[]histories.Event) *Run {
	r := missed(slices.Concat(history...)...)
	r.Faults["pause"] = histories.FaultEffect{Process: histories.ProcessPaused, Silences: true}
	r.Violations = nil
	r.Results = invalid(&checkers.AgreementEvidence{Differences: []checkers.Difference{
		{Part: "keys", Held: map[string][]string{"a": {"n1"}, "b": {"n2", "n3"}}},
	}})
	for i := range r.History {
		r.History[i].Index = i
	}
	return r
}

func writeAt(second time.Duration, node string, result histories.Type) []histories.Event {
	return []histories.Event{
		{Time: second * time.Second, Type: histories.Invoke, F: "write", Key: "k", Node: node},
		{Time: second*time.Second + 1, Type: result, F: "write", Key: "k", Node: node},
	}
}

func TestADivergedStateHasAdviceOnlyIfAFactSetsItsNodeApart(t *testing.T) {
	type events = []histories.Event
	first, second := events{status(1, "n1", "leader", 1)}, events{status(5, "n2", "leader", 2), status(9, "n3", "follower", 2)}
	cut := events{fault(2, "partition", "", "n1")}
	cut[0].Fault.Cut = []string{"n1>n2", "n1>n3", "n2>n1", "n3>n1"}
	restart := func(node string, id int) events {
		killed, started := fault(2, "kill", "", node), fault(2, "kill", "", node)
		started.Fault.Phase = histories.Heal
		killed.Fault.ID, started.Fault.ID = id, id
		return events{killed, started}
	}
	for name, c := range map[string]struct {
		run  *Run
		want Part
	}{
		"an acknowledgement while cut off": {diverged(first, cut, writeAt(3, "n1", histories.OK), second), MajorityOfWrite},
		"an acknowledgement of another":    {diverged(first, cut, writeAt(3, "n2", histories.OK), second), 0},
		"an open write while cut off":      {diverged(first, cut, writeAt(3, "n1", histories.Info), second), ApplyAfterCommit},
		"a failed write while cut off":     {diverged(first, cut, writeAt(3, "n1", histories.Fail), second), 0},
		"an open write without a fault":    {diverged(first, writeAt(3, "n1", histories.Info), second), 0},
		"a restart of the odd node":        {diverged(first, restart("n1", 1), second), WritesBeforeAnswer},
		"a restart of all nodes":           {diverged(first, restart("n1", 1), restart("n2", 2), restart("n3", 3), second), 0},
	} {
		if got := c.run.Likely(); got.Place.Part != c.want {
			t.Errorf("%s: got the part %d for %q, want %d", name, got.Place.Part, got.Text, c.want)
		}
	}
}

func TestACauseBeginsWithTheFilesThatHaveLostData(t *testing.T) {
	failure := fault(6, "power-failure", "all", "n1", "n2")
	if r := missed(failure); strings.Contains(r.Likely().Text, "lost unsynced") || len(r.Suspects(r.Likely())) > 0 {
		t.Errorf("no file is known, but the cause is %q", r.Likely().Text)
	}
	failure.Fault.Proof = []string{"n2: lost 90 bytes in log, meta and 7 other files"}
	r := missed(failure)
	if text := r.Likely().Text; !strings.HasPrefix(text, "n2 lost unsynced data in log, meta") {
		t.Errorf("the cause is %q", text)
	}
	got := r.Suspects(r.Likely())
	if len(got) != 1 || got[0].Kind != calls.UnsyncedWrite || !slices.Equal(got[0].Files, []string{"log", "meta"}) {
		t.Errorf("the suspects are %+v", got)
	}
}
