package rundir

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories/reading"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// Status is the result of a run or a command, with its exit status as the value.
type Status int

const (
	StatusValid   Status = 0  // all checkers returned valid
	StatusInvalid Status = 1  // a checker found a violation
	StatusUnknown Status = 2  // a checker could not decide, or planned faults did not take effect
	StatusFailed  Status = 3  // the harness failed
	StatusUsage   Status = 64 // invalid command line or configuration
)

// String returns the verdict in words.
func (s Status) String() string {
	switch s {
	case StatusValid:
		return string(checkers.Valid)
	case StatusInvalid:
		return string(checkers.Invalid)
	case StatusUnknown:
		return string(checkers.Unknown)
	case StatusFailed:
		return "harness failed"
	default:
		return fmt.Sprintf("status %d", int(s))
	}
}

// Worse returns the status of a set of two runs: invalid outranks a failed harness, which outranks
// unknown, which outranks valid.
func (s Status) Worse(t Status) Status {
	rank := map[Status]int{StatusValid: 0, StatusUnknown: 1, StatusFailed: 2, StatusInvalid: 3}
	if rank[t] > rank[s] {
		return t
	}
	return s
}

// Judgement is verdict.json.
type Judgement struct {
	Verdict  string `json:"verdict"` // Status in words
	Status   Status `json:"status"`
	Headline string `json:"headline"`
	// Title and Kind name a failure, see [reports.TitleOf]. They are empty if the run is valid.
	Title    string            `json:"title,omitempty"`
	Kind     string            `json:"kind,omitempty"`
	Problems []string          `json:"problems,omitempty"` // of the harness
	Notes    []string          `json:"notes,omitempty"`
	Results  []checkers.Result `json:"results"`
	// Failures has the kind and the node of each of Problems, in the same order.
	Failures []Problem `json:"failures,omitempty"`
	// Reading says how a history in a file was read; nil for a run.
	Reading *reading.Report `json:"reading,omitempty"`
}

// SaveJudgement writes verdict.json.
func SaveJudgement(dir Directory, j *Judgement) error { return writeJSON(dir.Verdict(), j) }

// LoadJudgement reads verdict.json.
func LoadJudgement(dir Directory) (*Judgement, error) {
	j := new(Judgement)
	err := readJSON(dir.Verdict(), j)
	j.upgrade()
	return j, err
}

// SaveDigest writes the summary that lists of runs show.
func SaveDigest(dir Directory, digest reports.Digest) error {
	data, err := json.Marshal(digest)
	if err != nil {
		return fmt.Errorf("write %s: %w", dir.Digest(), err)
	}
	return WriteFile(dir.Digest(), append(data, '\n'))
}

// LoadDigest reads the file that SaveDigest wrote.
func LoadDigest(dir Directory) (digest reports.Digest, err error) {
	err = readJSON(dir.Digest(), &digest)
	return digest, err
}

// Report returns the input of the reports of a judged run. The caller adds what only the plan knows.
func (r *Run) Report(j *Judgement) *reports.Run {
	f := &r.Facts
	report := &reports.Run{
		ID: f.ID, Started: r.History.Header.Started, Ended: f.Ended, Dir: string(r.Dir), Command: Command(r.Dir, f),
		Virtual: f.Virtual, Release: f.Release, Version: f.Version, Job: f.Job, Environment: f.Environment.fields(),
		Verdict: j.Verdict, Title: j.Title, Headline: j.Headline, Harness: j.Problems, Notes: j.Notes, Results: j.Results,
		Nodes: f.Nodes, History: r.History.Events, Faults: schedule.FaultEffects(),
		Traces: r.Traces, Logs: r.Logs, Messages: r.Messages, Kind: j.Kind,
	}
	if j.Title == "" { // the verdict of an earlier release
		report.Title, report.Kind = reports.TitleOf(report)
	}
	return report
}

type withoutReportsKey struct{}

// WithoutReports returns a context in which runs get no reports, because drawing them takes longer than a simulation.
// The caller draws those of the runs that it keeps.
func WithoutReports(ctx context.Context) context.Context {
	return context.WithValue(ctx, withoutReportsKey{}, true)
}

// WantsReports reports whether a judged run gets its reports: see [WithoutReports].
func WantsReports(ctx context.Context) bool { return ctx.Value(withoutReportsKey{}) == nil }

// SaveReports writes the inventory, the digest, the pages and the pictures of a judged run. digest has what the plan
// says.
func (r *Run) SaveReports(report *reports.Run, digest reports.Digest) error {
	dir := r.Dir
	digest = Digest(digest, &r.Facts).Judged(report.Verdict, report.Headline, report.Results)
	digest.Title, digest.Kind = report.Title, report.Kind
	if err := errors.Join(
		r.saveInventory(), SaveDigest(dir, digest), WriteFile(dir.Style(), reports.PageStyle()),
	); err != nil {
		return err
	}
	for _, file := range []struct {
		path  string
		write func(io.Writer, *reports.Run) error
	}{{dir.Report(), reports.WriteHTML}, {dir.JUnit(), reports.WriteJUnit}, {dir.Summary(), reports.WriteSummary}} {
		var b bytes.Buffer
		if err := file.write(&b, report); err != nil {
			return fmt.Errorf("write %s: %w", file.path, err)
		}
		if err := WriteFile(file.path, b.Bytes()); err != nil {
			return err
		}
	}
	return writePictures(dir, report)
}

// Digest adds the facts of a run to a digest that has what the plan says.
func Digest(d reports.Digest, f *Facts) reports.Digest {
	d.ID, d.Started, d.Ended, d.Capsize, d.Nodes, d.Job = f.ID, f.Started, f.Ended, f.Version, len(f.Nodes), f.Job
	return d
}

func writePictures(dir Directory, report *reports.Run) error {
	files, err := reports.Pictures(report)
	if err != nil || len(files) == 0 {
		return err
	}
	if err := os.MkdirAll(dir.Pictures(), 0o755); err != nil {
		return fmt.Errorf("make %s: %w", dir.Pictures(), err)
	}
	for _, file := range files {
		if err := WriteFile(filepath.Join(dir.Pictures(), file.Name), file.Data); err != nil {
			return err
		}
	}
	return nil
}
