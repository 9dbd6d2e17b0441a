package rundir

import (
	"fmt"
	"reflect"
	"slices"

	"go.yaml.in/yaml/v4"

	"crypto/sha256"
	"encoding/json"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/plans"
)

// SavedPlan is the file of a plan that Capsize has written: that of a run, of a regression test or of a report.
type SavedPlan struct {
	plans.Plan `yaml:",inline"`
	// Saved says where the plan comes from. Capsize writes this key, and it configures nothing.
	Saved *Provenance `yaml:"saved,omitempty"`
}

// ProvenanceKey is the key of [SavedPlan].Saved.
const ProvenanceKey = "saved"

// Provenance is what a plan tells about its run. It is part of the plan, which travels without its run directory.
type Provenance struct {
	// Version is the version of Capsize that has made the run, and is empty if that is not known.
	Version string `yaml:"capsize-version"`
	// Programs has the checksums of the files of a system that has run under the supervisor.
	Programs []Checksum `yaml:"programs,omitempty"`
	// HasFailed is true in the report of a failure. If a repetition passes, variants of it follow.
	HasFailed bool `yaml:"failed,omitempty"`
	// Outcome is set in the report of a run in virtual time.
	Outcome *Outcome `yaml:"outcome,omitempty"`
}

// SavePlan writes the plan of a run, below a comment with the command that repeats the run.
func SavePlan(path string, plan plans.Plan, command string, programs ...Checksum) error {
	saved := SavedPlan{plan, &Provenance{Version: self.Build(), Programs: programs}}
	return saved.Write(path, "The resolved configuration of a run. To repeat it: "+command)
}

// Write writes the file, below a comment of one line.
func (s SavedPlan) Write(path, comment string) error {
	data, err := yaml.Marshal(s)
	if err != nil {
		return fmt.Errorf("save plan: %w", err)
	}
	return files.WriteFile(path, fmt.Appendf(nil, "# %s\n%s", comment, data))
}

// LoadPlan reads a saved plan. Keys that were added since have their defaults.
func LoadPlan(path string) (plans.Plan, error) {
	data, err := yamlfile.Read(path)
	if err != nil {
		return plans.Plan{}, fmt.Errorf("read plan: %w", err)
	}
	file := SavedPlan{Plan: plans.Default()}
	_, isSaved := ProvenanceOf(path)
	if isSaved {
		file.ElectionLimit = plans.NoLimit // A plan that lacks the key was judged without such a limit.
	}
	if err := yamlfile.DecodeSaved(data, &file); err != nil {
		return plans.Plan{}, fmt.Errorf("read plan %s: %w", path, mistakes.InYAML(err, reflect.TypeOf(file)))
	}
	if PredatesRequiredFaults(path) {
		file.OptionalFaults = slices.Clone(file.Nemesis)
		file.RequireComplete = new(false) // Its release accepted every incomplete check.
	}
	if isSaved {
		file.KeepFormerRelease()
	}
	return file.Plan, nil
}

// PlanOf reads the plan of a run, and lets it name the run's copy of the system file.
func PlanOf(dir Directory) (plans.Plan, error) {
	plan, err := LoadPlan(dir.Plan())
	if plan.HasSystemFile() {
		plan.SystemFile = dir.System()
	}
	return plan, err
}

// ProvenanceOf returns what a plan tells about its run. isSaved is false if the file cannot be read, or if a person has
// written it. Such a plan is a configuration, which follows the defaults.
func ProvenanceOf(path string) (p Provenance, isSaved bool) {
	data, _ := yamlfile.Read(path) // An empty text has no provenance.
	return provenanceIn(data)
}

func provenanceIn(plan []byte) (p Provenance, isSaved bool) {
	var file struct{ Saved *Provenance }
	err := yaml.Unmarshal(plan, &file)
	if err == nil && file.Saved != nil {
		return *file.Saved, true
	}
	return provenanceInComments(plan)
}

// Outcome is what a repetition in virtual time is compared with.
type Outcome struct {
	// History is a checksum of the events.
	History string `yaml:"history"`
	// Kind is the kind of the violation, and is empty if there is none.
	Kind string `yaml:"violation,omitempty"`
	// Go is the release of Go that has built the simulator, and is empty if that is not known.
	Go string `yaml:"go,omitempty"`
}

// OutcomeOf returns the outcome of a run.
func OutcomeOf(events []histories.Event, j *Judgement, f *Facts) Outcome {
	sum := sha256.New()
	_ = json.NewEncoder(sum).Encode(events) // they were read from JSON
	outcome := Outcome{History: fmt.Sprintf("%.16x", sum.Sum(nil)), Go: f.SimulatorGo()}
	if j.Status == StatusInvalid {
		outcome.Kind = j.Kind
	}
	return outcome
}
