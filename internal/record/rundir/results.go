package rundir

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/histories/reading"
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

// KindInterrupted is the kind of a run that is unknown and was stopped early.
const KindInterrupted = "interrupted"

// Judgement is verdict.json.
type Judgement struct {
	Verdict  string `json:"verdict" mask:"-"` // Status in words
	Status   Status `json:"status"`
	Headline string `json:"headline"`
	// Title and Kind name a failure, such as "Stale read on n1" and "stale-read". A valid run has neither.
	Title    string            `json:"title,omitempty"`
	Kind     string            `json:"kind,omitempty" mask:"-"`
	Problems []string          `json:"problems,omitempty"` // of the harness
	Notes    []string          `json:"notes,omitempty"`
	Results  []checkers.Result `json:"results"`
	// Failures has the kind and the node of each of Problems, in the same order.
	Failures []Problem `json:"failures,omitempty"`
	// Incomplete is set if a checker found no anomaly but has not proven the model: see [checkers.Result.Incomplete].
	Incomplete bool `json:"incomplete,omitempty"`
	// Known has each known finding of the system file, and how often it has occurred.
	Known []known.Count `json:"known,omitempty"`
	// Hint says what to add to the system file to go past the violation. It has several lines.
	Hint string `json:"hint,omitempty"`
	// Advice has those of Notes that say what to correct in the system file.
	Advice []string `json:"advice,omitempty"`
	// Missing names what the run lacks to be valid, such as [NeedAfterFault]. An invalid run has no such list.
	Missing []string `json:"missing,omitempty" mask:"-"`
	// Caveats repeats those of Notes that weaken the verdict, without the details of this run, so that a search can show
	// each of them once.
	Caveats []string `json:"caveats,omitempty"`
	// SetAside says what looked like a violation, but also happens without faults or breaks no promise of the system.
	SetAside []string `json:"setAside,omitempty"`
	// Warnings are what is alarming about the system, although it proves no violation. An invalid run has none.
	Warnings []Warning `json:"warnings,omitempty"`
	// Mistake says what the run has shown to be wrong with the setup, such as the system file or a client program. The
	// run is then unknown, unless it has a violation that the mistake cannot explain.
	Mistake string `json:"mistake,omitempty"`
	// AllLead is true if the mistake is only inferred, from the fact that all nodes led the same term.
	AllLead bool `json:"allLead,omitempty"`
	// Features has the parts of the system file that have worked in the run, or are in doubt.
	Features Features `json:"features,omitempty"`
	// Reading says how a history in a file was read; nil for a run.
	Reading *reading.Report `json:"reading,omitempty"`
}

// Unfinished reports whether a limit or an interruption has ended one of the checks before it had decided.
func (j *Judgement) Unfinished() bool {
	return slices.ContainsFunc(j.Results, func(r checkers.Result) bool { return r.Unfinished })
}

// Warning is something alarming that proves no violation. A search shows only a few of each kind.
type Warning struct {
	Kind string `json:"kind" mask:"-"`
	Text string `json:"text"`
	// Fields has a line for each field of a state machine that the warning is about.
	Fields string `json:"fields,omitempty"`
}

// The names of what a valid run needs. Package verdict has their meanings.
const (
	NeedFormed      = "formed"
	NeedOperations  = "operations"
	NeedFaults      = "faults"
	NeedAfterFault  = "after-fault"
	NeedRecovery    = "recovery"
	NeedAnswerRules = "answer-rules"
	NeedErrorRules  = "error-rules"
	NeedSystemFile  = "system-file"
)

// Features says what runs have shown of the parts of a system file, by their keys or by [NeedAnswerRules].
type Features map[string]Feature

// Feature counts the runs in which a part of a system file has worked, and those in which it seemed not to.
type Feature struct {
	Worked  int    `json:"worked,omitempty"`
	Doubted int    `json:"doubted,omitempty"`
	Doubt   string `json:"doubt,omitempty"` // the reason in one of these runs
}

// SaveJudgement writes verdict.json.
func SaveJudgement(dir Directory, j *Judgement) error { return WriteJSON(dir.Verdict(), j) }

// LoadJudgement reads verdict.json.
func LoadJudgement(dir Directory) (*Judgement, error) {
	j := new(Judgement)
	err := ReadJSON(dir.Verdict(), j)
	j.upgrade()
	return j, err
}
