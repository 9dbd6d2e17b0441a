package faults

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/scheduler"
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

// effectOf returns what a step does now.
func (n *Nemesis) effectOf(s *step) effect {
	var inPhase func(schedule.Planned, time.Duration) effect
	switch s.Phase {
	case scheduler.Injecting:
		inPhase = s.implementation().injecting
	case scheduler.Active:
		inPhase = s.implementation().active
	case scheduler.Healing:
		inPhase = s.implementation().healing
	default: // The step has not begun, or is over.
	}
	if inPhase == nil {
		return effect{}
	}
	return inPhase(s.Planned, n.now-s.Since)
}

// diskRules returns the rules of a step for the disks of its nodes.
func (s *step) diskRules() []faultspec.Rule {
	if rules := s.implementation().diskRules; rules != nil {
		return rules(s.Planned)
	}
	return s.Planned.Disk
}

// changeAfter returns how long after elapsed the effect of a step may change.
func (s *step) changeAfter(elapsed time.Duration) time.Duration {
	if changeAfter := s.implementation().changeAfter; changeAfter != nil {
		return changeAfter(s.Planned, elapsed)
	}
	return never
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
	return c.Survey().Support(about, about.WithDefaults(params)).Works
}

// Survey returns the abilities of the cluster, which follow from the functions that it has.
func (c Cluster) Survey() schedule.Survey {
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
	abilities := faultspec.Simulated(names...)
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
	n.applyLinks(want)
	for _, node := range n.cluster.Nodes {
		n.applyMachine(node, want)
		n.tellProcedures(node, want)
		n.applyProcess(node, want, endings[node])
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
