package results

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/rundir"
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
	// Table has the rows that the reports show, for readers of the JSON.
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

// ComparisonRow is a row of the table that every format of a [Comparison] shows.
type ComparisonRow struct {
	// Section is the heading above the row and its neighbours.
	Section string `json:"section" mask:"-"`
	Name    string `json:"name" mask:"-"`
	// Meaning is the statement of a rule, or says what a figure measures.
	Meaning string `json:"meaning,omitempty" mask:"-"`
	// Cells has a cell for each system.
	Cells []ComparisonCell `json:"cells"`
}

// ComparisonCell is what a row says about one system.
type ComparisonCell struct {
	// Text is a result such as "✓ held", a figure, "not applicable" or "not measured".
	Text string `json:"text"`
	// Reason explains in one line why a test has not passed, or why there is no figure.
	Reason string `json:"reason,omitempty"`
	// Verdict is "valid", "invalid" or "unknown" if a test has run, and empty otherwise.
	Verdict string `json:"verdict,omitempty" mask:"-"`
	// Report is the path of the page with the evidence.
	Report string `json:"report,omitempty" mask:"-"`
}

// verdictsWorstFirst has the order of the exit statuses.
var verdictsWorstFirst = []string{
	string(checkers.Invalid), harnessFailed, string(checkers.Unknown), string(checkers.Valid),
}

// WorseFirst orders verdicts from the worst to the best.
func WorseFirst(a, b string) int {
	return cmp.Compare(slices.Index(verdictsWorstFirst, a), slices.Index(verdictsWorstFirst, b))
}

// worstOf returns the worst of some verdicts. Without any, nothing is known.
func worstOf(verdicts []string) string {
	if len(verdicts) == 0 {
		return string(checkers.Unknown)
	}
	return slices.MinFunc(verdicts, WorseFirst)
}

// verdict returns the worst verdict among the runs and the rules of the system.
func (c Compared) verdict() string {
	verdicts := lists.Map(c.Runs, func(run ComparedRun) string { return run.Verdict })
	if c.Checklist != nil {
		verdicts = append(verdicts, c.Checklist.Verdict)
	}
	return worstOf(verdicts)
}

// ColumnName returns the short name of the system.
func (c Compared) ColumnName() string { return cmp.Or(c.Name, c.System) }

// Verdict returns the worst verdict of all systems, which the exit status has too.
func (c *Comparison) Verdict() string { return worstOf(lists.Map(c.Systems, Compared.verdict)) }

// Headline gives each system its verdict, the worst first.
func (c *Comparison) Headline() string {
	var clauses []string
	for _, verdict := range verdictsWorstFirst {
		systems := lists.Filter(c.Systems, func(s Compared) bool { return s.verdict() == verdict })
		names := lists.And(lists.Map(systems, Compared.ColumnName))
		switch {
		case len(systems) == 0:
		case verdict == harnessFailed:
			clauses = append(clauses, "the harness failed for "+names)
		case verdict == string(checkers.Unknown):
			clauses = append(clauses, "the result for "+names+" is unknown")
		case len(systems) == 1:
			clauses = append(clauses, names+" is "+verdict)
		default:
			clauses = append(clauses, names+" are "+verdict)
		}
	}
	return "In these tests, " + strings.Join(clauses, "; ") + "."
}
