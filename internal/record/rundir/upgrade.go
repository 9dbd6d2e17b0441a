package rundir

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// This file upgrades what earlier releases wrote. They recorded as sentences what is typed data today, so this is the
// only place where a sentence of Capsize is matched. The patterns describe released files and must not follow later
// changes of the wording.

// upgrade adds the typed fields that the directory of an earlier release lacks.
func (r *Run) upgrade() {
	for i := range r.History.Events {
		r.upgradeEvent(&r.History.Events[i])
	}
	for node := range r.Logs {
		r.completeTails(node)
	}
	upgradeNotes(r.Facts.Notes)
	if len(r.Facts.Failures) != len(r.Facts.Problems) {
		r.Facts.Failures = nil
		for _, text := range r.Facts.Problems {
			r.Facts.Failures = append(r.Facts.Failures, upgradeProblem(text, r.History.Events))
		}
	}
}

// upgradeNotes removes a claim that earlier releases made after any check that had failed.
func upgradeNotes(notes []string) {
	for i, note := range notes {
		notes[i] = strings.TrimPrefix(note, "the cluster did not recover: ")
	}
}

// releasedJoinErrors are the errors that earlier releases allowed any node to exit with while it joined the cluster.
const releasedJoinErrors = `error validating peerURLs|member count is unequal|unmatched member while checking PeerURLs|` +
	`couldn't find local name|has already been bootstrapped|could not retrieve cluster information|` +
	`cannot fetch cluster info from peer urls`

func (r *Run) upgradeEvent(e *histories.Event) {
	if f := e.Fault; f != nil && f.Phase == histories.Missed && strings.HasPrefix(e.Error, "did not take effect") {
		f.NoEffect = true
	}
	if e.F == histories.Probed && e.Key == histories.IdleCatchUp && strings.Contains(e.Error, ": it serves no read: ") {
		e.Key = "idle-read"
	}
	if e.Process != histories.Observer || e.F != histories.Exited || e.Exit != nil || r.Facts.Virtual {
		return
	}
	note := slices.Index(r.Facts.Notes, e.Error)
	e.Error, e.Exit = upgradeExit(e.Error)
	if note >= 0 {
		r.Facts.Notes[note] = e.Error
	}
	r.Facts.JoinErrors = cmp.Or(r.Facts.JoinErrors, releasedJoinErrors)
}

// exitPattern matches the first line of an exit. Its groups are the code, the signal and the cause.
var exitPattern = lazy.Compile(`(?:exit status (\d+)|killed by (\w+))(?: \(core dumped\))?(?:: (.*))?`)

// upgradeExit separates the description of an exit from its data. The description loses the word "unexpectedly", which
// earlier releases also used for exits that a fault had caused.
func upgradeExit(text string) (string, *histories.Exit) {
	line, tail, hasTail := strings.Cut(text, "; its last log lines:\n")
	match := exitPattern.FindStringSubmatch(line)
	if match == nil {
		return text, nil
	}
	exit := &histories.Exit{Code: -1, Signal: match[2]}
	if code, err := strconv.Atoi(match[1]); err == nil {
		exit.Code = code
	}
	for logged := range strings.Lines(tail) {
		exit.Tail = append(exit.Tail, strings.TrimPrefix(strings.TrimSuffix(logged, "\n"), "    "))
	}
	if !hasTail && match[3] != "" {
		exit.Tail = []string{match[3]}
	}
	return strings.Replace(line, " exited unexpectedly: ", " exited: ", 1), exit
}

// appliedTwicePattern matches the explanation of a write that took effect twice.
var appliedTwicePattern = lazy.Compile(` took effect twice: .* has revision \d+, and .* had revision \d+$`)

// upgrade adds the typed fields that the verdict of an earlier release lacks.
func (j *Judgement) upgrade() {
	upgradeNotes(j.Notes)
	for _, result := range j.Results {
		switch e := result.Evidence.(type) {
		case *checkers.LinearizabilityEvidence:
			for i := range e.Violations {
				if v := &e.Violations[i]; v.Anomaly == "" && appliedTwicePattern.MatchString(v.Explanation) {
					v.Anomaly = checkers.AppliedTwice
				}
			}
		case *checkers.ExitsEvidence:
			for i := range e.Ends {
				if end := &e.Ends[i]; end.Exit == nil {
					end.Text, end.Exit = upgradeExit(end.Text)
				}
			}
		}
	}
}

// nodeProblemPattern matches a problem that describes what a node did. The group is the node, if it is named.
var nodeProblemPattern = lazy.Compile(`(?:\b(n\d+) )?(?:exited unexpectedly|(?:does|did) not serve requests)`)

// upgradeProblem infers the kind and the node of a problem from its text.
func upgradeProblem(text string, history []histories.Event) Problem {
	for _, loss := range checkers.Losses(history) {
		if why, named := strings.CutPrefix(text, loss.Node+": "); named && strings.HasPrefix(why, loss.Why) {
			return Problem{Kind: HostLost, Node: loss.Node, Text: why}
		}
	}
	if matches := nodeProblemPattern.FindAllStringSubmatch(text, 2); matches != nil {
		return Problem{Kind: NodeFailed, Node: cmp.Or(matches[0][1], matches[len(matches)-1][1]), Text: text}
	}
	if slices.ContainsFunc(history, func(e histories.Event) bool {
		return e.Fault != nil && e.Fault.Phase == histories.Stuck && e.Error != "" && strings.Contains(text, e.Error)
	}) {
		return Problem{Kind: NemesisFailed, Text: text}
	}
	return Problem{Kind: HarnessFailed, Text: text}
}
