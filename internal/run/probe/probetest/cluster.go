package probetest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/observer"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/internal/run/traffic"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads/register"
)

// ErrHang can be returned by a hook. The request then gets no answer until its context ends.
var ErrHang = errors.New("no answer")

// Cluster is a store of registers on the nodes n1, n2 and n3. It elects and replicates at once, and n1 leads first. The
// hooks are called with its lock, so they may use all fields.
type Cluster struct {
	*simulated.Cluster
	Env     *probe.Env
	History *simulated.History
	// Checkers judge the history in addition to the checkers of the demands.
	Checkers []checkers.Checker
	// Controls has the answers to the questions that the check has asked.
	Controls []aside.Answer

	Nodes           map[string]*Node
	Leader          string
	Term, Committed uint64
	Values          map[string]string
	// HasRestarted is true once all nodes were down at the same time.
	HasRestarted bool

	// OnRequest may change a request before it takes effect, or refuse it.
	OnRequest func(*Request) error
	// OnState and OnStatus may change the answer of a node.
	OnState  func(node string, state *histories.State)
	OnStatus func(node string, status *histories.Status)
	// OnEvent is called after each fault and each change of the members or the leader.
	OnEvent func()
	// OnlyWritesReplicate keeps a node that returns from catching up before the next write.
	OnlyWritesReplicate bool

	mu   sync.Mutex
	said string
}

// Node is the state of one node.
type Node struct {
	Paused, Killed, Cut, Learner bool
	Applied                      uint64
}

// IsAbsent reports whether the other nodes hear nothing from this one.
func (n *Node) IsAbsent() bool { return n.Paused || n.Killed || n.Cut }

// Request is a request to the cluster. Its kind is "get", "put", "list", "transfer", "demote" or "promote".
type Request struct {
	Kind, Node, Key string
	// Text is the value that a put writes or a get returns, and Members is the answer to a list.
	Text    string
	Members []clusters.Member
	// Delay postpones the effect and the answer.
	Delay time.Duration
	// IsIgnored acknowledges the request without an effect, so that a get finds nothing.
	IsIgnored bool
}

// New returns a healed cluster whose history has begun. Its time is virtual inside a bubble of testing/synctest.
func New() *Cluster {
	now := clock.Goroutines{Origin: time.Now()}
	c := &Cluster{
		History: simulated.NewHistory(now), Values: make(map[string]string),
		Nodes:     map[string]*Node{"n1": {}, "n2": {}, "n3": {}},
		OnRequest: func(*Request) error { return nil }, OnEvent: func() {},
		OnState: func(string, *histories.State) {}, OnStatus: func(string, *histories.Status) {},
	}
	c.History.BeginAt(0)
	c.Cluster = simulated.NewCluster(c.History, simulated.Controls{
		Pause:  func(node string) { c.Update(func() { c.Nodes[node].Paused = true }) },
		Resume: func(node string) { c.Update(func() { c.Nodes[node].Paused = false }) },
		Kill:   func(node string) { c.Update(func() { c.Nodes[node].Killed = true }) },
		Start:  func(node string) { c.Update(func() { c.Nodes[node].Killed = false }) },
		Cut:    func(pairs []faultspec.Pair) { c.Update(func() { c.cut(pairs) }) },
	})
	c.Env = probe.NewEnv(probe.Config{
		Nodes: []string{"n1", "n2", "n3"}, Concurrency: 1, Disturbed: true, ProbeFaults: faultspec.ProbeFaults(),
		OpTimeout: time.Second, RecoveryLimit: 10 * time.Second, ReadyLimit: 20 * time.Second,
		Backoff: clientloop.DefaultBackoff, ServeWithin: 4 * time.Second,
		Adapter: simulated.Adapter(c.Client), Can: systems.Capabilities{Membership: c, State: c.state, Status: c.status},
		Say: c.say, Note: func(format string, args ...any) { c.say("note: "+format, args...) },
		Clock: now, History: c.History, Observer: observer.New(c.History, ""), Cluster: c,
	})
	c.Env.Recovery = probe.Recovery{Healed: true, ReadsAnswered: true, Limit: c.Env.RecoveryLimit}
	c.Elect("n1")
	return c
}

// UseRegisters gives the cluster a workload that replaces its only key after some operations, and returns its clients.
func (c *Cluster) UseRegisters(opsPerKey int, listeners ...func(histories.Operation)) *traffic.Clients {
	c.Env.Workload, _ = register.New(register.Options{Keys: 1, OpsPerKey: opsPerKey, Reads: 1, Writes: 9})
	c.Env.Generator = c.Env.Workload.NewGenerator(1, c.Env.Concurrency)
	c.Checkers = c.Env.Workload.Checkers(checkers.Limits{})[:1]
	clients := &traffic.Clients{
		Env: c.Env, Notify: c.Observe, Listeners: listeners, MustServeReads: func(string) bool { return false },
	}
	c.Env.Loop = clients.NewLoop(0)
	return clients
}

// Fail answers the requests for which a condition holds with an error.
func (c *Cluster) Fail(err error, holds func(*Request) bool) {
	c.OnRequest = func(r *Request) error {
		if holds(r) {
			return err
		}
		return nil
	}
}

// MuteState lets a node answer no request for its state.
func (c *Cluster) MuteState(node string) {
	c.Env.Can.State = func(ctx context.Context, hosts clusters.Cluster, asked string) (histories.State, error) {
		if asked == node {
			return histories.State{}, ErrHang
		}
		return c.state(ctx, hosts, asked)
	}
}

// Overload makes the machine seem overloaded.
func (c *Cluster) Overload() { c.Env.Clock = overloaded{c.Env.Clock} }

// overloaded is a clock whose short waits end late.
type overloaded struct{ clock.Clock }

func (o overloaded) NewWaiter() (wake func(), wait func(context.Context, time.Duration)) {
	wake, onTime := o.Clock.NewWaiter()
	return wake, func(ctx context.Context, until time.Duration) {
		onTime(ctx, max(until, o.Now()+100*time.Millisecond))
	}
}

// Update calls change with the lock, and then lets the cluster elect a leader and replicate.
func (c *Cluster) Update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	c.OnEvent()
	c.HasRestarted = c.HasRestarted || len(c.Where(func(n *Node) bool { return !n.Killed })) == 0
	candidates := c.Where(func(n *Node) bool { return !n.Learner && !n.IsAbsent() })
	switch {
	case 2*len(candidates) <= len(c.Where(func(n *Node) bool { return !n.Learner })):
		c.Elect("")
	case !slices.Contains(candidates, c.Leader):
		// The nodes win in turn.
		next, _ := slices.BinarySearch(candidates, c.Leader)
		c.Elect(candidates[next%len(candidates)])
	}
	if c.Leader != "" && !c.OnlyWritesReplicate {
		c.replicate()
	}
}

// Where returns the names of the nodes for which a condition holds.
func (c *Cluster) Where(holds func(*Node) bool) []string {
	return lists.Filter(slices.Sorted(maps.Keys(c.Nodes)), func(node string) bool { return holds(c.Nodes[node]) })
}

// Elect deposes the leader, and lets a node lead the next term unless its name is empty.
func (c *Cluster) Elect(node string) {
	c.Env.Observer.Leaders.Report("", c.Leader, false, c.Term)
	c.Leader = node
	if node != "" {
		c.Term++
		c.Env.Observer.Leaders.Report("", node, true, c.Term)
	}
}

func (c *Cluster) replicate() {
	for _, n := range c.Nodes {
		if !n.IsAbsent() {
			n.Applied = c.Committed
		}
	}
}

func (c *Cluster) cut(pairs []faultspec.Pair) {
	for node, n := range c.Nodes {
		n.Cut = len(lists.Filter(pairs, func(p faultspec.Pair) bool { return p.From == node })) == len(c.Nodes)-1
	}
}

func (c *Cluster) locked(do func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	do()
}

func (c *Cluster) say(format string, args ...any) {
	c.locked(func() { c.said += "\n" + fmt.Sprintf(format, args...) })
}

// serve passes a request to the hook, and calls effect unless the request is refused or ignored.
func (c *Cluster) serve(ctx context.Context, r *Request, effect func()) (err error) {
	c.locked(func() {
		err = c.OnRequest(r)
		// A node need not be present for its own promotion.
		if c.Leader == "" || c.Nodes[r.Node].IsAbsent() && r.Kind != "promote" {
			err = errors.New("no leader")
		}
	})
	if errors.Is(err, ErrHang) {
		<-ctx.Done()
	}
	if !c.Env.Sleep(ctx, max(r.Delay, time.Millisecond)) {
		return ctx.Err()
	}
	if err == nil && !r.IsIgnored {
		effect()
	}
	return err
}

// Client returns a client of a node.
func (c *Cluster) Client(node string) systems.KV { return client{cluster: c, node: node} }

type client struct {
	systems.KV
	cluster *Cluster
	node    string
}

func (client) Close() error { return nil }

func (k client) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	c := k.cluster
	r := &Request{Kind: "put", Node: k.node, Key: key, Text: payload.Encode(ctx, value)}
	return histories.Reply{}, c.serve(ctx, r, func() {
		c.locked(func() {
			c.Values[r.Key] = r.Text
			c.Committed++
			c.replicate()
		})
	})
}

func (k client) Get(ctx context.Context, key string) (histories.Reply, error) {
	c := k.cluster
	r := &Request{Kind: "get", Node: k.node, Key: key}
	err := c.serve(ctx, r, func() { c.locked(func() { r.Text = cmp.Or(r.Text, c.Values[r.Key]) }) })
	if err != nil || r.Text == "" {
		return histories.Reply{}, err
	}
	value, err := payload.Decode(r.Text)
	return histories.Reply{Value: histories.Int(value)}, err
}

// Members implements [systems.Membership], like Change, Transfer and Joining.
func (c *Cluster) Members(ctx context.Context, _ clusters.Cluster, node string) ([]clusters.Member, error) {
	r := &Request{Kind: "list", Node: node}
	c.locked(func() {
		for _, name := range slices.Sorted(maps.Keys(c.Nodes)) {
			r.Members = append(r.Members, clusters.Member{Node: name, Voter: !c.Nodes[name].Learner})
		}
	})
	err := c.serve(ctx, r, func() {})
	return r.Members, err
}

func (c *Cluster) Change(ctx context.Context, _ clusters.Cluster, changes ...clusters.MemberChange) error {
	r := &Request{Kind: "promote", Node: changes[0].Node}
	if changes[0].Op == clusters.DemoteMember {
		r.Kind = "demote"
	}
	return c.serve(ctx, r, func() { c.Update(func() { c.Nodes[r.Node].Learner = r.Kind == "demote" }) })
}

func (c *Cluster) Transfer(ctx context.Context, _ clusters.Cluster, to string) error {
	return c.serve(ctx, &Request{Kind: "transfer", Node: to}, func() { c.Update(func() { c.Elect(to) }) })
}

func (c *Cluster) Joining(clusters.Cluster, string, string) clusters.Process {
	return clusters.Process{}
}

// Launch does nothing, because the nodes already run.
func (c *Cluster) Launch(context.Context, string) error { return nil }

// LastLines returns the log of a node, which has one line.
func (c *Cluster) LastLines(_ context.Context, node string) ([]string, error) {
	return []string{"log of " + node}, nil
}

func (c *Cluster) state(_ context.Context, _ clusters.Cluster, node string) (state histories.State, _ error) {
	c.locked(func() {
		state.At = c.Nodes[node].Applied
		c.OnState(node, &state)
	})
	if state.Parts == nil {
		state.Parts = map[string]string{"content": fmt.Sprint(state.At)}
	}
	return state, nil
}

func (c *Cluster) status(_ context.Context, _ clusters.Cluster, node string) (status histories.Status, _ error) {
	c.locked(func() {
		status = histories.Status{Role: "follower", Term: c.Term, Last: c.Nodes[node].Applied, Commit: c.Nodes[node].Applied}
		if node == c.Leader {
			status.Role = "leader"
		}
		c.OnStatus(node, &status)
	})
	return status, nil
}
