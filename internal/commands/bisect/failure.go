package bisect

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// A failure is the run whose bug is looked for.
type failure struct {
	*trial.Outcome
	// wanted has the symptoms of which a variant must show one to count as failed.
	wanted recurrence.Failure
	// background says which way of failing is followed, and has the variants of earlier bisections.
	background Background
	// tests has the test of the run. If a search has shrunk it, the test before that follows, because shrinking often
	// makes a failure rarer.
	tests []trial.Test
	// file is the run's copy of its system file. It is nil for a working copy of a built-in system.
	file *systemFile
	// checkout is the root of the Git working tree that the run has tested, which may have been on another machine.
	// repository is the root of the corresponding one here.
	checkout, repository string
	// commit is what the run has tested, if it has recorded that. isModified is true if there were further changes.
	commit     string
	isModified bool
}

// loadFailure reads a run, and finds the repository of its system.
func loadFailure(run harness.Directory) (f *failure, err error) {
	f = new(failure)
	f.Outcome, err = trial.LoadOutcome(run)
	if err != nil {
		return nil, refuse("%s is no complete run: %v", run, err)
	}
	if f.Violation(nil) == nil && f.NodeDidNotStart() {
		f.AccuseOfNoStart()
		f.Judgement.Title = "The cluster does not start"
	} else if f.Judgement.Status != harness.StatusInvalid {
		return nil, refuse("the verdict of %s is %s, but only an invalid run can be bisected", run, f.Judgement.Verdict)
	}
	if f.Facts.Command != "" {
		return nil, refuse("the checker cannot repeat %s: use git bisect with its command, %s", run, f.Facts.Command)
	}
	f.background, err = loadBackground(run)
	if err != nil {
		return nil, err
	}
	f.wanted = f.Failure()
	f.wanted.Symptoms = slices.Concat(f.wanted.Symptoms, f.background.Symptoms)
	f.background.Followed = cmp.Or(f.background.Followed, wayOf(f.Outcome))
	f.Test, err = trial.LoadTest(run)
	if err != nil {
		return nil, fmt.Errorf("read the test of the run: %w", err)
	}
	f.tests = []trial.Test{f.Test}
	if larger, found := beforeShrinking(run); found {
		f.tests = append(f.tests, larger)
	}
	if err := f.findSource(run); err != nil {
		return nil, err
	}
	// A run from a CI job belongs to the checkout in which the user works, or into which it was unpacked.
	for _, near := range []string{f.checkout, ".", string(run)} {
		root, found := files.Checkout(workcopy.Locate("", near))
		if found && files.Exists(near) {
			f.repository = root
			return f, nil
		}
	}
	return nil, refuse("the run has tested %s, which is not on this machine: run the command in a checkout of that "+
		"repository", f.checkout)
}

// wayOf returns the way in which a test has failed, with the mechanism of its likely cause.
func wayOf(o *trial.Outcome) recurrence.Identity {
	way := recurrence.IdentityOf(o.Judgement.Kind, o.Judgement.Results)
	way.Mechanism = string(publish.CauseOf(o.Run).Mechanism)
	return way
}

// beforeShrinking returns the test that a search has shrunk to that of a run, if both runs and the record of the search
// are still in one directory.
func beforeShrinking(run harness.Directory) (larger trial.Test, found bool) {
	own := workcopy.Locate("", string(run))
	runs := filepath.Dir(filepath.Dir(own))
	// The record may come from another machine, so only the name and the time in the path of a report count.
	runOf := func(report string) string {
		dir := filepath.Dir(report)
		return filepath.Join(runs, filepath.Base(filepath.Dir(dir)), filepath.Base(dir))
	}
	// Without the directory there is no search.
	searches, _ := os.ReadDir(filepath.Join(runs, rundir.SearchesName))
	for _, entry := range slices.Backward(searches) {
		search, err := publish.LoadSearch(filepath.Join(runs, rundir.SearchesName, entry.Name()))
		if err != nil {
			continue
		}
		for _, f := range search.Failures {
			if runOf(f.Report) == own && runOf(f.First) != own {
				larger, err = trial.LoadTest(harness.Directory(runOf(f.First)))
				return larger, err == nil
			}
		}
	}
	return larger, false
}

// findSource sets the fields that say what the run has tested.
func (f *failure) findSource(run harness.Directory) (err error) {
	var directory string
	switch source := f.Facts.WorkingCopy; {
	case source != nil:
		directory = source.Directory
		f.checkout = source.Checkout
		f.commit = source.Commit
		f.isModified = source.Modified
	case f.Plan.SystemFile != "":
		f.file, err = readSystemFile(run.System())
		if err != nil {
			return err
		}
		directory = f.file.Directory
		f.checkout = f.file.CopyOf.Checkout
		// The key directory may lead to another repository than that of the file.
		if root, found := files.Checkout(directory); found && files.Exists(directory) {
			f.checkout = root
		}
		f.commit, f.isModified = strings.CutSuffix(f.Facts.Job.Commit, " with changes")
	default:
		return refuse("the run has tested %s, and no source of yours: bisect a run of a system file, or of a working "+
			"copy (--system-version DIR)", cmp.Or(f.Facts.Release, f.Plan.System))
	}
	if f.checkout == "" || !files.IsBelow(directory, f.checkout) {
		return refuse("the run has tested %s, which is in no Git repository", directory)
	}
	return nil
}
