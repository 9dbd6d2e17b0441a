package checkers

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/findings/doubts"
	"github.com/capsize-raft/capsize/internal/findings/known"
)

var updateDocs = flag.Bool("update", false, "write the table of excuses to docs/verdicts.md")

func TestTheDocsHaveTheTableOfExcuses(t *testing.T) {
	const path, begin, end = "../docs/verdicts.md", "<!-- begin excuses -->\n", "<!-- end excuses -->"
	table := "| excuse | applies if | ground | counts as |\n|---|---|---|---|\n"
	for _, r := range excuseRules {
		what := r.what
		if remedy := r.excuse.Remedy(); remedy != "" {
			what += " To decide it, " + remedy + "."
		}
		table += fmt.Sprintf("| `%s` | %s | %s | `%s` |\n", r.excuse.Name(), what, r.excuse.Ground(), r.verdict())
	}
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, _, _ := strings.Cut(string(page), begin)
	_, after, _ := strings.Cut(string(page), end)
	want := before + begin + table + end + after
	if *updateDocs {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Error("docs/verdicts.md is outdated: go test ./checkers -run TableOfExcuses -update")
	}
}

// excusingCase is something that happens on n1 from second 10 to second 20.
type excusingCase struct {
	rule    string
	events  []histories.Event
	damage  []BrokenAssumption
	crash   stop
	assumes Premise
	demand  demands.Scope
	setup   func(*Run) // may be nil
	// These have an x for each finding that the rule covers: before, during and after on n1, and then on n2.
	ofSafety, ofLiveness, ofCrash string
}

func stepOf(name string) []histories.Event {
	return []histories.Event{stepEvent(10, name, histories.Inject), stepEvent(20, name, histories.Healed)}
}

func garbled() []histories.Event {
	events := stepOf("packet")
	events[0].Fault.Params = map[string]string{"kind": "garble"}
	return events
}

// delayedDisk returns a step of the kind stall or slow, under which a process gets no error.
func delayedDisk(kind, delay string) []histories.Event {
	events := stepOf("disk")
	for _, e := range events {
		e.Fault.Params = map[string]string{"kind": kind, "delay": delay}
		e.Fault.MayEnd = false
	}
	return events
}

func stalledEvent(seconds float64, name string, pending ...string) histories.Event {
	e := stepEvent(seconds, name, histories.Stuck)
	e.Fault.Stalled = true
	e.Fault.Pending = pending
	return e
}

// occurring returns the setup of a case for a known bug that occurs until a second, or with 0 until the end.
func occurring(kind string, to float64) func(*Run) {
	return func(r *Run) {
		r.Occurrences = []known.Occurrence{{Entry: known.Entry{Kind: kind}, From: second(10), To: second(to)}}
	}
}

// doubting returns the setup of a case for a row of doubts.
func doubting(rule string) func(*Run) {
	return func(r *Run) {
		r.Doubts = []doubts.Doubt{{Rule: rule, Nodes: []string{"n1"}, From: second(10), To: second(20), Reason: "it may be"}}
	}
}

func excusingCases() []excusingCase {
	type events = []histories.Event
	says := func(line string) stop { return stop{output: []string{line}, knownText: line} }
	flipped := func(fault string) []BrokenAssumption {
		return []BrokenAssumption{{Node: "n1", At: second(10), Faults: fault, Corrupts: true, Detectable: true}}
	}
	thread := func(message string) stop {
		return stop{line: &LogLine{Number: 1, Text: "thread 'a' panicked at a.rs:1:1:", After: []string{message}}}
	}
	const always, fromThen, ownFromThen, ownDuring = "xxx xxx", "-xx -xx", "-xx ---", "-x- ---"
	killed := &histories.Exit{Signal: "SIGKILL"}
	oddPanic := stop{line: &LogLine{Number: 1, Text: "panic: no way", Ended: "exit status 2"}}
	cut := stepOf("partition")
	cut[0].Fault.Cut = []string{"n1>n2"}
	return []excusingCase{
		{rule: ruleKeylessGroup, demand: demands.SendsNoRequest, ofLiveness: always},
		{rule: ruleKeylessGroup},
		{rule: ruleUnaskedNode, demand: demands.MetByAnyNode},
		{rule: "log-ignore", crash: stop{ignored: true}, ofSafety: always, ofCrash: always},
		{rule: "injected-error", events: stepOf("disk"), crash: says("panic: EIO"), ofCrash: ownDuring},
		{rule: "injected-error", events: stepOf("disk"), crash: says("panic: two leaders")},
		{rule: "injected-error", events: stepOf("pause"), crash: says("panic: EIO")},
		{rule: "unclear-stop", events: stepOf("disk"), crash: says("error 17"), ofCrash: ownDuring},
		{rule: "removal", events: stepOf("remove"), crash: stop{exit: &histories.Exit{}}, ofCrash: ownDuring},
		{rule: "join-error", events: append(stepOf("remove"), statusEvent(21, true)), crash: says("stale members"), ofCrash: ownDuring},
		{rule: "watchdog", events: delayedDisk("stall", "20ms"), crash: says("disk stall detected"), ofCrash: ownDuring},
		{rule: "watchdog", events: delayedDisk("slow", "1m"), crash: says("disk stall detected"), ofCrash: ownDuring},
		{rule: "watchdog", events: delayedDisk("stall", "20ms"), crash: says("panic: assertion failed: no disk stall")},
		{rule: "watchdog", events: delayedDisk("stall", "20ms"), crash: says("panic: cannot write the log")},
		{rule: "watchdog", events: delayedDisk("stall", "20ms"), crash: says("")},
		{rule: "watchdog", events: stepOf("partition"), crash: says("disk stall detected")},
		{rule: ruleUnclearStall, events: delayedDisk("slow", "20ms"), crash: says("disk stall detected"), ofCrash: ownDuring},
		{rule: "lost-connection", events: []histories.Event{stepEvent(1, "pause", histories.Inject)}, crash: thread("BrokenPipe"), ofCrash: always},
		{rule: "lost-connection", events: cut, crash: thread("assertion failed: timeout > 0")},
		{rule: "possible-disconnection", crash: thread("BrokenPipe"), ofCrash: always},
		{rule: "possible-disconnection", events: cut, crash: thread("UnexpectedEof"), ofCrash: always},
		{rule: "wrong-setup", crash: stop{line: &LogLine{Number: 1, Text: "panic: bad -lisen", Ended: "exit status 2"}}, ofCrash: always},
		{rule: "wrong-setup", crash: oddPanic, setup: func(r *Run) { r.SetupFailed = true }, ofCrash: always},
		{rule: "wrong-setup", crash: oddPanic},
		{rule: "bypassed-cut", events: cut, setup: func(r *Run) { r.LinksUnused = true }, ofLiveness: "-x- -x-"},
		{rule: "bypassed-cut", events: cut},
		{rule: "bypassed-cut", events: stepOf("pause"), setup: func(r *Run) { r.LinksUnused = true }},
		{rule: doubts.MissingBeginning, setup: doubting(doubts.MissingBeginning), ofSafety: ownDuring, ofLiveness: ownDuring, ofCrash: ownDuring},
		{rule: doubts.InitialZero, setup: doubting(doubts.InitialZero), ofSafety: ownDuring, ofLiveness: ownDuring, ofCrash: ownDuring},
		{rule: doubts.UnstatedLease, setup: doubting(doubts.UnstatedLease), ofSafety: ownDuring, ofLiveness: ownDuring, ofCrash: ownDuring},
		{rule: doubts.UncertainMeaning, setup: doubting(doubts.UncertainMeaning), ofSafety: ownDuring, ofLiveness: ownDuring, ofCrash: ownDuring},
		{rule: "exact-trace", setup: func(r *Run) { r.RefutedByTraces = []string{""} }, ofSafety: always},
		{rule: "exact-trace", setup: func(r *Run) { r.RefutedByTraces = []string{"another"} }},
		{rule: doubts.DisturbedWitness, setup: doubting(doubts.DisturbedWitness), ofSafety: ownDuring},
		{rule: doubts.UncheckedIndexes, setup: doubting(doubts.UncheckedIndexes), ofSafety: ownDuring},
		{rule: doubts.UnknownVoters, setup: doubting(doubts.UnknownVoters), ofSafety: ownDuring, ofLiveness: ownDuring},
		{rule: doubts.UnknownQuorum, setup: doubting(doubts.UnknownQuorum), ofLiveness: ownDuring},
		{rule: doubts.UnrepeatedChange, setup: doubting(doubts.UnrepeatedChange), ofSafety: ownDuring},
		{rule: doubts.PossibleExpiry, setup: doubting(doubts.PossibleExpiry), ofSafety: ownDuring},
		{rule: doubts.FullApplication, setup: doubting(doubts.FullApplication), ofLiveness: ownDuring},
		{rule: doubts.UnprovenObservation, setup: doubting(doubts.UnprovenObservation), ofSafety: ownDuring},
		{rule: doubts.Mistake, setup: doubting(doubts.Mistake), ofSafety: ownDuring, ofLiveness: ownDuring},
		{rule: doubts.MistakenStart, setup: doubting(doubts.MistakenStart), ofCrash: ownDuring},
		{rule: RuleEndedLease, events: stepOf("clock"), assumes: SteadyClocks, ofSafety: "-x- -x-"},
		{rule: "possible-lease-end", events: stepOf("pause"), assumes: NoFaultYet, ofSafety: fromThen},
		{rule: RuleEndedLease, events: stepOf("pause"), assumes: SteadyClocks},
		{rule: RuleEndedLease, events: stepOf("clock")},
		{rule: "not-ready", crash: stop{inSetup: true}, ofCrash: always},
		{rule: "machine", crash: stop{exit: killed}, ofCrash: always},
		{rule: "lost-host", events: events{observedEvent(10, histories.Event{F: histories.Lost})}, ofLiveness: fromThen, ofCrash: ownFromThen},
		{rule: "known", crash: says("an old bug"), ofSafety: always, ofLiveness: always, ofCrash: always},
		{rule: "known", setup: occurring(known.Any, 0), ofSafety: fromThen, ofLiveness: fromThen, ofCrash: fromThen},
		{rule: "known", setup: occurring(known.Outage, 20), ofLiveness: "-x- -x-"},
		{rule: "known-end", events: events{observedEvent(10, histories.Event{F: known.EndEvent, Since: second(10)})}, ofLiveness: fromThen},
		{rule: "known-outage", events: events{exitEvent(10, 1, "an old bug")}, ofLiveness: ownFromThen},
		{rule: "stopped-node", events: events{observedEvent(10, histories.Event{F: histories.Exited, Exit: killed})}, ofLiveness: ownFromThen},
		{rule: "stopped-node", events: events{exitEvent(10, 1, "a new bug")}},
		{rule: "unhealed-fault", events: events{stepOf("pause")[0], stepEvent(20, "pause", histories.Stuck)}, ofLiveness: fromThen},
		{rule: "unhealed-fault", events: events{stepOf("remove")[0], stalledEvent(20, "remove", "n1")}, ofLiveness: ownFromThen},
		{rule: "overload", events: events{observedEvent(20, histories.Event{F: histories.Probed, Key: histories.Overloaded, Since: second(10)})}, ofLiveness: "-x- -x-"},
		{rule: "detected-damage", events: stepOf("file"), damage: flipped("file flip"), ofLiveness: fromThen, ofCrash: ownFromThen},
		{rule: "detected-damage", events: stepOf("file"), damage: flipped("file flip"), crash: says("bad checksum"), ofLiveness: fromThen, ofCrash: fromThen},
		{rule: "detected-damage", events: garbled(), damage: flipped("packet garble"), ofLiveness: "-x- -x-", ofCrash: "-x- -x-"},
		{rule: "damage", events: stepOf("amnesia"), damage: []BrokenAssumption{{Node: "n1", At: second(10), Faults: "amnesia"}}, ofSafety: fromThen, ofLiveness: fromThen, ofCrash: fromThen},
	}
}

// runWith returns a run of three nodes with checksums, whose first operation is followed by these events.
func runWith(damage []BrokenAssumption, events ...histories.Event) *Run {
	history := append([]histories.Event{{F: "read", Node: "n3"}}, events...)
	slices.SortStableFunc(history, func(a, b histories.Event) int { return cmp.Compare(a.Time, b.Time) })
	return &Run{
		Nodes: []string{"n1", "n2", "n3"}, History: history, Breaches: damage, Checksums: true, Faults: effects,
		JoinErrors: regexp.MustCompile("stale members"),
		Known:      func(_, text string) bool { return strings.Contains(text, "an old bug") },
	}
}

func TestEveryClassOfFindingAgainstEveryExcuse(t *testing.T) {
	cases := excusingCases()
	for _, rule := range excuseRules {
		if !slices.ContainsFunc(cases, func(c excusingCase) bool { return c.rule == rule.excuse.Name() }) {
			t.Errorf("the excuse %s has no case", rule.excuse.Name())
		}
	}
	for i, c := range cases {
		run := runWith(c.damage, c.events...)
		if c.setup != nil {
			c.setup(run)
		}
		for class, want := range map[Class]string{ClassSafety: c.ofSafety, ClassLiveness: c.ofLiveness, ClassCrash: c.ofCrash} {
			got := lists.Join([]string{"n1", "n2"}, " ", func(node string) string {
				return lists.Join([]float64{5, 15, 25}, "", func(at float64) string {
					f := Finding{Class: class, Nodes: []string{node}, From: second(at), To: second(at), Kind: "any", stop: &c.crash, Assumes: c.assumes, demand: c.demand}
					result := ApplyExcuses(run, Result{Verdict: Invalid}.WithFindings(f))
					switch f = result.Findings()[0]; {
					case result.EffectiveVerdict() != f.verdict():
						return string(result.EffectiveVerdict())
					case f.Excuse == nil:
						return "-"
					}
					return strings.Replace(f.Excuse.Rule, c.rule, "x", 1)
				})
			})
			if want = cmp.Or(want, "--- ---"); got != want {
				t.Errorf("case %d, %s, for %s: %s, want %s", i, c.rule, class, got, want)
			}
		}
	}
}

func failedProbe(seconds float64, key string) histories.Event {
	return observedEvent(seconds, histories.Event{F: histories.Probed, Key: key, Since: second(seconds - 0.1), Error: "no"})
}

func TestADemandThatCouldNotBeMadeInFullShowsNoViolation(t *testing.T) {
	type events = []histories.Event
	lost := observedEvent(10, histories.Event{F: histories.Lost})
	leaderless := failedProbe(15, histories.GroupLed)
	for name, c := range map[string]struct {
		events events
		want   Verdict
		rule   string // It excuses the first finding.
	}{
		"a group without a key":       {events{leaderless}, Unknown, ruleKeylessGroup},
		"a lost write beside it":      {events{leaderless, failedProbe(16, histories.WriteKept)}, Invalid, ruleKeylessGroup},
		"a change after a loss":       {events{lost, failedProbe(15, histories.MembersChanged)}, Unknown, ruleUnaskedNode},
		"a change before a loss":      {events{lost, failedProbe(5, histories.MembersChanged)}, Invalid, ""},
		"another demand after a loss": {events{lost, failedProbe(15, histories.ReplicasKept)}, Invalid, ""},
	} {
		run := runWith(nil, c.events...)
		result := Probes(run.History)[0].Check(t.Context(), run)
		rule := cmp.Or(result.Findings()[0].Excuse, &Excuse{}).Rule
		if result.Verdict != c.want || rule != c.rule || result.HasUndecidedFinding() {
			t.Errorf("%s: %s with the excuse %q: %s", name, result.Verdict, rule, result.Summary)
		}
		if c.want == Invalid && strings.Contains(result.Title+result.Summary, "leader") {
			t.Errorf("%s: the result is about the excused finding: %s", name, result.Summary)
		}
	}
}

func TestARemovalThatStallsLaterExcusesNoQuorumThatWasChosenBesideIt(t *testing.T) {
	for _, c := range []struct {
		key    string
		healAt float64
		want   Verdict
	}{
		{histories.WriteNeeding, 16, Invalid},
		{histories.MembersLed, 16, Invalid},
		{histories.WriteNeeding, 12, Unknown},
		{histories.WriteStopped, 16, Unknown},
	} {
		run := runWith(nil, stepOf("remove")[0], stepEvent(c.healAt, "remove", histories.Heal), failedProbe(15, c.key),
			stalledEvent(20, "remove", "n1"))
		if got := JudgeAll(t.Context(), run, Probes(run.History))[0].EffectiveVerdict(); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// addCase adds the events of a case to a run, on another node and at a later time.
func addCase(run *Run, c excusingCase, node string, delay float64) *Run {
	for i := range c.events {
		e := &c.events[i]
		e.Time += second(delay)
		if e.Since > 0 {
			e.Since += second(delay)
		}
		if e.Node = node; e.Fault != nil {
			e.Fault.ID = len(run.History)
			e.Fault.Nodes = []string{node}
		}
	}
	for i := range c.damage {
		c.damage[i].At += second(delay)
		c.damage[i].Node = node
	}
	return runWith(slices.Concat(run.Breaches, c.damage), slices.Concat(run.History[1:], c.events)...)
}

func TestALaterFaultOrAHarmlessHabitExcusesNothing(t *testing.T) {
	judge := func(run *Run) Verdict {
		all := slices.Concat(Probes(run.History), EmergencyProbes(run.History), []Checker{new(Exits)})
		return Overall(JudgeAll(t.Context(), run, all))
	}
	outputs := []string{"panic: EIO", "panic: cannot write", "panic: nil map", "panic: two leaders", "error 17", "stale members"}
	ofSafety := lists.Filter(demands.All(), func(d demands.Demand) bool { return d.Class == demands.Safety })
	keys := lists.Map(ofSafety, func(d demands.Demand) string { return d.Key })
	keys = append(keys, histories.WriteHealed, histories.LearnerCatchUp, histories.RestoreServes)
	seen := make(map[Verdict]int)
	for seed := range uint64(1000) {
		random := rand.New(rand.NewPCG(seed, 0))
		withFault := func(run *Run, delay float64) *Run {
			cases := excusingCases()
			return addCase(run, cases[random.IntN(len(cases))], run.Nodes[random.IntN(2)], delay)
		}
		at := 5 + 20*random.Float64()
		event := exitEvent(at, 2, outputs[random.IntN(len(outputs))])
		if random.IntN(3) == 0 {
			event = failedProbe(at, keys[random.IntN(len(keys))])
		}
		run := withFault(runWith(nil, event), 0)
		verdict := judge(run)
		seen[verdict]++
		if got := judge(withFault(run, max(at, 10)-9.999+random.Float64())); verdict == Invalid && got != Invalid {
			t.Errorf("seed %d: a later fault makes the run %s", seed, got)
		}
		if event.Exit != nil { // the node is talkative
			event.Exit.Tail = slices.Concat([]string{"a write to n2 failed, retrying"}, event.Exit.Tail, []string{"INFO bye"})
		}
		slow := runWith(run.Breaches, append(run.History[1:], statusEvent(0, false), statusEvent(4*random.Float64(), true))...)
		if got := judge(slow); got != verdict {
			t.Errorf("seed %d: a slow start and harmless output turn %s into %s", seed, verdict, got)
		}
	}
	if len(seen) < 3 {
		t.Errorf("the runs lack a verdict: %v", seen)
	}
}

func TestNeitherLoadNorAFlippedBitExcusesAWrongAnswer(t *testing.T) {
	flip := []BrokenAssumption{{Node: "n1", Faults: "file flip", Corrupts: true, Detectable: true}}
	load := observedEvent(5, histories.Event{F: histories.Probed, Key: histories.Overloaded})
	for key, want := range map[string]Verdict{histories.WriteKept: Invalid, histories.LimitKept: Invalid, histories.LimitServes: Unknown} {
		run := runWith(flip, load, failedProbe(4, histories.WriteHealed), failedProbe(5, key))
		results := JudgeAll(t.Context(), run, Probes(run.History))
		last := results[len(results)-1]
		if last.EffectiveVerdict() != want || last.Timed != (want == Unknown) || !results[0].HasUndecidedFinding() {
			t.Errorf("%s: %+v", key, last)
		}
	}
	own := found{Result{Verdict: Invalid, Evidence: &Table{}}}
	if got := Overall(JudgeAll(t.Context(), runWith(flip), []Checker{own})); got != Invalid {
		t.Errorf("a checker without typed findings: %s", got)
	}
}
