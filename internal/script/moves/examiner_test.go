package moves

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// examinedCluster is a cluster in which n3 wins as soon as one of the other nodes is isolated. If its term is barren,
// it answers nothing, and its voter deposes it after an election.
type examinedCluster struct {
	// isBarren reports whether a term of n3 is barren. isUntouched says that n3 has got no entry since its procedure.
	isBarren func(isUntouched bool) bool
	// winsAgain is true if n3 itself wins the election after a barren term.
	winsAgain bool

	mu          sync.Mutex
	leader      string
	term        uint64
	isUntouched bool
	isSilent    bool
	// electedUntouched counts the elections that n3 has won before it got an entry.
	electedUntouched int
}

func (c *examinedCluster) perform(step schedule.Step, listen func(histories.Event)) (end func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	isolated := slices.IndexFunc([]string{"n1", "n2", "n3"}, func(node string) bool {
		return lacksAllLinks(step.Params["pairs"], node)
	})
	if isolated < 2 {
		c.elect([]string{"n2", "n1"}[isolated])
	} else if c.leader == "n3" {
		c.leader = "n1"
		c.term++
	}
	listen(histories.Event{Fault: &histories.Fault{Phase: histories.TookEffect}})
	return func() { listen(histories.Event{Fault: &histories.Fault{Phase: histories.Healed}}) }
}

// lacksAllLinks reports whether the cut pairs of three nodes include the four links of a node.
func lacksAllLinks(pairs, node string) bool { return strings.Count(pairs, node) == 4 }

func (c *examinedCluster) elect(voter string) {
	c.leader = "n3"
	c.term++
	if c.isUntouched {
		c.electedUntouched++
	}
	c.isSilent = c.isBarren(c.isUntouched)
	if c.isSilent {
		time.AfterFunc(time.Second, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			if !c.winsAgain {
				c.leader = voter
			}
			c.term++
			c.isSilent = false
		})
	}
}

func (c *examinedCluster) status(_ context.Context, node string) histories.Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	if node == c.leader {
		return histories.Status{Up: true, Role: "leader", Term: c.term}
	}
	return histories.Status{Up: true, Role: "follower", Term: c.term}
}

func (*examinedCluster) Ready(context.Context, string) error { return nil }
func (*examinedCluster) Close() error                        { return nil }

func (c *examinedCluster) Perform(_ context.Context, op workloads.Op) clientloop.Answer {
	c.mu.Lock()
	defer c.mu.Unlock()
	if op.Node != c.leader || c.isSilent {
		return clientloop.Answer{Node: op.Node, Err: errors.New("no answer")}
	}
	if op.F == register.Write {
		c.isUntouched = false
	}
	return clientloop.Answer{Node: op.Node}
}

func TestTermsWithoutACommitAreReportedOnlyIfTheProcedureCausesThemEachTime(t *testing.T) {
	terms := 0
	for name, c := range map[string]struct {
		isBarren    func(isUntouched bool) bool
		wantReports int
	}{
		"it commits":                       {func(bool) bool { return false }, 0},
		"it commits only after an entry":   {func(isUntouched bool) bool { return isUntouched }, 1},
		"it commits in its second term":    {func(isUntouched bool) bool { return isUntouched }, 0},
		"it never commits as a new leader": {func(bool) bool { return true }, 0},
		"it is unlucky twice": {func(isUntouched bool) bool {
			terms++
			return isUntouched && terms <= 4 // Each barren term is followed by the term of its control.
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			fake := &examinedCluster{isBarren: c.isBarren, winsAgain: name == "it commits in its second term"}
			reports := 0
			cluster := Cluster{
				Perform: fake.perform, Status: fake.status, OnlyLeaderWrites: true,
				Marks:   marks.In(register.Usual, systems.Queues{}),
				Demands: Demands{BarrenTerms: func(context.Context, string, int, time.Duration) { reports++ }},
			}
			withPlayer(t, cluster, func(s *Player) {
				loop := &clientloop.Loop{
					Clock: s.cluster.Clock, Open: func(string, bool) clientloop.Client { return fake },
					Record: func(e histories.Event) histories.Event { return e },
				}
				s.cluster.Callers = loop.NewCallers()
				s.work = clock.NewGroup(s.ctx, s.cluster.Clock)
				s.Nodes.hasTerms = true
				for range maxBarrenTerms {
					fake.mu.Lock()
					fake.leader = "n1"
					fake.term++
					fake.isUntouched = true
					fake.mu.Unlock()
					s.Examiner.Examine("n3", "n1", "n2", "n3")
					s.Links.Connect(s.cluster.Nodes...)
					s.forgetAttempt()
					s.Wait(1) // Wait for the last requests to end.
				}
			})
			if reports != c.wantReports {
				t.Errorf("the terms were reported %d times, want %d", reports, c.wantReports)
			}
			if fake.electedUntouched != maxBarrenTerms {
				t.Errorf("n3 led %d times before any write, want %d", fake.electedUntouched, maxBarrenTerms)
			}
		})
	}
}
