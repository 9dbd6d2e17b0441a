package checkers

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

func logged(t *testing.T, text string) *Run {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db.log")
	if err := os.WriteFile(path, []byte("a node serves\n"+text+"\nit goes on\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return &Run{Nodes: []string{"n1"}, Logs: map[string]string{"n1": path}}
}

func TestWordsThatNoCorrectProgramPrints(t *testing.T) {
	ending := []histories.Event{{Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Name: "disk", Nodes: []string{"n1"}, MayEnd: true}}}
	for text, want := range map[string]struct{ plain, mayEnd Verdict }{
		"panic: runtime error: index out of range":                              {Invalid, Invalid},
		"panic: x\n\ngoroutine 1 [running]:\nmain":                              {Invalid, Invalid},
		"WARNING: DATA RACE":                                                    {Invalid, Invalid},
		"fatal error: all goroutines are asleep":                                {Invalid, Invalid},
		`{"level":"panic","msg":"tocommit(9) is out of range"}`:                 {Invalid, Invalid},
		"server: wal.c:17: write: Assertion `write(fd, entry, n) == n' failed.": {Invalid, Unknown},
		"panic: sync: input/output error":                                       {Invalid, Valid},
		"thread 'main' panicked at src/main.rs:3":                               {Invalid, Invalid},
		"put key=panic: value=fatal error: ok":                                  {Valid, Valid},
		"the client said: WARNING: DATA RACE":                                   {Valid, Valid},
		"election lost: no assertion was made, and nothing failed":              {Valid, Valid},
		strings.Repeat("x", 3*crashes.MaxLineBytes) + "panic: in a long line":   {Valid, Valid},
	} {
		run := logged(t, text)
		if r := (&Logs{}).Check(context.Background(), run); r.Verdict != want.plain || want.plain == Invalid && !strings.Contains(r.Summary, "n1, line 2: ") {
			t.Errorf("%.60s: %s: %s", text, r.Verdict, r.Summary)
		}
		run.History = ending
		if r := (&Logs{}).Check(context.Background(), run); r.Verdict != want.mayEnd {
			t.Errorf("%.60s, where a process may end: %s: %s", text, r.Verdict, r.Summary)
		}
	}
}

func TestAPlanSaysWhatElseIsWrongAndWhatIsRight(t *testing.T) {
	run := logged(t, "slow fsync\npanic: as always")
	l := &Logs{Ignore: regexp.MustCompile("as always")}
	r := l.Check(context.Background(), run)
	if r.Verdict != Valid || len(r.Findings()) != 1 || !r.Findings()[0].IsExcusedBy("log-ignore") {
		t.Errorf("%s: %s: %+v", r.Verdict, r.Summary, r.Findings())
	}
	if r := l.Check(context.Background(), logged(t, "panic: as always\npanic: never before")); r.Verdict != Invalid {
		t.Errorf("an ignored line hides the next one: %s", r.Summary)
	}
	l.Pattern = regexp.MustCompile("slow .sync")
	if r := l.Check(context.Background(), run); r.Verdict != Invalid || Find[*LogsEvidence](r).Found[0].Kind != "line forbidden by the plan" || len(Find[*LogsEvidence](r).Found[0].After) == 0 {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
}

func TestLogsThatAreNotThere(t *testing.T) {
	if r := (&Logs{}).Check(context.Background(), &Run{}); r.Verdict != Valid || !strings.Contains(r.Summary, "not checked") {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
	if r := (&Logs{}).Check(context.Background(), &Run{Logs: map[string]string{"n1": "no/such/file"}}); r.Verdict != Unknown {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
}
