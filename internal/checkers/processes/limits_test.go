package processes

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

func TestNoLimitOfTheLogsHidesAViolation(t *testing.T) {
	const (
		stop = "panic: write wal: input/output error\n"
		main = "Exception in thread \"main\" java.lang.IllegalStateException: the node stops\n"
	)
	frames := strings.Repeat("\tat raft.Log.append(Log.java:7)\n", 200)
	long := strings.Repeat("entry ", 3*crashes.MaxLineBytes)
	for name, c := range map[string]struct {
		log  string
		want checkers.Verdict
	}{
		"a deliberate stop":                   {stop, checkers.Valid},
		"a match at the end of a long line":   {long + "DIVERGED", checkers.Invalid},
		"a match right after an excused stop": {stop + "the replicas have DIVERGED", checkers.Invalid},
		"a match in the stack of that stop":   {stop + "\t/src/DIVERGED.go:7", checkers.Valid},
		"an error at the end of a long line":  {"panic: " + long + "input/output error", checkers.Valid},
		"an error below a long stack":         {main + frames + "Caused by: java.io.IOException: Input/output error", checkers.Valid},
		"a bug below a long stack": {
			strings.Replace(main, "the node stops", "EIO", 1) + frames + "Caused by: java.lang.NullPointerException", checkers.Invalid,
		},
		"a gap in routine lines": {"[capsize cut 7 bytes here, because this log is longer than 16 MiB]", checkers.Valid},
		"a gap in the matches":   {"[capsize cut lines here that a checker or a trigger may look for]", checkers.Unknown},
	} {
		run := checktest.ExcusedRun(t, c.log, checktest.StepOf("disk"))
		logs := &Logs{Pattern: regexp.MustCompile("DIVERGED")}
		if r := logs.Check(t.Context(), run); r.Verdict != c.want {
			t.Errorf("%s: %s, want %s: %.200s", name, r.Verdict, c.want, r.Summary)
		}
	}
}

func TestLinesThatAreNotListedMayBeOtherViolations(t *testing.T) {
	crash := "panic: a bug" + strings.Repeat("\nserving", logLinesAfter) + "\n"
	for count, want := range map[int]bool{maxLogLines: false, maxLogLines + 1: true} {
		r := new(Logs).Check(t.Context(), checktest.Logged(t, strings.Repeat(crash, count)))
		if got := r.Findings()[0].MayHideOthers; got != want {
			t.Errorf("with %d crashes, excusing the listed ones may hide others: %t", count, got)
		}
	}
}

func TestErlangIsJudgedByTheReasonInItsReport(t *testing.T) {
	const end = "\nKernel pid terminated (application_controller) ({application_terminated,raft,shutdown})"
	for reason, want := range map[string]checkers.Verdict{
		"{{badmatch,{error,eio}},": checkers.Valid, "{{badkey,index},": checkers.Invalid,
	} {
		log := "** Generic server log terminating\n** When Server state == {state,{error,eio}}\n" +
			"** Reason for termination ==\n** " + reason + "\n    [{log,append,2,[]}]}" + strings.Repeat("\n    more: 1", 60) + end
		exit := checktest.ExitEvent(15, 1, crashes.Excerpt(strings.Split(log, "\n"))...)
		run := checktest.ExcusedRun(t, log, slices.Insert(checktest.StepOf("disk"), 1, exit))
		for _, r := range judging.JudgeAll(t.Context(), run, []checkers.Checker{new(Exits), new(Logs)}) {
			if r.Verdict != want {
				t.Errorf("%s: %s is %s, want %s", reason, r.Checker, r.Verdict, want)
			}
		}
	}
}

func TestAnExcusedViolationOfAnAssertionHidesNoLaterOne(t *testing.T) {
	failed := func(details string) string {
		return strings.Replace(evaluated("always", true, true, false, "entries are stored"), `{"term":7}`, details, 1)
	}
	injected := failed(`{"err":"input/output error"}`)
	padding := strings.Repeat("x", 2*maxAssertionDetails)
	for name, c := range map[string]struct {
		lines     string
		isExcused bool
	}{
		"the same error again":       {injected + injected, true},
		"another error":              {injected + injected + failed(`{"err":"nil pointer"}`), false},
		"no error":                   {injected + failed(`{"term":7}`), false},
		"an error in long details":   {failed(`{"entry":"` + padding + `","err":"input/output error"}`), true},
		"a claim after many details": {failed(`{"err":"EIO","entry":"` + padding + `","why":"the terms diverge"}`), false},
	} {
		run := checktest.ExcusedRun(t, "", checktest.StepOf("disk"))
		run.Assertions = map[string][]string{"n1": asserted(t, c.lines).Assertions["n2"]}
		r := judging.JudgeAll(t.Context(), run, []checkers.Checker{new(Assertions)})[0]
		if (r.Verdict == checkers.Valid) != c.isExcused {
			t.Errorf("%s: %s: %s", name, r.Verdict, r.Summary)
		}
	}
}
