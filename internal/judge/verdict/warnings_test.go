package verdict

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestWhatIsAlarmingBecomesAWarningUnlessAFaultExplainsIt(t *testing.T) {
	stall := histories.Event{Process: histories.Observer, F: evidence.ScriptEvent, Key: evidence.ScriptStalled}
	differ := histories.Event{Time: 9 * time.Second, Since: 5 * time.Second, Process: histories.Observer, F: evidence.MembersDiffer}
	hang := histories.Event{Process: histories.Nemesis, Fault: &histories.Fault{Name: "term", Phase: histories.Missed, Hung: "n1"}}
	under := func(fault string) []histories.Event {
		return append(withFault(histories.Fault{Name: fault, Nodes: []string{"n1"}}, 4, 6), differ)
	}
	for name, c := range map[string]struct {
		history []histories.Event
		status  rundir.Status
		want    string
	}{
		"nothing":                   {nil, rundir.StatusValid, ""},
		"a stall":                   {[]histories.Event{stall}, rundir.StatusUnknown, "stall"},
		"a stall that is violation": {[]histories.Event{stall}, rundir.StatusInvalid, ""},
		"a hang at the stop":        {[]histories.Event{hang}, rundir.StatusValid, "hang"},
		"members after a removal":   {under("remove"), rundir.StatusValid, "members"},
		"members under a partition": {under("partition"), rundir.StatusValid, ""},
	} {
		got := warningsOf(&rundir.Judgement{Status: c.status}, withTimeline(runWith(c.history), nil), "late-vote")
		if kinds := lists.Join(got, " ", func(w rundir.Warning) string { return w.Kind }); kinds != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
