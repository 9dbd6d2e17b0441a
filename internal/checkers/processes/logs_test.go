package processes

import (
	"context"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

func TestWordsThatNoCorrectProgramPrints(t *testing.T) {
	ending := []histories.Event{{Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Name: "disk", Nodes: []string{"n1"}, MayEnd: true}}}
	for text, want := range map[string]struct{ plain, mayEnd checkers.Verdict }{
		"panic: runtime error: index out of range":                              {checkers.Invalid, checkers.Invalid},
		"panic: x\n\ngoroutine 1 [running]:\nmain":                              {checkers.Invalid, checkers.Invalid},
		"WARNING: DATA RACE":                                                    {checkers.Invalid, checkers.Invalid},
		"fatal error: all goroutines are asleep":                                {checkers.Invalid, checkers.Invalid},
		`{"level":"panic","msg":"tocommit(9) is out of range"}`:                 {checkers.Invalid, checkers.Invalid},
		"server: wal.c:17: write: Assertion `write(fd, entry, n) == n' failed.": {checkers.Invalid, checkers.Unknown},
		"panic: sync: input/output error":                                       {checkers.Invalid, checkers.Valid},
		"thread 'main' panicked at src/main.rs:3":                               {checkers.Invalid, checkers.Invalid},
		"put key=panic: value=fatal error: ok":                                  {checkers.Valid, checkers.Valid},
		"the client said: WARNING: DATA RACE":                                   {checkers.Valid, checkers.Valid},
		"election lost: no assertion was made, and nothing failed":              {checkers.Valid, checkers.Valid},
		strings.Repeat("x", 3*crashes.MaxLineBytes) + "panic: in a long line":   {checkers.Valid, checkers.Valid},
	} {
		run := checktest.Logged(t, text)
		if r := (&Logs{}).Check(context.Background(), run); r.Verdict != want.plain || want.plain == checkers.Invalid && !strings.Contains(r.Summary, "n1, line 2: ") {
			t.Errorf("%.60s: %s: %s", text, r.Verdict, r.Summary)
		}
		run.History = ending
		if r := (&Logs{}).Check(context.Background(), run); r.Verdict != want.mayEnd {
			t.Errorf("%.60s, where a process may end: %s: %s", text, r.Verdict, r.Summary)
		}
	}
}

func TestAPlanSaysWhatElseIsWrongAndWhatIsRight(t *testing.T) {
	run := checktest.Logged(t, "slow fsync\npanic: as always")
	l := &Logs{Ignore: regexp.MustCompile("as always")}
	r := l.Check(context.Background(), run)
	if r.Verdict != checkers.Valid || len(r.Findings()) != 1 || !r.Findings()[0].IsExcusedBy("log-ignore") {
		t.Errorf("%s: %s: %+v", r.Verdict, r.Summary, r.Findings())
	}
	if r := l.Check(context.Background(), checktest.Logged(t, "panic: as always\npanic: never before")); r.Verdict != checkers.Invalid {
		t.Errorf("an ignored line hides the next one: %s", r.Summary)
	}
	l.Pattern = regexp.MustCompile("slow .sync")
	if r := l.Check(context.Background(), run); r.Verdict != checkers.Invalid || checkers.Find[*checkers.LogsEvidence](r).Found[0].Kind != "line forbidden by the plan" || len(checkers.Find[*checkers.LogsEvidence](r).Found[0].After) == 0 {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
}

func TestAPatternDoesNotForbidTheStacksThatTheNemesisHasRequested(t *testing.T) {
	const dump = "SIGQUIT: quit\n\ngoroutine 1 [select]:\nmain.logFatal(0x1)\n\t/src/fatal.go:7 +0x1d\n"
	l := &Logs{Pattern: regexp.MustCompile(`(?i)fatal|^goroutine |SIG`)}
	for name, c := range map[string]struct {
		log, hung string
		want      checkers.Verdict
	}{
		"a requested dump":       {dump, "n1", checkers.Valid},
		"a dump of another node": {dump, "n2", checkers.Invalid},
		"an earlier stack":       {"goroutine 9 [running]:\n" + dump, "n1", checkers.Invalid},
		"a later message":        {dump + "FATAL: lost an entry", "n1", checkers.Invalid},
	} {
		run := checktest.Logged(t, c.log)
		missed := &histories.Fault{ID: 1, Name: "term", Phase: histories.Missed, Hung: c.hung}
		run.History = []histories.Event{{Process: histories.Nemesis, Fault: missed}}
		if r := l.Check(context.Background(), run); r.Verdict != c.want {
			t.Errorf("%s: %s: %s", name, r.Verdict, r.Summary)
		}
	}
}

func TestLogsThatAreNotThere(t *testing.T) {
	if r := (&Logs{}).Check(context.Background(), &checkers.Run{}); r.Verdict != checkers.Valid || !strings.Contains(r.Summary, "not checked") {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
	if r := (&Logs{}).Check(context.Background(), &checkers.Run{Logs: map[string]string{"n1": "no/such/file"}}); r.Verdict != checkers.Unknown {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
}
