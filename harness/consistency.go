package harness

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/workloads"
)

// checkModels rejects a misspelt model of a system file, also if the workload of this run would not need it.
func checkModels(names []string) error {
	for _, name := range names {
		if _, err := consistency.Parse(cmp.Or(name, " ")); err != nil { // an empty name is no model here
			return err
		}
	}
	return nil
}

// modelFor returns the name of the model for which a workload is checked: that of the plan, or else the first one of
// the system file that the workload has. It is empty for the strictest.
func (p *resolvedPlan) modelFor(workload string) (string, error) {
	spec := p.system.file
	if p.Consistency != "" || len(spec.Consistency) == 0 {
		return p.Consistency, nil
	}
	for _, name := range spec.Consistency {
		model, err := consistency.Parse(name)
		if err != nil {
			return "", invalid("system-file", p.SystemFile, err.Error())
		}
		if model == consistency.Linearizable || model == consistency.StrictSerializable {
			return "", nil
		}
		if p.canCheck(workload, model) {
			return name, nil
		}
	}
	return "", invalid("workload", workload, fmt.Sprintf("it cannot be checked for %s, which %s promises: "+
		"choose another workload, or add a model of this one to the list in the key consistency, such as %s",
		strings.Join(spec.Consistency, " or "), p.SystemFile, consistency.Linearizable))
}

// canCheck reports whether a workload has a model. It asks a new instance, because a promise changes it.
func (p *resolvedPlan) canCheck(name string, model consistency.Model) bool {
	create, known := workloadsByName.find(name)
	if !known {
		return false
	}
	other := *p
	other.Workload = name
	workload, err := create(&other)
	promiser, hasModels := workload.(workloads.Promiser)
	return err == nil && hasModels && promiser.Promise(model) == nil
}

// model returns the model for which the workload of a valid plan is checked; empty for the strictest.
func (p *resolvedPlan) model() consistency.Model {
	name, _ := p.modelFor(p.Workload)
	model, _ := consistency.Parse(name)
	return model
}
