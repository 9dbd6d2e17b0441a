package harness

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/reports"
)

// recheck judges a recorded run with the limits of a plan, and writes its verdict and its reports. A check that does
// not finish may know less than the one that has saved a verdict, so it then leaves the directory as it is.
func (r *recorded) recheck(ctx context.Context, plan *resolvedPlan) (*Judgement, *reports.Run, error) {
	saved, err := rundir.LoadJudgement(r.Dir)
	if err != nil {
		if err := r.useLimits(plan, r.Dir); err != nil {
			return nil, nil, err
		}
		j := r.judge(ctx)
		announce.WillReplace(ctx)
		return r.publish(j)
	}
	// The checkers draw their pictures before it is known whether all of them finish.
	pictures, err := os.MkdirTemp("", "capsize-pictures-")
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = os.RemoveAll(pictures) }() // It is in the directory for temporary files.
	if err := r.useLimits(plan, Directory(pictures)); err != nil {
		return nil, nil, err
	}
	j := r.judge(ctx)
	if j.Unfinished() || ctx.Err() != nil {
		j.Notes = append(j.Notes, fmt.Sprintf("this check did not finish, so the run keeps its saved verdict, which is %s, "+
			"and its reports", saved.Verdict))
		report := r.report(j)
		report.Dir = "" // The files there describe the other verdict.
		return j, report, nil
	}
	announce.WillReplace(ctx)
	if err := copyPictures(pictures, r.Dir); err != nil {
		return nil, nil, err
	}
	return r.publish(j)
}

// useLimits gives the checkers of the workload the limits of a plan, and a directory for their pictures.
func (r *recorded) useLimits(plan *resolvedPlan, pictures Directory) error {
	limited, err := plan.judgeOptions(pictures, &r.Facts)
	r.options.Workload = limited.Workload
	r.options.AllowIncomplete = limited.AllowIncomplete
	return err
}

// publish writes verdict.json and the reports.
func (r *recorded) publish(j *Judgement) (*Judgement, *reports.Run, error) {
	if err := rundir.SaveJudgement(r.Dir, j); err != nil {
		return nil, nil, err
	}
	return r.writeReports(j)
}

// copyPictures copies the files that the checkers have written into a run directory, where they may exist already.
func copyPictures(from string, to Directory) error {
	written := os.DirFS(from)
	return fs.WalkDir(written, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		target := filepath.Join(string(to), name)
		if entry.IsDir() {
			return os.MkdirAll(target, 0o755)
		}
		data, err := fs.ReadFile(written, name)
		if err != nil {
			return err
		}
		return files.WriteFile(target, data)
	})
}
