package excuses

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/windows"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// This file has the rows of the table of excuses that read the last output of a process.

// failsCalls reports whether a fault with MayEnd makes calls to the disk fail, and damages no data.
func failsCalls(f *histories.Fault, effect histories.FaultEffect) bool {
	return effect.DisturbsDisk && f.Params["kind"] != "flip"
}

// allowsStop reports whether a correct process may stop in this way while a fault with MayEnd is active.
//
// Runtimes have too many ways to report exhausted resources to list them, and without memory or with damaged files they
// may crash anywhere. But no fault allows an assertion about the state to fail, unless that is how the node refuses
// damaged data.
func allowsStop(f *histories.Fault, effect histories.FaultEffect, s *checkers.Stop) bool {
	cause := s.Cause()
	damagesData := f.Beyond != "" || !effect.SparesData
	switch {
	case failsCalls(f, effect):
		return cause.Is(crashes.InjectedError, crashes.FailedStorage, crashes.Stall, crashes.NoMessage)
	case cause.Kind == crashes.FailedAssertion:
		return damagesData && crashes.NamesDamage(s.Output)
	case cause.Kind == crashes.WrongState:
		return damagesData
	case cause.Kind == crashes.ProgramError:
		return !effect.LimitsCalls
	}
	return true
}

// refutesStop reports whether the output shows a bug that a fault with MayEnd does not explain.
func refutesStop(f *histories.Fault, effect histories.FaultEffect, s *checkers.Stop) bool {
	if failsCalls(f, effect) {
		return s.Cause().Is(crashes.OtherCrash, crashes.WrongState, crashes.FailedAssertion, crashes.ProgramError)
	}
	return effect.LimitsCalls && s.Cause().Is(crashes.ProgramError)
}

// stoppingSteps returns the steps under which the process of a finding may stop at some time.
func (x *Excuser) stoppingSteps(f *checkers.Finding) []windows.Step {
	return lists.Filter(x.steps, func(w windows.Step) bool {
		return w.Fault.MayEnd && f.IsOn(w.Node) && w.MayReport.Overlaps(windows.Of(f))
	})
}

// injectedError covers a process that stops on purpose because a fault makes its calls fail.
//
// A node that ignores a failed write, and then fails the assertion that its commit index lies within its storage, also
// stops during the fault and mentions its storage. That is the bug for which the fault exists, so the output must
// report the failure itself, and claim nothing about the state of the node.
func (x *Excuser) injectedError(f *checkers.Finding) string {
	for _, w := range x.stoppingSteps(f) {
		isWithin := !f.Stop.Untimed && w.MayStop.Overlaps(windows.Of(f))
		effect := windows.EffectOnStops(x.Run, w.Fault)
		if isWithin && allowsStop(w.Fault, effect, f.Stop) || f.Stop.Cause().Is(crashes.InjectedError) {
			return "under " + windows.StepName(w.Fault)
		}
	}
	step := x.lingeringStep(f)
	if step == nil {
		return ""
	}
	_, isCrash := crashes.Reason(f.Stop.Output)
	if isCrash || faultspec.NamesInjectedError(crashes.LastLine(f.Stop.Output)) {
		return "with the error of " + windows.StepName(step.Fault)
	}
	return ""
}

// lingeringStep returns the step whose injected error is the last trouble that a stopping process has logged, or nil.
// That process must have run during the step, but it may have taken any time to shut down.
func (x *Excuser) lingeringStep(f *checkers.Finding) *windows.Step {
	if f.Stop.Untimed || !f.Stop.Cause().Is(crashes.InjectedError) {
		return nil
	}
	if reason, _ := crashes.Reason(f.Stop.Output); !faultspec.NamesInjectedError(reason) {
		return nil
	}
	for _, w := range slices.Backward(x.steps) {
		if f.IsOn(w.Node) && w.MayLinger.Overlaps(windows.Of(f)) {
			return &w
		}
	}
	return nil
}

// shortestStall is the shortest delay of a slow disk for which a watchdog may end a process.
const shortestStall = 500 * time.Millisecond

// stallsDisk reports whether a fault blocks operations of the disk for long enough to alarm a watchdog.
func (x *Excuser) stallsDisk(f *histories.Fault) bool {
	if !windows.EffectOnStops(x.Run, f).DisturbsDisk {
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
func (x *Excuser) watchdog(f *checkers.Finding) string {
	for _, w := range x.steps {
		isWithin := f.IsOn(w.Node) && !f.Stop.Untimed && w.Overlaps(windows.Of(f))
		if isWithin && x.stallsDisk(w.Fault) && f.Stop.Cause().Is(crashes.Stall) {
			return "by its watchdog under " + windows.StepName(w.Fault)
		}
	}
	return ""
}

// unclearStall covers the exit of a watchdog if the disk was only slow, or had just been healed.
//
// A watchdog that fires without any fault of the disk is not covered.
func (x *Excuser) unclearStall(f *checkers.Finding) string {
	for _, w := range x.steps {
		isSlowed := x.Run.Faults.Of(w.Fault.Name).SlowsStorage && f.IsOn(w.Node) && w.Delayed().Overlaps(windows.Of(f))
		if isSlowed && f.Stop.Cause().Kind == crashes.Stall {
			return "its watchdog may have noticed " + windows.StepName(w.Fault)
		}
	}
	return ""
}

// unclearStop covers a stop during a fault whose output fits both a deliberate stop and a bug.
//
// A nil dereference right after the logged error is no such case, because no program stops in that way on purpose.
func (x *Excuser) unclearStop(f *checkers.Finding) string {
	for _, w := range x.stoppingSteps(f) {
		effect := windows.EffectOnStops(x.Run, w.Fault)
		switch {
		case !w.MayStop.Overlaps(windows.Of(f)), refutesStop(w.Fault, effect, f.Stop):
		case allowsStop(w.Fault, effect, f.Stop): // Healing may have killed the process while it crashed.
			return "it has no time, and a process may exit under " + windows.StepName(w.Fault)
		default:
			return "its last words do not show that it stopped at the error of " + windows.StepName(w.Fault) +
				", which may still be the cause"
		}
	}
	if step := x.lingeringStep(f); step != nil {
		return "it may have shut down slowly after the error of " + windows.StepName(step.Fault)
	}
	if f.Stop.Untimed && x.Run.HistoryCut {
		return "it may belong to a fault in the missing end of the history"
	}
	if line := f.Stop.Line; line != nil && x.joiningStep(f) != nil {
		if _, isDamaged := x.Run.Damaged[x.Run.Logs[line.Node]]; isDamaged {
			return "the node was joining the cluster, and its damaged log may lack the line with an allowed error"
		}
	}
	return ""
}

// removal covers a node that ends in order because it was removed from the cluster.
//
// A node that panics when it applies its own removal exits at the same moment, but not with the status 0.
func (x *Excuser) removal(f *checkers.Finding) string {
	if exit := f.Stop.Exit; exit == nil || exit.Code != 0 || exit.Signal != "" {
		return ""
	}
	for _, w := range x.steps {
		removed := w.Window
		if w.GivenUp {
			removed.To = windows.StillOpen
		}
		if f.IsOn(w.Node) && x.Run.Faults.Of(w.Fault.Name).Rejoins && removed.Overlaps(windows.Of(f)) {
			return "after its removal by " + windows.StepName(w.Fault)
		}
	}
	return ""
}

// joinError covers a node that exits with an error which the user allows while it joins the cluster again.
//
// A member that exits with the same error after it has answered is not covered, nor is any other error of a joining
// node.
func (x *Excuser) joinError(f *checkers.Finding) string {
	isAllowed := x.Run.JoinErrors != nil && slices.ContainsFunc(f.Stop.Output, x.Run.JoinErrors.MatchString)
	if step := x.joiningStep(f); step != nil && isAllowed {
		return "while it joined the cluster after " + windows.StepName(step)
	}
	return ""
}

// joiningStep returns the step after which the node of a finding was joining the cluster, or nil.
func (x *Excuser) joiningStep(f *checkers.Finding) *histories.Fault {
	for _, w := range x.joins {
		if f.IsOn(w.Node) && w.Overlaps(windows.Of(f)) {
			return w.Fault
		}
	}
	return nil
}

// ignoredLine covers a line of a log that the user allows.
//
// A pattern that is too wide can match a real panic, but the exit of that process is a finding of its own.
func (*Excuser) ignoredLine(f *checkers.Finding) string {
	if f.Stop != nil && f.Stop.Ignored {
		return "--log-ignore allows the line"
	}
	return ""
}

// endedWithConnection covers a thread that has died of the error of its connection, after the run has broken
// connections.
//
// A thread that fails an assertion about its election timeout has the word "timeout" too, and a thread that reads a
// torn file gets an early end of its input. So the message must name an error that only a connection has.
func (x *Excuser) lostConnection(f *checkers.Finding) string {
	if _, isCertain := endedWithConnection(f.Stop); isCertain && x.breaksConnections(f.To) {
		return "a thread ended with its connection"
	}
	return ""
}

// possibleDisconnection covers the rest of the threads whose crash has the words of a lost connection.
//
// It does not cover a failed assertion or an error such as a nil dereference, whatever words they have.
func (*Excuser) possibleDisconnection(f *checkers.Finding) string {
	if mayBe, _ := endedWithConnection(f.Stop); mayBe {
		return "a thread may have ended only because its connection broke"
	}
	return ""
}

// possibleHandling covers an exception that correct programs catch and log too.
//
// A handler that lacks a key in a table of its own logs the same lines, so this is only a guess. It does not cover an
// exception that has ended a thread.
func (*Excuser) possibleHandling(f *checkers.Finding) string {
	if line := f.Stop.Line; line != nil && line.Kind == string(crashes.LoggedException) {
		return "the program may have expected that exception"
	}
	return ""
}

func endedWithConnection(s *checkers.Stop) (mayBe, isCertain bool) {
	if s.Line == nil || s.Line.Number == 0 {
		return false, false
	}
	first := slices.Index(s.Output, s.Line.Text)
	if first < 0 {
		return crashes.LostConnection(checkers.Lines(s.Line))
	}
	return crashes.LostConnection(s.Output[first:])
}

// breaksConnections reports whether a fault had begun by some time, or a client had given up a request.
func (x *Excuser) breaksConnections(by time.Duration) bool {
	return slices.ContainsFunc(x.Run.History, func(e histories.Event) bool {
		return e.Time <= by && (e.Fault != nil || e.Process >= 0 && e.Type == histories.Info)
	})
}

// wrongSetup covers a crash at the start that reads like a mistake in the command or the environment of the node.
//
// A bug in the code that creates an empty log can crash with the same words, such as "index out of range", and on every
// node alike. So this is only a guess.
func (x *Excuser) wrongSetup(f *checkers.Finding) string {
	line := f.Stop.Line
	switch {
	case line == nil:
		return ""
	case x.Run.SetupFailed:
		return "every node exited in the same way before the cluster served"
	case line.Ended == "" || line.Number == 0:
		return ""
	case crashes.BlamesSetup(crashes.Report(line.Kind), checkers.Lines(line)):
		return "an error about the process's arguments or environment"
	case crashes.IsRefusal(line.Text):
		return "the process refused to start"
	}
	return ""
}

// notReady covers an exit before the first operation, which the harness reports as a failure of the setup.
//
// A node that fails an assertion at its start exits then too, but the line in its log is a finding of its own.
func (*Excuser) notReady(f *checkers.Finding) string {
	if f.Stop.InSetup {
		return "the cluster was not ready yet"
	}
	return ""
}

// machine covers an exit for lack of memory or disk space, and SIGKILL, which the kernel sends if it lacks memory.
//
// A node that leaks memory or never compacts its log ends in the same way, so this is only a guess.
func (*Excuser) machine(f *checkers.Finding) string {
	exit := f.Stop.Exit
	if exit == nil {
		return ""
	}
	isExhausted := crashes.NamesExhaustedHost(exit.Tail) && f.Stop.Cause().Is(crashes.InjectedError)
	if isExhausted || exit.Signal == "SIGKILL" {
		return "the machine may have killed it"
	}
	return ""
}
