package phases

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// toy is a system of three nodes in memory, with one bug or habit.
type toy struct {
	systems.System
	systems.Membership
	bug   string
	began time.Time

	mu      sync.Mutex
	leader  string
	voters  map[string]bool // of all members
	changed time.Time
}

func (y *toy) Open(_ clusters.Cluster, node string) (systems.KV, error) {
	return puts{KV: reads{}, put: func(ctx context.Context) error {
		y.mu.Lock()
		leader := y.leader
		y.mu.Unlock()
		switch elapsed := time.Since(y.began); {
		case y.bug == "read-only", y.bug == "n3 cannot lead" && leader == "n3", y.bug == "n3 fails" && node == "n3",
			y.bug == "ambiguous followers" && node != leader:
			return answers.Error{Text: "500 no"}
		case y.bug == "slow election" && elapsed < 9*time.Second: // the request waits for a leader that is gone
			<-ctx.Done()
			return ctx.Err()
		}
		return nil
	}}, nil
}

func (y *toy) Members(_ context.Context, _ clusters.Cluster, node string) (list []systems.Member, err error) {
	y.mu.Lock()
	defer y.mu.Unlock()
	if y.bug == "n1 is down" && node == "n1" {
		return nil, errors.New("down")
	}
	old := y.bug == "n1 is down" || y.bug == "n2 keeps old members" && node == "n2" ||
		y.bug == "slow followers" && node != y.leader && time.Since(y.changed) < 5*time.Second
	for _, name := range slices.Sorted(maps.Keys(y.voters)) {
		list = append(list, systems.Member{Node: name, Voter: y.voters[name] || old})
	}
	return list, nil
}

func (y *toy) Change(_ context.Context, _ clusters.Cluster, changes ...systems.MemberChange) error {
	y.mu.Lock()
	defer y.mu.Unlock()
	if y.changed = time.Now(); y.bug == "drops another member" {
		delete(y.voters, "n2")
	}
	y.voters[changes[0].Node] = changes[0].Op == systems.PromoteMember || y.bug == "ignores changes"
	return nil
}

func (y *toy) Transfer(_ context.Context, _ clusters.Cluster, to string) error {
	y.mu.Lock()
	defer y.mu.Unlock()
	y.leader = to
	return nil
}

func (y *toy) state(_ context.Context, _ clusters.Cluster, node string) (histories.State, error) {
	y.mu.Lock()
	defer y.mu.Unlock()
	switch learns := !y.voters[node]; {
	case learns && y.bug == "learners get nothing":
		return histories.State{At: 1}, nil
	case learns && y.bug == "slow learners":
		return histories.State{At: uint64(time.Since(y.began) / time.Second)}, nil
	}
	return histories.State{At: 1000}, nil
}

// newTestRun returns a run of three nodes whose history has begun.
func newTestRun(system System) *Run {
	now := clock.Goroutines{Origin: time.Now()}
	history := NewMemory(now)
	history.BeginAt(0)
	system.Workload = putting{}
	return New(Config{
		Plan: Plan{
			Nodes: []string{"n1", "n2", "n3"}, RecoveryLimit: 10 * time.Second, ReadyLimit: 20 * time.Second,
			Disturbed: true, ProbeEachNode: true,
		},
		System: system, Clock: now, History: history, Observer: NewObserver(history, ""),
		Cluster: NewSimulated(history, Controls{}),
	})
}

func eventsOf(r *Run) []histories.Event { return r.History.(*Memory).Events() }

func newToyRun(bug string) *Run {
	y := &toy{bug: bug, began: time.Now(), leader: "n1", voters: map[string]bool{"n1": true, "n2": true, "n3": true}}
	return newTestRun(System{Adapter: y, Can: systems.Capabilities{Membership: y, State: y.state}})
}

func TestProbesAccuseOnlyASystemThatBreaksItsPromise(t *testing.T) {
	for bug, title := range map[string]string{
		"": "", "slow election": "", "ambiguous followers": "", "slow followers": "", "slow learners": "",
		"n1 is down":           "", // the leader alone may know the change
		"read-only":            "No write was accepted after healing",
		"n3 cannot lead":       "No write was accepted under the leader n3",
		"ignores changes":      "A change of n3 had the wrong result",
		"drops another member": "A change of n3 had the wrong result",
		"n2 keeps old members": "The members on n2 are wrong",
		"learners get nothing": "The learner n3 does not catch up",
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newToyRun(bug)
			if bug != "n3 cannot lead" {
				_ = r.Members().Change(t.Context(), clusters.MemberChange{Op: clusters.DemoteMember, Node: "n3"})
			}
			r.probe(t.Context(), true, true, false)
			judged := &checkers.Run{Nodes: r.Nodes, History: eventsOf(r)}
			results := checkers.JudgeAll(t.Context(), judged, checkers.Probes(judged.History))
			var got string
			for _, result := range results {
				got += result.Title
			}
			if got != title || (checkers.Overall(results) == checkers.Valid) != (title == "") {
				t.Errorf("%q: want %q: %+v", bug, title, results)
			}
			judged.History = append(judged.History, histories.Event{Process: histories.Observer, F: histories.Lost, Node: "n2"})
			if checkers.Overall(checkers.JudgeAll(t.Context(), judged, checkers.Probes(judged.History))) == checkers.Invalid {
				t.Errorf("%q: accused although a host was lost", bug)
			}
		})
	}
}

func TestNothingIsDemandedOfAChangeThatMayStillHappen(t *testing.T) {
	nodes, removal := []string{"n1"}, []clusters.MemberChange{{Op: clusters.RemoveMember, Node: "n1"}}
	var refused, lost requestedMembers
	refused.note(removal, histories.Definite(errors.New("no")), false)
	lost.note(removal, errors.New("timeout"), false)
	if refused.compare(nodes, nil) == nil || lost.compare(nodes, nil) != nil {
		t.Errorf("refused: %v; without an answer: %v", refused.compare(nodes, nil), lost.compare(nodes, nil))
	}
}

func TestFollowersWithAmbiguousErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if err := newToyRun("n3 fails").Start(t.Context(), started{}); err == nil {
			t.Error("a node that fails was taken for a follower, although another follower serves")
		}
		r := newToyRun("ambiguous followers")
		if err := r.Start(t.Context(), started{}); err != nil {
			t.Fatal(err)
		}
		r.connectObserver()
		if leader, _ := r.Observer.Leader(); leader != "n1" {
			t.Fatalf("the leader is %q", leader)
		}
		time.Sleep(time.Second)
		_ = r.Members().Transfer(t.Context(), "n3")
		open := r.workloadClients()
		var got []string
		for range 4 {
			answer := open("n1", false).Perform(t.Context(), workloads.Op{F: "write"})
			got = append(got, answer.Node+" "+histories.Outcome(answer.Err).String())
		}
		leader, _ := r.Observer.Leader()
		if strings.Join(got, ", ") != "n1 info, n2 info, n3 ok, n3 ok" || leader != "n3" {
			t.Errorf("%q, and the leader is %q", got, leader)
		}
	})
}

func TestAFurtherFaultWaitsForANodeThatLags(t *testing.T) {
	for bug, want := range map[string]time.Duration{"": 0, "slow learners": 1000 * time.Second, "learners get nothing": time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			r := newToyRun(bug)
			_ = r.Members().Change(t.Context(), clusters.MemberChange{Op: clusters.DemoteMember, Node: "n3"})
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			began := time.Now()
			r.CatchUp(ctx)
			if waited := time.Since(began); (waited - want).Abs() > 5*time.Second {
				t.Errorf("%q: waited for %s, want %s", bug, waited, want)
			}
		})
	}
}

func TestStatesAreComparedWhenEveryReplicaReportsItsParts(t *testing.T) {
	for name, c := range map[string]struct {
		from map[string]time.Duration // when a node begins to report parts
		want time.Duration
	}{
		"all do at once":    {nil, 0},
		"n3 catches up":     {map[string]time.Duration{"n3": 20 * time.Second}, 20 * time.Second},
		"no node has parts": {map[string]time.Duration{"n1": time.Hour, "n2": time.Hour, "n3": time.Hour}, 0},
	} {
		for _, grouped := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				stateOf := func(_ context.Context, _ clusters.Cluster, node string) (histories.State, error) {
					state := histories.State{At: 7}
					if time.Since(began) >= c.from[node] {
						state.Parts = map[string]string{"content": "a"}
					}
					if grouped {
						return histories.State{Groups: map[string]histories.State{"0": state}}, nil
					}
					return state, nil
				}
				r := newTestRun(System{Can: systems.Capabilities{State: stateOf}})
				err := r.recordStates(t.Context(), time.Minute)
				if waited := time.Since(began); err != nil || (waited-c.want).Abs() > time.Second {
					t.Errorf("%s, with groups: %t: waited for %s, want %s: %v", name, grouped, waited, c.want, err)
				}
			})
		}
	}
}
