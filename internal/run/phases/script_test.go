package phases

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
)

// titlesOfProbes returns the titles of the violations that the probes of a run have recorded.
func titlesOfProbes(t *testing.T, r *Run) (titles string) {
	judged := &checkers.Run{Nodes: r.Nodes, History: eventsOf(r)}
	results := checkers.JudgeAll(t.Context(), judged, checkers.Probes(judged.History))
	if len(results) == 0 {
		t.Error("nothing was demanded")
	}
	for _, result := range results {
		titles += result.Title
	}
	return titles
}

func TestALeaderAndItsFollowersMustListTheSameMembers(t *testing.T) {
	for _, c := range []struct {
		bug, leader string
		isUnsure    bool // the change had no answer
		want        string
	}{
		{bug: "", leader: "n1"},
		{bug: "slow followers", leader: "n1"},
		{bug: "n2 keeps old members", leader: "n1", want: "The members are wrong under the leader n1"},
		{bug: "n2 keeps old members", leader: "n2", want: "The members are wrong under the leader n2"},
		{bug: "n2 keeps old members", leader: "n2", isUnsure: true, want: "The members are wrong under the leader n2"},
		{bug: "", leader: "n2", isUnsure: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newToyRun(c.bug)
			_ = r.Members().Change(t.Context(), clusters.MemberChange{Op: clusters.DemoteMember, Node: "n3"})
			r.requested.unsure["n3"] = c.isUnsure
			r.demandMembersUnder(t.Context(), c.leader, []string{"n1", "n2"})
			if got := titlesOfProbes(t, r); got != c.want {
				t.Errorf("%+v: %q", c, got)
			}
		})
	}
}

func TestASilentQuorumIsAccusedOnlyIfItStillAcceptsNoWrite(t *testing.T) {
	for bug, want := range map[string]string{"": "", "read-only": "No write was accepted by a quorum that needs n2"} {
		synctest.Test(t, func(t *testing.T) {
			r := newToyRun(bug)
			time.Sleep(time.Minute)
			r.demandNeeding(t.Context(), "n2", []string{"n1", "n2"}, time.Minute)
			if got := titlesOfProbes(t, r); got != want {
				t.Errorf("%q: %q", bug, got)
			}
		})
	}
}
