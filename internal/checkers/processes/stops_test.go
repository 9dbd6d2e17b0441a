package processes

import (
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/consensus"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

func TestTheOutputDecidesWhetherAFailingDiskExplainsAStop(t *testing.T) {
	const rust = "thread 'main' panicked at src/wal.rs:7:9:\n"
	for output, want := range map[string]checkers.Verdict{
		"": checkers.Valid,
		"ConnectionResetError: by peer\n---\nstopping": checkers.Valid,
		"INFO ready": checkers.Valid,
		"fsync: Input/output error\nclosing\nan error ended the server":         checkers.Valid,
		"fsync: I/O error\nAborted (core dumped)":                               checkers.Valid,
		"panic: short write\n\ngoroutine 1 [running]:\nmain.save(0x1)":          checkers.Valid,
		`{"level":"panic","error":"read-only file system"}` + "\npanic: oops":   checkers.Valid,
		rust + `called unwrap on Os { code: 5, message: "Input/output error" }`: checkers.Valid,
		rust + "called unwrap on PoisonError { .. }":                            checkers.Valid,
		"a: log.c:3: put: Assertion `fsync(fd) == 0' failed.":                   checkers.Valid,
		"terminate called after throwing 'E'\n  what():  the write failed":      checkers.Valid,
		"Error: no entry\n\nCaused by:\n    0: Input/output error (os error 5)": checkers.Valid,
		"unexpected fault address 0x1\nfatal error: fault\n[signal SIGBUS: x]":  checkers.Valid,

		"panic: cannot find entry 12 in storage": checkers.Unknown,
		"fatal: the peer is unknown":             checkers.Unknown,
		"sync: input/output error\npanic: bye":   checkers.Unknown,

		"sync: input/output error\npanic: runtime error: invalid memory address or nil pointer dereference": checkers.Invalid,
		"panic: tocommit(9) is out of range [lastIndex(3)]":                                                 checkers.Invalid,
		"panic: a gap\n\ngoroutine 1 [running]:\nwal.write(0x1)\n\t/disk/error.go:3":                        checkers.Invalid,
		rust + "assertion failed: applied <= commit":                                                        checkers.Invalid,
		"OSError: [Errno 5] x\nAttributeError: None has no attribute 'close'":                               checkers.Invalid,
		"panic: assertion failed: commit index 12 is beyond the last entry 9 in storage":                    checkers.Invalid,
		"tocommit is out of range":                                                                          checkers.Invalid,
		"no space left on device\nSegmentation fault":                                                       checkers.Invalid,
	} {
		run := checktest.ExcusedRun(t, output, slices.Insert(checktest.StepOf("disk"), 1, checktest.ExitEvent(15, 2, strings.Split(output, "\n")...)))
		if results := judging.JudgeAll(t.Context(), run, []checkers.Checker{new(Exits), new(Logs)}); results[0].Verdict != want || judging.Overall(results) != want {
			t.Errorf("%q: exits is %s and logs is %s, want %s", output, results[0].Verdict, results[1].Verdict, want)
		}
	}
}

func TestNoFaultMakesAnAssertionAboutTheStateValid(t *testing.T) {
	for _, c := range []struct {
		fault, output string
		want          checkers.Verdict
	}{
		{"files", "panic: assertion failed: applied <= commit", checkers.Unknown},
		{"files", "panic: accept failed", checkers.Valid},
		{"files", "panic: nil map", checkers.Invalid},
		{"memory", "panic: tocommit(9) is out of range", checkers.Unknown},
		{"memory", "panic: nil map", checkers.Valid},
		{"failpoint", "panic: assertion failed: applied <= commit", checkers.Unknown},
		{"file", "panic: assertion failed: applied <= commit", checkers.Unknown},
		{"file", "panic: assertion failed: crc == checksum(record)", checkers.Valid},
		{"file", "panic: tocommit(9) is out of range", checkers.Valid},
	} {
		events := checktest.StepOf(c.fault)
		events[0].Fault.MayEnd = true
		run := checktest.RunWith(nil, append(events, checktest.ExitEvent(15, 2, c.output))...)
		if r := new(Exits).Check(t.Context(), run); r.Verdict != c.want {
			t.Errorf("%q under %s: %s", c.output, c.fault, r.Verdict)
		}
	}
}

func TestTheExcuseOfAPanicDoesNotCoverADataRaceRightAfterIt(t *testing.T) {
	for log, want := range map[string]checkers.Verdict{"panic: EIO\nstarting": checkers.Valid, "panic: EIO\nWARNING: DATA RACE": checkers.Invalid} {
		run := checktest.ExcusedRun(t, log, slices.Insert(checktest.StepOf("disk"), 1, checktest.ExitEvent(15, 2, "panic: EIO")))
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
		run := checktest.RunWith(nil, append(checktest.StepOf("disk"), checktest.ExitEvent(20.2, 1, errno.Error()))...)
		if r := new(Exits).Check(t.Context(), run); r.Verdict != checkers.Valid {
			t.Errorf("%s: %s", name, r.Summary)
		}
	}
}

func TestANodeMustStartAgainOnceItsDiskWorks(t *testing.T) {
	type events = []histories.Event
	const named, own = "panic: input/output error", "panic: cannot read the log"
	stalled := checktest.StalledEvent(22, "disk", "n1", "n2", "n3")
	for name, c := range map[string]struct {
		events          events
		exits, liveness checkers.Verdict
	}{
		"it stops, and does not start":   {events{checktest.ExitEvent(11, 2, named), checktest.ExitEvent(21, 2, own), stalled}, checkers.Invalid, checkers.Invalid},
		"it repeats the old error":       {events{checktest.ExitEvent(11, 2, named), checktest.ExitEvent(21, 2, named), stalled}, checkers.Invalid, checkers.Invalid},
		"it is killed, and cannot start": {events{checktest.ExitEvent(21, 2, own), stalled}, checkers.Invalid, checkers.Invalid},
		"it stops late, and is starting": {events{checktest.ExitEvent(21, 2, named), stalled}, checkers.Valid, checkers.Unknown},
		"the disk may still fail":        {events{checktest.StepEvent(21, "disk", histories.Stuck), checktest.ExitEvent(22, 2, own)}, checkers.Valid, checkers.Unknown},
	} {
		l := checktest.Timeline{}
		l.Next = 1
		l.Asks("n2", 23, 24, histories.OK, true)
		l.Asks("n3", 23, 24, histories.OK, true)
		l.Asks("n1", 23, 40, histories.Info, true)
		run := checktest.RunWith(nil, slices.Concat(events{checktest.StepOf("disk")[0], checktest.StepEvent(20, "disk", histories.Heal)}, c.events, l.Events)...)
		results := judging.JudgeAll(t.Context(), run, []checkers.Checker{new(Exits), &service.Liveness{Bound: checktest.Second(10)}})
		if results[0].Verdict != c.exits || results[1].Verdict != c.liveness {
			t.Errorf("%s: %+v", name, results)
		}
	}
}

func TestAmnesiaExplainsOnlySomeLinesOfALog(t *testing.T) {
	const forgets = "vote 2 a\n" + loglines.Restart + "\nvote 2 b"
	votes := &consensus.Votes{Line: regexp.MustCompile(`vote (?P<term>\d+) (?P<candidate>\w+)`), AfterSync: true}
	for _, c := range []struct {
		checker   checkers.Checker
		log, node string
		want      checkers.Verdict
	}{
		{votes, forgets, "n1", checkers.Unknown}, {votes, forgets, "n2", checkers.Invalid}, {votes, "vote 2 a\nvote 2 b", "n1", checkers.Invalid},
		{new(Logs), "panic: early", "n2", checkers.Invalid}, {new(Logs), "panic: late", "n2", checkers.Unknown},
		{new(Logs), "WARNING: DATA RACE", "n1", checkers.Invalid},
	} {
		run := checktest.ExcusedRun(t, c.log, []histories.Event{checktest.ExitEvent(5, 2, "panic: early"), checktest.ExitEvent(15, 2, "panic: late")})
		run.Breaches = []checkers.BrokenAssumption{{Node: c.node, At: checktest.Second(10), Faults: "amnesia"}}
		if got := judging.Overall(judging.JudgeAll(t.Context(), run, []checkers.Checker{c.checker})); got != c.want {
			t.Errorf("%q on n1 with amnesia on %s: %s", c.log, c.node, got)
		}
	}
}

func TestAnAssertionMayReportAnInjectedError(t *testing.T) {
	const ofDisk = `{"err":{"Op":"write","Err":5}}`
	for failure, want := range map[AssertionFailure]checkers.Verdict{
		{"n1", ofDisk}: checkers.Valid, {"n2", ofDisk}: checkers.Invalid, {"n1", `{"err":{}}`}: checkers.Unknown, {"n1", `{"term":5}`}: checkers.Invalid,
	} {
		run := checktest.RunWith(nil, checktest.StepOf("disk")...)
		findings := assertionFindings(run, []*Assertion{{Failures: []AssertionFailure{failure}}})
		if got := excuses.ApplyExcuses(run, checkers.Result{Verdict: checkers.Invalid}.WithFindings(findings...)); got.Verdict != want {
			t.Errorf("%v: %s", failure, got.Verdict)
		}
	}
}

func TestGarbledPacketsDoNotExplainALaterBugOfAnotherNode(t *testing.T) {
	for _, c := range []struct {
		output, served string
		want           checkers.Verdict
	}{
		{"panic: nil pointer", "n2", checkers.Invalid}, {"panic: nil pointer", "n3", checkers.Unknown}, {"panic: logs differ", "n2", checkers.Unknown},
	} {
		var l checktest.Timeline
		l.Asks(c.served, 23, 24, histories.OK, false)
		exit := checktest.ExitEvent(30, 2, c.output)
		exit.Node = "n2"
		damage := []checkers.BrokenAssumption{{Node: "n1", At: checktest.Second(10), Faults: "packet garble", Corrupts: true}}
		run := checktest.RunWith(damage, append(append(checktest.Garbled(), l.Events...), exit)...)
		if got := new(Exits).Check(t.Context(), run).EffectiveVerdict(); got != c.want {
			t.Errorf("%s after %s served: %s", c.output, c.served, got)
		}
	}
}
