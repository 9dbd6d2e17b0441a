package moves

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
)

func TestAnAcknowledgementWithoutAMajorityIsAViolationOnlyIfNothingElseExplainsIt(t *testing.T) {
	for name, c := range map[string]struct {
		answer   histories.Type
		answerer string
		// beyond is the change in the files of the node beyond the cut.
		beyond  follow.Change
		allVote bool
		want    []string
	}{
		"half commits":              {histories.OK, "n1", stored(1, 9, 9), true, []string{evidence.ScriptViolated}},
		"not every node may vote":   {histories.OK, "n1", stored(1, 9, 9), false, []string{evidence.ScriptForbidden}},
		"the cut has leaked":        {histories.OK, "n1", stored(1, 1, 1), true, []string{evidence.ScriptForbidden}},
		"the write times out":       {histories.Info, "n1", stored(1, 9, 9), true, nil},
		"the client was redirected": {histories.OK, "n3", stored(1, 9, 9), true, nil},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := withFiles(map[string][]follow.Change{"n3": {c.beyond}})
			cluster.AllVote = c.allVote
			got := withPlayer(t, cluster, func(s *Player) {
				w := writesOf(1, 1)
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
	for isEarly, want := range map[bool][]string{true: {evidence.ScriptForbidden}, false: nil} {
		t.Run(fmt.Sprint("acknowledged early=", isEarly), func(t *testing.T) {
			got := withPlayer(t, Cluster{}, func(s *Player) {
				s.Links.attempt.tail = writesOf(1, 1)
				r := s.Links.attempt.tail.requests[0]
				r.result.Type = histories.OK
				r.ended = isEarly
				s.Links.setCuts(nil)
				r.ended = true
				s.Links.checkTail()
			})
			if !slices.Equal(got, want) {
				t.Errorf("acknowledged before the change: %t: the events are %q, want %q", isEarly, got, want)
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
					s.giveUp(stuck)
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
	for earlier, count := range map[Elections]int{
		{term: 3, leader: "n1"}: 0,
		{term: 2, leader: "n1"}: 1,
		{term: 2, leader: "n2"}: 0,
	} {
		t.Run(fmt.Sprintf("after %+v", earlier), func(t *testing.T) {
			cluster := Cluster{Status: func(context.Context, string) histories.Status {
				return histories.Status{Up: true, Role: "leader", Term: 3}
			}}
			got := withPlayer(t, cluster, func(s *Player) {
				s.Nodes.hasTerms = true
				s.Leaders.ForbidLeaders(earlier, "n2")
			})
			if len(got) != count {
				t.Errorf("after %+v the events are %q, want %d", earlier, got, count)
			}
		})
	}
}

func TestAMinorityThatMayBeAQuorumEndsTheAttemptWithoutAnAccusation(t *testing.T) {
	counts := func(all bool) func(context.Context, string) bool {
		return func(context.Context, string) bool { return all }
	}
	for outcome, cluster := range map[string]Cluster{
		"":                    {CountsAllVotes: counts(true)},
		evidence.ScriptMissed: {CountsAllVotes: counts(false)},
		evidence.ScriptUnfit:  {OtherQuorums: "they are flexible"},
	} {
		t.Run("outcome="+outcome, func(t *testing.T) {
			got := withPlayer(t, cluster, func(s *Player) {
				s.forbidAcknowledgement(writesOf(1, 1))
				if s.attempt.outcome != outcome {
					t.Errorf("the outcome is %q, want %q", s.attempt.outcome, outcome)
				}
			})
			if (len(got) > 0) != (outcome == "") {
				t.Errorf("with the outcome %q the events are %q, want some only if the attempt continues", outcome, got)
			}
		})
	}
}
