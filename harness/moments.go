package harness

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/nodes/calls"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/reports"
)

// locate repeats a failed run in virtual time, and adds to its facts what the nodes did at the events that its cause
// cites. It reports whether it has found any. It names nothing unless the second run has the same history.
func (o RunOptions) locate(ctx context.Context, failed *results.Run) (isFound bool, err error) {
	if !failed.Virtual {
		return false, nil
	}
	suspects := reports.RunOf(failed).Suspects()
	if len(suspects) == 0 {
		return false, nil
	}
	dir := Directory(failed.Dir)
	test, err := trial.LoadTest(dir)
	if err != nil {
		return false, err
	}
	first, err := histories.ReadFile(dir.History())
	if err != nil {
		return false, err
	}
	temporary, err := scratch.New(os.TempDir(), deploy.TemporaryRunPrefix)
	if err != nil {
		return false, err
	}
	defer func() { _ = temporary.Remove() }() // checker clean removes what remains.
	test.Plan.Runs = temporary.Path
	again := RunOptions{
		Session: o.Session, Installed: true, OmitReports: true, OmitFailovers: o.OmitFailovers,
		watch: &calls.Watch{Started: first.Header.Started, Suspects: suspects},
	}
	second, err := again.runOnce(ctx, test.Plan)
	if err != nil {
		return false, err
	}
	isSame := trial.FirstDifference(trial.RecordOf(first.Events), trial.RecordOf(second.Report.History)) < 0
	if !isSame || len(second.Facts.Moments) == 0 {
		return false, nil
	}
	facts, err := rundir.LoadFacts(dir)
	if err != nil {
		return false, err
	}
	facts.Moments = second.Facts.Moments
	return true, facts.Save(dir)
}

// withMoments returns a failed run whose reports name the code of its cause. The verdict stands without that, so an
// error is only mentioned.
func (o RunOptions) withMoments(ctx context.Context, result RunResult) RunResult {
	isFound, err := o.locate(ctx, &result.Report.Run)
	dir := Directory(result.Report.Dir)
	if err == nil && isFound {
		var report *reports.Run
		if _, report, err = Redraw(dir); err == nil {
			result.Report = report
			result.Facts.Moments = report.Moments
		}
	}
	if err != nil && ctx.Err() == nil && o.Out != nil {
		fmt.Fprintln(o.Out, "the test could not be repeated to find the code of its failure:", err)
	}
	return result
}

// addSource gives each frame the text of its line, and a path from the working directory if it is below that.
func addSource(moments []calls.Moment, built *virtual.Program) error {
	if len(moments) == 0 {
		return nil
	}
	sources, err := built.Sources()
	lines := make(map[string][]string)
	for _, source := range sources {
		lines[source.Path] = strings.Split(source.Text, "\n")
	}
	dir, _ := os.Getwd() // Without one, the paths stay absolute.
	const maxSource = 160
	for _, m := range moments {
		for i := range m.Frames {
			f := &m.Frames[i]
			if own := lines[f.File]; 0 < f.Line && f.Line <= len(own) {
				f.Source = words.SafeLine(strings.TrimSpace(own[f.Line-1]), maxSource)
			}
			if relative, err := filepath.Rel(dir, f.File); err == nil && filepath.IsLocal(relative) {
				f.File = relative
			}
		}
	}
	return err
}
