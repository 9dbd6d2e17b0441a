//go:build linux

package virtual_test

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// tellsOfRaft matches the keys by which a system file could report a leader or a trace.
var tellsOfRaft = regexp.MustCompile(`(?m)^(trace|leader-line|status):.*\n(  .*\n)*`)

// silentStore copies a built-in store as a program of a user, whose system file says nothing about Raft. The pairs of
// texts are replaced in a file of it. It returns the system file.
func silentStore(t *testing.T, system, file string, pairs ...string) string {
	t.Helper()
	root := t.TempDir()
	for _, dir := range []string{system, "library"} {
		if err := os.CopyFS(filepath.Join(root, dir), os.DirFS(filepath.Join("../../systems", dir))); err != nil {
			t.Fatal(err)
		}
	}
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	source := system + "/node/" + file
	changed := strings.NewReplacer(pairs...).Replace(read(source))
	if len(pairs) > 0 && changed == read(source) {
		t.Fatalf("%s does not have %q", source, pairs[0])
	}
	described := tellsOfRaft.ReplaceAllString(read(system+"/system.yaml")+read("library/store.yaml"), "")
	for name, text := range map[string]string{source: changed, "store.yaml": described + "package: " + system + "/node"} {
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(root, "store.yaml")
}

// invariantsAfterRestarts fails the power of the leader and of followers, one at a time, which clients cannot notice.
// It returns the status of the run and the summary of the invariants.
func invariantsAfterRestarts(t *testing.T, system string) (harness.Status, string) {
	t.Helper()
	plan := virtualPlan(t, system)
	plan.Seed = 1
	plan.Nodes = 3
	plan.Rate = 50
	plan.TimeLimit = 16 * time.Second
	var faults schedule.Schedule
	for i, target := range []string{"follower", schedule.Leader, "follower"} {
		at := time.Duration(1+5*i) * time.Second
		faults.Steps = append(faults.Steps, schedule.Step{At: at, Duration: time.Second, Fault: "power-failure", Target: target})
	}
	result, err := harness.RunOptions{Out: io.Discard, Faults: &faults, OmitReports: true}.Run(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}
	_, messages := loglines.LoadPeerMessages(result.Report.Dir)
	for _, kind := range []string{"Vote", "App", "Resp"} {
		isBetweenNodes := func(m loglines.PeerMessage) bool {
			return strings.Contains(m.Text, kind) && m.From != m.To && m.From[0] == 'n' && m.To[0] == 'n'
		}
		if !slices.ContainsFunc(messages, isBetweenNodes) {
			t.Errorf("none of %d messages has %s", len(messages), kind)
		}
	}
	for _, r := range result.Judgement.Results {
		if r.Checker == "raft-invariants" {
			return result.Judgement.Status, r.Summary
		}
	}
	t.Fatalf("%+v", result.Judgement)
	return 0, ""
}

func TestALibraryIsObservedWithoutAKey(t *testing.T) {
	testenv.Nightly(t)
	for name, c := range map[string]struct {
		system, file string
		pairs        []string
		want         string // in the summary of a violation; empty for a correct store
	}{
		"etcd-raft":      {system: "etcdraft", file: "log.go"},
		"hashicorp/raft": {system: "hashicorp", file: "main.go"},
		"no fsync of entries": {"etcdraft", "log.go", []string{
			"\treturn l.file.Sync()", "\tif len(m.Entries) > 0 && indexOf(m.Entries[0]) > 9 {\n\t\treturn nil\n\t}\n\treturn l.file.Sync()",
		}, "I12, durability"},
		"votes in memory": {"hashicorp", "main.go", []string{
			"state, entries, logs,", "state, entries, raft.NewInmemStore(),",
		}, "I5, term never falls"},
	} {
		t.Run(name, func(t *testing.T) {
			status, summary := invariantsAfterRestarts(t, silentStore(t, c.system, c.file, c.pairs...))
			switch {
			case c.want == "" && (status != harness.StatusValid || !strings.Contains(summary, "the checks of 14 of")):
				t.Errorf("%s: %s", status, summary)
			case c.want != "" && (status != harness.StatusInvalid || !strings.Contains(summary, c.want)):
				t.Errorf("%s: %s, want %s", status, summary, c.want)
			}
		})
	}
}
