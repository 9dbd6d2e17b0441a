// Package schedule decides which fault happens when, and on which nodes. It injects nothing: all of it is data and
// pure functions of that data, a seed, and what is active when a step begins.
//
// A [Schedule] is written by hand, or chosen at random by [Schedule.Expand]. It is saved with a run, and can be
// replayed and shrunk. [Schedule.Validate] checks it before a cluster starts, and [Schedule.Plan] returns what a step
// does at the time it begins.
//
// A [Fault] describes itself in its [About]: its name, parameters and properties. Everything that depends on the kind
// of a fault reads that description, here and in other packages. Package nemesis registers the built-in faults.
package schedule

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// Schedule is the list of faults of a run, ordered by time. It is saved with the run as schedule.yaml.
type Schedule struct {
	// Seed chooses the random steps and targets. The default is the seed of the run.
	Seed uint64 `yaml:"seed"`
	// OutageLimit is how long faults may leave the cluster without a working majority. After that time, the newest
	// faults are healed early. By default there is no limit.
	OutageLimit time.Duration `yaml:"outage-limit,omitempty"`
	// Prepared lists the kinds of fault, such as `[clock, disk]`, for which the nodes are set up even if no step needs
	// them, or is `none`. It applies only under the supervisor of virtual time. The setup changes the whole history, so
	// keep an entry when you remove the last step that needs it.
	Prepared []string `yaml:"prepared,omitempty,flow"`
	// Random lists periods that a run fills with random steps.
	Random []RandomSteps `yaml:"draw,omitempty"`
	// Steps lists the faults, ordered by time. A schedule without faults must have an empty list.
	Steps []Step `yaml:"steps"`
	// Coverage lists faults that must take effect. Otherwise the run is unknown.
	Coverage []Demand `yaml:"coverage,omitempty"`
	// Script plays the script of a rule, instead of Random and Steps.
	Script *Script `yaml:"script,omitempty"`
	// Part is set by [Schedule.Only].
	Part Part `yaml:"-"`
}

// Step is one fault, which is injected and later healed. Steps may overlap.
type Step struct {
	// At is when the fault is injected, counted from the start of the clients.
	At time.Duration `yaml:"at"`
	// Duration is how long the fault lasts.
	Duration time.Duration `yaml:"duration"`
	// Fault is the name of the fault.
	Fault string `yaml:"fault"`
	// Target is a role, which is resolved when the step begins, or a list of nodes such as `n1,n3`.
	Target string `yaml:"target"`
	// Params has the parameters of the fault, as in `{kind: halves}`.
	Params map[string]string `yaml:"params,omitempty"`
	// Group is the Raft group to which the step's roles and events refer, such as `leader`. By default the seed chooses
	// one group for the whole run.
	Group string `yaml:"group,omitempty"`
	// When postpones the fault until this event first occurs after At. If the event never occurs, the run is unknown,
	// unless the step is random.
	When *Trigger `yaml:"when,omitempty"`
	// Until heals the fault when this event occurs, or after Duration at the latest.
	Until *Trigger `yaml:"until,omitempty"`
	// Delay is the time from the event of When to the injection.
	Delay time.Duration `yaml:"delay,omitempty"`
	// AfterRecovery postpones this step and all later steps until the cluster has recovered. That means that the
	// earlier steps have ended, and every node serves and has caught up. A simulation inside `go test` ignores this
	// key.
	AfterRecovery bool `yaml:"after-recovery,omitempty"`
	// DuringStart lets At count from the first start of the nodes. The clients wait until such steps are healed and the
	// cluster has formed. In a simulation inside `go test`, they do not wait.
	DuringStart bool `yaml:"during-start,omitempty"`
	// Entry marks a step as random, and names the entry of `from` that produced it. Only a random step may be skipped
	// because of other faults.
	Entry string `yaml:"drawn,omitempty"`
	// Lane is a number that orders random steps. A step begins only when the previous step with the same number is
	// healed.
	Lane int `yaml:"lane,omitempty"`
}

// IsRandom reports whether the step was chosen at random.
func (s Step) IsRandom() bool { return s.Entry != "" }

// maxSteps bounds a schedule: no run needs more, and each active step costs memory.
const maxSteps = 10_000

// Error is the reason why a schedule cannot run.
type Error struct {
	Step    int    // its number, from 1; 0 where the error is not about a single step
	Key     string // as in the file: "target", "params.kind"
	Value   string // as given
	Allowed string // the values that are valid
}

func (e *Error) Error() string {
	where := "schedule"
	if e.Step != 0 {
		where = fmt.Sprintf("schedule step %d", e.Step)
	}
	if e.Value == "" {
		return fmt.Sprintf("%s: %s: the value is missing: want %s", where, e.Key, e.Allowed)
	}
	return fmt.Sprintf("%s: %s: invalid value %q: want %s", where, e.Key, e.Value, e.Allowed)
}

// Load reads a schedule from a YAML file, without validating it.
func Load(path string) (Schedule, error) {
	data, err := yamlfile.Read(path)
	if err != nil {
		return Schedule{}, fmt.Errorf("read schedule: %w", err)
	}
	s, err := Parse(data)
	if err != nil {
		return Schedule{}, fmt.Errorf("read schedule %s: %w", path, err)
	}
	return s, nil
}

// noFaults is the remedy for a file that asks for nothing.
const noFaults = `want steps, draw or script; for a run without faults, write "steps: []"`

// Parse reads a schedule from YAML. Durations have a unit, as in 2.5s. An unknown key is an error, and so is a text
// without steps, random steps or a script, because it is usually the output of a program that has failed.
func Parse(data []byte) (Schedule, error) {
	var s Schedule
	err := yamlfile.Decode(data, &s)
	switch {
	case errors.Is(err, yamlfile.ErrEmpty):
		return Schedule{}, fmt.Errorf("%w: %s", err, noFaults)
	case err != nil:
		return Schedule{}, mistakes.InYAML(err, reflect.TypeFor[Schedule]())
	case s.Steps == nil && len(s.Random) == 0 && s.Script == nil:
		return Schedule{}, errors.New("the file has no faults: " + noFaults)
	}
	return s, nil
}

// Marshal returns the schedule as YAML.
func (s Schedule) Marshal() ([]byte, error) {
	var out bytes.Buffer
	out.WriteString("# Which fault, when, on which nodes. To replay it: checker run --schedule FILE\n")
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := encoder.Encode(s); err != nil {
		return nil, err
	}
	return out.Bytes(), encoder.Close()
}

// Save writes the schedule to a YAML file, completely or not at all.
func (s Schedule) Save(path string) error {
	data, err := s.Marshal()
	if err == nil {
		err = files.Replace(path, 0o644, func(w io.Writer) error { _, err := w.Write(data); return err })
	}
	if err != nil {
		return fmt.Errorf("save schedule: %w", err)
	}
	return nil
}

// Validate returns the first [Error] in the schedule, for these nodes and this time limit. A time limit of 0 allows
// any time.
func (s Schedule) Validate(nodes []string, timeLimit time.Duration) error {
	if len(s.Steps) > maxSteps {
		return &Error{Key: "steps", Value: fmt.Sprint(len(s.Steps)), Allowed: fmt.Sprintf("at most %d steps", maxSteps)}
	}
	if s.OutageLimit < 0 {
		return &Error{
			Key: "outage-limit", Value: s.OutageLimit.String(), Allowed: "0 for no limit, or a duration such as 10s",
		}
	}
	if wrong := cmp.Or(s.validateScript(), s.validatePrepared()); wrong != nil {
		return wrong
	}
	for i, random := range s.Random {
		if wrong := random.validate(len(nodes)); wrong != nil {
			wrong.Key = fmt.Sprintf("draw %d: %s", i+1, wrong.Key)
			return wrong
		}
	}
	for i, demand := range s.Coverage {
		if wrong := demand.validate(); wrong != nil {
			wrong.Key = fmt.Sprintf("coverage %d: %s", i+1, wrong.Key)
			return wrong
		}
	}
	before := make(map[bool]time.Duration) // the steps during the start have times of their own
	for i, step := range s.Steps {
		if wrong := step.validate(nodes, timeLimit, before[step.DuringStart]); wrong != nil {
			wrong.Step = i + 1
			return wrong
		}
		before[step.DuringStart] = step.At
	}
	return nil
}

func (s Step) validate(nodes []string, timeLimit, before time.Duration) *Error {
	if s.DuringStart { // the time limit is that of the clients
		timeLimit = 0
	}
	fault, known := Named(s.Fault)
	switch {
	case !known:
		return &Error{Key: "fault", Value: s.Fault, Allowed: oneOfInstead(s.Fault, FaultNames())}
	case s.At < before:
		return &Error{Key: "at", Value: s.At.String(), Allowed: fmt.Sprintf("%s or later: steps are ordered by time", before)}
	case s.Duration <= 0:
		return &Error{Key: "duration", Value: s.Duration.String(), Allowed: "more than 0, such as 2.5s"}
	case s.Delay < 0 || s.Delay > 0 && s.When == nil:
		return &Error{Key: "delay", Value: s.Delay.String(), Allowed: "0 or more, and a trigger in the key when"}
	case timeLimit > 0 && s.At >= timeLimit:
		return &Error{Key: "at", Value: s.At.String(), Allowed: fmt.Sprintf("a time before the time limit, %s", timeLimit)}
	case timeLimit > 0 && s.Duration > timeLimit-s.At:
		return &Error{
			Key: "duration", Value: s.Duration.String(),
			Allowed: fmt.Sprintf("at most %s: the fault must be healed before the time limit, %s", timeLimit-s.At, timeLimit),
		}
	}
	if wrong := fault.About().validate(s.Params); wrong != nil {
		return wrong
	}
	if wrong := validateTarget(s.Target, nodes); wrong != nil {
		return wrong
	}
	if s.Target == Origin && s.When == nil {
		return &Error{
			Key: "target", Value: s.Target, Allowed: "another target, or a trigger in the key when, whose node this is",
		}
	}
	if wrong := cmp.Or(s.When.validate("when"), s.Until.validate("until")); wrong != nil {
		return wrong
	}
	// A trial with a known leader finds what the fault itself rejects.
	_, err := s.plan(0, View{Nodes: nodes, Leader: nodes[0], Origin: nodes[0]}, rand.New(rand.NewPCG(0, 0)))
	if wrong, ok := errors.AsType[*Error](err); ok {
		return wrong
	}
	return s.validateStart(nodes)
}

// PlanInTurn is [Schedule.Plan] where nothing reveals the leader. A step that needs one takes the next node for it that
// is not down. turn counts the nodes that were taken so far.
func (s Schedule) PlanInTurn(id int, view View, turn *int) (Planned, error) {
	planned, err := s.Plan(id, view)
	for tries := len(view.Nodes); tries > 0 && errors.Is(err, ErrNoLeader); tries-- {
		view.Leader, *turn = view.Nodes[*turn%len(view.Nodes)], *turn+1
		planned, err = s.Plan(id, view)
		planned.Leader = "" // the history must not claim a guess
	}
	return planned, err
}

// Plan returns what step number id, from 1, does if it begins now. It is a function of its arguments and the schedule.
// Each step has a source of random numbers of its own, so a step that is added or removed does not change the others.
func (s Schedule) Plan(id int, view View) (Planned, error) {
	if id < 1 || id > len(s.Steps) {
		return Planned{}, fmt.Errorf("schedule: there is no step %d of %d", id, len(s.Steps))
	}
	step, random := s.Steps[id-1], rand.New(rand.NewPCG(s.Seed, uint64(id)))
	// Different steps can do the same: of three nodes, one half is often the leader alone. Then the step chooses again.
	for choices := 1; ; choices++ {
		planned, err := step.plan(id, view, random)
		if err == nil && slices.ContainsFunc(view.Active, planned.excludes) {
			return planned, errGroupChanges
		}
		if err != nil || step.Lane == 0 || !slices.ContainsFunc(view.Active, planned.repeats) {
			return planned, err
		}
		if choices == maxChoices {
			return planned, errRepeats
		}
	}
}

const maxChoices = 10

// repeats reports whether two steps do the same to the same nodes.
func (p Planned) repeats(other Planned) bool {
	if len(p.Pairs) > 0 {
		sorted := func(p Planned) []string { return slices.Sorted(slices.Values(PairNames(p.Pairs))) }
		return p.Flaps == other.Flaps && slices.Equal(sorted(p), sorted(other))
	}
	return p.Fault == other.Fault && p.Detail == other.Detail && slices.Equal(p.Nodes, other.Nodes) &&
		maps.Equal(p.Params, other.Params)
}

func (s Step) plan(id int, view View, random *rand.Rand) (Planned, error) {
	fault, known := Named(s.Fault)
	if !known {
		return Planned{}, &Error{Step: id, Key: "fault", Value: s.Fault, Allowed: oneOf(FaultNames())}
	}
	about := fault.About()
	scene := Scene{ID: id, Nodes: view.Nodes, Params: about.WithDefaults(s.Params), Random: random}
	planned := Planned{ID: id, Fault: s.Fault, Params: scene.Params, Target: s.Target, Entry: s.Entry}
	if view.Groups != nil {
		planned.Group, view.Leader = view.Groups.aim(s, view)
	}
	planned.Leader = view.Leader
	if planned.Target == "" {
		planned.Target = about.Target(scene.Params)
	}
	if view.Groups != nil {
		view.Nodes = view.Groups.candidates(planned, view.Nodes)
	}
	scene.Group = planned.Group
	var err error
	if scene.Target = planned.Target; scene.Target == Busiest { // it is view.Leader, also for faults that need the leader
		scene.Target = Leader
	}
	if scene.Targets, err = resolve(planned.Target, view, random); err != nil {
		return planned, err
	}
	if len(scene.Targets) == 0 {
		return planned, &Error{
			Step: id, Key: "target", Value: planned.Target, Allowed: "at least one of " + strings.Join(view.Nodes, ", "),
		}
	}
	done, err := fault.Plan(scene)
	if wrong, ok := errors.AsType[*Error](err); ok {
		wrong.Step = id
	}
	done.ID, done.Fault, done.Params, done.Target, done.Leader = planned.ID, planned.Fault, planned.Params,
		planned.Target, planned.Leader
	done.Group = planned.Group
	done.NamesGroup = s.Group != ""
	done.Entry = s.Entry
	if histories.StepTitle(s.Fault, s.Entry) != histories.FaultTitle(s.Fault) {
		// A title such as clock-pause already says what the parameters are.
		done.Detail = strings.Join(done.Nodes, " ")
	}
	return done, err
}

// DelaysGoroutines reports whether the step lets one kind of goroutine fall behind. Such a step often lasts for a whole
// test, so [Step].AfterRecovery does not wait for its end.
func (s Step) DelaysGoroutines() bool { return optional(s.About().DelaysGoroutines, s.Params) }

// About returns the description of the step's fault, or the zero value if that is not registered.
func (s Step) About() About { return Planned{Fault: s.Fault}.About() }

// Needs reports whether a valid step needs an ability with the parameters that it has.
func (s Step) Needs(ability string) bool {
	about := s.About()
	return slices.Contains(optional(about.Needs, about.WithDefaults(s.Params)), ability)
}

// Needs reports whether a step needs an ability, or a fault that the random parts may choose, or whether the nodes are
// prepared for it in any case.
func (s Schedule) Needs(ability string) bool {
	if slices.Contains(s.Prepared, ability) {
		return true
	}
	for _, step := range s.PossibleSteps() {
		if fault, known := Named(step.Fault); known && slices.Contains(fault.About().Abilities(), ability) {
			return true
		}
	}
	return slices.ContainsFunc(s.randomAbouts(), func(about About) bool {
		return slices.Contains(about.Abilities(), ability)
	})
}

// Uses reports whether the schedule has a step of that fault.
func (s Schedule) Uses(fault string) bool {
	return slices.ContainsFunc(s.PossibleSteps(), func(step Step) bool { return step.Fault == fault })
}

func oneOf(allowed []string) string { return "one of " + strings.Join(allowed, ", ") }

// oneOfInstead is like oneOf, and adds the name that was probably meant.
func oneOfInstead(typed string, allowed []string) string {
	if meant, found := mistakes.Nearest(typed, allowed); found {
		return fmt.Sprintf("%s; did you mean %q?", oneOf(allowed), meant)
	}
	return oneOf(allowed)
}
