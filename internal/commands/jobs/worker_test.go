package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/deploy/build"
)

// localTask returns a Job whose task names a YAML file, which names another file by its absolute path.
func localTask(t *testing.T) (j *Job, data string) {
	dir := t.TempDir()
	data = writeFile(t, dir, "data.txt", "content")
	document := writeFile(t, dir, "plan.yaml", "from: "+data+"\npath: "+data+"\n")
	j = &Job{Out: io.Discard, Task: Task{Args: []string{"explore", "--config=" + document}, Workers: 3, Dir: dir}}
	if err := errors.Join(j.AddDocuments(t.Context(), document), j.AddFiles(t.Context(), "", data)); err != nil {
		t.Fatal(err)
	}
	return j, data
}

func writeFile(t *testing.T, dir, name, text string) string {
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// podWith returns the directory of the second pod of a Job, which has got its task.
func podWith(t *testing.T, j *Job) (root string) {
	if runtime.GOOS == "windows" {
		t.Skip("workers run on Linux")
	}
	root = t.TempDir()
	t.Chdir(root)
	for _, name := range []string{"HOME", "PATH", "JOBS_TOKEN", build.InstalledVariable, processorsVariable} { // which a worker sets
		t.Setenv(name, os.Getenv(name))
	}
	t.Setenv("JOB_COMPLETION_INDEX", "1")
	t.Setenv(podVariable, "pod-1")
	t.Setenv("GOMAXPROCS", "1")
	named, err := j.namedFiles()
	if err != nil {
		t.Fatal(err)
	}
	inputs, err := j.inputs(named)
	if err := errors.Join(err, os.Mkdir(controlDir, 0o755), os.Mkdir(runsDir, 0o755)); err != nil {
		t.Fatal(err)
	}
	for name, data := range inputs {
		putFile(t, root, name, string(data))
	}
	return root
}

func putFile(t *testing.T, root, name, text string) {
	if _, err := Work(t.Context(), []string{"put", root, name}, strings.NewReader(text), nil, nil); err != nil {
		t.Error(err)
	}
}

// logOfPod calls a function with each line that a worker prints.
type logOfPod func(Progress)

func (f logOfPod) Write(line []byte) (int, error) {
	var p Progress
	err := json.Unmarshal(line, &p)
	f(p)
	return len(line), err
}

func TestAWorkerRunsItsShardInTheMirrorAndReturnsItsResult(t *testing.T) {
	j, data := localTask(t)
	j.Task.Attached = true
	j.Task.Secrets = map[string]string{"JOBS_TOKEN": "value"}
	root := podWith(t, j)
	mirror := filepath.Join(root, mirrorDir)
	execute := func(ctx context.Context, w *Worker, args []string, out io.Writer) (harness.Status, error) {
		want := []string{"explore", "--shard=2/3", "--runs=" + filepath.Join(root, runsDir), "--config=" + mirror + j.Task.Documents[0]}
		document, _ := os.ReadFile("plan.yaml")
		if !slices.Equal(args, want) || string(document) != "from: "+mirror+data+"\npath: "+data+"\n" || !files.Exists(mirror+data) {
			t.Errorf("%q with\n%s", args, document)
		}
		if os.Getenv("JOBS_TOKEN") != "value" || files.Exists(filepath.Join(root, controlDir, taskFile)) {
			t.Error("the secret must be in the environment, and in no file")
		}
		if os.Getenv("GOMAXPROCS") != "" || os.Getenv(processorsVariable) != fmt.Sprint(runtime.GOMAXPROCS(0)) {
			t.Error("checkers must inherit the processors of the worker, and nodes must not")
		}
		w.Report(Progress{Done: 7, Findings: 1})
		<-ctx.Done()
		fmt.Fprint(out, "answer")
		return harness.StatusInvalid, nil
	}
	log := logOfPod(func(p Progress) {
		switch {
		case p.Ended:
			putFile(t, root, releaseFile, "")
		case p.Findings > 0 && p.Pod == "pod-1":
			putFile(t, root, stopFile, "0")
		}
	})
	if _, err := Work(t.Context(), []string{"run", root}, nil, log, execute); err != nil {
		t.Fatal(err)
	}

	// The sender keeps its output open until the receiver has closed its input.
	input, hold := io.Pipe()
	archive, sink := io.Pipe()
	sent := make(chan error)
	go func() {
		_, err := Work(t.Context(), []string{"get", root}, input, sink, nil)
		sent <- err
	}()
	p := &part{dir: t.TempDir()}
	if err := unpack(archive, p.dir, resultLimits); err != nil {
		t.Fatal(err)
	}
	if _, err := hold.Write([]byte{0}); err != nil { // it returns only if the sender still reads
		t.Error(err)
	}
	if err := errors.Join(hold.Close(), <-sent, p.readResult()); err != nil || string(p.Output) != "answer" || p.Progress.Done != 7 {
		t.Errorf("%+v, %v", p, err)
	}
}

func TestAnEvictedWorkerFailsUnlessItHasAViolation(t *testing.T) {
	for status, wantError := range map[harness.Status]bool{harness.StatusValid: true, harness.StatusInvalid: false} {
		j, _ := localTask(t)
		ctx, evict := context.WithCancel(t.Context())
		_, err := Work(ctx, []string{"run", podWith(t, j)}, nil, io.Discard,
			func(context.Context, *Worker, []string, io.Writer) (harness.Status, error) {
				evict()
				return status, nil
			})
		evict()
		if (err != nil) != wantError {
			t.Errorf("%s: %v", status, err)
		}
	}
}
