package causes

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
)

func TestAnAppliedTermIsNotCalledTheTermOfItsNode(t *testing.T) {
	for isApplied, want := range map[bool]string{false: "n1 follower in term 2", true: "n1 follower with applied term 2"} {
		status := &histories.Status{Up: true, Role: "follower", Leader: "n2", Term: 2, AppliedTerm: isApplied}
		history := []histories.Event{{Process: histories.Observer, Node: "n1", Status: status}}
		nodes := []string{"n1", "n2"}
		r := Run{Timeline: timeline.New(history, nodes, nil, nil)}
		if text, _, _ := r.leadership(time.Second, time.Minute, nodes); !strings.Contains(text.String(), want) {
			t.Errorf("the text is %q, want it to contain %q", text, want)
		}
	}
}

func TestAnOutageAfterAWrongAnswerIsNotItsCause(t *testing.T) {
	history := []histories.Event{status(0, "n1", "leader", 2)}
	for from, want := range map[time.Duration]bool{time.Second: true, 20 * time.Second: false} {
		outage := invalid(&checkers.ServingEvidence{
			Silent: []checkers.Silence{{From: from, To: time.Minute, Quorum: []string{"n1"}}},
		})
		r := Run{
			Violations: stale("n1"), Timeline: timeline.New(history, []string{"n1"}, nil, nil),
			findings: checkers.Reported(&checkers.Run{History: history}, outage...),
		}
		if cause := r.stall(); (cause.Text != "") != want {
			t.Errorf("an outage from %s on gives the cause %q", from, cause.Text)
		}
	}
}

func TestANodeWithoutALeaderIsNotCalledAFollower(t *testing.T) {
	following := func(node, leader string) histories.Event {
		e := status(0, node, "follower", 2)
		e.Status.Leader = leader
		return e
	}
	leading := status(0, "n3", "leader", 2)
	for _, c := range []struct {
		want    string
		history []histories.Event
	}{
		{"n1 leaderless in term 2, n2 follower", []histories.Event{following("n1", ""), following("n2", "n3"), leading}},
		// This system never names its leader.
		{"n1 follower or candidate in term 2", []histories.Event{following("n1", ""), following("n2", ""), leading}},
		// So nothing shows whether its followers still have one.
		{"n1 follower or candidate in term 2", []histories.Event{following("n1", ""), following("n2", "")}},
	} {
		nodes := []string{"n1", "n2", "n3"}
		r := Run{Timeline: timeline.New(c.history, nodes, nil, nil)}
		if text, _, _ := r.leadership(time.Second, time.Minute, nodes); !strings.Contains(text.String(), c.want) {
			t.Errorf("the text is %q, want it to contain %q", text, c.want)
		}
	}
}
