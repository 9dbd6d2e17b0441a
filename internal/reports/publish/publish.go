// Package publish writes the reports of a result into its directory. It joins package rundir, which knows the
// files, with package reports, which knows how to present them, so that judging a run needs no reports.
package publish

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// Report returns the input of the reports of a judged run. The caller adds what only the plan knows.
func Report(r *rundir.Run, j *rundir.Judgement) *reports.Run {
	f := &r.Facts
	report := &reports.Run{
		ID: f.ID, Started: r.History.Header.Started, Ended: f.Ended, Dir: string(r.Dir),
		Command: rundir.Command(r.Dir, f),
		Virtual: f.InVirtualTime(), Release: f.Release, Version: f.Version, Job: f.Job,
		Environment: environmentFields(f.Environment),
		Verdict:     j.Verdict, Title: j.Title, Headline: j.Headline, Harness: j.Problems, Notes: j.Notes, Results: j.Results,
		Nodes: f.Nodes, History: r.History.Events, Faults: schedule.FaultEffects(),
		Traces: r.Traces, Logs: r.Logs, Kind: j.Kind, Conditions: f.Conditions,
		Hint: j.Hint, HasKnown: len(known.Occurred(j.Known)) > 0, Advice: j.Advice, Keys: r.Keys, Shared: f.Shared,
		Moments: f.Moments, Changed: f.Changed, Origin: f.Origin, Derived: f.Program != nil && f.Program.Observed,
		Warnings: lists.Map(j.Warnings, func(w rundir.Warning) string { return w.Text }),
	}
	if j.Title == "" { // the verdict of an earlier release
		report.Title, report.Kind = reports.TitleOf(report)
	}
	return report
}

// Run writes the inventory, the digest, the pages and the pictures of a judged run. digest has what the plan says.
func Run(r *rundir.Run, report *reports.Run, digest rundir.Digest) error {
	dir := r.Dir
	if err := r.SaveInventory(); err != nil {
		return err
	}
	digest = r.Facts.Summarize(digest).Judged(report.Verdict, report.Headline, report.Results)
	digest.Title, digest.Kind = report.Title, report.Kind
	digest.HasKnown = report.HasKnown
	if faults, err := schedule.Load(dir.Schedule()); err == nil && faults.Script != nil { // A run may have no schedule.
		digest.Rule = faults.Script.Rule
	}
	if err := rundir.SaveDigest(dir, digest); err != nil {
		return err
	}
	if err := Reports(dir.Report(), report); err != nil {
		return err
	}
	return writePictures(dir, report)
}

// SummaryOf returns the summary of a search, which a night keeps in its record.
func SummaryOf(search *results.Exploration) results.SearchSummary { return reports.SummaryOf(search) }

// CauseOf returns the likely cause of a run as its report has it.
func CauseOf(run *results.Run) reports.Cause { return reports.RunOf(run).Cause() }

// Reports writes the page of a result to a path, and its style, its summary and its JUnit file beside it.
func Reports[R reports.Tested](page string, result R) error {
	if err := PageAndSummary(page, result); err != nil {
		return err
	}
	return writeReport(rundir.Directory(filepath.Dir(page)).JUnit(), reports.WriteJUnit, result)
}

// PageAndSummary is like [Reports] for a result without a JUnit file.
func PageAndSummary[R reports.Result](page string, result R) error {
	if err := writePage(page, result); err != nil {
		return err
	}
	return writeReport(rundir.Directory(filepath.Dir(page)).Summary(), reports.WriteSummary, result)
}

func writePage[R reports.Result](page string, result R) error {
	if err := files.WriteFile(rundir.Directory(filepath.Dir(page)).Style(), reports.PageStyle()); err != nil {
		return err
	}
	return writeReport(page, reports.WriteHTML, result)
}

// writeReport replaces a file, unless its report cannot be made.
func writeReport[R any](path string, write func(io.Writer, R) error, result R) error {
	var text bytes.Buffer
	if err := write(&text, result); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return files.WriteFile(path, text.Bytes())
}

func writePictures(dir rundir.Directory, report *reports.Run) error {
	drawn, err := reports.Pictures(report)
	if err != nil || len(drawn) == 0 {
		return err
	}
	if err := os.MkdirAll(dir.Pictures(), 0o755); err != nil {
		return fmt.Errorf("make %s: %w", dir.Pictures(), err)
	}
	for _, file := range drawn {
		if err := files.WriteFile(filepath.Join(dir.Pictures(), file.Name), file.Data); err != nil {
			return err
		}
	}
	return nil
}

// PlanFields returns the keys and the values of a plan, in order, as reports show them.
func PlanFields(plan plans.Plan) []reports.Field {
	var fields []reports.Field
	for key, field := range yamlfile.Fields(reflect.TypeOf(plan)) {
		value := reflect.ValueOf(plan).FieldByIndex(field.Index)
		isOptional := strings.HasSuffix(field.Tag.Get("yaml"), ",omitempty") || value.Kind() == reflect.Pointer
		if isOptional && value.IsZero() {
			continue
		}
		text := fmt.Sprint(reflect.Indirect(value).Interface())
		if list, ok := value.Interface().([]string); ok {
			text = strings.Join(list, ",")
		}
		fields = append(fields, reports.Field{Key: key, Value: text})
	}
	return fields
}

// environmentFields returns what reports show of a machine.
func environmentFields(e rundir.Environment) []reports.Field {
	if e.OS == "" {
		return nil
	}
	var fields []reports.Field
	for _, f := range []reports.Field{
		{Key: "system", Value: e.OS}, {Key: "kernel", Value: e.Kernel},
		{Key: "processors", Value: strings.TrimSpace(fmt.Sprintf("%d  %s", e.Processors, e.Processor))},
		{Key: "memory", Value: fmt.Sprintf("%.1f GiB", float64(e.Memory)/(1<<30))}, {Key: "Go", Value: e.Go},
		{Key: "containers", Value: e.Engine},
	} {
		if f.Value != "" && (f.Key != "memory" || e.Memory > 0) {
			fields = append(fields, f)
		}
	}
	return fields
}
