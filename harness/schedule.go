package harness

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// faults returns the schedule that the plan asks for: the steps of a file, or random steps to generate.
func (p *resolvedPlan) faults() (nemesis.Schedule, error) {
	var asked nemesis.Schedule
	if p.Schedule != "" {
		loaded, err := schedule.Load(p.Schedule)
		if err != nil {
			return loaded, invalid("schedule", p.Schedule, err.Error())
		}
		asked = loaded
	} else if !p.Faultless() {
		asked.Random = []schedule.RandomSteps{
			{From: p.RandomFaults(), Interval: p.NemesisInterval, Overlap: p.NemesisOverlap, Swarm: p.Swarm},
		}
	}
	planned, err := p.completeFaults(asked)
	switch {
	case err == nil:
		return planned, nil
	case p.Schedule == "":
		return planned, invalid("nemesis", strings.Join(p.Nemesis, ","), err.Error())
	}
	return planned, invalid("schedule", p.Schedule, err.Error())
}

// givenFaults is like faults, for a schedule that replaces those of the plan.
func (p *resolvedPlan) givenFaults(given nemesis.Schedule) (nemesis.Schedule, error) {
	planned, err := p.completeFaults(given)
	if _, explains := errors.AsType[*UsageError](err); err != nil && !explains {
		return planned, &UsageError{Reason: "invalid schedule: " + err.Error()}
	}
	return planned, err
}

// completeFaults adds the values of the plan that a schedule lacks, and validates the result.
func (p *resolvedPlan) completeFaults(planned nemesis.Schedule) (nemesis.Schedule, error) {
	planned.Seed = cmp.Or(planned.Seed, p.Seed)
	planned.OutageLimit = cmp.Or(planned.OutageLimit, p.OutageLimit)
	if !isSupervised(&p.Plan) { // other clusters may not support it, and do not need it
		planned.Prepared = nil
	}
	planned.Steps = lists.Map(planned.Steps, p.withPromise)
	planned, err := p.withUpgrades(planned)
	if err != nil {
		return planned, err
	}
	planned, err = p.withCustomNames(planned)
	if err != nil {
		return planned, err
	}
	planned.Script, err = p.completeScript(planned.Script)
	if err != nil {
		return planned, err
	}
	if err := planned.Validate(p.NodeNames(), p.LatestEnd()); err != nil {
		return planned, err
	}
	return planned, p.checkStepGroups(planned)
}

// checkTriggers rejects a step that waits for what only the simulator of Go programs has.
func (p *resolvedPlan) checkTriggers(planned nemesis.Schedule) error {
	if step := planned.NeedingTrace(); step > 0 && !isSimulatedProgram(&p.Plan) {
		return invalid("schedule", p.Schedule, fmt.Sprintf("step %d waits for an event of a trace, which only a Go "+
			"program in virtual time has: wait for a log or a state", step))
	}
	return nil
}

// skippedFaults names the random faults of a schedule that the cluster does not support; "" if there are none. It omits
// a variant of a fault that was asked for and works: whoever asks for pause does not miss freeze, of the same group.
func skippedFaults(planned nemesis.Schedule, survey schedule.Survey) string {
	whyNot := func(name string) (why string) {
		fault, _ := schedule.Named(name)
		about := fault.About()
		for _, template := range slices.Backward(about.Cards) {
			support := survey.Support(about, about.WithDefaults(template.Params))
			if why = support.Why; support.Works {
				break
			}
		}
		return why
	}
	var asked, names []string
	for _, random := range planned.Random {
		asked = append(asked, random.From...)
	}
	faults := planned.RandomFaults()
	for _, name := range faults {
		fault, _ := schedule.Named(name)
		group := fault.About().Group
		isVariant := !slices.Contains(asked, name) && slices.Contains(asked, group) && slices.Contains(faults, group) &&
			whyNot(group) == ""
		isVariant = isVariant || fault.About().ChangesGroup() && !slices.Contains(asked, name)
		if !isVariant && whyNot(name) != "" {
			names = append(names, name)
		}
	}
	switch len(names) {
	case 0:
		return ""
	case 1:
		return names[0] + ": " + whyNot(names[0])
	}
	return strings.Join(names, ", ") + "; checker doctor gives the reasons"
}

// expandOn replaces the random parts of a schedule with steps that the surveyed cluster supports.
func (p *resolvedPlan) expandOn(survey schedule.Survey, planned nemesis.Schedule) (nemesis.Schedule, error) {
	c := p.Circumstances(func(fault schedule.Fault, params schedule.Params) bool {
		return survey.Works(fault, params) && (p.UpgradeTo != "" || !fault.About().Upgrades())
	})
	c.Survey = survey
	complete, err := planned.ExpandNamed(c)
	if err != nil {
		return complete, err
	}
	return complete, survey.Check(complete)
}

// surveyFor returns what a cluster supports in a run of a schedule, in which some faults exclude others.
func (p *resolvedPlan) surveyFor(planned nemesis.Schedule, survey schedule.Survey) schedule.Survey {
	if len(p.system.groups.Names) <= 1 {
		const why = "it needs several Raft groups (--groups)"
		survey = survey.Without(schedule.GroupMembers, why).Without(schedule.GroupDeletion, why)
	}
	if !planned.Needs(agent.Disks) {
		return survey
	}
	return survey.Without(faultspec.LimitIO,
		"in this run another process writes for the system, so I/O limits have no effect: use the fault disk with "+
			"kind=slow, or no disk faults")
}

// makeSchedule generates the random steps from the faults that the cluster supports, and saves the result.
func (r *run) makeSchedule(planned nemesis.Schedule, survey schedule.Survey) (nemesis.Schedule, error) {
	survey = r.plan.surveyFor(planned, survey)
	complete, err := r.plan.expandOn(survey, planned)
	if err != nil {
		return complete, err
	}
	if skipped := skippedFaults(planned, survey); skipped != "" { // not printed now, because the verdict shows it
		r.Update(func(f *rundir.Facts) { f.Notes = append(f.Notes, "skipped, not supported on this cluster: "+skipped) })
	}
	complete, err = r.plan.withUpgrades(complete)
	if err != nil {
		return complete, err
	}
	complete, err = r.plan.withCustomNames(complete)
	if err != nil {
		return complete, err
	}
	switch isFinal := r.plan.FinalUpgrade() != ""; {
	case isFinal && complete.Uses(plans.UpgradeFault):
		r.Note("the answers are not compared across the upgrade, because it is a fault of the schedule; without that " +
			"fault, --upgrade-to upgrades the nodes when the clients have stopped")
	case !isFinal && r.plan.UpgradeTo != "" && !r.plan.Faultless() && !complete.Uses(plans.UpgradeFault):
		r.Note("no node is upgraded to %s: the schedule has no step of the fault %s", r.plan.UpgradeTo, plans.UpgradeFault)
	}
	r.Update(func(f *rundir.Facts) { f.Planned = len(complete.Steps) })
	facts := r.Facts() // for checker check, if this process is killed
	if err := facts.Save(r.Dir); err != nil {
		return complete, err
	}
	return complete, complete.Save(r.Dir.Schedule())
}

// needsProbes reports whether the agents must reach each other, to verify the faults of the network.
func (p *resolvedPlan) needsProbes(planned nemesis.Schedule) bool {
	if slices.Contains(p.ProbeFaults, faultspec.ProbePartition) {
		return true
	}
	return p.LinkDelay > 0 || slices.ContainsFunc([]string{"partition", "packet", "hold"}, func(fault string) bool {
		return planned.Uses(fault) || slices.Contains(planned.RandomFaults(), fault)
	})
}
