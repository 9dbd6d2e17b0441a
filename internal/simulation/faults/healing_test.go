package faults

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// model is a correct cluster whose members change by requests, and the processes of its nodes. It serves while a
// majority of its voters runs. A change takes a while, and sometimes loses its answer. A new member answers only after
// it has joined, for which it needs a cluster that serves.
type model struct {
	mu      sync.Mutex
	random  *rand.Rand
	members []clusters.Member
	lastID  uint64
	nodes   map[string]*modelNode
}

type modelNode struct {
	heldBy, keptBy int // the step of a procedure, and that of the nemesis, which keeps it down
	paused, isNew  bool
}

func (n *modelNode) runs() bool    { return n.heldBy == 0 && n.keptBy == 0 && !n.paused }
func (n *modelNode) answers() bool { return n.runs() && !n.isNew }

// letJoin gives each new member a chance to join.
func (m *model) letJoin() {
	for _, member := range m.members {
		if n := m.nodes[member.Node]; n.isNew && n.runs() && m.hasQuorum() && m.random.IntN(10) == 0 {
			n.isNew = false
		}
	}
}

func (m *model) with(node string, do func(*modelNode)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	do(m.nodes[node])
}

func (m *model) position(node string) int {
	return slices.IndexFunc(m.members, func(member clusters.Member) bool { return member.Node == node })
}

func (m *model) hasQuorum() bool {
	margin := 0
	for _, member := range m.members {
		switch {
		case member.Voter && m.nodes[member.Node].answers():
			margin++
		case member.Voter:
			margin--
		}
	}
	return margin > 0
}

// await waits until a condition holds, and then calls do with the lock.
func (m *model) await(ctx context.Context, holds func() bool, do func()) error {
	for {
		m.mu.Lock()
		m.letJoin()
		held := holds()
		if held {
			do()
		}
		m.mu.Unlock()
		if held {
			return nil
		}
		if !wait.Sleep(ctx, 100*time.Millisecond) {
			return ctx.Err()
		}
	}
}

func (m *model) List(_ context.Context, node string) ([]clusters.Member, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if node == "n1" { // once for each time that all nodes are asked
		m.letJoin()
	}
	if !m.nodes[node].answers() {
		return nil, errors.New("no answer")
	}
	return slices.Clone(m.members), nil
}

func (m *model) Change(ctx context.Context, changes ...clusters.MemberChange) error {
	var latency time.Duration
	var isLost bool
	err := m.await(ctx, m.hasQuorum, func() {
		for _, change := range changes {
			m.apply(change)
		}
		latency = time.Duration(m.random.IntN(500)) * time.Millisecond
		isLost = m.random.IntN(5) == 0
	})
	if err == nil && (!wait.Sleep(ctx, latency) || isLost) {
		return errors.New("the answer is lost")
	}
	return err
}

func (m *model) apply(change clusters.MemberChange) {
	switch at := m.position(change.Node); change.Op {
	case clusters.RemoveMember:
		m.members = slices.Delete(m.members, at, at+1)
	case clusters.AddVoter, clusters.AddLearner:
		m.lastID++
		m.members = append(m.members, clusters.Member{Node: change.Node, ID: m.lastID, Voter: change.Op == clusters.AddVoter})
	default:
		m.members[at].Voter = change.Op == clusters.PromoteMember
	}
}

func (m *model) serves(ctx context.Context, node string) error {
	return m.await(ctx, func() bool { return m.hasQuorum() && m.nodes[node].answers() && m.position(node) >= 0 }, func() {})
}

func (m *model) AwaitServing(ctx context.Context, node string) error {
	if m.DownBy(node) != 0 {
		return errors.New("it is down")
	}
	return m.serves(ctx, node)
}

func (m *model) TakeOver(_ context.Context, node string, step int) (string, error) {
	m.with(node, func(n *modelNode) { n.heldBy = step })
	return "down", nil
}

func (m *model) Restart(_ context.Context, node string, step int) error {
	m.with(node, func(n *modelNode) {
		if n.heldBy == step {
			n.heldBy = 0
		}
	})
	return nil
}

func (m *model) DownBy(node string) (step int) {
	m.with(node, func(n *modelNode) { step = cmp.Or(n.heldBy, n.keptBy) })
	return step
}

func (m *model) PutAside(_ context.Context, node string, before func()) error {
	before()
	m.with(node, func(n *modelNode) { n.isNew = true })
	return nil
}
func (*model) Transfer(context.Context, string) error      { return nil }
func (*model) Joining(string, string) clusters.Process     { return clusters.Process{} }
func (*model) AdoptExit(context.Context, string, int) bool { return false }

// newModel returns a model that gets the faults of a fake, and the members that its procedures change.
func newModel(f *fake, seed uint64) (*model, *membership.Members, Cluster) {
	const limit = 20 * time.Second
	cluster := f.cluster()
	m := &model{random: rand.New(rand.NewPCG(seed, 1)), nodes: make(map[string]*modelNode)}
	for _, node := range cluster.Nodes {
		m.nodes[node] = new(modelNode)
		m.apply(clusters.MemberChange{Op: clusters.AddVoter, Node: node})
	}
	members := membership.New(m, cluster.Nodes, m, m.serves)
	setPaused := func(node string) { m.with(node, func(n *modelNode) { n.paused = f.paused[node] }) }
	kill, pause, resume := cluster.Kill, cluster.Pause, cluster.Resume
	cluster.Kill = func(node, lost string) { kill(node, lost); setPaused(node) }
	cluster.Pause = func(node string) { pause(node); setPaused(node) }
	cluster.Resume = func(node string) { resume(node); setPaused(node) }
	cluster.Transfer = nil
	cluster.Procedures = Procedures{
		ByFault: members.Procedures(limit, func(string) bool { return true }), Go: func(f func()) { go f() }, Limit: limit,
		KeepDown: func(node string, step int) { m.with(node, func(n *modelNode) { n.keptBy = step }) },
		IsDown: func(node string) (held bool) {
			m.with(node, func(n *modelNode) { held = n.heldBy != 0 })
			return held
		},
	}
	return m, members, cluster
}

// overlappingSteps draws from all faults of a cluster. Random schedules seldom aim several steps at one node at once,
// so it adds some that do.
func overlappingSteps(cluster Cluster, seed uint64, length time.Duration) schedule.Schedule {
	random := rand.New(rand.NewPCG(seed, 0))
	s := schedule.Schedule{
		Seed: seed, Random: []schedule.RandomSteps{{From: []string{"all"}, Interval: time.Second, Overlap: 1 + random.IntN(4)}},
	}.Expand(schedule.Circumstances{Nodes: cluster.Nodes, TimeLimit: length, Works: func(fault schedule.Fault, params schedule.Params) bool {
		return cluster.Supports(fault.About().Name, params)
	}})
	faults := []string{"remove", "remove-running", "churn", "add", "demote", "promote", "replace", "kill", "pause"}
	upTo := func(most time.Duration) time.Duration { return time.Duration(1+random.IntN(100)) * most / 100 }
	for range 2 + random.IntN(8) {
		s.Steps = append(s.Steps, schedule.Step{
			At: upTo(length / 2), Duration: upTo(length / 2), Fault: faults[random.IntN(len(faults))],
			Target: cluster.Nodes[random.IntN(2)],
		})
	}
	return s
}

func TestOverlappingFaultsAlwaysHeal(t *testing.T) {
	const length = 6 * time.Second
	seeds := uint64(300)
	if testing.Short() {
		seeds = 40
	}
	for seed := range seeds {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t)
			m, members, cluster := newModel(f, seed)
			n := New(overlappingSteps(cluster, seed, length), cluster, func(e histories.Event) { f.events = append(f.events, e) })
			began := time.Now()
			runUntil := func(end time.Duration) {
				for at, more := n.Next(); more && at < end; at, more = n.Next() {
					synctest.Sleep(at - time.Since(began))
					n.Run(time.Since(began))
				}
			}
			runUntil(time.Duration(2+seed%6) * time.Second)
			n.HealAll(time.Since(began))
			runUntil(time.Hour)

			check := func(when string) {
				for _, node := range cluster.Nodes {
					at := m.position(node)
					if f.down[node] || !m.nodes[node].runs() || at < 0 || !m.members[at].Voter || !members.IsFree(node) {
						t.Fatalf("seed %d, %s: %s is %+v among %s: %q", seed, when, node, *m.nodes[node],
							membership.Describe(m.members), f.phases())
					}
				}
			}
			check("after healing")
			if err := members.ProveVoters(t.Context()); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			check("in the end")
			for _, step := range histories.FaultIntervals(f.events) {
				if stuck := step.Last(histories.Stuck); stuck.Happened() {
					t.Fatalf("seed %d: step %d (%s) is not healed: %s", seed, step.Fault.ID, step.Fault.Name, stuck.Error)
				}
			}
		})
	}
}
