package excuses

import (
	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/findings/known"
)

// ExcusingCase is something that happens on n1 from second 10 to second 20.
type ExcusingCase struct {
	Rule    string
	Events  []histories.Event
	Damage  []checkers.BrokenAssumption
	Crash   checkers.Stop
	Assumes checkers.Premise
	Demand  demands.Scope
	Setup   func(*checkers.Run) // may be nil
	// These have an x for each finding that the rule covers: before, during and after on n1, and then on n2.
	OfSafety, OfLiveness, OfCrash string
}

// delayedDisk returns a step of the kind stall or slow, under which a process gets no error.
func delayedDisk(kind, delay string) []histories.Event {
	events := checktest.StepOf("disk")
	for _, e := range events {
		e.Fault.Params = map[string]string{"kind": kind, "delay": delay}
		e.Fault.MayEnd = false
	}
	return events
}

// occurring returns the setup of a case for a known bug that occurs until a second, or with 0 until the end.
func occurring(kind string, to float64) func(*checkers.Run) {
	return func(r *checkers.Run) {
		r.Occurrences = []known.Occurrence{{Kind: kind, From: checktest.Second(10), To: checktest.Second(to)}}
	}
}

// doubting returns the setup of a case for a row of doubts.
func doubting(rule string) func(*checkers.Run) {
	return func(r *checkers.Run) {
		r.Doubts = []grounds.Doubt{{Rule: rule, Nodes: []string{"n1"}, From: checktest.Second(10), To: checktest.Second(20), Reason: "it may be"}}
	}
}

func ExcusingCases() []ExcusingCase {
	type events = []histories.Event
	says := func(line string) checkers.Stop { return checkers.Stop{Output: []string{line}, KnownText: line} }
	flipped := func(fault string) []checkers.BrokenAssumption {
		return []checkers.BrokenAssumption{{Node: "n1", At: checktest.Second(10), Faults: fault, Corrupts: true, Detectable: true}}
	}
	thread := func(message string) checkers.Stop {
		return checkers.Stop{Line: &checkers.LogLine{Number: 1, Text: "thread 'a' panicked at a.rs:1:1:", After: []string{message}}}
	}
	const always, fromThen, ownFromThen, ownDuring = "xxx xxx", "-xx -xx", "-xx ---", "-x- ---"
	killed := &histories.Exit{Signal: "SIGKILL"}
	oddPanic := checkers.Stop{Line: &checkers.LogLine{Number: 1, Text: "panic: no way", Ended: "exit status 2"}}
	cut := checktest.StepOf("partition")
	cut[0].Fault.Cut = []string{"n1>n2"}
	return []ExcusingCase{
		{Rule: "keyless-group", Demand: demands.SendsNoRequest, OfLiveness: always},
		{Rule: "keyless-group"},
		{Rule: "unasked-node", Demand: demands.MetByAnyNode},
		{Rule: "log-ignore", Crash: checkers.Stop{Ignored: true}, OfSafety: always, OfCrash: always},
		{Rule: "injected-error", Events: checktest.StepOf("disk"), Crash: says("panic: EIO"), OfCrash: ownFromThen},
		{Rule: "injected-error", Events: checktest.StepOf("disk"), Crash: says("panic: two leaders")},
		{Rule: "injected-error", Events: checktest.StepOf("pause"), Crash: says("panic: EIO")},
		{Rule: "unclear-stop", Events: checktest.StepOf("disk"), Crash: says("error 17"), OfCrash: ownDuring},
		{Rule: "removal", Events: checktest.StepOf("remove"), Crash: checkers.Stop{Exit: &histories.Exit{}}, OfCrash: ownDuring},
		{Rule: "join-error", Events: append(checktest.StepOf("remove"), checktest.StatusEvent(21, true)), Crash: says("stale members"), OfCrash: ownDuring},
		{Rule: "watchdog", Events: delayedDisk("stall", "20ms"), Crash: says("disk stall detected"), OfCrash: ownDuring},
		{Rule: "watchdog", Events: delayedDisk("slow", "1m"), Crash: says("disk stall detected"), OfCrash: ownDuring},
		{Rule: "watchdog", Events: delayedDisk("stall", "20ms"), Crash: says("panic: assertion failed: no disk stall")},
		{Rule: "watchdog", Events: delayedDisk("stall", "20ms"), Crash: says("panic: cannot write the log")},
		{Rule: "watchdog", Events: delayedDisk("stall", "20ms"), Crash: says("")},
		{Rule: "watchdog", Events: checktest.StepOf("partition"), Crash: says("disk stall detected")},
		{Rule: "unclear-stall", Events: delayedDisk("slow", "20ms"), Crash: says("disk stall detected"), OfCrash: ownDuring},
		{Rule: "lost-connection", Events: []histories.Event{checktest.StepEvent(1, "pause", histories.Inject)}, Crash: thread("BrokenPipe"), OfCrash: always},
		{Rule: "lost-connection", Events: cut, Crash: thread("assertion failed: timeout > 0")},
		{Rule: "possible-disconnection", Crash: thread("BrokenPipe"), OfCrash: always},
		{Rule: "possible-disconnection", Events: cut, Crash: thread("UnexpectedEof"), OfCrash: always},
		{Rule: "possible-handling", Crash: checkers.Stop{Line: &checkers.LogLine{Number: 1, Kind: "logged exception"}}, OfCrash: always},
		{Rule: "possible-handling", Crash: checkers.Stop{Line: &checkers.LogLine{Number: 1, Kind: "program error"}}},
		{Rule: "wrong-setup", Crash: checkers.Stop{Line: &checkers.LogLine{Number: 1, Text: "panic: bad -lisen", Ended: "exit status 2"}}, OfCrash: always},
		{Rule: "wrong-setup", Crash: oddPanic, Setup: func(r *checkers.Run) { r.SetupFailed = true }, OfCrash: always},
		{Rule: "wrong-setup", Crash: oddPanic},
		{Rule: "bypassed-cut", Events: cut, Setup: func(r *checkers.Run) { r.LinksUnused = true }, OfLiveness: "-x- -x-"},
		{Rule: "bypassed-cut", Events: cut},
		{Rule: "bypassed-cut", Events: checktest.StepOf("pause"), Setup: func(r *checkers.Run) { r.LinksUnused = true }},
		{Rule: grounds.MissingBeginning, Setup: doubting(grounds.MissingBeginning), OfSafety: ownDuring, OfLiveness: ownDuring, OfCrash: ownDuring},
		{Rule: grounds.InitialZero, Setup: doubting(grounds.InitialZero), OfSafety: ownDuring, OfLiveness: ownDuring, OfCrash: ownDuring},
		{Rule: grounds.UnstatedLease, Setup: doubting(grounds.UnstatedLease), OfSafety: ownDuring, OfLiveness: ownDuring, OfCrash: ownDuring},
		{Rule: grounds.UncertainMeaning, Setup: doubting(grounds.UncertainMeaning), OfSafety: ownDuring, OfLiveness: ownDuring, OfCrash: ownDuring},
		{Rule: "exact-trace", Setup: func(r *checkers.Run) { r.RefutedByTraces = []string{""} }, OfSafety: always},
		{Rule: "exact-trace", Setup: func(r *checkers.Run) { r.RefutedByTraces = []string{"another"} }},
		{Rule: grounds.DisturbedWitness, Setup: doubting(grounds.DisturbedWitness), OfSafety: ownDuring},
		{Rule: grounds.UncheckedIndexes, Setup: doubting(grounds.UncheckedIndexes), OfSafety: ownDuring},
		{Rule: grounds.UnknownVoters, Setup: doubting(grounds.UnknownVoters), OfSafety: ownDuring, OfLiveness: ownDuring},
		{Rule: grounds.UnknownQuorum, Setup: doubting(grounds.UnknownQuorum), OfLiveness: ownDuring},
		{Rule: grounds.UnrepeatedChange, Setup: doubting(grounds.UnrepeatedChange), OfSafety: ownDuring},
		{Rule: grounds.PossibleExpiry, Setup: doubting(grounds.PossibleExpiry), OfSafety: ownDuring},
		{Rule: grounds.FullApplication, Setup: doubting(grounds.FullApplication), OfLiveness: ownDuring},
		{Rule: grounds.UnprovenObservation, Setup: doubting(grounds.UnprovenObservation), OfSafety: ownDuring},
		{Rule: grounds.Mistake, Setup: doubting(grounds.Mistake), OfSafety: ownDuring, OfLiveness: ownDuring},
		{Rule: grounds.MistakenStart, Setup: doubting(grounds.MistakenStart), OfCrash: ownDuring},
		{Rule: checkers.RuleEndedLease, Events: checktest.StepOf("clock"), Assumes: checkers.SteadyClocks, OfSafety: "-x- -x-"},
		{Rule: "possible-lease-end", Events: checktest.StepOf("pause"), Assumes: checkers.NoFaultYet, OfSafety: fromThen},
		{Rule: checkers.RuleEndedLease, Events: checktest.StepOf("pause"), Assumes: checkers.SteadyClocks},
		{Rule: checkers.RuleEndedLease, Events: checktest.StepOf("clock")},
		{Rule: "not-ready", Crash: checkers.Stop{InSetup: true}, OfCrash: always},
		{Rule: "machine", Crash: checkers.Stop{Exit: killed}, OfCrash: always},
		{Rule: "lost-host", Events: events{checktest.ObservedEvent(10, histories.Event{F: histories.Lost})}, OfLiveness: fromThen, OfCrash: ownFromThen},
		{Rule: "known", Crash: says("an old bug"), OfSafety: always, OfLiveness: always, OfCrash: always},
		{Rule: "known", Setup: occurring(known.Any, 0), OfSafety: fromThen, OfLiveness: fromThen, OfCrash: fromThen},
		{Rule: "known", Setup: occurring(known.Outage, 20), OfLiveness: "-x- -x-"},
		{Rule: "known-end", Events: events{checktest.ObservedEvent(10, histories.Event{F: known.EndEvent, Since: checktest.Second(10)})}, OfLiveness: fromThen},
		{Rule: "known-outage", Events: events{checktest.ExitEvent(10, 1, "an old bug")}, OfLiveness: ownFromThen},
		{Rule: "stopped-node", Events: events{checktest.ObservedEvent(10, histories.Event{F: histories.Exited, Exit: killed})}, OfLiveness: ownFromThen},
		{Rule: "stopped-node", Events: events{checktest.ExitEvent(10, 1, "a new bug")}},
		{Rule: "stopped-node", Events: append(delayedDisk("slow", "20ms"), checktest.ExitEvent(12, 1, "disk stall detected")), OfLiveness: ownFromThen},
		{Rule: "stopped-node", Events: append(delayedDisk("stall", "20ms"), checktest.ExitEvent(12, 1, "disk stall detected"))},
		{Rule: "stopped-node", Events: append(checktest.StepOf("disk"), checktest.ExitEvent(23, 1, "exiting: input/output error")), Crash: says("panic: two leaders"), OfLiveness: "--x ---"},
		{Rule: "stopped-node", Events: append(checktest.StepOf("disk"), checktest.ExitEvent(23, 1, "a new bug")), Crash: says("panic: two leaders")},
		{Rule: "unhealed-fault", Events: events{checktest.StepOf("pause")[0], checktest.StepEvent(20, "pause", histories.Stuck)}, OfLiveness: fromThen},
		{Rule: "unhealed-fault", Events: events{checktest.StepOf("remove")[0], checktest.StalledEvent(20, "remove", "n1")}, OfLiveness: ownFromThen},
		{Rule: "overload", Events: events{checktest.ObservedEvent(20, histories.Event{F: histories.Probed, Key: histories.Overloaded, Since: checktest.Second(10)})}, OfLiveness: "-x- -x-"},
		{Rule: "detected-damage", Events: checktest.StepOf("file"), Damage: flipped("file flip"), OfLiveness: fromThen, OfCrash: ownFromThen},
		{Rule: "detected-damage", Events: checktest.StepOf("file"), Damage: flipped("file flip"), Crash: says("bad checksum"), OfLiveness: fromThen, OfCrash: fromThen},
		{Rule: "detected-damage", Events: checktest.Garbled(), Damage: flipped("packet garble"), OfLiveness: "-x- -x-", OfCrash: "-x- -x-"},
		{Rule: "damage", Events: checktest.StepOf("amnesia"), Damage: []checkers.BrokenAssumption{{Node: "n1", At: checktest.Second(10), Faults: "amnesia"}}, OfSafety: fromThen, OfLiveness: fromThen, OfCrash: fromThen},
	}
}
