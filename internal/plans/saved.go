package plans

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// Load reads a saved plan. Keys that were added since have their defaults.
func Load(path string) (Plan, error) {
	data, err := yamlfile.Read(path)
	if err != nil {
		return Plan{}, fmt.Errorf("read plan: %w", err)
	}
	plan := Default()
	isSaved := rundir.IsSavedPlan(path)
	if isSaved {
		plan.ElectionLimit = NoLimit // A plan that lacks the key was judged without such a limit.
	}
	if err := yamlfile.DecodeSaved(data, &plan); err != nil {
		return Plan{}, fmt.Errorf("read plan %s: %w", path, mistakes.InYAML(err, reflect.TypeFor[Plan]()))
	}
	if rundir.PredatesRequiredFaults(path) {
		plan.OptionalFaults = slices.Clone(plan.Nemesis)
		plan.RequireComplete = new(false) // Its release accepted every incomplete check.
	}
	if isSaved {
		plan.KeepFormerRelease()
	}
	return plan, nil
}

// OfRun reads the plan of a run, and lets it name the run's copy of the system file.
func OfRun(dir rundir.Directory) (Plan, error) {
	plan, err := Load(dir.Plan())
	if plan.HasSystemFile() {
		plan.SystemFile = dir.System()
	}
	return plan, err
}

// formerReleases has the default releases from the time when a saved plan did not name its release. It keeps a
// saved test on the release in which its bug occurs, so it never changes.
var formerReleases = map[string]string{
	"dragonboat":     "v4.0.0-20250723143628-076c7f6497dc",
	"etcd-raft":      "v3.7.0",
	"hashicorp-raft": "v1.7.3",
	"nats":           "v2.15.3",
	"rqlite":         "v8.36.0",
}

// KeepFormerRelease is for the plan of a stored test. If that relies on the default release of a built-in system, it
// gets the release that was the default before saved plans began to name it.
func (p *Plan) KeepFormerRelease() {
	if p.UsesDefaultRelease() {
		p.SystemVersion = formerReleases[p.System]
	}
}

// UsesDefaultRelease reports whether the plan leaves the release of a built-in system open.
func (p *Plan) UsesDefaultRelease() bool {
	return p.SystemVersion == "" && p.NodeBinary == "" && !p.HasSystemFile()
}
