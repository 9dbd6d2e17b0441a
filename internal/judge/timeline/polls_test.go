package timeline

import (
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

func polled(at time.Duration, role string, term uint64) histories.Event {
	status := &histories.Status{Up: true, Loose: true, Role: role, Term: term}
	return histories.Event{Time: at * time.Millisecond, Process: histories.Observer, Node: "n1", Status: status}
}

func TestAStatusThatMayMixTwoTermsIsNoSourceForATerm(t *testing.T) {
	for want, history := range map[string][]histories.Event{
		"n1 is seen as the leader of term 2.": {polled(0, "leader", 2), polled(3000, "leader", 3), polled(3100, "follower", 3)},
		"n1 is seen as the leader of term 2.n1 is seen as the leader of term 3.": {
			polled(0, "leader", 2), polled(3000, "leader", 3), polled(9000, "follower", 4),
		},
	} {
		told := lists.Join(New(history, five, nil, nil).Elections, "", func(e Election) string {
			return e.Seen.AsNewLeader("is").String()
		})
		if told != want {
			t.Errorf("got %q, want %q", told, want)
		}
	}
}

func TestASnapshotIsInstalledOnlyIfTheStatusesAllowIt(t *testing.T) {
	snapshot := func(node, action, line string, indexes ...int64) histories.Event {
		e := histories.Event{Process: histories.Observer, F: evidence.SnapshotEvent, Key: action, Node: node, Error: line}
		e.Since, e.Time = time.Second, 2*time.Second
		if line == "" {
			e.Value = histories.Ints(indexes...)
		}
		return e
	}
	ofLeader, logged := snapshot("n2", "taken", "", 0, 40), snapshot("n1", "installed", "received a snapshot")
	for name, c := range map[string]struct {
		events []histories.Event
		want   bool
	}{
		"it has joined without data":    {[]histories.Event{snapshot("n1", "loaded", "", 14, 0)}, false},
		"it has the leader's index":     {[]histories.Event{ofLeader, snapshot("n1", "installed", "", 0, 40)}, true},
		"no other node had that index":  {[]histories.Event{ofLeader, snapshot("n1", "installed", "", 0, 43)}, false},
		"only its log shows snapshots":  {[]histories.Event{logged}, true},
		"it has refused what it logged": {[]histories.Event{ofLeader, logged}, false},
	} {
		history := slices.Concat([]histories.Event{polled(0, "follower", 2)}, c.events, []histories.Event{polled(9000, "follower", 3)})
		changes := New(history, five, nil, nil).ChangesOf("n1", time.Minute)
		if slices.ContainsFunc(changes, func(c Change) bool { return c.Kind == Installation }) != c.want {
			t.Errorf("%s: the changes are %+v", name, changes)
		}
	}
}

func TestTheVotersFollowTheChangesThatAProbeHasMade(t *testing.T) {
	var history []histories.Event
	for i, key := range []string{evidence.DemotionRequested, evidence.VoteChanged, evidence.PromotionRequested, evidence.VoteChanged} {
		history = append(history, histories.Event{
			Time: time.Duration(i + 1), Process: histories.Observer, F: evidence.RequestEvent, Key: key, Node: "n1",
		})
	}
	line := New(history, five, nil, nil)
	for at, want := range [][2]int{{5, 0}, {4, 1}, {4, 0}, {4, 1}, {5, 0}} {
		if voters, unsure := line.VotersAt(time.Duration(at)); [2]int{len(voters), len(unsure)} != want {
			t.Errorf("after %d events the voters are %v, and maybe %v", at, voters, unsure)
		}
	}
}
