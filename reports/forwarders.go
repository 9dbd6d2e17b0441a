package reports

import (
	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/run/verdict"
)

// The verdict and the run directory own what this file names. Users find it here.

// Headline returns the reason for a verdict in one sentence: the violation, what could not be decided, or what was
// tested.
func Headline(status string, results []checkers.Result) string {
	return verdict.Headline(status, results)
}

// TitleOf names the failure of a run in at most 80 characters, such as "Stale read on n1". The kind, such as
// "stale-read", is the same wherever and whenever the anomaly occurs, so failures can be grouped by it.
// Both are empty unless a checker has made the run invalid or unknown.
func TitleOf(r *Run) (title, kind string) {
	return verdict.TitleOf(r.Verdict, r.Results, r.checked(), r.Keys)
}

// MutantVariable selects a mutant of the reference node, in a program that was built with several.
const MutantVariable = self.MutantVariable

// Program returns the command that starts this program from any directory. For "go run" it works in a directory of the
// module only.
var Program = self.Command

// ShellWord quotes a text for a shell where necessary.
func ShellWord(text string) string { return words.Shell(text) }

// Digest is the summary of a run in a few hundred bytes, for lists of runs, trends and comparisons. It is in each run
// directory, so that they need not read histories.
type Digest = rundir.Digest

// Measures are the performance figures of one run, or of several runs of one system.
type Measures = rundir.Measures

// Recoveries are the times from when faults took effect until a write succeeded that was sent after that.
type Recoveries = rundir.Recoveries

// Measure combines the results of runs.
func Measure(results ...[]checkers.Result) Measures { return rundir.Measure(results...) }
