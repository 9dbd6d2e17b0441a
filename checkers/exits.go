package checkers

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Exits checks that no node's process exits unless a fault explains it. A process may exit under a fault with
// [histories.Fault].MayEnd, such as a failing disk, and with status 0 after its node was removed from the cluster. An
// exit on a host that the harness lost is no evidence (see [Losses]). The harness records an exit as an observer's
// event with a [histories.Exit].
type Exits struct {
	// NoSetup: the cluster has no setup that can fail, as in a simulation. An exit before the first operation counts.
	NoSetup bool
}

// Name is "exits".
func (*Exits) Name() string { return "exits" }

// Check returns the first unexpected exit.
func (x *Exits) Check(_ context.Context, run *Run) Result {
	evidence := new(ExitsEvidence)
	result := Result{Verdict: Valid, Summary: "no process crashed or exited by itself", Evidence: evidence}
	var allowed, familiar int
	for _, exit := range judgeExits(run, excusesOf(run), x.NoSetup) {
		evidence.Ends = append(evidence.Ends, exit.ProcessEnd)
		if exit.Known {
			familiar++
		} else if exit.verdict == Valid {
			allowed++
		}
		if Worse(exit.verdict, result.Verdict) != result.Verdict {
			result.Verdict, result.Summary = exit.verdict, fmt.Sprintf("at %s %s", Clock(exit.Time), exit.Text)
			if exit.Excused != "" {
				result.Summary = exit.Excused + ": " + result.Summary
			}
		}
	}
	if allowed > 0 && result.Verdict == Valid {
		result.Summary += fmt.Sprintf(" (except %d under a fault that allows it)", allowed)
	}
	if familiar > 0 && result.Verdict == Valid {
		result.Summary += fmt.Sprintf(" (except %d with a known finding)", familiar)
	}
	return result
}

// judgedExit is an exit with its verdict.
type judgedExit struct {
	ProcessEnd
	moment  moment
	verdict Verdict
}

// judgeExits judges each exit of a run. served is whether the cluster counts as ready before the first operation.
func judgeExits(run *Run, list excuses, served bool) (exits []judgedExit) {
	for i := range run.History {
		e := &run.History[i]
		if served = served || e.Process >= 0; !isExit(e) {
			continue
		}
		exit := judgedExit{
			ProcessEnd{Node: e.Node, Time: e.Time, Text: e.Error, Exit: e.Exit}, momentOf(run.History, i), Unknown,
		}
		if tail := tailOf(e.Exit); len(tail) > 1 {
			exit.Text += "\nIts last log lines:\n    " + strings.Join(tail, "\n    ")
		}
		reason := list.forExit(run, e.Node, exit.moment, e.Exit)
		loss, lost := list.find(e.Node, lostHost, exit.moment)
		switch {
		case reason != "":
			exit.verdict, exit.Excused = Valid, "a process may exit "+reason
		case lost:
			exit.Excused = loss.reason
		case run.isKnownExit(e.Exit):
			exit.verdict = Valid
			exit.Excused = knownExcuse
			exit.Known = true
		case !served: // a failure of the setup, which the harness reports
			exit.Excused = "the cluster was not ready yet"
		case endedByMachine(e.Exit):
			exit.Excused = "the machine may have killed it"
		default:
			exit.verdict = Invalid
		}
		exits = append(exits, exit)
	}
	return exits
}

// forExit returns the reason of the fault that explains an exit; "" for none.
func (list excuses) forExit(run *Run, node string, m moment, exit *histories.Exit) string {
	cause, crash := CauseOf(tailOf(exit))
	if tail := tailOf(exit); !crash && len(tail) > 0 { // the cause is only a guess
		cause += "\n" + tail[len(tail)-1]
	}
	for _, x := range list {
		if x.node != node {
			continue
		}
		allowed := x.kind == anyExit || x.kind == orderlyExit && exit != nil && exit.Code == 0 && exit.Signal == "" ||
			x.kind == joinError && slices.ContainsFunc(tailOf(exit), run.isJoinError)
		if allowed && x.overlaps(m, m) || x.coversError(cause, m, m) {
			return x.reason
		}
	}
	return ""
}

// ExcuseForExit names the fault that explains an exit which happens now in a run in progress, for example "under step
// 3 (disk)". It returns "" if the exit is unexpected.
func (r *Run) ExcuseForExit(node string, now time.Duration, exit *histories.Exit) string {
	return excusesOf(r).forExit(r, node, moment{now, len(r.History)}, exit)
}

func (r *Run) isJoinError(text string) bool {
	return r.JoinErrors != nil && r.JoinErrors.MatchString(text)
}

func isExit(e *histories.Event) bool {
	return e.Process == histories.Observer && e.F == histories.Exited
}

// tailOf returns the last log lines of an exit. An exit in a simulation has no details.
func tailOf(exit *histories.Exit) []string {
	if exit == nil {
		return nil
	}
	return exit.Tail
}

// hostFailure matches the errors of a machine without memory or disk space.
var hostFailure = lazy.Compile(`no space left on device|cannot allocate memory`)

// endedByMachine reports whether the machine may have caused an exit. The kernel sends SIGKILL if it lacks memory.
func endedByMachine(exit *histories.Exit) bool {
	return exit != nil && (exit.Signal == "SIGKILL" || slices.ContainsFunc(exit.Tail, hostFailure.MatchString))
}
