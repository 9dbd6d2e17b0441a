package processes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
)

// evaluated returns a line as the SDKs write it.
func evaluated(kind string, hit, mustHit, condition bool, message string) string {
	return fmt.Sprintf(`{"antithesis_assert":{"location":{"class":"raft","function":"step","file":"/src/raft.go","begin_line":81,"begin_column":0},`+
		`"assert_type":%q,"display_type":"","message":%q,"id":%[2]q,"hit":%t,"must_hit":%t,"condition":%t,"details":{"term":7}}}`+"\n", kind, message, hit, mustHit, condition)
}

const sdkVersion = `{"antithesis_sdk":{"language":{"name":"Go","version":"go1.25"},"sdk_version":"0.9.0","protocol_version":"1.1.0"}}` + "\n"

// asserted is a run in which each process of n2 wrote one of the texts.
func asserted(t testing.TB, texts ...string) *checkers.Run {
	t.Helper()
	run := &checkers.Run{Nodes: []string{"n2"}, Assertions: make(map[string][]string)}
	for i, text := range texts {
		path := filepath.Join(t.TempDir(), fmt.Sprint(i))
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		run.Assertions["n2"] = append(run.Assertions["n2"], path)
	}
	return run
}

func TestAViolatedAssertionIsInvalid(t *testing.T) {
	const always, sometimes, reachability = "always", "sometimes", "reachability"
	for name, test := range map[string]struct {
		line string
		want checkers.Verdict
	}{
		"Always, true":                        {evaluated(always, true, true, true, "m"), checkers.Valid},
		"Always, false":                       {evaluated(always, true, true, false, "m"), checkers.Invalid},
		"Always, declared":                    {evaluated(always, false, true, false, "m"), checkers.Valid},
		"AlwaysOrUnreachable, false":          {evaluated(always, true, false, false, "m"), checkers.Invalid},
		"AlwaysOrUnreachable, declared":       {evaluated(always, false, false, false, "m"), checkers.Valid},
		"Sometimes, false":                    {evaluated(sometimes, true, true, false, "m"), checkers.Valid},
		"Sometimes, declared":                 {evaluated(sometimes, false, true, false, "m"), checkers.Valid},
		"Reachable, reached":                  {evaluated(reachability, true, true, true, "m"), checkers.Valid},
		"Unreachable, reached":                {evaluated(reachability, true, false, false, "m"), checkers.Invalid},
		"Unreachable, declared":               {evaluated(reachability, false, false, false, "m"), checkers.Valid},
		"a type of a later SDK":               {evaluated("never", true, true, false, "m"), checkers.Valid},
		"the SDK's own, about a static build": {evaluated(always, true, true, false, builtWithoutCgo), checkers.Valid},
		"no assertion":                        {`{"antithesis_setup":{"status":"complete"}}`, checkers.Valid},
	} {
		t.Run(name, func(t *testing.T) {
			r := new(Assertions).Check(context.Background(), asserted(t, sdkVersion+test.line))
			if r.Verdict != test.want {
				t.Fatalf("%s: %s", r.Verdict, r.Summary)
			}
			if r.Verdict != checkers.Invalid {
				return
			}
			row := checkers.Find[*checkers.Table](r).Rows[0]
			if want := []string{"violated", "m", "/src/raft.go:81", "n2", `{"term":7}`}; !slices.Equal(slices.Delete(slices.Clone(row), 2, 3), want) {
				t.Errorf("%q, want %q and the type", row, want)
			}
		})
	}
}

func TestAssertionsThatTheRunDidNotReachAreListed(t *testing.T) {
	declared := evaluated("sometimes", false, true, false, "leader steps down") +
		evaluated("sometimes", false, true, false, "log is truncated") +
		evaluated("reachability", false, true, true, "snapshot is sent") +
		evaluated("reachability", false, false, false, "two leaders")
	r := new(Assertions).Check(context.Background(), asserted(t,
		declared+evaluated("sometimes", true, true, true, "leader steps down"), // by the first process only
		declared+evaluated("sometimes", true, true, false, "log is truncated")))
	if r.Verdict != checkers.Valid {
		t.Fatalf("%s: %s", r.Verdict, r.Summary)
	}
	var missed []string
	for _, row := range checkers.Find[*checkers.Table](r).Rows {
		missed = append(missed, row[0]+": "+row[1])
	}
	if want := []string{"not reached: log is truncated", "not reached: snapshot is sent"}; !slices.Equal(missed, want) {
		t.Errorf("%q, want %q", missed, want)
	}
}

func TestTheLastLineOfAKilledProcessIsIgnored(t *testing.T) {
	violation := evaluated("always", true, true, false, "m")
	held := evaluated("always", true, true, true, "m")
	r := new(Assertions).Check(context.Background(), asserted(t, held+violation[:len(violation)-9]))
	if r.Verdict != checkers.Valid || r.Incomplete || r.Evidence != nil {
		t.Errorf("%s: %s, %+v", r.Verdict, r.Summary, r.Evidence)
	}
	r = new(Assertions).Check(context.Background(), asserted(t, violation[:len(violation)-9]+"\n"+held))
	if table := checkers.Find[*checkers.Table](r); !r.Incomplete || table == nil || !strings.Contains(table.Text, "1 unreadable line") {
		t.Errorf("an unreadable line before others: %s: %s, %+v", r.Verdict, r.Summary, table)
	}
}

func TestAnUnreadableFileOfAssertionsIsUnknown(t *testing.T) {
	missing := &checkers.Run{Assertions: map[string][]string{"n1": {filepath.Join(t.TempDir(), "missing")}}}
	if r := new(Assertions).Check(context.Background(), missing); r.Verdict != checkers.Unknown {
		t.Errorf("a missing file: %s: %s", r.Verdict, r.Summary)
	}
	long := asserted(t, strings.Repeat("x", maxAssertionLine+1))
	if r := new(Assertions).Check(context.Background(), long); r.Verdict != checkers.Unknown {
		t.Errorf("a line that is too long: %s: %s", r.Verdict, r.Summary)
	}
}

// Whatever a system writes, only an evaluation is a violation.
func FuzzDecodeAssertion(f *testing.F) {
	f.Add([]byte(sdkVersion))
	f.Add([]byte(evaluated("always", true, true, false, "m")))
	f.Add([]byte(evaluated("reachability", true, false, false, "m")))
	f.Add([]byte(`{"antithesis_assert":null}`))
	f.Add([]byte(`{"antithesis_assert":{"hit":true,"assert_type":"always","details":[1,"\ud800"]}}`))
	f.Fuzz(func(t *testing.T, line []byte) {
		e, err := decodeAssertion(line)
		if err != nil && e != nil {
			t.Fatalf("an evaluation and the error %v", err)
		}
		if e == nil {
			return
		}
		found := make(map[assertionKey]*Assertion)
		e.addTo(found, "n1")
		for _, a := range found {
			if len(a.Failures) > 0 && !e.Hit {
				t.Errorf("a declaration is a violation: %s", line)
			}
			if len(found) != 1 || len(a.Failures) > 0 && len(a.Failures[0].Details) > maxAssertionDetails+len("…") {
				t.Errorf("%d assertions, %+v", len(found), a)
			}
		}
	})
}
