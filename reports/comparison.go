package reports

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// Comparison compares systems that have taken the same tests.
type Comparison struct {
	Command string     `json:"command"`
	Seeds   []uint64   `json:"seeds"`
	Plan    []Field    `json:"plan"`
	Notes   []string   `json:"notes,omitempty"`
	Systems []Compared `json:"systems"`
	// Workloads are those that each system was given. The measures are of the first one.
	Workloads []string `json:"workloads,omitempty" mask:"-"`
	// Started is when the comparison began.
	Started time.Time `json:"started,omitzero"`
	// Table is the result of [Comparison.Rows], for readers of the JSON.
	Table []ComparisonRow `json:"table,omitempty"`
}

// Compared is one of the systems.
type Compared struct {
	// System is the system as the user has named it, and Name is the short name of its column.
	System string `json:"system" mask:"-"`
	Name   string `json:"name,omitempty" mask:"-"`
	// Version is what the program reports as its release. It is empty if that is not known.
	Version  string   `json:"version,omitempty"`
	Settings []string `json:"settings,omitempty"`
	// Election is the time from the loss of the leader until the other nodes serve. It is 0 if it was not measured.
	Election time.Duration `json:"election,omitempty"`

	// Runs has a run for each seed and each workload that the system supports.
	Runs []ComparedRun `json:"runs"`
	// Unsupported has the reason for each of the other workloads.
	Unsupported map[string]string `json:"unsupported,omitempty"`
	// Checklist is nil unless the scripts of the rules have run.
	Checklist *ComparedChecklist `json:"checklist,omitempty"`
	// Obstacle is the error that has prevented the calibration or the scripts.
	Obstacle string `json:"obstacle,omitempty"`
	rundir.Measures
}

// ComparedRun is one run of one system.
type ComparedRun struct {
	Seed     uint64 `json:"seed"`
	Workload string `json:"workload,omitempty" mask:"-"`
	Verdict  string `json:"verdict" mask:"-"`
	Title    string `json:"title,omitempty"`
	Headline string `json:"headline"`
	Dir      string `json:"dir" mask:"-"`
	// Measures is nil unless the run counts for the measures of its system.
	Measures *rundir.Measures `json:"measures,omitempty"`
}

// ComparedChecklist is the result of the scripts of the rules for one system.
type ComparedChecklist struct {
	Verdict  string    `json:"verdict" mask:"-"`
	Headline string    `json:"headline"`
	Page     string    `json:"page" mask:"-"`
	Rules    Checklist `json:"rules,omitempty"`
}

// Verdicts counts the verdicts of the runs, as in "3 valid" or "1 invalid, 2 valid".
func (c Compared) Verdicts() string {
	count := make(map[string]int)
	for _, run := range c.Runs {
		count[run.Verdict]++
	}
	return lists.Join(slices.Sorted(maps.Keys(count)), ", ", func(verdict string) string {
		return fmt.Sprintf("%d %s", count[verdict], verdict)
	})
}

// Faults returns the names of all faults that took effect.
func (c *Comparison) Faults() []string {
	names := make(map[string]bool)
	for _, system := range c.Systems {
		for _, rate := range system.Under {
			names[rate.Fault] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}
