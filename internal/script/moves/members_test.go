package moves

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/record/follow"
)

func TestAnInterceptedRequestIsSentOnlyAfterTheScriptHasActed(t *testing.T) {
	var beforeSending func(context.Context)
	cluster := Cluster{Intercept: func(_ string, f func(context.Context)) func() {
		beforeSending = f
		return func() {}
	}}
	withPlayer(t, cluster, func(s *Player) {
		events := make(chan string, 3)
		request := func() {
			// Listing the members takes a while, but less than interceptLimit, so Intercept has to wait for it.
			time.Sleep(s.timeOf(interceptLimit) / 10)
			events <- "listed"
			beforeSending(s.ctx)
			events <- "sent"
		}
		s.Members.Intercept("n1", func() { go request() }, func() {
			s.Wait(1) // A request that was not held back would be sent during this time.
			events <- "cut"
		})
		got := []string{<-events, <-events, <-events}
		if want := []string{"listed", "cut", "sent"}; !slices.Equal(got, want) {
			t.Errorf("the order is %q, want %q", got, want)
		}
	})
}

func TestMembersAreUnchangedOnlyIfANodeHasListedThemBothTimes(t *testing.T) {
	for answers, want := range map[[2]string]follow.Answer{
		{"n1, n2", "n1, n2"}: follow.No,
		{"n1, n2", "n1"}:     follow.Yes,
		{"", "n1"}:           follow.Unknown,
		{"n1, n2", ""}:       follow.Unknown,
		{"", ""}:             follow.Unknown,
	} {
		t.Run(fmt.Sprintf("%q then %q", answers[0], answers[1]), func(t *testing.T) {
			listed := answers[0]
			withPlayer(t, Cluster{Members: func(context.Context, string) string { return listed }}, func(s *Player) {
				changed := s.Members.MembersChange("n1")
				listed = answers[1]
				if got := changed(); got != want {
					t.Errorf("MembersChange returned %v, want %v", got, want)
				}
			})
		})
	}
}

func TestALearnerIsMadeAndPromotedInTheWayThatTheSystemHas(t *testing.T) {
	for name, c := range map[string]struct {
		noDemotion   bool
		wantSteps    string
		wantLearners []string
	}{
		"by demotion": {
			wantSteps:    "demote n2; demote n3; end demote n2; end demote n3",
			wantLearners: []string{"n2", "n3"},
		},
		"by joining again": {
			noDemotion:   true,
			wantSteps:    "remove n3; remove n2; add n2; end remove n2; end add n2; end remove n3",
			wantLearners: []string{"n2"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			onNodes(t, 5, Cluster{NoDemotion: c.noDemotion}, func(s *Player, steps *[]string) {
				learners := s.Members.MakeLearners("n2", "n3")
				s.Members.MakeVoters("n2", "n3")
				if got := strings.Join(*steps, "; "); got != c.wantSteps {
					t.Errorf("the steps are %q, want %q", got, c.wantSteps)
				}
				if !slices.Equal(learners, c.wantLearners) {
					t.Errorf("the learners are %q, want %q", learners, c.wantLearners)
				}
			})
		})
	}
}
