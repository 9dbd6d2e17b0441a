package openbugs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/instrument/edit"
)

func sightingsIn(lines ...string) (all []Sighting) {
	var r Reader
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
		if slices.Contains(got, Sighting{lostSnapshot, true}) != c.isLost {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func FuzzReader(f *testing.F) {
	f.Add("[capsize: the cause of the open bug a occurs]\n" + `{"msg":"kvstore restored","current-rev":1}`)
	f.Fuzz(func(t *testing.T, log string) {
		for _, s := range sightingsIn(strings.Split(log, "\n")...) {
			if s.Cause != lostSnapshot && !strings.Contains(log, s.Cause) {
				t.Errorf("the log does not name %q", s.Cause)
			}
		}
	})
}

func TestEachCauseHasAConditionAnEntryAndARowInTheManual(t *testing.T) {
	manual, err := os.ReadFile("../../../ci/regress/README.md")
	if err != nil {
		t.Fatal(err)
	}
	entries := slices.Concat(shipped.OfLibraries(), shipped.Of("etcd")).Causes()
	for _, name := range Causes() {
		if !slices.Contains(entries, name) || !strings.Contains(string(manual), "\n| `"+name+"` |") {
			t.Errorf("%s lacks its entry or its row", name)
		}
	}
	for _, p := range Packages() {
		source, _ := sources.ReadFile("_hooks/" + p.source)
		for _, c := range p.causes {
			if !strings.Contains(string(source), `"`+c.name+`"`) {
				t.Errorf("%s never reports %s", p.source, c.name)
			}
		}
	}
}

func TestACauseWhosePlaceIsMissingIsNamed(t *testing.T) {
	for method, fits := range map[string]bool{"loadState": true, "load": false} {
		dir := t.TempDir()
		path := filepath.Join(dir, "raft.go")
		source := "package raft\r\ntype raft struct{}\r\nfunc (r *raft) " + method + "(st pb.State) {\r\n}"
		if err := os.WriteFile(path, []byte(source), 0o644); err != nil {
			t.Fatal(err)
		}
		library, _ := dragonboat.Library(dir, "v4.0.0")
		var isChanged bool
		losses, err := edit.Build([]edit.Library{library}, func(patch edit.Patch) error {
			isChanged = patch.Files[path] != nil
			return nil
		})
		isNamed := len(losses) == 1 && losses[0].Check == "dragonboat-snapshot-ahead"
		if err != nil || isChanged != fits || isNamed == fits {
			t.Errorf("%s: the file has changed: %t, with the losses %q and the error %v", method, isChanged, losses, err)
		}
	}
}
