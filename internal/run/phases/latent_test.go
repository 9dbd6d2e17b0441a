package phases

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// model is a cluster in memory that elects and replicates at once, with one bug or habit.
type model struct {
	systems.System
	systems.Membership
	run *Run
	bug string

	mu        sync.Mutex
	nodes     map[string]*modelNode
	leader    string
	term      uint64
	committed uint64
	successor string // of a transfer that was not given up
	restarted bool   // all nodes were down at once
}

type modelNode struct {
	paused, killed, cut bool
	learner             bool
	thinksLearner       bool
	applied             uint64
	returned            time.Time
}

func (n *modelNode) absent() bool { return n.paused || n.killed || n.cut }

var errNoQuorum = errors.New("no leader")

// change calls do, and then lets the cluster react.
func (m *model) change(do func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	do()
	m.restarted = m.restarted || m.count(func(n *modelNode) bool { return !n.killed }) == 0
	voters := m.count(func(n *modelNode) bool { return !n.learner })
	votes := m.count(func(n *modelNode) bool {
		return !n.learner && !n.absent() && !(n.thinksLearner && m.bug == "learners do not vote")
	})
	if leader := m.nodes[m.leader]; leader == nil || leader.absent() || leader.learner {
		m.elect("")
		for i := range m.run.Nodes {
			node := m.run.Nodes[(int(m.term)+i)%len(m.run.Nodes)]
			if n := m.nodes[node]; m.leader == "" && 2*votes > voters && !n.absent() && !n.learner {
				m.elect(node)
			}
		}
	}
	if m.leader != "" && m.bug != "only writes replicate" {
		m.replicate()
	}
}

func (m *model) count(has func(*modelNode) bool) int {
	return len(lists.Filter(m.run.Nodes, func(node string) bool { return has(m.nodes[node]) }))
}

func (m *model) elect(node string) {
	m.run.Observer.Leaders.Report("", m.leader, false, m.term)
	m.leader = node
	m.successor = ""
	if node != "" {
		m.term++
		m.run.Observer.Leaders.Report("", node, true, m.term)
	}
}

func (m *model) replicate() {
	for _, n := range m.nodes {
		if !n.absent() {
			n.applied = m.committed
			n.thinksLearner = n.learner
		}
	}
}

func (m *model) controls() Controls {
	return Controls{
		Pause:  func(node string) { m.change(func() { m.nodes[node].paused = true }) },
		Resume: func(node string) { m.change(func() { m.nodes[node].paused = false }) },
		Kill:   func(node string) { m.change(func() { m.nodes[node].killed = true }) },
		Start: func(node string) {
			m.change(func() {
				m.nodes[node].killed = false
				m.nodes[node].returned = time.Now()
			})
		},
		Cut: func(pairs []faultspec.Pair) { m.change(func() { m.cut(pairs) }) },
	}
}

func (m *model) cut(pairs []faultspec.Pair) {
	for node, n := range m.nodes {
		wasCut := n.cut
		n.cut = len(lists.Filter(pairs, func(p faultspec.Pair) bool { return p.From == node })) == len(m.nodes)-1
		if wasCut && !n.cut && m.bug == "no pre-vote" {
			m.elect("")
		}
	}
}

// modelClient is the client of one node.
type modelClient struct {
	systems.KV
	*model
	node string
}

func (m *model) Open(_ clusters.Cluster, node string) (systems.KV, error) {
	return modelClient{model: m, node: node}, nil
}

func (modelClient) Close() error { return nil }

func (c modelClient) Put(context.Context, string, int64) (reply histories.Reply, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch voters := c.count(func(n *modelNode) bool { return !n.learner }); {
	case c.leader == "", c.nodes[c.node].absent(), c.successor != "",
		c.bug == "does not restart" && c.restarted, c.bug == "one voter never commits" && voters == 1,
		c.bug == "n3 gets no entries" && c.nodes["n2"].absent():
		return reply, errNoQuorum
	}
	c.committed++
	c.replicate()
	return reply, nil
}

func (c modelClient) Get(context.Context, string) (reply histories.Reply, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch n := c.nodes[c.node]; {
	case c.leader == "", n.absent(), c.bug == "learners refuse reads" && n.learner,
		c.bug == "n3 serves no reads as the leader" && c.leader == "n3" && c.run.counts.ok.Load() > 0:
		return reply, errNoQuorum
	case c.bug == "the disk of n2 differs" && c.leader == "n2" && c.restarted:
		return histories.Reply{Value: histories.Int(2)}, nil
	}
	return histories.Reply{Value: histories.Int(1)}, nil
}

func (m *model) state(_ context.Context, _ clusters.Cluster, node string) (histories.State, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.nodes[node]
	at := n.applied
	if m.bug == "slow recovery" && !n.returned.IsZero() {
		at = min(at, uint64(time.Since(n.returned)/time.Second))
	}
	if node == "n3" && (m.bug == "n3 gets no entries" || m.bug == "n3 applies nothing") {
		at = 0
	}
	return histories.State{At: at, Parts: map[string]string{"content": histories.Int(int64(at)).String()}}, nil
}

func (m *model) Members(context.Context, clusters.Cluster, string) ([]systems.Member, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return lists.Map(m.run.Nodes, func(node string) systems.Member {
		return systems.Member{Node: node, Voter: !m.nodes[node].learner}
	}), nil
}

func hang(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func (m *model) Change(ctx context.Context, _ clusters.Cluster, changes ...systems.MemberChange) error {
	demotes := changes[0].Op == systems.DemoteMember
	if m.bug == "promotions hang" && !demotes || m.bug == "keeps three voters" && demotes {
		return hang(ctx)
	}
	m.change(func() { m.nodes[changes[0].Node].learner = demotes })
	return nil
}

func (m *model) Transfer(ctx context.Context, _ clusters.Cluster, to string) (err error) {
	hangs := false
	m.change(func() {
		switch {
		case m.bug == "refuses transfers after a restart" && m.restarted:
			err = histories.Definite(errors.New("no"))
		case m.bug == "transfers hang after a restart" && m.restarted, m.bug == "n3 never leads" && to == "n3":
			hangs = true
		case m.nodes[to].absent():
			hangs = true
			if m.bug == "never gives up a transfer" {
				m.successor = to
			}
		default:
			m.elect(to)
		}
	})
	if hangs {
		return hang(ctx)
	}
	return err
}

// reading is a workload that has only a final read.
type reading struct {
	workloads.Workload
	workloads.Generator
}

func (reading) Final() []workloads.Op { return []workloads.Op{{F: "read", Key: "k", Final: true}} }

func (reading) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	return client.(systems.KV).Get(ctx, op.Key)
}

// probeModel probes a model of three nodes, and returns the history. prepare may change the run.
func probeModel(t *testing.T, bug string, seed uint64, prepare func(*Run)) (events []histories.Event) {
	synctest.Test(t, func(t *testing.T) {
		m := &model{bug: bug, nodes: map[string]*modelNode{"n1": {}, "n2": {}, "n3": {}}}
		r := newTestRun(System{Adapter: m, Can: systems.Capabilities{Membership: m, State: m.state}, Generator: reading{}})
		m.run = r
		r.Workload = reading{}
		r.Cluster = NewSimulated(r.History.(*Memory), m.controls())
		r.ProbeEachNode = false
		r.ProbeFaults = faultspec.ProbeFaults()
		r.ProbeSeed = seed
		r.ServeWithin = 4 * time.Second
		r.OpTimeout = time.Second
		r.Backoff.Min, r.Backoff.Max = time.Second, time.Second
		r.StableLeader = true
		prepare(r)
		r.loop = r.newLoop()
		m.change(func() {})
		lags := false
		if len(r.ProbeFaults) == 0 {
			m.change(func() { m.committed = 100 })
			_, lags = r.compareStates(t.Context(), r.RecoveryLimit)
		}
		r.probe(t.Context(), true, true, lags)
		if absent := m.count((*modelNode).absent); absent > 0 {
			t.Errorf("%q, seed %d: %d nodes are still absent", bug, seed, absent)
		}
		events = eventsOf(r)
	})
	return events
}

func judgeProbes(t *testing.T, events []histories.Event) (verdict checkers.Verdict, title string) {
	results := checkers.JudgeAll(t.Context(), &checkers.Run{History: events}, checkers.Probes(events))
	for _, result := range results {
		title += result.Title
	}
	return checkers.Overall(results), title
}

const modelSeeds = 12

func TestLatentDamageIsFoundOnlyInASystemThatBreaksItsPromise(t *testing.T) {
	anyNode := regexp.MustCompile(`n\d`)
	for bug, want := range map[string]string{
		"": "", "slow recovery": "", "learners refuse reads": "", "n3 never leads": "", "keeps three voters": "",
		"refuses transfers after a restart": "",

		"only writes replicate":            "The node N does not catch up in an idle cluster",
		"never gives up a transfer":        "No write was accepted while N was absent",
		"learners do not vote":             "No write was accepted by a quorum that needs N",
		"no pre-vote":                      "A follower that returns deposes the leader",
		"n3 serves no reads as the leader": "The node N no longer answers the final reads",
		"does not restart":                 "No write was accepted after a restart of all nodes",
		"transfers hang after a restart":   "A transfer to N does not end",
		"promotions hang":                  "A membership change of N does not end",
		"one voter never commits":          "No write was accepted after a change of N",
	} {
		var titles []string
		for seed := uint64(0); seed < modelSeeds && !slices.Contains(titles, want); seed++ {
			verdict, title := judgeProbes(t, probeModel(t, bug, seed, func(*Run) {}))
			if verdict != checkers.Valid {
				titles = append(titles, anyNode.ReplaceAllString(title, "N"))
			}
		}
		if want == "" && len(titles) > 0 || want != "" && !slices.Contains(titles, want) {
			t.Errorf("%q: want %q, got %q", bug, want, titles)
		}
	}
}

func TestANodeThatStaysBehindMustStillServeInAQuorum(t *testing.T) {
	for bug, want := range map[string]struct {
		verdict checkers.Verdict
		pauses  bool
	}{
		"": {checkers.Valid, false}, "n3 applies nothing": {checkers.Valid, true}, "n3 gets no entries": {checkers.Invalid, true},
	} {
		stuck := false
		events := probeModel(t, bug, 1, func(r *Run) {
			r.ProbeFaults = nil
			r.AfterUnmetDemand = func() { stuck = true }
		})
		pauses := slices.ContainsFunc(events, func(e histories.Event) bool { return e.Key == histories.WriteStopped })
		verdict, title := judgeProbes(t, events)
		if verdict != want.verdict || pauses != want.pauses || stuck != (verdict == checkers.Invalid) {
			t.Errorf("%q: %v %q; paused: %t, stuck: %t", bug, verdict, title, pauses, stuck)
		}
	}
}

func TestOnlyWhatASystemClaimsIsDemanded(t *testing.T) {
	for bug, disclaim := range map[string]func(*Run){
		"no pre-vote":               func(r *Run) { r.StableLeader = false },
		"does not restart":          func(r *Run) { r.ProbeFaults = []string{"pause", "partition", "transfer", "demote"} },
		"never gives up a transfer": func(r *Run) { r.ServeWithin = 0 },
	} {
		for seed := range uint64(modelSeeds) {
			if verdict, title := judgeProbes(t, probeModel(t, bug, seed, disclaim)); verdict != checkers.Valid {
				t.Errorf("%q, seed %d: %s: %s", bug, seed, verdict, title)
			}
		}
	}
}

func TestTheDiskOfEachLeaderIsReadWithAndWithoutTransfers(t *testing.T) {
	isWrong := func(e histories.Event) bool { return e.Final && e.Value.Equal(histories.Int(2)) }
	for _, faults := range [][]string{{"kill", "transfer"}, {"kill"}} {
		use := func(r *Run) { r.ProbeFaults = faults }
		if !slices.ContainsFunc(probeModel(t, "the disk of n2 differs", 1, use), isWrong) {
			t.Errorf("with %v no read has returned the data of n2", faults)
		}
	}
}

// overloaded is a clock whose short waits end late.
type overloaded struct{ clock.Clock }

func (o overloaded) NewWaiter() (wake func(), wait func(context.Context, time.Duration)) {
	wake, onTime := o.Clock.NewWaiter()
	return wake, func(ctx context.Context, until time.Duration) {
		onTime(ctx, max(until, o.Now()+100*time.Millisecond))
	}
}

func TestAnOverloadedMachineLeavesTheProgressUnknown(t *testing.T) {
	events := probeModel(t, "does not restart", 1, func(r *Run) { r.Clock = overloaded{r.Clock} })
	if verdict, title := judgeProbes(t, events); verdict != checkers.Unknown {
		t.Errorf("%s: %s", verdict, title)
	}
}
