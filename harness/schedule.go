package harness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// faults returns the schedule that the plan asks for: the steps of a file, or random steps to generate.
func (p *Plan) faults() (nemesis.Schedule, error) {
	planned := nemesis.Schedule{Seed: p.Seed, OutageLimit: p.OutageLimit}
	switch {
	case p.Schedule != "":
		loaded, err := nemesis.LoadSchedule(p.Schedule)
		if err != nil {
			return planned, &UsageError{"schedule", p.Schedule, err.Error()}
		}
		planned = loaded
		planned.Seed = cmp.Or(planned.Seed, p.Seed)
		planned.OutageLimit = cmp.Or(planned.OutageLimit, p.OutageLimit)
	case !p.Faultless():
		planned.Random = []nemesis.RandomSteps{
			{From: p.randomFaults(), Interval: p.NemesisInterval, Overlap: p.NemesisOverlap, Swarm: p.Swarm},
		}
	}
	planned, err := p.withUpgrades(planned)
	if err == nil {
		err = planned.Validate(p.nodeNames(), p.pace().End())
	}
	if err == nil {
		err = p.checkStepGroups(planned)
	}
	if err != nil {
		if p.Schedule == "" {
			return planned, &UsageError{"nemesis", strings.Join(p.Nemesis, ","), err.Error()}
		}
		return planned, &UsageError{"schedule", p.Schedule, err.Error()}
	}
	return planned, nil
}

// checkTriggers rejects a step that waits for what a run in real time does not have.
func (p *Plan) checkTriggers() error {
	planned, err := p.faults()
	if step := planned.NeedingTrace(); err == nil && step > 0 {
		err = &UsageError{
			"schedule", p.Schedule,
			fmt.Sprintf("step %d waits for an event of a trace, which only clusters in virtual time have: wait for a log or "+
				"a state", step),
		}
	}
	return err
}

// skippedFaults names the random faults of a schedule that the cluster does not support; "" if there are none. It omits
// a variant of a fault that was asked for and works: whoever asks for pause does not miss freeze, of the same group.
func skippedFaults(planned nemesis.Schedule, survey schedule.Survey) string {
	whyNot := func(name string) (why string) {
		fault, _ := schedule.Named(name)
		about := fault.About()
		for _, card := range slices.Backward(about.Cards) {
			support := survey.Support(about, about.WithDefaults(card.Params))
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
		group := fault.About().GroupName()
		isVariant := !slices.Contains(asked, name) && slices.Contains(asked, group) && slices.Contains(faults, group) &&
			whyNot(group) == ""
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

// makeSchedule generates the random steps from the faults that the cluster supports, and saves the result.
func (r *run) makeSchedule(planned nemesis.Schedule, survey schedule.Survey) (nemesis.Schedule, error) {
	if skipped := skippedFaults(planned, survey); skipped != "" { // not printed now, because the verdict shows it
		r.update(func(f *Facts) { f.Notes = append(f.Notes, "skipped, not supported on this cluster: "+skipped) })
	}
	works := func(fault schedule.Fault, params schedule.Params) bool {
		return survey.Works(fault, params) && (r.plan.UpgradeTo != "" || !fault.About().Upgrades())
	}
	complete := planned.Expand(schedule.Circumstances{
		Nodes: r.plan.nodeNames(), TimeLimit: r.plan.TimeLimit, Works: works,
	})
	if err := survey.Check(complete); err != nil {
		return complete, err
	}
	complete, err := r.plan.withUpgrades(complete)
	if err != nil {
		return complete, err
	}
	if r.plan.UpgradeTo != "" && !r.plan.Faultless() && !complete.Uses(upgradeFault) {
		r.note("no node is upgraded to %s: the schedule has no step of the fault %s", r.plan.UpgradeTo, upgradeFault)
	}
	r.update(func(f *Facts) { f.Planned = len(complete.Steps) })
	if len(complete.Steps) > 0 {
		r.progress.Say("%d faults planned", len(complete.Steps))
	}
	return complete, complete.Save(r.dir.Schedule())
}
