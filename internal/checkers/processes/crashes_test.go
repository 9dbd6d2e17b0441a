package processes

import (
	"context"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// What runtimes print when a program is broken, beside a line that a correct program may print.
func TestCrashesAreToldFromWhatAProgramSurvives(t *testing.T) {
	for kind, lines := range map[string][][2]string{
		"failed assertion": {
			{"=== ASSERTION FAILED ===", "=== 0 ASSERTIONS FAILED ==="},
			{"2026-12-18 22:10:01 ASSERTION FAILED: log.last >= commit", "checked 12 rules, no assertion failed"},
			{"node: raft.c:311: append: Assertion `prev < last' failed.", "raft: the assertion `leader' is renewed, and 2 calls failed."},
			{"Assertion failed: (n > 0), function append, file raft.c, line 311.", "INFO client 7: Assertion failed: a request without a key"},
			{"Failed assertion: last == 4", `{"level":"warn","msg":"failed assertion in a request of a client"}`},
			{"F1218 22:10:01.123456 4711 raft.cc:30] Check failed: last < commit (3 vs. 2)", "W1218 22:10:01.123456 4711 raft.cc:30] Check failed: again in 1 s"},
			{"Exception in thread \"raft\" java.lang.AssertionError: the term went back", "peer said: java.lang.AssertionError"},
			{"ERROR:log.c:9:append: assertion failed: (n > 0)", "(node:7): GLib-CRITICAL **: append: assertion 'n > 0' failed"},
		},
		"uncaught exception": {
			{"Exception in thread \"main\" java.lang.IllegalStateException: the commit index went back", "Exception in thread \"conn-7\" java.net.SocketException: Connection reset"},
		},
		"panic": {
			{"panic: runtime error: index out of range [3] with length 3", "no panic: recovered peer n2"},
			{"panic: tocommit(9) is out of range", "2026/12/18 22:10:01 http: panic serving 127.0.0.1:4711: client is gone"},
			{"thread 'main' panicked at src/main.rs:3:5:\nindex out of bounds", "the thread 'main' panicked at no time"},
			{"thread 'raft' (4711) panicked at src/log.rs:30:9:\nlast < commit", "thread 'conn-7' has ended"},
			{"thread 4711 panic: reached unreachable code", "thread 4711 panics are rare"},
			{`time="2026-12-18T22:10:01Z" level=panic msg="hole in the log"`, "start with --log-level=panic msg=yes"},
			{`{"level":"panic","msg":"tocommit(9) is out of range"}`, `{"level":"info","msg":"panic mode is off"}`},
		},
		"fatal error": {
			{"fatal error: concurrent map writes", "error: not fatal error: again in 1 s"},
			{"terminate called after throwing an instance of 'std::out_of_range'", "the peer said: terminate called after throwing"},
			{"libc++abi: terminating due to uncaught exception of type std::logic_error: hole", "linked with libc++abi: terminating is slow"},
			{"Fatal Python error: Segmentation fault", "not a Fatal Python error: none"},
			{"# A fatal error has been detected by the Java Runtime Environment:", "java.io.IOException: Connection reset by peer"},
			{"Terminating due to java.lang.OutOfMemoryError: Java heap space", "WARN request too large: java.lang.OutOfMemoryError"},
			{"Unhandled exception. System.NullReferenceException: Object reference not set", "System.IO.IOException: unhandled by the caller"},
			{`{"Kernel pid terminated",application_controller,"{application_terminated,raft,shutdown}"}`, "** Reason for termination == {shutdown,connection_closed}"},
			{"init terminating in do_boot ({{badmatch,2},[{raft,start,1}]})", "init: terminating the old leader's lease"},
			{"Crash dump is being written to: erl_crash.dump...done", "2026-12-18 =CRASH REPORT==== process <0.71.0> of a connection"},
		},
		"memory error": {
			{"==4711==ERROR: AddressSanitizer: heap-use-after-free on address 0x602000000010", "==4711==ERROR: LeakSanitizer: detected memory leaks"},
			{"==4711==WARNING: MemorySanitizer: use-of-uninitialized-value", "built with MemorySanitizer"},
			{"raft.c:31:17: runtime error: signed integer overflow: 2147483647 + 1", "listen on 10.0.0.1:31:17 without a runtime error"},
			{"double free or corruption (fasttop)", "no double free or corruption"},
			{"free(): invalid pointer", "the disk is free() of faults"},
			{"malloc(): corrupted top size", "uses malloc() of glibc"},
			{"*** stack smashing detected ***: terminated", "*** stack of n1 ***"},
		},
		"data race": {
			{"WARNING: DATA RACE", "WARNING: no DATA RACE"},
			{"WARNING: ThreadSanitizer: data race (pid=4711)", "WARNING: ThreadSanitizer: finished"},
		},
		"fatal signal": {
			{"Segmentation fault (core dumped)", "Segmentation of the log: fault tolerance is on"},
			{"start.sh: line 7:  4711 Aborted                 (core dumped) ./node", "Aborted"},
			{"start.sh: line 7:  4711 Segmentation fault      ./node", "start.sh: line 7:  4711 Killed                  ./node"},
			{"[signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=0x0]", "signal SIGSEGV is not handled"},
		},
	} {
		for _, line := range lines {
			broken := new(Logs).Check(context.Background(), checktest.Logged(t, line[0]))
			if broken.Verdict != checkers.Invalid || checkers.Find[*checkers.LogsEvidence](broken).Found[0].Kind != kind {
				t.Errorf("%q: %s: %+v", line[0], broken.Verdict, checkers.Find[*checkers.LogsEvidence](broken).Found)
			}
			if correct := new(Logs).Check(context.Background(), checktest.Logged(t, line[1])); correct.Verdict != checkers.Valid {
				t.Errorf("%q: %s: %s", line[1], correct.Verdict, correct.Summary)
			}
		}
	}
}

func TestStackTracesThatAProgramSurvivesAreNoCrash(t *testing.T) {
	for _, trace := range []string{
		"Exception in thread \"conn-7\" java.net.SocketException: Connection reset\n\tat java.base/java.net.Socket.read(Socket.java:966)",
		"Traceback (most recent call last):\n  File \"node.py\", line 30, in handle\nConnectionResetError: [Errno 104] Connection reset by peer",
		"http: panic serving 10.0.0.1:80: boom\ngoroutine 34 [running]:\nnet/http.(*conn).serve.func1()",
		"** Reason for termination ==\n** {{badmatch,{error,closed}},[{conn,recv,1}]}",
	} {
		if r := new(Logs).Check(context.Background(), checktest.Logged(t, trace)); r.Verdict != checkers.Valid {
			t.Errorf("%q: %s: %s", trace, r.Verdict, r.Summary)
		}
	}
}

// A process that ends before the cluster serves is evidence if its last words are those of a broken program, and not if
// they name what it was given.
func TestAnAbortAtTheStartIsJudgedByItsLastWords(t *testing.T) {
	for _, c := range []struct {
		exit histories.Exit
		log  string
		want checkers.Verdict
		says string
	}{
		{histories.Exit{Code: 3}, "=== ASSERTION FAILED ===\nraft.c:9: last >= first", checkers.Invalid, "(exit status 3): === ASSERTION FAILED === raft.c:9: last >= first"},
		{histories.Exit{Code: 2}, "panic: tocommit(9) is out of range\n\ngoroutine 1 [running]:", checkers.Invalid, "(exit status 2): panic: tocommit(9) is out of range"},
		{histories.Exit{Code: 1}, "Traceback (most recent call last):\n  File \"node.py\", line 3, in <module>\nAssertionError: a vote without a term", checkers.Invalid, "(exit status 1): AssertionError: a vote without a term"},
		{histories.Exit{Signal: "SIGSEGV"}, "starting", checkers.Invalid, "(killed by SIGSEGV): starting"},
		{histories.Exit{Signal: "SIGABRT"}, "", checkers.Invalid, "(killed by SIGABRT), without output"},
		{histories.Exit{Code: 2}, "panic: open node.conf: no such file or directory\n\ngoroutine 1 [running]:", checkers.Unknown, "arguments or environment"},
		{histories.Exit{Code: 1}, "Traceback (most recent call last):\n  File \"node.py\", line 3, in <module>\nFileNotFoundError: [Errno 2] No such file or directory: 'node.conf'", checkers.Valid, ""},
		{histories.Exit{Signal: "SIGABRT"}, "node: main.c:9: main: Assertion `argc == 3' failed.", checkers.Unknown, "arguments or environment"},
		{histories.Exit{Code: 1}, "Exception in thread \"main\" java.net.BindException: Address already in use", checkers.Unknown, "correct `start`"},
		{histories.Exit{Code: 2}, "flag provided but not defined: -lisen\nUsage of node:\n  -listen string", checkers.Valid, ""},
		{histories.Exit{Code: 1}, `{"level":"fatal","msg":"the flag --name is missing"}`, checkers.Unknown, "arguments or environment"},
		{histories.Exit{Code: 1}, `{"level":"fatal","msg":"data: read-only file system"}`, checkers.Unknown, "refused to start"},
		{histories.Exit{Code: 2}, `{"level":"panic","msg":"hole in the log"}`, checkers.Invalid, "hole in the log"},
		{histories.Exit{Signal: "SIGKILL"}, "starting", checkers.Valid, ""},
	} {
		run := checktest.Logged(t, c.log)
		c.exit.Tail = strings.Split(c.log, "\n")
		run.History = []histories.Event{{Process: histories.Observer, F: "exit", Node: "n1", Exit: &c.exit}}
		if r := new(Logs).Check(context.Background(), run); r.Verdict != c.want || !strings.Contains(r.Summary, c.says) {
			t.Errorf("%s, %q: %s: %s", &c.exit, c.log, r.Verdict, r.Summary)
		}
	}
}

func TestTheCauseIsTheLineThatNamesIt(t *testing.T) {
	for log, want := range map[string]string{
		"": "",
		`{"level":"fatal","msg":"hole","stacktrace":"main.f\n\t\"a.go\":1"}`: `{"level":"fatal","msg":"hole"}`,
		"starting\nready":                    "ready",
		"starting\nlisten: address in use\n": "listen: address in use",
		"flag provided but not defined: -x\nUsage of node:\n  -listen string\n    	address (required)":  "flag provided but not defined: -x",
		"usage: node.py [-h] --name NAME\nnode.py: error: the following arguments are required: --name": "node.py: error: the following arguments are required: --name",
		"panic: boom\n\ngoroutine 1 [running]:\nmain.main()\n\tmain.go:9 +0x1d\nexit status 2":          "panic: boom",
		"thread 'main' panicked at src/main.rs:3:5:\nhole in the log\nnote: run with RUST_BACKTRACE=1":  "thread 'main' panicked at src/main.rs:3:5: hole in the log",
		"Traceback (most recent call last):\n  File \"node.py\", line 3\nValueError: hole":              "ValueError: hole",
		"** Reason for termination ==\n** {badmatch,{error,eacces}}":                                    "** {badmatch,{error,eacces}}",
	} {
		if got, _ := crashes.Reason(strings.Split(log, "\n")); got != want {
			t.Errorf("%q: %q, want %q", log, got, want)
		}
	}
}

func TestACrashIsRecognizedInColourAndWithCarriageReturns(t *testing.T) {
	const report = "==7==ERROR: AddressSanitizer: heap-buffer-overflow"
	if cause, crash := crashes.Reason([]string{"\x1b[1m\x1b[31m" + report + "\r", "bye"}); !crash || cause != report {
		t.Errorf("%q, crash: %t", cause, crash)
	}
	if _, crash := crashes.Reason([]string{"\x1b[32mINFO\x1b[0m panic: is only a word here\r"}); crash {
		t.Error("a coloured line of a logger is a crash")
	}
}
