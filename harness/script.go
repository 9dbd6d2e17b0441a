package harness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
	"github.com/capsize-raft/capsize/internal/workloads/plainlock"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads/register"
)

// completeScript returns a script with the faults of its rule, if the plan suits that. The script may be nil.
func (p *resolvedPlan) completeScript(script *schedule.Script) (*schedule.Script, error) {
	if script == nil {
		return nil, nil
	}
	rule, known := rules.Named(script.Rule)
	written, err := p.scriptMarks()
	switch {
	case err != nil:
		return nil, err
	case !known:
		return nil, &schedule.Error{Key: "script.rule", Value: script.Rule, Allowed: "a rule of checker rules --list"}
	case len(schedule.Without(script.May, rule.Options())) > 0:
		allowed := cmp.Or(strings.Join(rule.Options(), ", "), "nothing for this rule")
		return nil, &schedule.Error{Key: "script.may", Value: strings.Join(script.May, ", "), Allowed: allowed}
	case !slices.Contains(rule.Sizes(), p.Nodes):
		return nil, &UsageError{Reason: fmt.Sprintf("the script %s needs --nodes %s", rule.Name, rule.SizesText())}
	case written.InRegisters() && p.Workload != register.Usual, !written.ShowsLoss() && !p.canPlayByStatus(rule):
		return nil, &UsageError{Reason: p.whyNoScript()}
	case rule.RepeatsUpdates && !p.declaredTraits().RemovesDuplicates:
		return nil, &UsageError{Reason: "the script needs " + moves.WhyNoRepeats}
	case rule.Reads && written.Takes():
		return nil, &UsageError{Reason: "the script needs reads, but with `client.queue` it can only dequeue"}
	case rule.Reads && written.ReadChanges():
		return nil, &UsageError{Reason: "the script needs a read that changes nothing"}
	}
	complete := *script
	complete.Faults = rule.With(script.May).Faults()
	return &complete, nil
}

func (p *resolvedPlan) scriptMarks() (marks.Marks, error) {
	workload, err := p.makeWorkload()
	if err != nil {
		return marks.Marks{}, err
	}
	return marks.ForScript(workload, p.system.file.Queues()), nil
}

// canPlayByStatus reports whether the statuses of the system can show that a rule is broken.
func (p *resolvedPlan) canPlayByStatus(rule rules.Rule) bool {
	return rule.NeedsOnlyStatus && p.system.file.Status != nil
}

// whyNoScript says what the workload lacks to show a lost write.
func (p *resolvedPlan) whyNoScript() string {
	switch p.Workload {
	case declared.Application:
		return "the script needs a pair: " + pairs.WhatToAdd
	case declared.Model:
		return "the script needs a change with `.Value`, and a request in the model's `final` that shows its effect"
	case declared.PlainLock:
		return "the script needs a lock that stays held, so the lease must last at least " + plainlock.MinScriptLease.String()
	}
	return fmt.Sprintf("the script needs a workload that can look up what it has written, such as %s, set or queue, and "+
		"not %s", register.Usual, p.Workload)
}

// HasRules reports whether any rule of Raft may apply to the system of a plan, as far as that is known without a run.
func HasRules(plan Plan) bool {
	KeepSystemFile(&plan)
	plan.Workload = plan.DefaultWorkload()
	p, err := resolve(plan)
	if err != nil {
		return false
	}
	written, err := p.scriptMarks()
	spec := p.system.file
	return err == nil && written.ShowsLoss() || spec.Status != nil || spec.MainWorkload() == "" ||
		pairs.MayExist(spec.OwnRequests())
}
