package statuses

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	_ "github.com/capsize-raft/capsize/internal/nemesis/catalog" // registers the faults
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

const pollInterval = 100 * time.Millisecond

// story is a cluster whose nodes are polled in turn. At first n1 leads term 1, and all have committed entry 10.
type story struct {
	*watcher
	now      time.Duration
	statuses map[string]*histories.Status
	steps    int
	raised   int
	ended    []*suspicion
}

func newStory(c clusterTraits) *story {
	s := &story{watcher: newWatcher(c), statuses: make(map[string]*histories.Status)}
	for _, node := range c.Nodes {
		s.statuses[node] = &histories.Status{Up: true, Term: 1, Role: "follower", Last: 10, Commit: 10}
	}
	s.statuses["n1"].Role = "leader"
	s.wait(time.Second)
	return s
}

func (s *story) note(changed *suspicion) {
	switch {
	case changed == nil:
	case changed.State == Open:
		s.raised++
	default:
		s.ended = append(s.ended, changed)
	}
}

func (s *story) wait(d time.Duration) {
	for end := s.now + d; s.now < end; s.now += pollInterval {
		for _, node := range s.cluster.Nodes {
			s.note(s.Answer(node, *s.statuses[node], s.now, s.now+time.Millisecond))
		}
	}
}

// commit lets the first node commit one more entry, which only these nodes have.
func (s *story) commit(nodes ...string) {
	index := s.statuses[nodes[0]].Commit + 1
	for _, node := range nodes {
		s.statuses[node].Last = index
		s.statuses[node].Commit = index
	}
	s.wait(pollInterval)
}

// inject begins a fault, and returns the function that heals it.
func (s *story) inject(fault string, nodes ...string) (heal func()) {
	s.steps++
	id := s.steps
	pass := func(phase histories.Phase) {
		s.note(s.Fault(&histories.Fault{ID: id, Name: fault, Nodes: nodes, Phase: phase}, s.now))
	}
	pass(histories.Inject)
	pass(histories.TookEffect)
	return func() { pass(histories.Healed) }
}

// takeVote lets a node lose its vote, and the others commit until that is certain.
func (s *story) takeVote(node string, voters ...string) {
	s.AddRequests(node, 1)
	s.AddRequests(node, -1)
	s.Listed(node, false, s.now)
	for range 2 * settleTime / pollInterval {
		s.commit(voters...)
	}
}

func (s *story) elect(node string, term uint64) {
	s.statuses[node].Role = "leader"
	s.statuses[node].Term = term
}

// confirmed returns the invariant of the suspicion that enough further polls confirm, or 0.
func (s *story) confirmed() invariants.Invariant {
	s.wait(2 * ConfirmationTime)
	for _, suspicion := range s.ended {
		if suspicion.State == Confirmed {
			return suspicion.Invariant
		}
	}
	return 0
}

func fourNodes() clusterTraits {
	return clusterTraits{Nodes: []string{"n1", "n2", "n3", "n4"}, AllVote: true, IsDurable: true}
}

func TestDamageThatLastsIsConfirmed(t *testing.T) {
	for name, c := range map[string]struct {
		want invariants.Invariant
		then func(*story)
	}{
		"half of the voters commit": {invariants.CommitRule, func(s *story) { s.commit("n1", "n2") }},
		"a leader counts itself while its removal is requested": {invariants.CommitRule, func(s *story) {
			s.AddRequests("n1", 1)
			s.commit("n1", "n2")
		}},
		"a leader counts a learner": {invariants.CommitRule, func(s *story) {
			s.takeVote("n4", "n1", "n2", "n3", "n4")
			s.commit("n1", "n4")
		}},
		"a restart loses an acknowledged entry": {invariants.CommitRule, func(s *story) {
			s.commit("n1", "n2", "n3")
			s.inject("power-failure", "n3")()
			s.statuses["n3"].Last = 10
			s.statuses["n3"].Commit = 0
			s.wait(pollInterval)
			s.statuses["n3"].Term = 2 // it campaigns, so it has read its log
		}},
		"a running node drops a committed entry": {invariants.CommitSafety, func(s *story) {
			s.statuses["n2"].Last = 8
			s.statuses["n2"].Commit = 8
		}},
		"a learner wins an election": {invariants.VoteQuorum, func(s *story) {
			s.takeVote("n4", "n1", "n2", "n3", "n4")
			s.elect("n4", 2)
		}},
	} {
		s := newStory(fourNodes())
		c.then(s)
		if got := s.confirmed(); got != c.want {
			t.Errorf("%s: %s is confirmed, want %s", name, got, c.want)
		}
	}
}

func TestWhatACorrectClusterMayShowRaisesNoSuspicion(t *testing.T) {
	for name, then := range map[string]func(*story){
		"a majority commits": func(s *story) { s.commit("n1", "n2", "n3") },
		"a silent node may have the entry": func(s *story) {
			*s.statuses["n3"] = histories.Status{}
			s.commit("n1", "n2")
		},
		"a snapshot has the entry": func(s *story) {
			s.statuses["n3"].Snapshot = 11
			s.commit("n1", "n2")
		},
		"the status of a slow node lags": func(s *story) {
			s.inject("cpu", "n3")
			s.commit("n1", "n2")
		},
		"a removal may have taken effect": func(s *story) {
			s.AddRequests("n3", 1)
			s.commit("n1", "n2")
		},
		"a leader may not have applied a promotion": func(s *story) {
			s.takeVote("n4", "n1", "n2", "n3", "n4")
			s.AddRequests("n4", 1)
			s.AddRequests("n4", -1)
			s.Listed("n4", true, s.now)
			s.commit("n1", "n2")
		},
		"a member with the entry has joined again without it": func(s *story) {
			s.commit("n1", "n2", "n3")
			s.inject("replace", "n3")()
			s.statuses["n3"].Last = 5
			s.statuses["n3"].Commit = 5
		},
		"a restart loses an entry that only others had made durable": func(s *story) {
			s.inject("kill", "n2")()
			s.statuses["n2"].Last = 9
			s.statuses["n2"].Commit = 0
		},
		"a snapshot replaces the log": func(s *story) {
			s.statuses["n2"].Last = 3
			s.statuses["n2"].Snapshot = 10
		},
		"a removed leader leads on": func(s *story) { s.takeVote("n1", "n1", "n2", "n3", "n4") },
		"a restarted learner does not know its demotion": func(s *story) {
			s.takeVote("n4", "n1", "n2", "n3", "n4")
			s.inject("kill", "n4")()
			s.statuses["n4"].Commit = 0
			s.elect("n4", 2)
		},
		"a fault of the user's own may do anything": func(s *story) {
			s.inject("custom", "n4")()
			s.commit("n1")
		},
	} {
		s := newStory(fourNodes())
		then(s)
		if s.confirmed(); s.raised > 0 {
			t.Errorf("%s: %+v", name, s.ended)
		}
	}
}

func TestOnlyWhatTheSystemPromisesIsJudged(t *testing.T) {
	someVote := fourNodes()
	someVote.AllVote = false
	s := newStory(someVote)
	s.commit("n1", "n2")
	if got := s.confirmed(); got != 0 {
		t.Errorf("with nodes that may have no vote: %s", got)
	}
	volatile := fourNodes()
	volatile.IsDurable = false
	s = newStory(volatile)
	s.inject("kill", "n3")()
	s.commit("n1", "n2")
	if got := s.confirmed(); got != 0 {
		t.Errorf("after a kill without durable data: %s", got)
	}
}

func TestAStatusThatLagsLeavesItsSuspicionUnconfirmed(t *testing.T) {
	for name, then := range map[string]func(*story){
		"a follower reports its entry late": func(s *story) {
			s.commit("n1", "n2")
			s.wait(ConfirmationTime / 2)
			s.statuses["n3"].Last = 11
		},
		"a role is older than its term": func(s *story) {
			s.takeVote("n1", "n1", "n2", "n3", "n4")
			s.elect("n1", 2)
			s.wait(pollInterval)
			s.statuses["n1"].Role = "follower"
		},
	} {
		s := newStory(fourNodes())
		then(s)
		if got := s.confirmed(); got != 0 || s.raised != 1 || len(s.ended) != 1 {
			t.Errorf("%s: %s is confirmed; %d were raised, and %d have ended", name, got, s.raised, len(s.ended))
		}
	}
}

func TestANodeThatMayStillReadItsLogConfirmsNothing(t *testing.T) {
	for isOwn, want := range map[bool]invariants.Invariant{false: 0, true: invariants.CommitRule} {
		cluster := fourNodes()
		cluster.IsOwn = isOwn
		s := newStory(cluster)
		s.inject("kill", "n3", "n4")()
		for _, last := range []uint64{3, 6} {
			*s.statuses["n3"] = histories.Status{Up: true, Term: 1, Last: last}
			*s.statuses["n4"] = *s.statuses["n3"]
			s.wait(time.Minute)
		}
		if got := s.confirmed(); got != want {
			t.Errorf("with Capsize's own nodes: %t: %s is confirmed", isOwn, got)
		}
	}
}

func TestTheListsDecideWhoVotesInASystemThatManagesItsMembers(t *testing.T) {
	for voters, want := range map[string]invariants.Invariant{
		"": 0, "n1 n2 n3": 0, "n1 n2 n3 n4": invariants.CommitRule, "n1 n3 n4": invariants.CommitRule,
	} {
		cluster := fourNodes()
		cluster.IsSelfManaged = true
		s := newStory(cluster)
		for _, node := range cluster.Nodes {
			if voters != "" {
				s.Listed(node, true, s.now)
				s.Listed(node, strings.Contains(voters, node), s.now)
			}
		}
		s.wait(settleTime)
		s.commit(cluster.Nodes...)
		s.commit("n1", "n2")
		if got := s.confirmed(); got != want || s.Seen.hasVoters != (voters != "") {
			t.Errorf("with the voters %q: %s is confirmed, after %+v", voters, got, s.Seen)
		}
	}
}

func TestACommitIndexBeyondTheLogIsNotCalledADroppedEntry(t *testing.T) {
	for commit, want := range map[uint64]string{
		8:  "Committed log changed: I8, commit safety: n2 reported entry 10 as committed at 0.001 s, but from 1.001 s on",
		12: "Wrong commit index: I8, commit safety: n2 reported the commit index 12 at 1.001 s, but in the same status",
	} {
		s := newStory(fourNodes())
		s.statuses["n2"].Last = 8
		s.statuses["n2"].Commit = commit
		s.confirmed()
		run := &checkers.Run{History: append(s.ended[0].Events(), s.Seen.Events(nil)...)}
		for i := range run.History {
			run.History[i].Process = histories.Observer
		}
		f := evidence.FirstFinding(run, new(Checker{}.Check(t.Context(), run)))
		if got := f.Name + ": " + f.Text; !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
