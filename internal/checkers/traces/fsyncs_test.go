package traces

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
)

func appendedAt(at, index, term int) string {
	return fmt.Sprintf(`"time":%d,"ev":"append","i":%d,"t":%d,"h":"00000000000000aa"`, at, index, term)
}

func persistedAt(at, index, term int) string {
	return fmt.Sprintf(`"time":%d,"ev":"persist","uptoIdx":%d,"uptoTerm":%d,"t":%[3]d`, at, index, term)
}

// withFsyncs returns a checker and a run of one node, with a record and with events after the start of the node.
func withFsyncs(t testing.TB, record string, events ...string) (*Fsyncs, *checkers.Run) {
	t.Helper()
	var trace strings.Builder
	for i, event := range append([]string{`"time":1,` + begins}, events...) {
		fmt.Fprintf(&trace, `{"seq":%d,"inc":1,"node":"n1#1",%s}`+"\n", i+1, event)
	}
	file := func(text string) map[string]string {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return map[string]string{"n1": path}
	}
	return &Fsyncs{Records: file(record)}, &checkers.Run{Nodes: []string{"n1"}, Traces: file(trace.String()), Started: time.Unix(0, 0)}
}

func TestADurableEntryNeedsAnFsyncAfterItsAppend(t *testing.T) {
	const (
		first, last               = "2 3\n", "90 91\n"
		synced, unsynced, skipped = "had its fsync", "n1 reported entry 1 as durable, but no fsync", checkers.NotChecked
	)
	one := []string{appendedAt(10, 1, 1), persistedAt(20, 1, 1)}
	// The third write restores entry 1 of term 1. The report of the first write arrives after that append.
	restored := []string{
		appendedAt(10, 1, 1), appendedAt(14, 1, 2), appendedAt(16, 1, 1), persistedAt(20, 1, 1), persistedAt(21, 1, 1),
	}
	for name, c := range map[string]struct {
		record  string
		events  []string
		verdict checkers.Verdict
		summary string
	}{
		"an fsync in between":        {first + "11 19\n" + last, one, checkers.Valid, synced},
		"no fsync":                   {first + last, one, checkers.Invalid, unsynced},
		"it began before the append": {first + "9 19\n" + last, one, checkers.Invalid, unsynced},
		"it ended after the report":  {first + "11 21\n" + last, one, checkers.Invalid, unsynced},
		"a longer fsync beside it":   {first + "11 15\n9 19\n" + last, one, checkers.Valid, synced},
		"an entry appended twice":    {first + "11 13\n" + last, restored, checkers.Valid, synced},
		"a snapshot, no entry":       {first + last, []string{appendedAt(10, 1, 1), persistedAt(20, 5, 2)}, checkers.Valid, skipped},
		"the record begins later":    {last, one, checkers.Valid, skipped},
		"the record ends earlier":    {first + "11 2", one, checkers.Valid, skipped},
		"an empty record":            {"", one, checkers.Valid, skipped},
		"other line ends":            {"2 3\r\n11 19\r\n90 91\r\n", one, checkers.Valid, synced},
		"a damaged record":           {first + "11 x\n" + last, one, checkers.Unknown, "line 2: want two times"},
	} {
		checker, run := withFsyncs(t, c.record, c.events...)
		if r := checker.Check(t.Context(), run); r.Verdict != c.verdict || !strings.Contains(r.Summary, c.summary) {
			t.Errorf("%s: %s: %s; want %s: %s", name, r.Verdict, r.Summary, c.verdict, c.summary)
		}
	}
}

func TestTheFsyncsOfAnUnfinishedRunAreNoEvidence(t *testing.T) {
	checker, run := withFsyncs(t, "2 3\n90 91\n", appendedAt(10, 1, 1), persistedAt(20, 1, 1))
	run.Unfinished = true
	if r := checker.Check(t.Context(), run); !r.Skipped() {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
}

func FuzzRecordOfFsyncs(f *testing.F) {
	f.Add("2 3\n11 19\n90 91\n")
	f.Add("2 3\n\n-1 x")
	f.Fuzz(func(t *testing.T, record string) {
		c := newFsyncCursor(strings.NewReader(record))
		if more := c.advance(20); more && (c.err != nil || c.next.ended <= 20) {
			t.Errorf("the cursor continues at %+v with the error %v", c.next, c.err)
		}
	})
}
