package loglines

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func sightingsIn(lines ...string) (all []Sighting) {
	var r HookReader
	for _, line := range lines {
		if s, found := r.Read(line); found {
			all = append(all, s)
		}
	}
	return all
}

func TestTheLineOfAHookSaysWhetherItEndsTheTest(t *testing.T) {
	got := sightingsIn("an open bug", "half a line[capsize: the cause of the open bug a occurs]",
		"[capsize: the cause of the open bug b ends the test]\r")
	if want := []Sighting{{"a", false}, {"b", true}}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestEtcdHasLostASnapshotOnlyIfItStartsAtItsIndexWithAnEarlierRevision(t *testing.T) {
	for name, c := range map[string]struct {
		index, revision int
		isLost          bool
	}{
		"the old database":      {200, 6, true},
		"a healthy restart":     {200, 170, false},
		"a later restart":       {230, 199, false},
		"a restore of a backup": {3, 6, false},
	} {
		got := sightingsIn(`{"msg":"kvstore restored","current-rev":170}`,
			`{"msg":"restored mvcc store","consistent-index":200}`,
			fmt.Sprintf(`{"msg":"Skipping snapshot backend","consistent-index":%d}`, c.index),
			fmt.Sprintf(`{"msg":"kvstore restored","current-rev":%d}`, c.revision))
		if slices.Contains(got, Sighting{LostSnapshot, true}) != c.isLost {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func FuzzReader(f *testing.F) {
	f.Add("[capsize: the cause of the open bug a occurs]\n" + `{"msg":"kvstore restored","current-rev":1}`)
	f.Fuzz(func(t *testing.T, log string) {
		for _, s := range sightingsIn(strings.Split(log, "\n")...) {
			if s.Cause != LostSnapshot && !strings.Contains(log, s.Cause) {
				t.Errorf("the log does not name %q", s.Cause)
			}
		}
	})
}

func FuzzReadFailure(f *testing.F) {
	f.Add(HookFailurePrefix + "a" + HookFailureSeparator + "b]")
	f.Fuzz(func(t *testing.T, line string) {
		if loss, found := ReadHookFailure(line); found && !strings.Contains(line, loss.Check+HookFailureSeparator) {
			t.Errorf("the line does not name %q", loss.Check)
		}
	})
}
