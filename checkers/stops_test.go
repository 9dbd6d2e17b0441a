package checkers

import (
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

func TestTheOutputDecidesWhetherAFailingDiskExplainsAStop(t *testing.T) {
	const rust = "thread 'main' panicked at src/wal.rs:7:9:\n"
	for output, want := range map[string]Verdict{
		"": Valid,
		"ConnectionResetError: by peer\n---\nstopping": Valid,
		"INFO ready": Valid,
		"fsync: Input/output error\nclosing\nan error ended the server":         Valid,
		"fsync: I/O error\nAborted (core dumped)":                               Valid,
		"panic: short write\n\ngoroutine 1 [running]:\nmain.save(0x1)":          Valid,
		`{"level":"panic","error":"read-only file system"}` + "\npanic: oops":   Valid,
		rust + `called unwrap on Os { code: 5, message: "Input/output error" }`: Valid,
		rust + "called unwrap on PoisonError { .. }":                            Valid,
		"a: log.c:3: put: Assertion `fsync(fd) == 0' failed.":                   Valid,
		"terminate called after throwing 'E'\n  what():  the write failed":      Valid,
		"OSError: [Errno 5] x\nTraceback:\n    raise Stop\nStopError: bye":      Valid,
		"unexpected fault address 0x1\nfatal error: fault\n[signal SIGBUS: x]":  Valid,

		"panic: cannot find entry 12 in storage": Unknown,
		"fatal: the peer is unknown":             Unknown,
		"sync: input/output error\npanic: bye":   Unknown,

		"sync: input/output error\npanic: runtime error: invalid memory address or nil pointer dereference": Invalid,
		"panic: tocommit(9) is out of range [lastIndex(3)]":                                                 Invalid,
		"panic: a gap\n\ngoroutine 1 [running]:\nwal.write(0x1)\n\t/disk/error.go:3":                        Invalid,
		rust + "assertion failed: applied <= commit":                                                        Invalid,
		"OSError: [Errno 5] x\nAttributeError: None has no attribute 'close'":                               Invalid,
		"panic: assertion failed: commit index 12 is beyond the last entry 9 in storage":                    Invalid,
		"tocommit is out of range":                    Invalid,
		"no space left on device\nSegmentation fault": Invalid,
	} {
		run := excusedRun(t, output, slices.Insert(stepOf("disk"), 1, exitEvent(15, 2, strings.Split(output, "\n")...)))
		if results := JudgeAll(t.Context(), run, []Checker{new(Exits), new(Logs)}); results[0].Verdict != want || Overall(results) != want {
			t.Errorf("%q: exits is %s and logs is %s, want %s", output, results[0].Verdict, results[1].Verdict, want)
		}
	}
}

func TestNoFaultMakesAnAssertionAboutTheStateValid(t *testing.T) {
	for _, c := range []struct {
		fault, output string
		want          Verdict
	}{
		{"files", "panic: assertion failed: applied <= commit", Unknown},
		{"files", "panic: accept failed", Valid},
		{"files", "panic: nil map", Invalid},
		{"memory", "panic: tocommit(9) is out of range", Unknown},
		{"memory", "panic: nil map", Valid},
		{"failpoint", "panic: assertion failed: applied <= commit", Unknown},
		{"file", "panic: assertion failed: applied <= commit", Unknown},
		{"file", "panic: assertion failed: crc == checksum(record)", Valid},
		{"file", "panic: tocommit(9) is out of range", Valid},
	} {
		events := stepOf(c.fault)
		events[0].Fault.MayEnd = true
		run := runWith(nil, append(events, exitEvent(15, 2, c.output))...)
		if r := new(Exits).Check(t.Context(), run); r.Verdict != c.want {
			t.Errorf("%q under %s: %s", c.output, c.fault, r.Verdict)
		}
	}
}

func TestTheExcuseOfAPanicDoesNotCoverADataRaceRightAfterIt(t *testing.T) {
	for log, want := range map[string]Verdict{"panic: EIO\nstarting": Valid, "panic: EIO\nWARNING: DATA RACE": Invalid} {
		run := excusedRun(t, log, slices.Insert(stepOf("disk"), 1, exitEvent(15, 2, "panic: EIO")))
		if r := new(Logs).Check(t.Context(), run); r.Verdict != want {
			t.Errorf("%q: %s: %s", log, r.Verdict, r.Summary)
		}
	}
}

func TestEveryErrorThatCanBeInjectedMayBeReportedLate(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("nodes have the error texts of Linux")
	}
	for name, errno := range faultspec.Errnos {
		run := runWith(nil, append(stepOf("disk"), exitEvent(20.2, 1, errno.Error()))...)
		if r := new(Exits).Check(t.Context(), run); r.Verdict != Valid {
			t.Errorf("%s: %s", name, r.Summary)
		}
	}
}

func TestANodeMustStartAgainOnceItsDiskWorks(t *testing.T) {
	type events = []histories.Event
	const named, own = "panic: input/output error", "panic: cannot read the log"
	stalled := stalledEvent(22, "disk", "n1", "n2", "n3")
	for name, c := range map[string]struct {
		events          events
		exits, liveness Verdict
	}{
		"it stops, and does not start":   {events{exitEvent(11, 2, named), exitEvent(21, 2, own), stalled}, Invalid, Invalid},
		"it repeats the old error":       {events{exitEvent(11, 2, named), exitEvent(21, 2, named), stalled}, Invalid, Invalid},
		"it is killed, and cannot start": {events{exitEvent(21, 2, own), stalled}, Invalid, Invalid},
		"it stops late, and is starting": {events{exitEvent(21, 2, named), stalled}, Valid, Unknown},
		"the disk may still fail":        {events{stepEvent(21, "disk", histories.Stuck), exitEvent(22, 2, own)}, Valid, Unknown},
	} {
		l := timeline{}
		l.next = 1
		l.asks("n2", 23, 24, histories.OK, true)
		l.asks("n3", 23, 24, histories.OK, true)
		l.asks("n1", 23, 40, histories.Info, true)
		run := runWith(nil, slices.Concat(events{stepOf("disk")[0], stepEvent(20, "disk", histories.Heal)}, c.events, l.events)...)
		results := JudgeAll(t.Context(), run, []Checker{new(Exits), &Liveness{Bound: second(10)}})
		if results[0].Verdict != c.exits || results[1].Verdict != c.liveness {
			t.Errorf("%s: %+v", name, results)
		}
	}
}

func TestAmnesiaExplainsOnlySomeLinesOfALog(t *testing.T) {
	const forgets = "vote 2 a\n" + loglines.Restart + "\nvote 2 b"
	votes := &Votes{Line: regexp.MustCompile(`vote (?P<term>\d+) (?P<candidate>\w+)`), AfterSync: true}
	for _, c := range []struct {
		checker   Checker
		log, node string
		want      Verdict
	}{
		{votes, forgets, "n1", Unknown}, {votes, forgets, "n2", Invalid}, {votes, "vote 2 a\nvote 2 b", "n1", Invalid},
		{new(Logs), "panic: early", "n2", Invalid}, {new(Logs), "panic: late", "n2", Unknown},
		{new(Logs), "WARNING: DATA RACE", "n1", Invalid},
	} {
		run := excusedRun(t, c.log, []histories.Event{exitEvent(5, 2, "panic: early"), exitEvent(15, 2, "panic: late")})
		run.Breaches = []BrokenAssumption{{Node: c.node, At: second(10), Faults: "amnesia"}}
		if got := Overall(JudgeAll(t.Context(), run, []Checker{c.checker})); got != c.want {
			t.Errorf("%q on n1 with amnesia on %s: %s", c.log, c.node, got)
		}
	}
}

func TestAnAssertionMayReportAnInjectedError(t *testing.T) {
	const ofDisk = `{"err":{"Op":"write","Err":5}}`
	for failure, want := range map[AssertionFailure]Verdict{
		{"n1", ofDisk}: Valid, {"n2", ofDisk}: Invalid, {"n1", `{"err":{}}`}: Unknown, {"n1", `{"term":5}`}: Invalid,
	} {
		run := runWith(nil, stepOf("disk")...)
		findings := assertionFindings(run, []*Assertion{{Failures: []AssertionFailure{failure}}})
		if got := ApplyExcuses(run, Result{Verdict: Invalid}.WithFindings(findings...)); got.Verdict != want {
			t.Errorf("%v: %s", failure, got.Verdict)
		}
	}
}

func TestGarbledPacketsDoNotExplainALaterBugOfAnotherNode(t *testing.T) {
	for _, c := range []struct {
		output, served string
		want           Verdict
	}{
		{"panic: nil pointer", "n2", Invalid}, {"panic: nil pointer", "n3", Unknown}, {"panic: logs differ", "n2", Unknown},
	} {
		var l timeline
		l.asks(c.served, 23, 24, histories.OK, false)
		exit := exitEvent(30, 2, c.output)
		exit.Node = "n2"
		damage := []BrokenAssumption{{Node: "n1", At: second(10), Faults: "packet garble", Corrupts: true}}
		run := runWith(damage, append(append(garbled(), l.events...), exit)...)
		if got := new(Exits).Check(t.Context(), run).EffectiveVerdict(); got != c.want {
			t.Errorf("%s after %s served: %s", c.output, c.served, got)
		}
	}
}
