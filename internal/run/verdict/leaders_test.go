package verdict

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestALeaderThatAnsweredBeforeAPollShowedItIsListed(t *testing.T) {
	const at = 10 * time.Second
	status := func(at time.Duration, role string, term uint64) histories.Event {
		return histories.Event{Time: at, Node: "n3", Status: &histories.Status{Up: role != "", Role: role, Term: term}}
	}
	looseLeader := func(at time.Duration, term uint64) histories.Event {
		e := status(at, "leader", term)
		e.Status.Loose = true
		return e
	}
	following := status(time.Second, "follower", 2)
	for name, c := range map[string]struct {
		history []histories.Event
		want    string
	}{
		"the next poll shows it":   {[]histories.Event{following, status(at+time.Second/5, "leader", 3)}, "n3 in term 3 (n3/db.log:9)"},
		"it answered no poll":      {[]histories.Event{following, status(at/2, "", 0)}, "n3 in term 3 (n3/db.log:9)"},
		"the system has no status": {nil, "n3 in term 1 (n3/db.log:2); n3 in term 3 (n3/db.log:9)"},
		"a poll had shown it":      {[]histories.Event{following, status(at/2, "leader", 3), status(at+1, "follower", 4)}, ""},
		"it led much later":        {[]histories.Event{following, status(2*at, "leader", 3)}, ""},
		"it remained a follower":   {[]histories.Event{following}, ""},
		"only a loose status shows it": {
			[]histories.Event{status(time.Second, "follower", 4), looseLeader(at+time.Second, 5)},
			"n3 in term 5 (its status at " + checkers.Clock(at+time.Second) + ")",
		},
		"a loose status and the log show it": {
			[]histories.Event{following, looseLeader(at+time.Second, 3)}, "n3 in term 3 (n3/db.log:9)",
		},
		"a loose status shows it much later":            {[]histories.Event{following, looseLeader(2*at, 5)}, ""},
		"a loose status has the term of another leader": {[]histories.Event{following, looseLeader(at+time.Second, 2)}, ""},
		"it led already, and has a later term afterwards": {
			[]histories.Event{looseLeader(at/2, 3), looseLeader(at+time.Second, 4)}, "",
		},
		"a poll shows it after its candidacy, but before the proof ends": {
			[]histories.Event{following, status(at+1, "candidate", 3), status(at+2, "leader", 3)}, "",
		},
	} {
		v := checkers.Violation{
			Core:      []histories.Operation{{Node: "n3", Type: histories.OK, Call: at - 1, Return: at}},
			Situation: &checkers.Situation{To: at + time.Millisecond},
		}
		addAnsweringLeaders([]checkers.Result{
			{Evidence: &checkers.LinearizabilityEvidence{Violations: []checkers.Violation{v}}},
			{Evidence: &checkers.LeadersEvidence{Terms: []checkers.Leadership{
				{Term: 1, Node: "n3", Source: "n3/db.log:2"}, {Term: 2, Node: "n1"}, {Term: 3, Node: "n3", Source: "n3/db.log:9"},
			}}},
		}, c.history)
		if got := strings.Join(v.Situation.Leaders, "; "); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
