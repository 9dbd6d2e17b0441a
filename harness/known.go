package harness

import (
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/known"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/verdict"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/mistakes"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems/command"
)

// knownFindings returns those of the system file.
func (p *resolvedPlan) knownFindings() known.List {
	return lists.Map(p.system.file.Known, func(entry command.Known) known.Entry { return known.Entry(entry) })
}

// checkKnownKinds rejects a known finding of a kind that no checker reports, or of a rule or a fault that does not
// exist.
func (p *resolvedPlan) checkKnownKinds() error {
	for i, entry := range p.knownFindings() {
		for _, field := range []struct {
			key, value, problem, advice string
			valid                       []string
		}{
			{
				"kind", entry.Kind, "no finding has the kind",
				"copy it from the output of the finding, or from kind in its verdict.json",
				verdict.Kinds(lists.Map(p.addedCheckers(""), checkers.Checker.Name)...),
			},
			{
				"rule", entry.Rule, "there is no rule", "checker rules --list has them",
				lists.Map(slices.Concat(rules.All, rules.Cells()), func(rule rules.Rule) string { return rule.Name }),
			},
			{"fault", entry.Fault, "there is no fault", "checker faults lists them", faultsOfKnown()},
		} {
			if field.value == "" || slices.Contains(field.valid, field.value) {
				continue
			}
			if nearest, isNear := mistakes.Nearest(field.value, field.valid); isNear {
				field.advice = "did you mean " + nearest + "?"
			}
			return fmt.Errorf("known[%d].%s: %s %q; %s", i, field.key, field.problem, field.value, field.advice)
		}
	}
	return nil
}

// faultsOfKnown returns what a known finding may have as its fault.
func faultsOfKnown() []string {
	return append(slices.Sorted(maps.Keys(schedule.FaultEffects())), known.NoFault)
}
