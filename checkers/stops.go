package checkers

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// This file has the rows of the table of excuses that read the last output of a process.

// stop is what is known of a crash, which is an exit or a line of a log with which a process ends.
type stop struct {
	output      []string        // output has the last lines of the process, or the lines around line.
	exit        *histories.Exit // exit is nil for a line, and for an exit without a status.
	line        *LogLine        // line is nil for an exit.
	knownText   string          // knownText is the result of [Finding.KnownText].
	inSetup     bool            // inSetup is true if the process exited before the cluster was ready.
	repeatsExit bool            // repeatsExit is true for the line of an exit that is a known finding, which counts once.
	ignored     bool            // ignored is true for a line that --log-ignore matches.
	untimed     bool            // untimed is true if the crash may have happened at any time.
}

func (s *stop) cause() crashes.Cause {
	if s.exit == nil {
		return crashes.Read(s.output, "")
	}
	return crashes.Read(s.output, s.exit.Signal)
}

const diskFault = "disk"

// failsCalls reports whether a fault with MayEnd makes calls to the disk fail, and damages no data.
func failsCalls(f *histories.Fault) bool { return f.Name == diskFault && f.Params["kind"] != "flip" }

// limitsCalls reports whether a fault makes the calls fail that need a file descriptor or a thread.
func limitsCalls(f *histories.Fault) bool { return f.Name == "files" || f.Name == "processes" }

// allowsStop reports whether a correct process may stop in this way while a fault with MayEnd is active.
//
// Runtimes have too many ways to report exhausted resources to list them, and without memory or with damaged files they
// may crash anywhere. But no fault allows an assertion about the state to fail, unless that is how the node refuses
// damaged data.
func allowsStop(f *histories.Fault, s *stop) bool {
	cause := s.cause()
	damagesData := f.Beyond != "" || !limitsCalls(f) && f.Name != "memory" && f.Name != "failpoint"
	switch {
	case failsCalls(f):
		return cause.Is(crashes.InjectedError, crashes.FailedStorage, crashes.Stall, crashes.NoMessage)
	case cause.Kind == crashes.FailedAssertion:
		return damagesData && crashes.NamesDamage(s.output)
	case cause.Kind == crashes.WrongState:
		return damagesData
	case cause.Kind == crashes.ProgramError:
		return !limitsCalls(f)
	}
	return true
}

// refutesStop reports whether the output shows a bug that a fault with MayEnd does not explain.
func refutesStop(f *histories.Fault, s *stop) bool {
	if failsCalls(f) {
		return s.cause().Is(crashes.OtherCrash, crashes.WrongState, crashes.FailedAssertion, crashes.ProgramError)
	}
	return limitsCalls(f) && s.cause().Is(crashes.ProgramError)
}

// stoppingSteps returns the steps under which the process of a finding may stop at some time.
func (x *excuser) stoppingSteps(f *Finding) []stepWindow {
	return lists.Filter(x.steps, func(w stepWindow) bool {
		return w.fault.MayEnd && f.isOn(w.node) && w.mayReport.overlaps(f.span())
	})
}

// injectedError covers a process that stops on purpose because a fault makes its calls fail.
//
// A node that ignores a failed write, and then fails the assertion that its commit index lies within its storage, also
// stops during the fault and mentions its storage. That is the bug for which the fault exists, so the output must
// report the failure itself, and claim nothing about the state of the node.
func (x *excuser) injectedError(f *Finding) string {
	for _, w := range x.stoppingSteps(f) {
		isWithin := !f.stop.untimed && w.mayStop.overlaps(f.span())
		if isWithin && allowsStop(w.fault, f.stop) || f.stop.cause().Is(crashes.InjectedError) {
			return "under " + stepName(w.fault)
		}
	}
	return ""
}

// shortestStall is the shortest delay of a slow disk for which a watchdog may end a process.
const shortestStall = 500 * time.Millisecond

// stallsDisk reports whether a fault blocks operations of the disk for long enough to alarm a watchdog.
func stallsDisk(f *histories.Fault) bool {
	if f.Name != diskFault {
		return false
	}
	delay, err := time.ParseDuration(f.Params["delay"])
	return f.Params["kind"] == "stall" || f.Params["kind"] == "slow" && err == nil && delay >= shortestStall
}

// watchdog covers a process that exits on purpose because a fault stalls its disk.
//
// A race that needs a slow fsync also crashes a node during the stall, and a watchdog that fires on a working disk
// takes a healthy node down. So the output must be that of a watchdog, and the disk of that node must be stalled at the
// time.
func (x *excuser) watchdog(f *Finding) string {
	for _, w := range x.steps {
		isWithin := f.isOn(w.node) && !f.stop.untimed && w.overlaps(f.span())
		if isWithin && stallsDisk(w.fault) && f.stop.cause().Is(crashes.Stall) {
			return "by its watchdog under " + stepName(w.fault)
		}
	}
	return ""
}

// unclearStall covers the exit of a watchdog if the disk was only slow, or had just been healed.
//
// A watchdog that fires without any fault of the disk is not covered.
func (x *excuser) unclearStall(f *Finding) string {
	for _, w := range x.steps {
		isSlowed := x.run.Faults.Of(w.fault.Name).SlowsStorage && f.isOn(w.node) && w.delayed().overlaps(f.span())
		if isSlowed && f.stop.cause().Kind == crashes.Stall {
			return "its watchdog may have noticed " + stepName(w.fault)
		}
	}
	return ""
}

// unclearStop covers a stop during a fault whose output fits both a deliberate stop and a bug.
//
// A nil dereference right after the logged error is no such case, because no program stops in that way on purpose.
func (x *excuser) unclearStop(f *Finding) string {
	for _, w := range x.stoppingSteps(f) {
		switch {
		case !w.mayStop.overlaps(f.span()), refutesStop(w.fault, f.stop):
		case allowsStop(w.fault, f.stop): // Healing may have killed the process while it crashed.
			return "it has no time, and a process may exit under " + stepName(w.fault)
		default:
			return "its last words do not show that it stopped at the error of " + stepName(w.fault) +
				", which may still be the cause"
		}
	}
	if f.stop.untimed && x.run.HistoryCut {
		return "it may belong to a fault in the missing end of the history"
	}
	if line := f.stop.line; line != nil && x.joiningStep(f) != nil {
		if _, isDamaged := x.run.Damaged[x.run.Logs[line.Node]]; isDamaged {
			return "the node was joining the cluster, and its damaged log may lack the line with an allowed error"
		}
	}
	return ""
}

// removal covers a node that ends in order because it was removed from the cluster.
//
// A node that panics when it applies its own removal exits at the same moment, but not with the status 0.
func (x *excuser) removal(f *Finding) string {
	if exit := f.stop.exit; exit == nil || exit.Code != 0 || exit.Signal != "" {
		return ""
	}
	for _, w := range x.steps {
		removed := w.window
		if w.givenUp {
			removed.to = stillOpen
		}
		if f.isOn(w.node) && x.run.Faults.Of(w.fault.Name).Rejoins && removed.overlaps(f.span()) {
			return "after its removal by " + stepName(w.fault)
		}
	}
	return ""
}

// joinError covers a node that exits with an error which the user allows while it joins the cluster again.
//
// A member that exits with the same error after it has answered is not covered, nor is any other error of a joining
// node.
func (x *excuser) joinError(f *Finding) string {
	isAllowed := x.run.JoinErrors != nil && slices.ContainsFunc(f.stop.output, x.run.JoinErrors.MatchString)
	if step := x.joiningStep(f); step != nil && isAllowed {
		return "while it joined the cluster after " + stepName(step)
	}
	return ""
}

// joiningStep returns the step after which the node of a finding was joining the cluster, or nil.
func (x *excuser) joiningStep(f *Finding) *histories.Fault {
	for _, w := range x.joins {
		if f.isOn(w.node) && w.overlaps(f.span()) {
			return w.fault
		}
	}
	return nil
}

// ignoredLine covers a line of a log that the user allows.
//
// A pattern that is too wide can match a real panic, but the exit of that process is a finding of its own.
func (*excuser) ignoredLine(f *Finding) string {
	if f.stop != nil && f.stop.ignored {
		return "--log-ignore allows the line"
	}
	return ""
}

// lostConnection covers a thread that has died of the error of its connection, after the run has broken connections.
//
// A thread that fails an assertion about its election timeout has the word "timeout" too, and a thread that reads a
// torn file gets an early end of its input. So the message must name an error that only a connection has.
func (x *excuser) lostConnection(f *Finding) string {
	if _, isCertain := f.stop.lostConnection(); isCertain && x.breaksConnections(f.To) {
		return "a thread ended with its connection"
	}
	return ""
}

// possibleDisconnection covers the rest of the threads whose crash has the words of a lost connection.
//
// It does not cover a failed assertion or an error such as a nil dereference, whatever words they have.
func (*excuser) possibleDisconnection(f *Finding) string {
	if mayBe, _ := f.stop.lostConnection(); mayBe {
		return "a thread may have ended only because its connection broke"
	}
	return ""
}

func (s *stop) lostConnection() (mayBe, isCertain bool) {
	if s.line == nil || s.line.Number == 0 {
		return false, false
	}
	return crashes.LostConnection(s.line.lines())
}

// breaksConnections reports whether a fault had begun by some time, or a client had given up a request.
func (x *excuser) breaksConnections(by time.Duration) bool {
	return slices.ContainsFunc(x.run.History, func(e histories.Event) bool {
		return e.Time <= by && (e.Fault != nil || e.Process >= 0 && e.Type == histories.Info)
	})
}

// wrongSetup covers a crash at the start that reads like a mistake in the command or the environment of the node.
//
// A bug in the code that creates an empty log can crash with the same words, such as "index out of range", and on every
// node alike. So this is only a guess.
func (x *excuser) wrongSetup(f *Finding) string {
	line := f.stop.line
	switch {
	case line == nil:
		return ""
	case x.run.SetupFailed:
		return "every node exited in the same way before the cluster served"
	case line.Ended == "" || line.Number == 0:
		return ""
	case crashes.BlamesSetup(crashes.Report(line.Kind), line.lines()):
		return "an error about the process's arguments or environment"
	case crashes.IsRefusal(line.Text):
		return "the process refused to start"
	}
	return ""
}

// notReady covers an exit before the first operation, which the harness reports as a failure of the setup.
//
// A node that fails an assertion at its start exits then too, but the line in its log is a finding of its own.
func (*excuser) notReady(f *Finding) string {
	if f.stop.inSetup {
		return "the cluster was not ready yet"
	}
	return ""
}

// machine covers an exit for lack of memory or disk space, and SIGKILL, which the kernel sends if it lacks memory.
//
// A node that leaks memory or never compacts its log ends in the same way, so this is only a guess.
func (*excuser) machine(f *Finding) string {
	exit := f.stop.exit
	if exit == nil {
		return ""
	}
	isExhausted := crashes.NamesExhaustedHost(exit.Tail) && f.stop.cause().Is(crashes.InjectedError)
	if isExhausted || exit.Signal == "SIGKILL" {
		return "the machine may have killed it"
	}
	return ""
}
