package compat

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/results"
)

// recordsOfNights returns the paths of the records below a directory of runs, with the oldest first.
func recordsOfNights(runs string) []string {
	paths, _ := filepath.Glob(filepath.Join(runs, "nightly", "2*", "nightly.json"))
	return paths
}

func readNight(t *testing.T, path string) *results.Night {
	night := new(results.Night)
	must(t, json.Unmarshal([]byte(read(t, path)), night))
	return night
}

func TestAnOldNightKeepsItsValues(t *testing.T) {
	eachSample(t, "night*.zip", func(t *testing.T, name string) {
		path := recordsOfNights(unpack(t, name))[0]
		saved, err := json.Marshal(readNight(t, path))
		must(t, err)
		keeps(t, read(t, path), string(saved))
	})
}

// The sample is the first night of the store with the bug early-answer.
func TestANightKnowsTheFailuresOfAnOldRecord(t *testing.T) {
	testenv.Nightly(t)
	eachSample(t, "night*.zip", func(t *testing.T, name string) {
		dir := buggyStore(t)
		runs := filepath.Join(dir, "nights")
		must(t, os.CopyFS(runs, os.DirFS(unpack(t, name))))
		old := readNight(t, recordsOfNights(runs)[0])
		run(t, dir, "git", "init", "--initial-branch="+old.Tests[0].Branch)
		run(t, dir, "git", "-c", "user.name=Test", "-c", "user.email=test@example.org", "commit", "--allow-empty", "-m", "A")
		out := wantStatus(t, dir, 1, "nightly", "--search", "--system=store.yaml", "--settings=bug=early-answer",
			"--only=*-virtual", "--runs=nights", "--budget=40s")
		records := recordsOfNights(runs)
		first := readNight(t, records[len(records)-1]).Tests[0].Failures[0]
		if !strings.Contains(out, "still there") || !first.Since.Equal(old.Started) {
			t.Errorf("the first failure is known since %s, want %s\n%s", first.Since, old.Started, out)
		}
	})
}
