package explore

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// template is a step without its time.
type template struct {
	schedule.StepTemplate
	fault schedule.Fault
	// about is the result of fault.About. The templates that [faults.templatesOf] returns for one fault share it.
	about *schedule.About
}

// step returns a step with the fault, the target and a copy of the parameters of the template. The caller sets its
// times.
func (c template) step() schedule.Step {
	return schedule.Step{Fault: c.about.Name, Target: c.Target, Params: maps.Clone(c.Params)}
}

// templateOf returns the template of a step, whose fault must be a built-in one.
func templateOf(step schedule.Step) template {
	fault := builtIn(step.Fault)
	about := fault.About()
	return template{
		Target: step.Target, Params: step.Params,
		fault: fault,
		about: &about,
	}
}

// endsProcess reports whether the fault of the template ends the process of its target.
func (c template) endsProcess() bool { return c.about.Effect.Process == histories.ProcessEnded }

// builtIn returns the fault with the given name. The name must come from package schedule or from a table of this
// package, so the lookup cannot fail.
func builtIn(name string) schedule.Fault {
	fault, _ := schedule.Named(name)
	return fault
}

// corruptions are the steps that checksums must detect, by fault. They excuse a node that crashes or does not serve,
// which would hide what other faults cause, so a test has either these or the others.
var corruptions = map[string][]schedule.StepTemplate{
	"file": {{Target: schedule.One, Params: map[string]string{"kind": "flip"}, Least: 3}},
	"packet": {
		{Target: schedule.One, Params: map[string]string{"kind": "garble", "share": "0.05"}, Least: 3},
		{Target: schedule.All, Params: map[string]string{"kind": "garble", "share": "0.005"}, Least: 3},
	},
}

// templatesOf returns the templates of the named faults that the system can take. stepsOf lists the candidates of a
// fault.
func (f *faults) templatesOf(names []string, stepsOf func(*schedule.About) []schedule.StepTemplate) []template {
	var templates []template
	for _, fault := range schedule.Faults() {
		about := fault.About()
		for _, step := range stepsOf(&about) {
			c := template{StepTemplate: step, fault: fault, about: &about}
			if slices.Contains(names, about.Name) && f.works(c) {
				templates = append(templates, c)
			}
		}
	}
	return templates
}

// works reports whether the system can take the step of a template.
func (f *faults) works(c template) bool {
	params := c.about.WithDefaults(c.Params)
	target := cmp.Or(c.Target, c.about.Target(params))
	if f.system.Leaderless && (target == schedule.Leader || target == schedule.Follower) {
		return false
	}
	return f.system.Works == nil || f.system.Works(c.fault, params)
}

// freeParams are the parameters that [faults.vary] may change, because a correct system survives any of their values.
var freeParams = []string{"direction", "clients", "lost", "up", "down"}

// vary returns the template with some other parameters, and possibly another target: the node at which the awaited
// event happens, or a minority instead of one node. when is that event, or nil for a step that begins at a fixed time.
// Changes that the fault or the system rejects are omitted.
func (f *faults) vary(c template, when *schedule.Trigger) template {
	// The durations range from far less than an election, which the nodes hardly notice, to enough for a new leader.
	minDuration, maxDuration := f.election/16, 2*f.election
	for _, param := range c.about.Params {
		if !slices.Contains(freeParams, param.Name) || !f.chance(otherParameterOdds) {
			continue
		}
		// A free parameter is a duration or a choice. The duration is drawn for a choice too, because skipping it would
		// change all later draws.
		value := f.duration(minDuration, maxDuration).String()
		if param.Kind == schedule.Choice {
			value = f.dice.pick(param.Allowed)
		}
		if changed := c.withParam(param.Name, value); f.isValid(changed, when) {
			c = changed
		}
	}
	changed := c
	changed.Target = f.drawTarget(c, when)
	if f.isValid(changed, when) {
		return changed
	}
	return c
}

// withParam returns a copy of the template in which a parameter has the given value.
func (c template) withParam(name, value string) template {
	params := make(map[string]string)
	maps.Copy(params, c.Params)
	params[name] = value
	c.Params = params
	return c
}

// drawTarget returns the target that [faults.vary] tries for a template, which is often the one that it has.
func (f *faults) drawTarget(c template, when *schedule.Trigger) string {
	singleNodeTargets := []string{schedule.One, schedule.Leader, schedule.Follower, schedule.Spare}
	switch {
	case c.about.Effect.Rejoins || f.corrupts:
		// These faults erase or damage data. They keep their target, because several nodes may have had the only copies.
		return c.Target
	case when != nil && c.Target != schedule.All && f.chance(atOriginOdds):
		return schedule.Origin
	case slices.Contains(singleNodeTargets, c.Target) && f.chance(atMinorityOdds):
		return schedule.Minority
	default:
		return c.Target
	}
}

// isValid reports whether the fault and the system accept the step of a template.
func (f *faults) isValid(c template, when *schedule.Trigger) bool {
	step := c.step()
	// Validate needs a duration, but its value does not matter here.
	step.Duration = time.Second
	step.When = when
	return f.works(c) && (schedule.Schedule{Steps: []schedule.Step{step}}).Validate(f.nodes, 0) == nil
}
