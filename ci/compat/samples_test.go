package compat

import (
	"archive/zip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/internal/systems/library"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/server"
)

const samples = "testdata/samples"

// unpack returns a copy of the directory in an archive of the samples.
func unpack(t *testing.T, name string) string {
	t.Helper()
	archive, err := zip.OpenReader(filepath.Join(samples, name))
	must(t, err)
	defer func() { _ = archive.Close() }() // it was only read
	dir := t.TempDir()
	must(t, os.CopyFS(dir, archive))
	return dir
}

// eachSample runs a test for each sample of any release whose name matches a pattern.
func eachSample(t *testing.T, pattern string, test func(t *testing.T, name string)) {
	t.Parallel()
	names, _ := fs.Glob(os.DirFS(samples), "*/"+pattern)
	if len(names) == 0 {
		t.Fatalf("no sample matches %s", pattern)
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) { test(t, name) })
	}
}

// renamedCounts gives the counts of old samples their present names, which the docs do not promise.
var renamedCounts = strings.NewReplacer(
	"acknowledged elements followed to the end", "acknowledged elements checked at the end",
	"of unknown outcome that turned up", "indeterminate elements that were added",
	"changes told to watchers", "changes received by watchers",
)

func TestAnOldRunHasTheSameVerdict(t *testing.T) {
	eachSample(t, "run-*.zip", func(t *testing.T, name string) {
		dir := harness.Directory(unpack(t, name))
		old := read(t, dir.Verdict())
		history, err := histories.ReadFile(dir.History())
		must(t, err)
		if lines := strings.Count(read(t, dir.History()), "\n"); len(history.Events) != lines-1 || history.Truncated != "" {
			t.Errorf("%d lines have %d events %s", lines, len(history.Events), history.Truncated)
		}
		var want harness.Judgement
		must(t, json.Unmarshal([]byte(old), &want))
		redrawn, _, err := harness.Redraw(dir)
		must(t, err)
		got, _, err := harness.Judge(t.Context(), dir)
		must(t, err)
		if got.Status != want.Status || redrawn.Status != want.Status {
			t.Errorf("the run was %s, is reported as %s, and is now %s: %s", want.Verdict, redrawn.Verdict, got.Verdict, got.Headline)
		}
		var written harness.Judgement
		must(t, json.Unmarshal([]byte(read(t, dir.Verdict())), &written))
		present := outcomes(written.Results)
		for _, line := range missing(renamedCounts.Replace(strings.Join(outcomes(want.Results), "\n")), present) {
			t.Errorf("the result was %q, and the results are now %q", line, present)
		}
	})
}

// outcomes returns the verdict and the counts of each checker, and how much of the history and the traces was checked.
func outcomes(results []checkers.Result) (lines []string) {
	for _, result := range results {
		lines = append(lines, result.Checker+" is "+string(result.Verdict))
		if e := checkers.Find[*checkers.FindingsEvidence](result); e != nil {
			for key, n := range e.Counts {
				lines = append(lines, fmt.Sprintf("%s counts %d %s", result.Checker, n, key))
			}
		}
	}
	if e := checkers.Find[*checkers.LinearizabilityEvidence](results...); e != nil {
		lines = append(lines, fmt.Sprint(e.Operations, " operations"))
	}
	if e := checkers.Find[*checkers.InvariantsEvidence](results...); e != nil {
		lines = append(lines, fmt.Sprint(e.Events, " events of traces"))
	}
	return lines
}

// The sample has a snapshot, a write-ahead log with later changes, and the answers that its node gave.
func TestTheReferenceNodeOpensItsOldData(t *testing.T) {
	eachSample(t, "node.zip", func(t *testing.T, name string) {
		dir := unpack(t, name)
		peer, client := proctest.Address(t, "127.0.0.1"), proctest.Address(t, "127.0.0.1")
		node, err := server.Start(t.Context(), server.Config{
			Name: "n1", Cluster: "capsize", Peers: []server.Peer{{Name: "n1", Address: peer}}, ListenPeer: peer,
			ListenClient: client, DataDir: filepath.Join(dir, "data"), Groups: groupsOf(t, dir),
			Tick: 10 * time.Millisecond, ElectionTicks: 10, HeartbeatTicks: 1,
		})
		must(t, err)
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- node.Run(ctx) }()
		defer func() { stop(); must(t, <-ended) }()
		for line := range strings.Lines(read(t, filepath.Join(dir, "answers.txt"))) {
			path, want, _ := strings.Cut(line, " ")
			var got []byte
			proctest.Eventually(t, "an answer to "+path, func() bool {
				response, err := http.Get("http://" + client + "/v1/" + path)
				if err != nil {
					return false
				}
				got, err = io.ReadAll(response.Body)
				return errors.Join(err, response.Body.Close()) == nil && response.StatusCode == http.StatusOK
			})
			keeps(t, want, string(got))
		}
	})
}

// groupsOf returns the number of Raft groups in a sample of a node.
func groupsOf(t *testing.T, dir string) int {
	text, err := os.ReadFile(filepath.Join(dir, "groups.txt"))
	if errors.Is(err, fs.ErrNotExist) {
		return 1
	}
	must(t, err)
	groups, err := strconv.Atoi(strings.TrimSpace(string(text)))
	must(t, err)
	return groups
}

func TestAnOldPlanKeepsItsValues(t *testing.T) {
	eachSample(t, "plan*.yaml", func(t *testing.T, name string) {
		path, saved := filepath.Join(root, "ci", "compat", samples, name), filepath.Join(t.TempDir(), "plan.yaml")
		plan, err := rundir.LoadPlan(path)
		must(t, err)
		must(t, harness.SavePlan(&plan, saved))
		want := read(t, path)
		if plan.System == library.Hashicorp.Name && strings.HasPrefix(want, "# The resolved configuration of a run.") {
			want = withRelease(want, "v1.7.3") // It was the default when the run was made.
		}
		if plan.System == library.Hashicorp.Name {
			keeps(t, withRelease(want, library.Hashicorp.Release), read(t, saved))
		} else {
			keeps(t, want, read(t, saved))
		}
		resolved, status := execute(t, nil, "checker", "config", "--config", path)
		if status != 0 {
			t.Fatal(resolved)
		}
		keeps(t, want, resolved)
	})
}

// withRelease returns a plan that names a release, unless it has one already.
func withRelease(plan, release string) string {
	return strings.Replace(plan, `system-version: ""`, "system-version: "+release, 1)
}

func TestAnOldSystemFileKeepsItsValues(t *testing.T) {
	eachSample(t, "system*.yaml", func(t *testing.T, name string) {
		path, saved := filepath.Join(samples, name), filepath.Join(t.TempDir(), "system.yaml")
		spec, err := command.Load(path)
		must(t, err)
		must(t, spec.Save(saved))
		keeps(t, read(t, path), read(t, saved))
	})
}

func TestAnOldScheduleIsValid(t *testing.T) {
	eachSample(t, "schedule*.yaml", func(t *testing.T, name string) {
		s, err := schedule.Load(filepath.Join(samples, name))
		must(t, err)
		must(t, s.Validate([]string{"n1", "n2", "n3"}, 0))
		saved, err := s.Marshal()
		must(t, err)
		keeps(t, read(t, filepath.Join(samples, name)), string(saved))
	})
}

func TestAnOldMatrixIsValid(t *testing.T) {
	eachSample(t, "matrix*.yaml", func(t *testing.T, name string) {
		if m, err := nightly.Load(filepath.Join(samples, name)); err != nil || len(m.Tests) == 0 {
			t.Errorf("%+v, %v", m, err)
		}
	})
}

// keeps fails unless a document in YAML or JSON has every value of an old one. It may have more.
func keeps(t *testing.T, old, present string) {
	t.Helper()
	var flatten func(path string, value any) []string
	flatten = func(path string, value any) (lines []string) {
		switch value := value.(type) {
		case map[string]any:
			for key, inner := range value {
				lines = append(lines, flatten(path+"."+key, inner)...)
			}
		case []any:
			for i, inner := range value {
				if path == ".env" { // a system file may have a map there, which is saved as a list
					name, text, _ := strings.Cut(fmt.Sprint(inner), "=")
					lines = append(lines, flatten(path+"."+name, text)...)
				}
				lines = append(lines, flatten(fmt.Sprintf("%s[%d]", path, i), inner)...)
			}
		case nil:
		default:
			lines = append(lines, fmt.Sprintf("%s = %q", path, fmt.Sprint(value)))
		}
		return lines
	}
	var a, b any
	must(t, errors.Join(yaml.Unmarshal([]byte(old), &a), yaml.Unmarshal([]byte(present), &b)))
	for _, line := range missing(strings.Join(flatten("", a), "\n"), flatten("", b)) {
		t.Errorf("%s is lost", line)
	}
}
