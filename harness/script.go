package harness

import (
	"fmt"

	"github.com/capsize-raft/capsize/internal/run/rules"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads/register"
)

// completeScript returns a script with the faults of its rule, if the plan suits that. The script may be nil.
func (p *Plan) completeScript(script *schedule.Script) (*schedule.Script, error) {
	if script == nil {
		return nil, nil
	}
	rule, known := rules.Named(script.Rule)
	switch {
	case !known:
		return nil, &schedule.Error{Key: "script.rule", Value: script.Rule, Allowed: "a rule of checker rules --list"}
	case p.Nodes != rule.Size():
		return nil, fmt.Errorf("the script %s needs --nodes %d", rule.Name, rule.Size())
	case p.Workload != register.Usual:
		return nil, fmt.Errorf("the script %s needs --workload %s", rule.Name, register.Usual)
	}
	complete := *script
	complete.Faults = rule.Faults()
	return &complete, nil
}
