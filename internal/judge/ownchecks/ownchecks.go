// Package ownchecks runs the checks of a system file, which are commands that read a run directory and print findings.
//
// [Run] executes them once, at the end of a run, and saves what they have printed. [Checkers] reads only that file, so
// judging a directory never executes anything that the directory names.
package ownchecks

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/platform"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/usertext"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

const (
	// Prefix begins the name of each checker, so that none takes the name of a built-in one.
	Prefix = "check-"

	resultsFile    = "checks.json"
	defaultTimeout = time.Minute
	maxOutputBytes = 1 << 20 // of each stream
	maxFindings    = 1000
	// outputDelay is how long a process that a check has left behind may keep its output open.
	outputDelay = time.Second
)

// outcome is what a check has reported.
type outcome struct {
	Name     string   `json:"name" mask:"-"`
	Findings []string `json:"findings,omitempty"`
	// Failure says why the command has not completed its work. Empty: it has.
	Failure string `json:"failure,omitempty"`
	// Cut is true if it has printed more than Findings has.
	Cut bool `json:"cut,omitempty"`
}

// Run runs the checks of a system file on a run that has ended, one after the other, and saves their outcomes there.
func Run(ctx context.Context, spec *command.Spec, dir rundir.Directory) error {
	if len(spec.Checks) == 0 {
		return nil
	}
	path, err := filepath.Abs(string(dir))
	if err != nil {
		return fmt.Errorf("find the run directory for the checks: %w", err)
	}
	var outcomes []outcome
	for _, name := range slices.Sorted(maps.Keys(spec.Checks)) {
		outcomes = append(outcomes, run(ctx, name, spec.Checks[name], spec.Directory, path))
	}
	return rundir.WriteJSON(filepath.Join(path, resultsFile), outcomes)
}

func run(ctx context.Context, name string, check command.Check, workingDir, runDir string) outcome {
	timeout := cmp.Or(check.Timeout, defaultTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, timeout,
		fmt.Errorf("it was killed after %s (checks.%s.timeout in the system file)", timeout, name))
	defer cancel()
	argv := append(slices.Clone(secrets.Rewrite(check.Command, secrets.Expand)), runDir)
	var printed, complained head
	process := exec.CommandContext(ctx, argv[0], argv[1:]...)
	process.Dir = workingDir
	process.Stdout = &printed
	process.Stderr = &complained
	process.WaitDelay = outputDelay
	err := platform.RunLeashed(process)
	text, unreadable := usertext.Decode(printed.kept)
	o := outcome{Name: name, Findings: linesOf(text), Cut: printed.cut}
	if len(o.Findings) > maxFindings {
		o.Findings = o.Findings[:maxFindings]
		o.Cut = true
	}
	switch {
	case err != nil && ctx.Err() != nil:
		o.Failure = context.Cause(ctx).Error()
	case errors.Is(err, exec.ErrWaitDelay):
		o.Failure = "it has left a process behind that might still print findings"
	case err != nil:
		o.Failure = err.Error()
		if lines := linesOf(complained.kept); len(lines) > 0 {
			o.Failure += ": " + lines[len(lines)-1]
		}
	case unreadable != nil || bytes.IndexByte(text, 0) >= 0:
		o.Findings = nil
		o.Failure = "its output is binary, or in UTF-16 that is damaged or lacks a byte order mark: print text in UTF-8"
	}
	return o
}

// linesOf returns the lines of an output that are not blank, without secrets.
func linesOf(output []byte) (lines []string) {
	text := strings.ToValidUTF8(string(output), string(utf8.RuneError))
	for line := range strings.Lines(secrets.Hide(text)) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, answers.Shorten(line))
		}
	}
	return lines
}

// head keeps the beginning of what is written to it.
type head struct {
	kept []byte
	cut  bool
}

func (h *head) Write(p []byte) (int, error) {
	room := maxOutputBytes - len(h.kept)
	h.kept = append(h.kept, p[:min(len(p), room)]...)
	h.cut = h.cut || len(p) > room
	return len(p), nil
}

// Checkers returns a checker for each check of a system file, which reports what [Run] has saved in a directory.
func Checkers(spec *command.Spec, dir rundir.Directory) (all []checkers.Checker) {
	for _, name := range slices.Sorted(maps.Keys(spec.Checks)) {
		all = append(all, saved{name, filepath.Join(string(dir), resultsFile)})
	}
	return all
}

// saved is the checker of one check.
type saved struct{ name, path string }

func (s saved) Name() string { return Prefix + s.name }

func (s saved) load() (outcome, error) {
	data, err := os.ReadFile(s.path)
	if errors.Is(err, os.ErrNotExist) {
		return outcome{}, errors.New("only a run executes it, and only if its clients have begun")
	}
	if err != nil {
		return outcome{}, err
	}
	var outcomes []outcome
	if err := json.Unmarshal(data, &outcomes); err != nil {
		return outcome{}, fmt.Errorf("%s: %w", resultsFile, err)
	}
	at := slices.IndexFunc(outcomes, func(o outcome) bool { return o.Name == s.name })
	if at < 0 {
		return outcome{}, errors.New("the run did not have it")
	}
	return outcomes[at], nil
}

func (s saved) Check(_ context.Context, run *checkers.Run) checkers.Result {
	o, err := s.load()
	if err != nil {
		return checkers.Result{Verdict: checkers.Unknown, Summary: fmt.Sprintf("the check %s has no result: %v", s.name, err)}
	}
	if len(o.Findings) == 0 && o.Failure == "" && !o.Cut {
		return checkers.Result{Verdict: checkers.Valid, Summary: "the check " + s.name + " has found nothing"}
	}
	result := checkers.Result{Verdict: checkers.Unknown}
	if len(o.Findings) > 0 {
		result.Evidence = s.table(o)
	}
	kind := verdict.KindOfChecker(s.Name())
	isKnown := func(text string) bool { return run.Known != nil && run.Known(kind, text) }
	hasNew := slices.ContainsFunc(o.Findings, func(text string) bool { return !isKnown(text) })
	switch {
	case o.Failure != "" && len(o.Findings) > 0:
		result.Summary = fmt.Sprintf("the check %s has failed: %s. Its output counts only with exit status 0: %s",
			s.name, o.Failure, o.Findings[0])
	case o.Failure != "":
		result.Summary = fmt.Sprintf("the check %s has failed: %s", s.name, o.Failure)
	case o.Cut && !hasNew:
		result.Summary = fmt.Sprintf("the check %s has printed more than %d lines or 1 MiB, and the rest may have a new "+
			"finding", s.name, maxFindings)
	default:
		return s.violation(result, o, run)
	}
	return result
}

func (s saved) violation(result checkers.Result, o outcome, run *checkers.Run) checkers.Result {
	result.Verdict = checkers.Invalid
	result.Title = "Finding of the check " + s.name
	result.Summary = o.Findings[0]
	if more := len(o.Findings) - 1; more > 0 {
		result.Summary += fmt.Sprintf(" (and %d more)", more)
	}
	var end time.Duration
	if len(run.History) > 0 {
		end = run.History[len(run.History)-1].Time
	}
	findings := make([]checkers.Finding, len(o.Findings))
	for i, text := range o.Findings {
		findings[i] = checkers.Finding{Class: checkers.ClassSafety, To: end, Text: text, Title: result.Title}
	}
	return result.WithFindings(findings...)
}

func (s saved) table(o outcome) *checkers.Table {
	table := &checkers.Table{Title: "Output of the check " + s.name, Columns: []string{"finding"}}
	for _, text := range o.Findings {
		table.Rows = append(table.Rows, []string{text})
	}
	if o.Cut {
		table.Text = "The rest of the output was dropped."
	}
	return table
}
