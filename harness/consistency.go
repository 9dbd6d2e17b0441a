package harness

import (
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/workloads"
)

// modelFor returns the name of the model for which a workload is checked: that of the plan, or else the first one of the
// system file that the workload has. It is empty for the strictest.
func (p *Plan) modelFor(workload string) (string, error) {
	spec, err := p.systemSpec()
	if p.Consistency != "" || err != nil || len(spec.Consistency) == 0 {
		return p.Consistency, nil // another check reports an error in the file
	}
	for _, name := range spec.Consistency {
		model := consistency.Model(name)
		if model == consistency.Linearizable || model == consistency.StrictSerializable {
			return "", nil
		}
		if p.canCheck(workload, model) {
			return name, nil
		}
	}
	return "", &UsageError{"workload", workload, fmt.Sprintf("it cannot be checked for %s, which %s promises: "+
		"choose another workload, or add a model of this one to the list in the key consistency, such as %s",
		strings.Join(spec.Consistency, " or "), p.SystemFile, consistency.Linearizable)}
}

// canCheck reports whether a workload has a model. It asks a new instance, because a promise changes it.
func (p *Plan) canCheck(name string, model consistency.Model) bool {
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
func (p *Plan) model() consistency.Model {
	name, _ := p.modelFor(p.Workload)
	model, _ := consistency.Parse(name)
	return model
}
