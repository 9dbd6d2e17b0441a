package harness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/systems/raftnode"
	"github.com/capsize-raft/capsize/systems"
)

// Each file is a plan.yaml that an earlier version wrote. The latest has a value other than the default for every key.
func TestPlansOfEarlierVersionsKeepTheirMeaning(t *testing.T) {
	paths, err := filepath.Glob("testdata/plans/*.yaml")
	if err != nil || len(paths) < 2 {
		t.Fatalf("plans: %v, %v", paths, err)
	}
	for _, path := range paths {
		old := keysOf(t, path)
		plan, err := rundir.LoadPlan(path)
		if err != nil {
			t.Errorf("%s: %v", path, err)
			continue
		}
		saved := filepath.Join(t.TempDir(), "plan.yaml")
		if err := SavePlan(&plan, saved); err != nil {
			t.Fatal(err)
		}
		now := keysOf(t, saved)
		for key, value := range old {
			if !reflect.DeepEqual(now[key], value) {
				t.Errorf("%s: %s was %v, and is read as %v", path, key, value, now[key])
			}
		}
		if path != paths[len(paths)-1] {
			continue
		}
		defaults := DefaultPlan()
		for _, field := range publish.PlanFields(defaults) {
			if value, has := old[field.Key]; has && fmt.Sprint(value) == field.Value {
				t.Errorf("%s: %s has its default, so the test cannot tell whether it is read", path, field.Key)
			}
		}
	}
}

func keysOf(t *testing.T, path string) map[string]any {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var keys map[string]any
	if err := yaml.Unmarshal(data, &keys); err != nil {
		t.Fatal(err)
	}
	return keys
}

func TestFactsOfEarlierVersionsKeepTheirMeaning(t *testing.T) {
	dir := Directory(t.TempDir())
	const old = `{
  "id": "1222-180309-abcdef", "started": "2026-12-22T18:03:09Z", "ended": "2026-12-22T18:04:00Z", "nodes": ["n1", "n2"],
  "version": "0123456789ab", "release": "etcd Version: 3.5.2", "environment": {"os": "linux/amd64", "processors": 2, "memory": "16GiB", "go": "go1.26"},
  "problems": ["p"], "notes": ["n"], "planned": 7, "states": true, "unlinked": true, "untold": true, "stopped": true,
  "leaderLine": "became leader at term (\\d+)", "alarm": {"checker": "linearizability", "at": 1000, "why": "w"}
}`
	if err := os.WriteFile(dir.Facts(), []byte(old), 0o600); err != nil {
		t.Fatal(err)
	}
	facts, err := rundir.LoadFacts(dir)
	if err != nil {
		t.Fatal(err)
	}
	for field, value := range reflect.ValueOf(facts).Fields() {
		isNew := field.Name == "Virtual" || field.Name == "Command" || field.Name == "Job" || field.Name == "SharedClock" ||
			field.Name == "Failures" || field.Name == "GoTest" || field.Name == "JoinErrors" || field.Name == "DirectClients" ||
			slices.Contains([]string{
				"RoleLine", "VoteLine", "ApplyLine", "VoteLineAfterSync", "Groups", "Checksums", "Program", "Refusal", "Conditions", "SetupFailed",
				"Promises", "StatusAdvice", "FormsCluster", "WorkingCopy", "Shared", "Controls", "Changed", "Origin", "Shrunk",
				"ModelMistake", "Moments",
			}, field.Name)
		if value.IsZero() != isNew {
			t.Errorf("%s is %v", field.Name, value)
		}
	}
}

func TestDoctorAndDeployUnlockAndRemoveTheirRun(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	broken := errors.New("no such program")
	RegisterSystem("broken", System{
		Client: always(raftnode.Client()),
		New:    func(context.Context, *Plan) (systems.System, error) { return nil, broken },
	})
	defer delete(systemsByName.byName, "broken")
	plan := DefaultPlan()
	plan.System = "broken"
	_, doctorErr := Doctor(t.Context(), plan, io.Discard)
	deployErr := RunOptions{}.Deploy(t.Context(), plan, func(d Deployed) error { return d.StartWithoutFaults(t.Context()) })
	if !errors.Is(doctorErr, broken) || !errors.Is(deployErr, broken) {
		t.Errorf("doctor: %v, deploy: %v", doctorErr, deployErr)
	}
	if left, err := os.ReadDir(os.TempDir()); err != nil || len(left) > 0 {
		t.Errorf("the temporary directory has %v, %v", left, err)
	}
	descriptors, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Skip("this system does not list open files")
	}
	for _, descriptor := range descriptors {
		if target, _ := os.Readlink(filepath.Join("/proc/self/fd", descriptor.Name())); strings.Contains(target, deploy.TemporaryRunPrefix) {
			t.Errorf("%s is still open", target)
		}
	}
}

func TestRunsOfTheSameSecondHaveTheirOwnDirectories(t *testing.T) {
	runs := t.TempDir()
	now := time.Now()
	first, err := rundir.Create(runs, "a", now)
	if err != nil {
		t.Fatal(err)
	}
	second, err := rundir.Create(runs, "a", now)
	if err != nil {
		t.Fatal(err)
	}
	if first == second {
		t.Errorf("both runs got %s", first)
	}
	latest, err := filepath.EvalSymlinks(filepath.Join(runs, "latest"))
	if want, _ := filepath.EvalSymlinks(string(second)); err != nil || latest != want {
		t.Errorf("latest is %s, %v; want %s", latest, err, want)
	}
}

func TestLatestNeverReplacesAFileOfTheUser(t *testing.T) {
	runs := t.TempDir()
	mine := filepath.Join(runs, "latest")
	if err := os.WriteFile(mine, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := rundir.Create(runs, "a", time.Now()); err != nil {
		t.Fatal(err)
	}
	if data, err := os.ReadFile(mine); err != nil || string(data) != "mine" {
		t.Errorf("%q, %v", data, err)
	}
}

func TestAKilledRunHasNoEnd(t *testing.T) {
	dir := Directory(t.TempDir())
	if err := (rundir.Facts{ID: "x", Nodes: []string{"n1"}}).Save(dir); err != nil {
		t.Fatal(err)
	}
	facts, err := rundir.LoadFacts(dir)
	if err != nil || !facts.Ended.IsZero() {
		t.Errorf("%+v, %v", facts, err)
	}
}

func TestARunIsInProgressWhileItsDirectoryIsLocked(t *testing.T) {
	dir := Directory(t.TempDir())
	if dir.InProgress() {
		t.Error("it is not locked, but in progress")
	}
	release := dir.Lock()
	if !dir.InProgress() {
		t.Error("it is locked, but not in progress")
	}
	release()
	if dir.InProgress() {
		t.Error("it was unlocked, but is in progress")
	}
}

// A run directory of before there were digests is listed all the same.
func TestRunsWithoutADigestAreListed(t *testing.T) {
	dir := Directory(t.TempDir())
	plan := DefaultPlan()
	plan.Name, plan.Seed = "old", 7
	facts := rundir.Facts{ID: "x", Started: time.Now().UTC(), Nodes: []string{"n1", "n2", "n3"}}
	if err := errors.Join(SavePlan(&plan, dir.Plan()), facts.Save(dir)); err != nil {
		t.Fatal(err)
	}
	digest, err := LoadDigest(dir)
	if err != nil || digest.Name != "old" || digest.System != "raftnode" || digest.Nodes != 3 || digest.Verdict != "" {
		t.Errorf("%+v, %v", digest, err)
	}
	judgement := `{"verdict": "invalid", "headline": "lost", "results": [{"checker": "a", "verdict": "valid"}, {"checker": "b", "verdict": "invalid"}]}`
	if err := os.WriteFile(dir.Verdict(), []byte(judgement), 0o644); err != nil {
		t.Fatal(err)
	}
	digest, err = LoadDigest(dir)
	if err != nil || digest.Verdict != "invalid" || digest.Headline != "lost" || !slices.Equal(digest.By, []string{"b"}) {
		t.Errorf("once it was judged: %+v, %v", digest, err)
	}
}
