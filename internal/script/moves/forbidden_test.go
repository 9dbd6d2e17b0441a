package moves

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
)

func TestAnAcknowledgementWithoutAMajorityIsAViolationOnlyIfNothingElseExplainsIt(t *testing.T) {
	// The script writes key 1 at n1, while n3 is beyond the cut.
	const file, writtenKey, otherKey = 1, 1, 9
	storesWrittenKey := stored(file, writtenKey, writtenKey)
	storesOtherKey := stored(file, otherKey, otherKey)
	for name, c := range map[string]struct {
		answer   histories.Type
		answerer string
		// beyond is the change in the files of the node beyond the cut.
		beyond  follow.Change
		allVote bool
		want    []string
	}{
		"nothing explains the commit": {
			answer: histories.OK, answerer: "n1", beyond: storesOtherKey, allVote: true,
			want: []string{evidence.ScriptViolated},
		},
		"not every node may vote": {
			answer: histories.OK, answerer: "n1", beyond: storesOtherKey, allVote: false,
			want: []string{evidence.ScriptForbidden},
		},
		"the cut has leaked": {
			answer: histories.OK, answerer: "n1", beyond: storesWrittenKey, allVote: true,
			want: []string{evidence.ScriptForbidden},
		},
		"the write times out":       {answer: histories.Info, answerer: "n1", beyond: storesOtherKey, allVote: true},
		"the client was redirected": {answer: histories.OK, answerer: "n3", beyond: storesOtherKey, allVote: true},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := withFiles(map[string][]follow.Change{"n3": {c.beyond}})
			cluster.AllVote = c.allVote
			got := withPlayer(t, cluster, func(s *Player) {
				w := writesOf(writtenKey, writtenKey)
				w.requests[0].node, w.requests[0].ended = "n1", true
				w.requests[0].result = histories.Operation{Type: c.answer, Node: c.answerer}
				s.Logs.ForbidCommits(w, "n3")
			})
			if !slices.Equal(got, c.want) {
				t.Errorf("ForbidCommits recorded the events %q, want %q", got, c.want)
			}
		})
	}
}

func TestATailMustStayOpenOnlyUntilTheLinksChange(t *testing.T) {
	for name, c := range map[string]struct {
		isEarly bool
		want    []string
	}{
		"acknowledged before the change": {isEarly: true, want: []string{evidence.ScriptForbidden}},
		"acknowledged after the change":  {isEarly: false, want: nil},
	} {
		t.Run(name, func(t *testing.T) {
			got := withPlayer(t, Cluster{}, func(s *Player) {
				s.Links.attempt.tail = writesOf(1, 1)
				r := s.Links.attempt.tail.requests[0]
				r.result.Type = histories.OK
				r.ended = c.isEarly
				s.Links.setCuts(nil) // The links change.
				r.ended = true
				s.Links.checkTail() // The script ends.
			})
			if !slices.Equal(got, c.want) {
				t.Errorf("the events are %q, want %q", got, c.want)
			}
		})
	}
}

func TestATailIsJudgedEvenIfALaterMoveHasMissed(t *testing.T) {
	for _, answer := range []histories.Type{histories.OK, histories.Info} {
		t.Run(fmt.Sprint("answer ", answer), func(t *testing.T) {
			got := withPlayer(t, Cluster{}, func(s *Player) {
				s.try(func(s *Player) {
					s.Links.attempt.tail = writesOf(1, 1)
					s.Links.attempt.tail.requests[0].result.Type = answer
					s.Links.attempt.tail.requests[0].ended = true
					s.Expect(false, "nobody was elected")
					s.giveUp(stuck) // Skip the requests after the attempt, because this cluster has no clients.
				})
			})
			isForbidden := slices.Contains(got, evidence.ScriptForbidden)
			if want := answer == histories.OK; isForbidden != want {
				t.Errorf("the events %q have a finding: %t, want %t", got, isForbidden, want)
			}
			if last := got[len(got)-1]; last != evidence.ScriptMissed {
				t.Errorf("the last event is %q, want %q", last, evidence.ScriptMissed)
			}
		})
	}
}

func TestOnlyANewLeaderOfALaterTermIsForbidden(t *testing.T) {
	// In each case, n2 now says that it leads in term 3.
	for name, c := range map[string]struct {
		earlier Elections
		want    []string
	}{
		"the same term":   {earlier: Elections{term: 3, leader: "n1"}},
		"the same leader": {earlier: Elections{term: 2, leader: "n2"}},
		"a new leader":    {earlier: Elections{term: 2, leader: "n1"}, want: []string{evidence.ScriptForbidden}},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := Cluster{Status: func(context.Context, string) histories.Status {
				return histories.Status{Up: true, Role: "leader", Term: 3}
			}}
			got := withPlayer(t, cluster, func(s *Player) {
				s.Nodes.hasTerms = true
				s.Leaders.ForbidLeaders(c.earlier, "n2")
			})
			if !slices.Equal(got, c.want) {
				t.Errorf("the events are %q, want %q", got, c.want)
			}
		})
	}
}

func TestOnlyANewStatusOfALeaderGivesTheTermOfItsStory(t *testing.T) {
	for name, c := range map[string]struct {
		status  histories.Status
		isStale bool
		want    uint64
	}{
		"a leader":          {status: histories.Status{Role: "leader", Term: 3}, want: 3},
		"an earlier poll":   {status: histories.Status{Role: "leader", Term: 3}, isStale: true},
		"still a follower":  {status: histories.Status{Role: "follower", Term: 3}},
		"the term of entry": {status: histories.Status{Role: "leader", Term: 3, AppliedTerm: true}},
	} {
		cluster := Cluster{StaleStatuses: c.isStale, Status: func(context.Context, string) histories.Status { return c.status }}
		withPlayer(t, cluster, func(s *Player) {
			if got := s.Nodes.ledTerm("n2"); got != c.want {
				t.Errorf("%s: the term is %d, want %d", name, got, c.want)
			}
		})
	}
}

func TestAMinorityThatMayBeAQuorumEndsTheAttemptWithoutAnAccusation(t *testing.T) {
	counts := func(all bool) func(context.Context, string) bool {
		return func(context.Context, string) bool { return all }
	}
	for name, c := range map[string]struct {
		cluster     Cluster
		wantOutcome string
		wantEvents  []string
	}{
		"all votes count":   {cluster: Cluster{CountsAllVotes: counts(true)}, wantEvents: []string{evidence.ScriptForbidden}},
		"a vote is missing": {cluster: Cluster{CountsAllVotes: counts(false)}, wantOutcome: evidence.ScriptMissed},
		"other quorums":     {cluster: Cluster{OtherQuorums: "they are flexible"}, wantOutcome: evidence.ScriptUnfit},
	} {
		t.Run(name, func(t *testing.T) {
			got := withPlayer(t, c.cluster, func(s *Player) {
				s.forbidAcknowledgement(writesOf(1, 1))
				if s.attempt.outcome != c.wantOutcome {
					t.Errorf("the outcome is %q, want %q", s.attempt.outcome, c.wantOutcome)
				}
			})
			if !slices.Equal(got, c.wantEvents) {
				t.Errorf("the events are %q, want %q", got, c.wantEvents)
			}
		})
	}
}
