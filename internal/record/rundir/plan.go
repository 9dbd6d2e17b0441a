package rundir

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/plans"
)

// LoadPlan reads a saved plan. Keys that were added since have their defaults.
func LoadPlan(path string) (plans.Plan, error) {
	data, err := yamlfile.Read(path)
	if err != nil {
		return plans.Plan{}, fmt.Errorf("read plan: %w", err)
	}
	plan := plans.Default()
	isSaved := IsSavedPlan(path)
	if isSaved {
		plan.ElectionLimit = plans.NoLimit // A plan that lacks the key was judged without such a limit.
	}
	if err := yamlfile.DecodeSaved(data, &plan); err != nil {
		return plans.Plan{}, fmt.Errorf("read plan %s: %w", path, mistakes.InYAML(err, reflect.TypeFor[plans.Plan]()))
	}
	if PredatesRequiredFaults(path) {
		plan.OptionalFaults = slices.Clone(plan.Nemesis)
		plan.RequireComplete = new(false) // Its release accepted every incomplete check.
	}
	if isSaved {
		plan.KeepFormerRelease()
	}
	return plan, nil
}

// PlanOf reads the plan of a run, and lets it name the run's copy of the system file.
func PlanOf(dir Directory) (plans.Plan, error) {
	plan, err := LoadPlan(dir.Plan())
	if plan.HasSystemFile() {
		plan.SystemFile = dir.System()
	}
	return plan, err
}
