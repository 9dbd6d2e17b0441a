package harness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads/register"
)

// completeScript returns a script with the faults of its rule, if the plan suits that. The script may be nil.
func (p *resolvedPlan) completeScript(script *schedule.Script) (*schedule.Script, error) {
	if script == nil {
		return nil, nil
	}
	rule, known := rules.Named(script.Rule)
	written := marks.In(p.Workload, p.system.file.Queues())
	switch {
	case !known:
		return nil, &schedule.Error{Key: "script.rule", Value: script.Rule, Allowed: "a rule of checker rules --list"}
	case len(schedule.Without(script.May, rule.Options())) > 0:
		allowed := cmp.Or(strings.Join(rule.Options(), ", "), "nothing for this rule")
		return nil, &schedule.Error{Key: "script.may", Value: strings.Join(script.May, ", "), Allowed: allowed}
	case !slices.Contains(rule.Sizes(), p.Nodes):
		return nil, &UsageError{Reason: fmt.Sprintf("the script %s needs --nodes %s", rule.Name, rule.SizesText())}
	case written.InRegisters() && p.Workload != register.Usual, !written.CanFind():
		return nil, &UsageError{Reason: fmt.Sprintf("the script needs a workload that can look up what it has written, "+
			"such as %s, set or queue, and not %s", register.Usual, p.Workload)}
	case rule.RepeatsUpdates && !p.declaredTraits().RemovesDuplicates:
		return nil, &UsageError{Reason: "the script needs " + moves.WhyNoRepeats}
	case rule.Reads && written.Takes():
		return nil, &UsageError{Reason: "the script needs reads, but with `client.queue` it can only dequeue"}
	}
	complete := *script
	complete.Faults = rule.With(script.May).Faults()
	return &complete, nil
}
