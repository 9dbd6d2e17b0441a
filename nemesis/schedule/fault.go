package schedule

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// Fault is the part of a fault that a schedule needs: what it is, and what a step of it does.
type Fault interface {
	// About describes the fault. It returns the same each time.
	About() About
	// Plan decides what a step does, as a pure function. Where that is impossible it returns an [*Error] without the
	// number of the step.
	Plan(Scene) (Planned, error)
}

// About is the description of a fault. The list of faults, the checks of a schedule, the checkers, the reports and
// docs/faults.md read the properties of a fault from here, and keep none of their own.
type About struct {
	Name    string
	Group   string // to choose it and similar faults at random: "partition", "kill", "disk" …
	Meaning string // what it does, as a sentence without its full stop
	Params  []Param
	// Target is the target of a step that names none.
	Target func(Params) string
	// Needs returns the abilities that a step takes, all of them: of the agents (see [faultspec.Ability]), or of the
	// system under test, such as [Membership]. Nil: the fault works everywhere.
	Needs func(Params) []string
	// NeedsInVirtualTime replaces Needs for a cluster in virtual time. Nil: the fault exists only for real processes.
	NeedsInVirtualTime func(Params) []string
	// NeedsProcess is true if the fault has no effect on a node whose process is down.
	NeedsProcess bool

	// Effect is what checkers and reports must know of the fault.
	Effect histories.FaultEffect
	// MayEnd reports whether a correct process may exit under the fault. Healing then starts it again, and the exit is
	// no failure. Nil: it may not.
	MayEnd func(Params) bool
	// Beyond returns the assumption of Raft that the fault breaks: a correct system may not survive it. Such steps are
	// never chosen at random.
	Beyond func(Params) Assumption
	// BeyondOnLoss is Beyond for a fault that a correct system survives until another fault makes the same node lose
	// what it has not synced, at the same time or later.
	BeyondOnLoss func(Params) Assumption
	// LosesUnsynced reports whether the nodes lose what they have not synced. Nil: they do not.
	LosesUnsynced func(Params) bool
	// WipesData reports whether the nodes start again without any of their data. If it is nil, they keep their data.
	WipesData func(Params) bool
	// OnlyTakesAway reports whether the fault does no more than keep its nodes from the others, so that they fall
	// behind. If it is nil, the fault does something else.
	OnlyTakesAway func(Params) bool
	// Crashes is true if the fault ends the processes at the moment at which it begins, and does nothing else to them.
	Crashes bool
	// LeavesWorkUnfinished is true if a node under the fault is likely to have work that is only partly on its disk, so
	// that a crash is worth trying then.
	LeavesWorkUnfinished bool
	// EndsAtElection is true if a step ends at the next election, unless it names another event.
	EndsAtElection bool
	// BeginsWithRequest is true if the nodes react as soon as they are asked to do something, although the fault takes
	// effect only when they have done it, which may never happen.
	BeginsWithRequest bool
	// DelaysGoroutines reports whether one kind of goroutine falls behind on the nodes. If it is nil, none does.
	DelaysGoroutines func(Params) bool
	// OffersTarget returns the target, [Removed] or [Learner], with which another step can continue a change of the
	// members while this one is active. If it is nil or returns "", no step can.
	OffersTarget func(Params) string

	// Cards are the steps that random schedules choose from.
	Cards []StepTemplate
}

// StepTemplate is a step without its time.
type StepTemplate struct {
	Target string
	Params map[string]string
	// Round orders the choice: one template of round 1 for each group comes first, then round 2, and round 3 when nothing
	// else is left.
	Round int
	Least int // number of nodes that it takes
}

// Abilities of the system under test. No agent has them: the harness adds them to its [Survey].
const (
	Membership      = "members"         // change the members of the cluster
	JointMembership = "joint members"   // change several at once
	Demotion        = "demotion"        // take the vote of a member
	Removal         = "removal"         // remove a member, and add it again
	RunningRemoved  = "running removed" // leave the process of a removed member running
	Learners        = "learners"        // add a member without a vote
	Promotion       = "promotion"       // give a vote to a member
	Transfers       = "transfers"       // transfer the leadership
	GroupMembers    = "group members"   // change the replicas of one of several Raft groups
	GroupDeletion   = "group deletion"  // delete a Raft group, and create it again
	Maintenance     = "maintenance"     // run a node's own maintenance
	CustomFaults    = "custom faults"   // inject and heal faults that it describes itself
	Restores        = "restores"        // restore the whole cluster from a backup
	Rebuilds        = "rebuilds"        // rebuild the cluster from one survivor
	AppliedStates   = "states"          // report how much a node has applied
	Upgrades        = "upgrades"        // run in another release, which is installed
	Failpoints      = "failpoints"      // act at named places of its code
	NewAddresses    = "new addresses"   // find a peer by its name, on a cluster that can change addresses
)

// ChangesMembers reports whether the fault changes the members of the cluster.
func (a About) ChangesMembers() bool { return slices.Contains(a.Abilities(), Membership) }

// Upgrades reports whether the fault changes the release of nodes.
func (a About) Upgrades() bool { return slices.Contains(a.Abilities(), Upgrades) }

// NeedsRemovedNode reports whether the fault acts on a node that another active step has removed.
func (a About) NeedsRemovedNode() bool { return optional(a.Target, a.WithDefaults(nil)) == Removed }

// Always returns a function that ignores its parameters, for the fields of [About].
func Always[V any](v V) func(Params) V { return func(Params) V { return v } }

// optional calls a function of [About] that may be nil.
func optional[V any](property func(Params) V, params Params) V {
	if property == nil {
		var none V
		return none
	}
	return property(params)
}

// variant is a choice of a fault's parameters.
type variant struct {
	with   string // the choice that is no default
	params Params
}

// variants returns the parameters for which the properties of a fault may differ: the defaults, and each other choice
// of each parameter.
func (a About) variants() []variant {
	all := []variant{{params: a.WithDefaults(nil)}}
	for _, p := range a.Params {
		for _, value := range p.Allowed {
			if value != p.Default {
				all = append(all, variant{p.Name + "=" + value, a.WithDefaults(map[string]string{p.Name: value})})
			}
		}
	}
	return all
}

// Abilities returns the names of all abilities that steps of the fault need, in order.
func (a About) Abilities() []string {
	var names []string
	for _, variant := range a.variants() {
		names = append(names, optional(a.Needs, variant.params)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Scene is the input of [Fault].Plan.
type Scene struct {
	ID      int // the number of the step, from 1
	Nodes   []string
	Target  string   // of the step, or the fault's default
	Targets []string // the nodes of the target, at least one
	Params  Params   // all parameters of the fault
	Random  *rand.Rand
	Group   string // the Raft group of the step, if there are several
}

// Planned is what a step does, as data.
type Planned struct {
	ID     int // the number of the step, from 1
	Fault  string
	Params Params   // all parameters of the fault
	Target string   // of the step, or the fault's default
	Nodes  []string // of the target
	// Sides are the groups of a partition in which all nodes reach each other, both ways. A node may be in several. Nil
	// for faults without such groups.
	Sides  [][]string
	Pairs  []faultspec.Pair // that a partition cuts; nil for other faults
	Flaps  bool             // the pairs are cut only for a part of the time
	Shaped []faultspec.Pair // on which packets are late or lost; nil for other faults
	Shape  faultspec.Shape
	Clock  faultspec.ClockLayer // what happens to the clocks of the nodes' processes, without later jumps
	Disk   []faultspec.Rule     // what happens to the disks of the nodes
	Detail string               // for people
	// Down are the nodes that take no part in the cluster while the fault is active: killed or paused. Nodes that are
	// only cut off follow from Pairs.
	Down     []string
	Removed  []string // that are no members of the cluster while the fault is active
	Learners []string // that are members without a vote while the fault is active
	Leader   string   // when the step began; empty: not known
	Group    string   // the Raft group of Leader, if there are several
	// NamesGroup is true if the step has chosen its Raft group, instead of taking the main one.
	NamesGroup bool
	// Entry is the entry of [RandomSteps].From for which the step was chosen. It is empty for a written step.
	Entry string
}

// String returns the fault and what it does.
func (p Planned) String() string {
	return strings.TrimSpace(histories.StepTitle(p.Fault, p.Entry) + " " + p.Detail)
}

// About returns the description of the step's fault; the zero value if it is not registered. All callers share its
// slices, so none may change them.
func (p Planned) About() About {
	if position, known := positions[p.Fault]; known {
		return descriptions[position]
	}
	return About{}
}

// MayEnd reports whether a correct process may exit under the step.
func (p Planned) MayEnd() bool { return optional(p.About().MayEnd, p.Params) }

// WipesData reports whether the nodes of the step start again without any of their data.
func (p Planned) WipesData() bool { return optional(p.About().WipesData, p.Params) }

// LosesUnsynced reports whether the nodes of the step lose what they have not synced.
func (p Planned) LosesUnsynced() bool { return optional(p.About().LosesUnsynced, p.Params) }

// Breaks returns the assumption of Raft that the step breaks; the zero value if it breaks none.
func (p Planned) Breaks() Assumption { return optional(p.About().Beyond, p.Params) }

// registry has the faults in the order in which people read them, and random schedules choose from them.
var registry []Fault

// descriptions has what the faults say about themselves, in the order of the registry. The method About is too slow for
// a search, because it builds all templates.
var descriptions []About

// positions has the index in the registry for the name of each fault.
var positions = make(map[string]int)

// Register adds a fault. It panics if the name is taken or empty, and must not be called while a schedule is in use.
func Register(fault Fault) {
	about := fault.About()
	name := about.Name
	if _, taken := Named(name); taken || name == "" {
		panic(fmt.Sprintf("register the fault %q: the name is taken or empty", name))
	}
	positions[name] = len(registry)
	registry = append(registry, fault)
	descriptions = append(descriptions, about)
}

// Extend replaces a registered fault with one that has the same description and can do more, such as inject it.
func Extend(fault Fault) { registry[slices.Index(FaultNames(), fault.About().Name)] = fault }

// Faults returns all registered faults.
func Faults() []Fault { return slices.Clone(registry) }

// FaultNames returns the names of all registered faults.
func FaultNames() []string {
	return lists.Map(descriptions, func(about About) string { return about.Name })
}

// FaultEffects returns the effects of all registered faults.
func FaultEffects() histories.FaultEffects {
	effects := make(histories.FaultEffects, len(registry))
	for _, about := range descriptions {
		effects[about.Name] = about.Effect
	}
	return effects
}

// Named returns the fault with that name.
func Named(name string) (Fault, bool) {
	position, known := positions[name]
	if !known {
		return nil, false
	}
	return registry[position], true
}

// AllGroups is the group of all faults.
const AllGroups = "all"

// Groups returns the names of the groups from which random schedules can choose, "all" last.
func Groups() []string {
	var groups []string
	for _, about := range descriptions {
		if len(about.Cards) > 0 && !slices.Contains(groups, about.Group) {
			groups = append(groups, about.Group)
		}
	}
	return append(groups, AllGroups)
}

// FaultsIn returns the faults of a group, also those that are never chosen at random; or those of a scenario;
// or the fault with that name; or nothing.
func FaultsIn(name string) []string {
	if scenario, known := scenarioNamed(name); known {
		return slices.Clone(scenario.Faults)
	}
	var in []string
	for _, about := range descriptions {
		if about.Name == name && about.Group != name {
			return []string{name}
		}
		if name == AllGroups || about.Group == name {
			in = append(in, about.Name)
		}
	}
	return in
}
