package rundir

import (
	"errors"
	"fmt"
	"regexp"
	"sync"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
)

// Active is a run that is being recorded. It is safe for concurrent use.
type Active struct {
	Dir      Directory
	ID       string
	Recorder *histories.Recorder

	say   func(format string, args ...any)
	mu    sync.Mutex
	facts Facts
}

// NewActive returns a run without a recorder. say prints a line for the person who waits.
func NewActive(dir Directory, facts Facts, say func(format string, args ...any)) *Active {
	return &Active{Dir: dir, ID: facts.ID, facts: facts, say: say}
}

// Facts returns what is known of the run so far.
func (a *Active) Facts() Facts {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.facts
}

// Update changes the facts.
func (a *Active) Update(change func(f *Facts)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change(&a.facts)
}

// Note prints a remark and records it for readers of the report.
func (a *Active) Note(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	a.say("%s", text)
	a.Update(func(f *Facts) { f.Notes = append(f.Notes, text) })
}

// DescribeSystem records what the system reports about itself, so that checkers can tell a system without a status from
// a missing status. groups is the number of Raft groups that the plan knows of.
func (a *Active) DescribeSystem(can systems.Capabilities, groups int) {
	textOf := func(pattern *regexp.Regexp) string {
		if pattern == nil {
			return ""
		}
		return pattern.String()
	}
	a.Update(func(f *Facts) {
		f.States = can.State != nil
		f.DirectClients = can.DirectClients
		f.LeaderLine = textOf(can.LeaderLine)
		f.RoleLine = textOf(can.RoleLine)
		f.VoteLine = textOf(can.VoteLine)
		f.ApplyLine = textOf(can.ApplyLine)
		f.JoinErrors = textOf(can.JoinErrors)
		f.VoteLineAfterSync = can.VoteLineAfterSync
		f.Groups = max(can.Groups, groups)
		f.Checksums = can.Checksums
		f.StatusAdvice = can.StatusAdvice
		f.LeaderUnreported = !can.ReportsLeader() && can.Artifacts == nil && can.LeaderLine == nil && can.RoleLine == nil
	})
}

// AddProblem records why the run is incomplete, with the kind that the type of the error gives it.
func (a *Active) AddProblem(err error) {
	problem := Problem{Kind: HarnessFailed, Text: err.Error()}
	if typed, hasKind := errors.AsType[*ProblemError](err); hasKind {
		problem.Kind = typed.Kind
		problem.Node = typed.Node
		problem.Leaderless = typed.Leaderless
		problem.BriefLeaders = typed.BriefLeaders
	}
	a.Update(func(f *Facts) {
		f.Problems = append(f.Problems, problem.Text)
		f.Failures = append(f.Failures, problem)
	})
}

// ProblemError gives an error the kind and the node that it will have as a [Problem].
type ProblemError struct {
	Kind         ProblemKind
	Node         string
	Leaderless   bool
	BriefLeaders bool
	Err          error
}

func (e *ProblemError) Error() string { return e.Err.Error() }
func (e *ProblemError) Unwrap() error { return e.Err }

// WithKind returns err as a problem of a kind, or nil if err is nil.
func WithKind(kind ProblemKind, err error) error {
	if err == nil {
		return nil
	}
	return &ProblemError{Kind: kind, Err: err}
}
