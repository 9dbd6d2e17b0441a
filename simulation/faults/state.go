package faults

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/scheduler"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// effect is what one active step does to the cluster at a time.
type effect struct {
	cut    []faultspec.Pair
	shaped []faultspec.Pair
	shape  faultspec.Shape
	down   []string
	lost   string // what a power failure loses; empty: the power does not fail
	asked  bool   // the processes that are down were asked to exit, and may still run
	paused []string
	slow   []string // nodes whose clocks run at rate
	rate   float64
	wall   faultspec.ClockShift // of their wall clocks
	disks  []string             // nodes whose disks follow the rules
	rules  []faultspec.Rule

	starved     []string // nodes that get only this many cores
	cores       float64
	delayed     []string // nodes on which one kind of goroutine waits for up to delay
	delay       time.Duration
	held        []faultspec.Pair
	heldClients []string // the nodes to which no client sends
	nameless    []string // the nodes that cannot resolve the names of the others
}

// servingTime is how long a rolling restart leaves a node alone before the next one.
const servingTime = time.Second

// effectOf returns what a step does now.
func (n *Nemesis) effectOf(s *step) effect {
	p := s.Planned
	elapsed := n.now - s.Since
	switch {
	case s.Phase == scheduler.Active, s.Phase == scheduler.Injecting && (p.Fault == "term" || p.Fault == "disk"):
		return activeEffect(p, elapsed)
	case s.Phase == scheduler.Injecting && p.Fault == "kill-at":
		return effect{disks: p.Nodes, rules: diskRulesOf(p)}
	case s.Phase == scheduler.Injecting && p.Fault == "hold":
		// The nodes still send, so that the answers are among what is held.
		isReceived := func(pair faultspec.Pair) bool { return slices.Contains(p.Nodes, pair.To) }
		return effect{held: lists.Filter(p.Shaped, isReceived)}
	case s.Phase == scheduler.Healing && p.Fault == "hold" && elapsed < p.Params.Duration("after"):
		return activeEffect(p, elapsed)
	case s.Phase == scheduler.Healing && p.Fault == "hold":
		return effect{held: p.Shaped}
	}
	return effect{}
}

// activeEffect returns what a step does, elapsed after it took effect.
func activeEffect(p schedule.Planned, elapsed time.Duration) effect {
	switch p.Fault {
	case "partition":
		if period := p.Params.Duration("period"); period > 0 && elapsed%period >= period/2 {
			return effect{}
		}
		return effect{cut: p.Pairs}
	case "packet":
		return effect{shaped: p.Shaped, shape: p.Shape}
	case faultspec.DNS:
		return effect{nameless: p.Nodes}
	case "pause":
		return effect{paused: p.Nodes}
	case "hold":
		if p.Params.Is("clients", "hold") {
			return effect{held: p.Shaped, heldClients: p.Nodes}
		}
		return effect{held: p.Shaped}
	case "kill", "readdress":
		return effect{down: p.Nodes}
	case "term":
		return effect{down: p.Nodes, asked: true}
	case "power-failure":
		return effect{down: p.Nodes, lost: p.Params["lost"]}
	case "kill-at": // the operation waits until the process is dead
		e := effect{down: p.Nodes, disks: p.Nodes, rules: diskRulesOf(p)}
		if !p.Params.Is("lost", "none") {
			e.lost = p.Params["lost"]
		}
		return e
	case "cpu":
		if delay := p.Params.Duration("delay"); delay > 0 {
			return effect{delayed: p.Nodes, delay: delay}
		}
		return effect{starved: p.Nodes, cores: p.Params.Number("cores")}
	case "crash-loop":
		if down := p.Params.Duration("down"); elapsed%(down+p.Params.Duration("up")) < down {
			return effect{down: p.Nodes}
		}
	case "rolling-restart":
		down := p.Params.Duration("down")
		if turn := elapsed / (down + servingTime); elapsed%(down+servingTime) < down {
			return effect{down: p.Nodes[int(turn)%len(p.Nodes):][:1], asked: p.Params.Is("signal", "term")}
		}
	case "clock":
		return effect{slow: p.Nodes, rate: p.Clock.Monotonic.Rate, wall: p.Clock.Realtime}
	case "disk":
		return effect{disks: p.Nodes, rules: p.Disk}
	}
	return effect{}
}

// diskRulesOf returns the rules of a step for the disks of its nodes. Those of kill-at hold up the operation at which
// a process dies.
func diskRulesOf(p schedule.Planned) []faultspec.Rule {
	if p.Fault != "kill-at" {
		return p.Disk
	}
	stall := func(on string) faultspec.Rule {
		return faultspec.Rule{ID: fmt.Sprintf("%d/%s", p.ID, on), On: on, Effect: faultspec.EffectStall}
	}
	var rules []faultspec.Rule
	if fsyncs := p.Params.Count("fsyncs"); fsyncs > 0 {
		rule := stall(faultspec.OnFsync)
		rule.After = fsyncs - 1
		rules = append(rules, rule)
	}
	if writes := p.Params.Count("writes"); writes > 0 {
		rule := stall(faultspec.OnWrite)
		rule.ID += "-number"
		rule.After = writes - 1
		rules = append(rules, rule)
	}
	if bytes := p.Params.Size("bytes"); bytes > 0 {
		rule := stall(faultspec.OnWrite)
		rule.AfterBytes = bytes - 1
		rules = append(rules, rule)
	}
	return rules
}

// changeAfter returns how long after elapsed the effect of a step may change.
func changeAfter(p schedule.Planned, elapsed time.Duration) time.Duration {
	within := func(first, second time.Duration) time.Duration {
		if at := elapsed % (first + second); at < first {
			return first - at
		} else {
			return first + second - at
		}
	}
	switch p.Fault {
	case "partition":
		if period := p.Params.Duration("period"); period > 0 {
			return within(period/2, period-period/2)
		}
	case "crash-loop":
		return within(p.Params.Duration("down"), p.Params.Duration("up"))
	case "rolling-restart":
		return within(p.Params.Duration("down"), servingTime)
	case "churn":
		return poll
	}
	return math.MaxInt64
}

// Supports reports whether a fault with these parameters exists in the cluster. It is the filter of
// [schedule.Circumstances].
func (c Cluster) Supports(fault string, params schedule.Params) bool {
	if _, has := c.Procedures.ByFault[fault]; has {
		return true
	}
	described, known := schedule.Named(fault)
	if !known {
		return false
	}
	about := described.About()
	return c.survey().Support(about, about.WithDefaults(params)).Works
}

// survey returns the abilities of the cluster, which follow from the functions that it has.
func (c Cluster) survey() schedule.Survey {
	names := []string{faultspec.Stops, faultspec.DataDirectory}
	add := func(has bool, abilities ...string) {
		if has {
			names = append(names, abilities...)
		}
	}
	add(c.Reset != nil, faultspec.CutResets)
	add(c.Shape != nil, faultspec.PacketShapes...)
	add(c.Shape != nil && c.Garbles, faultspec.PacketGarble)
	add(c.Hold != nil, faultspec.Holds)
	add(c.Readdress != nil, schedule.NewAddresses)
	add(c.HideNames != nil, faultspec.HiddenNames)
	add(c.Rate != nil, faultspec.TimeoutClock)
	add(c.Wall != nil, faultspec.WallClock)
	add(c.Cores != nil, faultspec.LimitCPU)
	add(c.Delay != nil, faultspec.Goroutines)
	add(c.Disk != nil, faultspec.Disks)
	add(c.Affected != nil, faultspec.KillPoints)
	add(c.Damage != nil, faultspec.DataFiles, faultspec.BitFlips)
	add(c.Transfer != nil, schedule.Transfers)
	add(c.Want != nil, schedule.Membership, schedule.JointMembership, schedule.Demotion)
	abilities := faultspec.Simulated(schedule.Without(names, c.Lacks)...)
	if c.Transfer == nil { // a survey would otherwise take it for a part of the membership changes
		abilities = append(abilities, faultspec.Ability{Name: schedule.Transfers})
	}
	return schedule.Survey{faultspec.VirtualNode: abilities}
}

// state is what the nemesis has made of the cluster.
type state struct {
	cut          []faultspec.Pair
	shaped       []faultspec.ShapedPair
	held         []faultspec.Pair
	heldClients  []string
	nameless     []string
	down, paused map[string]bool
	killedBy     map[string][]int // the steps that keep a node down
	rates        map[string]float64
	cores        map[string]float64 // of the nodes that have a limit
	delays       map[string]time.Duration
	walls        map[string]faultspec.ClockShift
	rules        map[string][]faultspec.Rule
	members      map[string]Member
}

func newState() state {
	return state{
		down: make(map[string]bool), paused: make(map[string]bool), killedBy: make(map[string][]int),
		rates: make(map[string]float64), rules: make(map[string][]faultspec.Rule),
		walls: make(map[string]faultspec.ClockShift), cores: make(map[string]float64),
		delays: make(map[string]time.Duration),
	}
}

// apply makes the cluster what the active steps want together, in the order links, machines, processes.
func (n *Nemesis) apply() {
	want := newState()
	endings := make(map[string]ending)
	for _, node := range n.cluster.Nodes {
		want.rates[node], want.walls[node] = 1, faultspec.ClockShift{Rate: 1}
	}
	for _, s := range n.steps {
		if s.Phase < scheduler.Injecting || s.Phase == scheduler.Over {
			continue
		}
		e := n.effectOf(s)
		want.cut = append(want.cut, e.cut...)
		want.held = append(want.held, e.held...)
		want.heldClients = append(want.heldClients, e.heldClients...)
		want.nameless = append(want.nameless, e.nameless...)
		for _, pair := range e.shaped {
			want.shape(pair, e.shape)
		}
		for _, node := range e.down {
			want.down[node] = true
			want.killedBy[node] = append(want.killedBy[node], s.ID)
			if !slices.Contains(n.state.killedBy[node], s.ID) {
				endings[node] = endings[node].and(e)
			}
		}
		for _, node := range e.paused {
			want.paused[node] = true
		}
		for _, node := range e.slow {
			want.rates[node] *= e.rate
			wall := want.walls[node]
			want.walls[node] = faultspec.ClockShift{Jump: wall.Jump + e.wall.Jump, Rate: wall.Rate * e.wall.Rate}
		}
		for _, node := range e.starved {
			want.cores[node] = min(cmp.Or(want.cores[node], e.cores), e.cores)
		}
		for _, node := range e.delayed {
			want.delays[node] = max(want.delays[node], e.delay)
		}
		for _, node := range e.disks {
			want.rules[node] = append(want.rules[node], e.rules...)
		}
	}
	schedule.SortPairs(want.cut)
	want.cut = slices.Compact(want.cut)
	want.members = n.members()
	n.applyLinks(want)
	for _, node := range n.cluster.Nodes {
		n.applyMachine(node, want)
		n.tellProcedures(node, want)
		n.applyProcess(node, want, endings[node])
		if as := want.members[node]; as != n.state.members[node] {
			n.cluster.Want(node, as)
		}
	}
	n.state = want
	n.restarts = nil
}

// ending is how the process of a node ends now. The zero value means that it does not.
type ending struct {
	asked, killed bool
	lost          string // see [effect]
}

// and adds the effect of a step that begins to keep the node down.
func (x ending) and(e effect) ending {
	return ending{
		asked: x.asked || e.asked, killed: x.killed || !e.asked,
		lost: max(x.lost, e.lost), // any kind of loss rather than none
	}
}

// shape adds what a step does to the messages of a pair.
func (s *state) shape(pair faultspec.Pair, shape faultspec.Shape) {
	at := slices.IndexFunc(s.shaped, func(other faultspec.ShapedPair) bool { return other.Pair == pair })
	if at < 0 {
		s.shaped = append(s.shaped, faultspec.ShapedPair{Pair: pair, Shape: shape})
		return
	}
	s.shaped[at].Shape = s.shaped[at].Shape.And(shape)
}

func (n *Nemesis) applyLinks(want state) {
	if !slices.Equal(want.nameless, n.state.nameless) {
		n.cluster.HideNames(want.nameless)
	}
	if !slices.Equal(want.cut, n.state.cut) {
		n.cluster.Cut(want.cut)
	}
	if !slices.Equal(want.shaped, n.state.shaped) {
		n.cluster.Shape(want.shaped)
	}
	if !slices.Equal(want.held, n.state.held) || !slices.Equal(want.heldClients, n.state.heldClients) {
		n.cluster.Hold(want.held, want.heldClients)
	}
}

func (n *Nemesis) applyMachine(node string, want state) {
	before := n.state
	if rate, known := before.rates[node]; want.rates[node] != rate && (known || want.rates[node] != 1) {
		n.cluster.Rate(node, want.rates[node])
	}
	if n.cluster.Wall != nil && want.walls[node] != before.walls[node] {
		n.cluster.Wall(node, want.walls[node])
	}
	if want.cores[node] != before.cores[node] {
		n.cluster.Cores(node, want.cores[node])
	}
	if want.delays[node] != before.delays[node] {
		n.cluster.Delay(node, want.delays[node])
	}
	if !slices.Equal(want.rules[node], before.rules[node]) {
		n.cluster.Disk(node, want.rules[node])
	}
}

// applyProcess changes the process of a node. One that was paused when it was killed is paused again after its start.
func (n *Nemesis) applyProcess(node string, want state, end ending) {
	before := n.state
	pausedBefore := before.paused[node] && !before.down[node]
	switch {
	case end.killed, end.asked && (n.cluster.Stop == nil || pausedBefore):
		n.cluster.Kill(node, end.lost)
	case end.asked:
		n.cluster.Stop(node)
	case !want.down[node] && (before.down[node] || slices.Contains(n.restarts, node)):
		if n.cluster.Runs != nil && n.cluster.Runs(node) {
			n.cluster.Kill(node, "")
		}
		n.cluster.Start(node)
		n.runsSince[node] = n.now
		pausedBefore = false
	}
	pausedNow := want.paused[node] && !want.down[node]
	switch {
	case pausedNow && !pausedBefore:
		n.cluster.Pause(node)
	case pausedBefore && !pausedNow && !want.down[node]:
		n.cluster.Resume(node)
		n.runsSince[node] = n.now
	}
}
