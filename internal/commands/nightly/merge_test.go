package nightly

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
)

const sevenTests = "repeat: 1\ntests: [{systems: [raftnode], faults: [none, kill, pause, clock, disk, packet, partition]}]\n"

// shards runs a matrix in several parts, each with its own store and seed.
func shards(t *testing.T, of int) (dirs []string) {
	for nth := 1; nth <= of; nth++ {
		w := newWorld(t, func(plan harness.Plan, _ int) string {
			if strings.Contains(plan.Name, "clock") {
				return "invalid"
			}
			return "valid"
		})
		w.night(t.Context(), sevenTests, func(o *Options) { o.Matrix.Shard, o.Seed = Shard{nth, of}, uint64(nth) })
		dirs = append(dirs, w.runs)
	}
	return dirs
}

func TestPartsAreFoundInTheirParentDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dirs, parent := shards(t, 2), t.TempDir()
		if _, _, err := Merge(t.TempDir(), []string{parent}); err == nil {
			t.Error("an empty directory is merged")
		}
		for i, dir := range dirs {
			if err := os.Rename(dir, filepath.Join(parent, strings.Repeat("p", i+1))); err != nil {
				t.Fatal(err)
			}
		}
		if night, _, err := Merge(t.TempDir(), []string{parent}); err != nil || night.Ran() != 7 {
			t.Errorf("%+v, %v", night, err)
		}
	})
}

func TestPartsOfAMatrixMakeOneNightlyRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dirs, runs := shards(t, 3), t.TempDir()
		n, dir, err := Merge(runs, []string{dirs[2], dirs[0], dirs[1]})
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for i := range n.Tests {
			test := &n.Tests[i]
			names = append(names, test.Name)
			for _, run := range runsOf(test) {
				if !files.Exists(filepath.Join(runs, run.Path, "report.html")) {
					t.Errorf("%s: no report in %s", test.Name, run.Path)
				}
			}
		}
		slices.Sort(names)
		if len(slices.Compact(names)) != 7 || n.Ran() != 7 || n.Status != 1 || len(n.Notes) != 0 {
			t.Errorf("%d tests, %d ran, status %d, notes %q", len(names), n.Ran(), n.Status, n.Notes)
		}
		page, err := os.ReadFile(filepath.Join(dir, pageFile))
		if err != nil || !strings.Contains(string(page), "raftnode-register-clock") {
			t.Errorf("the page lacks the failed test: %v", err)
		}

		without, _, err := Merge(t.TempDir(), []string{dirs[0], dirs[1]})
		if err != nil || without.Status != 1 && without.Status != 2 || !strings.Contains(strings.Join(without.Notes, ""), "3/3") {
			t.Errorf("without a part: status %d, notes %q: %v", without.Status, without.Notes, err)
		}
		for what, from := range map[string][]string{"twice the same": {dirs[0], dirs[0]}, "no nightly run": {t.TempDir()}} {
			if _, _, err := Merge(t.TempDir(), from); err == nil {
				t.Errorf("%s: no error", what)
			}
		}
	})
}

func TestRunsOfTheSameNameAndSecondAreKeptApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const twice = "tests: [{systems: [raftnode], faults: [none], repetitions: 2}]\n"
		stores := [2]string{t.TempDir(), t.TempDir()}
		var nights sync.WaitGroup
		for i, store := range stores {
			nights.Go(func() {
				w := newWorld(t, always("valid"))
				w.runs = store
				w.night(t.Context(), twice, func(o *Options) { o.Matrix.Shard = Shard{i + 1, 2} })
			})
		}
		nights.Wait()
		n, _, err := Merge(t.TempDir(), stores[:])
		if err != nil || len(n.Tests) != 2 || n.Tests[0].Run.Path == n.Tests[1].Run.Path {
			t.Errorf("%+v: %v", n, err)
		}
	})
}

func TestAPartIsNamedByTwoNumbers(t *testing.T) {
	for text, want := range map[string]Shard{"": {}, "1/1": {1, 1}, "3/10": {3, 10}} {
		if got, err := ParseShard(text); err != nil || got != want || got.String() != text {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"3", "0/3", "4/3", "a/b", "1/2/3", "-1/3", "1/"} {
		if got, err := ParseShard(text); err == nil {
			t.Errorf("%q: %v, want an error", text, got)
		}
	}
	if _, err := (Shard{1, 3}).part(make([]Test, 2)); err == nil {
		t.Error("three parts of two tests: no error")
	}
}

func TestAMergeKnowsEarlierNightsButTakesNoneForAPart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache := t.TempDir()
		_, dir, err := Merge(cache, shards(t, 2))
		if err != nil || os.Remove(filepath.Join(dir, pageFile)) != nil { // a cache of CI has only the record
			t.Fatal(err)
		}
		if _, _, err := Merge(t.TempDir(), []string{cache, cache}); err == nil {
			t.Error("the night before was taken for the result of parts that did not run")
		}
		time.Sleep(24 * time.Hour)
		n, _, err := Merge(cache, []string{shards(t, 2)[0], cache})
		if err != nil || !strings.Contains(strings.Join(n.Notes, ""), "2/2") || len(n.Tests[0].Before) != 1 {
			t.Errorf("%+v: %v", n, err)
		}
	})
}
