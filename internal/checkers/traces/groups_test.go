package traces

import (
	"fmt"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func TestTheTracesOfGroupsAreCheckedApart(t *testing.T) {
	for second, violated := range map[uint64]string{9: "", 2: "b"} {
		var trace strings.Builder
		line := func(group string, seq int, event string, term uint64) {
			fmt.Fprintf(&trace, `{"seq":%d,"time":%d,"inc":1,"node":"n1","group":%q,"ev":%q,"t":%d}`+"\n",
				seq, trace.Len()+1, group, event, term)
		}
		line("a", 1, "boot", 0)
		line("b", 1, "boot", 0)
		line("b", 2, "term", 7)
		line("a", 2, "term", 3)
		line("b", 3, "term", second)
		run := &checkers.Run{Nodes: []string{"n1"}, Traces: checktest.FilesOf(t, trace.String())}
		checktest.WantGroup(t, "finished", new(Invariants).Check(t.Context(), run), violated)

		live := NewLiveTraces()
		if err := live.Read(run.Traces); err != nil {
			t.Fatal(err)
		}
		evidence, err := live.Evidence(t.Context(), run)
		if err != nil {
			t.Fatal(err)
		}
		checktest.WantGroup(t, "live", (&Invariants{Evidence: evidence}).Check(t.Context(), run), violated)
	}
}

func TestATermMayFallOnlyAfterTheReplicasOfItsGroupHaveMoved(t *testing.T) {
	for moved, violated := range map[string]string{"a": "", "b": "a#1"} {
		o := &checktest.Outage{Nodes: []string{"n1"}}
		o.Reports(1, "n1", "a#1", "follower", 5)
		o.At(5, histories.Event{
			Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Name: "move", Phase: histories.Inject, Group: moved},
		})
		o.Reports(9, "n1", "a#1", "follower", 1)
		run := &checkers.Run{Nodes: o.Nodes, History: o.Events, Faults: histories.FaultEffects{"move": {MovesReplicas: true}}}
		checktest.WantGroup(t, "a move of "+moved, new(Invariants).Check(t.Context(), run), violated)
	}
}
