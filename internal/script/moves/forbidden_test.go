package moves

import (
	"context"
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
		cluster := withFiles(map[string][]follow.Change{"n3": {c.beyond}})
		cluster.AllVote = c.allVote
		got := withPlayer(t, cluster, func(s *Player) {
			w := writesOf(1, 1)
			w.requests[0].node, w.requests[0].ended = "n1", true
			w.requests[0].result = histories.Operation{Type: c.answer, Node: c.answerer}
			s.Logs.ForbidCommits(w, "n3")
		})
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestATailMustStayOpenOnlyUntilTheLinksChange(t *testing.T) {
	for isEarly, want := range map[bool][]string{true: {evidence.ScriptForbidden}, false: nil} {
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
	}
}

func TestATailIsJudgedEvenIfALaterMoveHasMissed(t *testing.T) {
	for _, answer := range []histories.Type{histories.OK, histories.Info} {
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
		if isForbidden != (answer == histories.OK) || got[len(got)-1] != evidence.ScriptMissed {
			t.Errorf("after the answer %s the events are %q, want a miss, and an accusation only after ok", answer, got)
		}
	}
}

func TestOnlyANewLeaderOfALaterTermIsForbidden(t *testing.T) {
	for earlier, count := range map[Elections]int{{3, "n1"}: 0, {2, "n1"}: 1, {2, "n2"}: 0} {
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
	}
}

func TestANodeThatCannotBeAskedIsNeitherUpNorDown(t *testing.T) {
	for _, isUp := range []bool{true, false} {
		for _, asks := range []bool{true, false} {
			status := func(context.Context, string) histories.Status { return histories.Status{Up: isUp} }
			withPlayer(t, Cluster{Status: status, AsksNodes: asks}, func(s *Player) {
				up, down := s.Nodes.SawUp("n1", follow.Yes, "%s is up"), s.Nodes.SawUp("n1", follow.No, "%s is down")
				if up.IsSeen() != (asks && isUp) || down.IsSeen() != (asks && !isUp) {
					t.Errorf("up: %t, asked: %t: got %+v and %+v, want only the true state of an asked node to be seen",
						isUp, asks, up, down)
				}
			})
		}
	}
}

func TestMembersAreUnchangedOnlyIfANodeHasListedThemBothTimes(t *testing.T) {
	for answers, want := range map[[2]string]follow.Answer{
		{"n1, n2", "n1, n2"}: follow.No,
		{"n1, n2", "n1"}:     follow.Yes,
		{"", "n1"}:           follow.Unknown,
		{"n1, n2", ""}:       follow.Unknown,
		{"", ""}:             follow.Unknown,
	} {
		listed := answers[0]
		withPlayer(t, Cluster{Members: func(context.Context, string) string { return listed }}, func(s *Player) {
			changed := s.Members.MembersChange("n1")
			listed = answers[1]
			if got := changed(); got != want {
				t.Errorf("%q: %v, want %v", answers, got, want)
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
		got := withPlayer(t, cluster, func(s *Player) {
			s.forbidAcknowledgement(writesOf(1, 1))
			if s.attempt.outcome != outcome {
				t.Errorf("the outcome is %q, want %q", s.attempt.outcome, outcome)
			}
		})
		if (len(got) > 0) != (outcome == "") {
			t.Errorf("with the outcome %q the events are %q, want some only if the attempt continues", outcome, got)
		}
	}
}
