package clientloop

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

func TestTheLeaderIsInferredFromAnswersAndLogs(t *testing.T) {
	var events []string
	l := &Inferred{Event: func(e schedule.Event) { events = append(events, e.Node+" "+e.State) }}
	can := &systems.Capabilities{RoleLine: regexp.MustCompile(`(?P<role>\w+) (?P<term>\d+)`)}
	now := time.Now()
	l.Answered("n1", now)
	l.Answered("n2", now.Add(-time.Second)) // a late answer of a former leader
	l.ReadLine(can, "n3", "leader 5", true)
	l.ReadLine(can, "n2", "leader 4", true)
	l.Answered("n1", now.Add(time.Second)) // logs know better
	l.ReadLine(can, "n2", "follower 6", false)
	l.ReadLine(can, "n3", "follower 6", false)
	l.ReadLine(can, "n2", "leader 1", false) // all nodes have lost their terms
	if got := strings.Join(events, ", "); got != "n1 elected, n3 elected, n3 leaderless, n2 elected" {
		t.Error(got)
	}
}

func TestTheLeadersOfGroupsAreInferredFromLogs(t *testing.T) {
	l := &Inferred{Event: func(schedule.Event) {}, Groups: &schedule.Leadership{Main: "b"}}
	can := &systems.Capabilities{LeaderLine: regexp.MustCompile(`leads (?P<group>\w+) in (?P<term>\d+)`)}
	l.ReadLine(can, "n1", "leads b in 5", true)
	l.ReadLine(can, "n2", "leads b in 4", true)
	l.ReadLine(can, "n2", "leads a in 9", true)
	l.ReadLine(can, "n3", "leads a in 1", false) // all nodes have lost their terms
	main, _, _ := l.Get()
	if other, _ := l.Groups.Leader("a"); main != "n1" || other != "n3" {
		t.Errorf("%s leads b, and %s leads a", main, other)
	}
}
