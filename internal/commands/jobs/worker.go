package jobs

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/wait"
)

// Command is the hidden command of the checker that calls [Work].
const Command = "worker"

// The directories of a worker, and the files in them.
const (
	mirrorDir = "mirror"

	controlDir  = "control"
	filesFile   = "files.tar.gz"
	taskFile    = "task.json" // arrives after filesFile
	stopFile    = "stop"      // the command must stop
	releaseFile = "release"   // the results have arrived

	runsDir    = "runs"
	resultFile = "result.json"
)

const (
	podVariable   = "POD_NAME"
	pollInterval  = 100 * time.Millisecond
	lingerTimeout = time.Minute // after which the sender of the results ends without an answer
	maxPrinted    = 10          // invalid runs whose files a worker prints
)

// Progress is a line in the log of a worker.
type Progress struct {
	Done     int `json:"done"`
	Findings int `json:"findings"`

	Pod     string `json:"pod"`
	Seconds int    `json:"seconds"` // shows that the worker is alive
	Ended   bool   `json:"ended,omitempty"`
}

// result is resultFile.
type result struct {
	Error    string
	Output   []byte // of the command
	Mirror   string
	Progress Progress
}

// Worker connects a command to the checker that follows its Job. All methods accept nil, which stands for no worker.
type Worker struct {
	mu       sync.Mutex
	progress Progress
}

// Report sets the progress.
func (w *Worker) Report(p Progress) {
	if w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.progress = p
	}
}

// Execute runs a command line of the checker in a worker.
type Execute func(ctx context.Context, w *Worker, args []string, out io.Writer) (harness.Status, error)

// Work performs "run DIR" as the process of a pod, and "put DIR FILE" and "get DIR" for the checker that follows it.
func Work(ctx context.Context, args []string, in io.Reader, out io.Writer, execute Execute) (harness.Status, error) {
	action, root := args[0], args[1]
	switch {
	case action == "run":
		return work(ctx, root, out, execute)
	case action == "put" && len(args) == 3:
		return harness.StatusValid, receiveFile(filepath.Join(root, controlDir, args[2]), in)
	case action == "get":
		return harness.StatusValid, sendRuns(filepath.Join(root, runsDir), in, out)
	}
	return harness.StatusValid, fmt.Errorf("unknown action of a worker: %q", args)
}

func receiveFile(path string, in io.Reader) error {
	err := files.Replace(path, 0o600, func(w io.Writer) error {
		_, err := io.Copy(w, in)
		return err
	})
	if err != nil {
		return fmt.Errorf("receive %s: %w", filepath.Base(path), err)
	}
	return nil
}

// sendRuns writes an archive of the runs, and waits until the receiver closes in. It must not exit earlier, because
// Kubernetes may then drop the unread end of the output, and still report success (kubernetes/kubernetes#124571).
func sendRuns(runs string, in io.Reader, out io.Writer) error {
	found := make(map[string]string)
	err := fs.WalkDir(os.DirFS(runs), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			found[name] = filepath.Join(runs, name)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("list the runs: %w", err)
	}
	if err := pack(out, found); err != nil {
		return err
	}
	closed := make(chan struct{})
	go func() { // it ends with the process at the latest
		_, _ = io.Copy(io.Discard, in) // an error ends the input too
		close(closed)
	}()
	select {
	case <-closed:
	case <-time.After(lingerTimeout):
	}
	return nil
}

// work waits for the task, and runs this pod's part of it.
func work(ctx context.Context, root string, out io.Writer, execute Execute) (harness.Status, error) {
	task, err := awaitTask(ctx, root)
	if err != nil {
		return 0, err
	}
	index, err := strconv.Atoi(os.Getenv("JOB_COMPLETION_INDEX"))
	if err != nil {
		return 0, fmt.Errorf("read the index of the worker: %w", err)
	}
	if err := task.enter(root); err != nil {
		return 0, fmt.Errorf("prepare the worker: %w", err)
	}
	runs := filepath.Join(root, runsDir)
	mirror := filepath.Join(root, mirrorDir)
	args := slices.Insert(task.Args, 1, fmt.Sprintf("--shard=%d/%d", index+1, task.Workers), "--runs="+runs)
	w := new(Worker)
	if !task.Attached {
		status, err := execute(ctx, w, args, out)
		printFailures(out, runs, mirror)
		if err == nil && status != harness.StatusInvalid {
			err = ctx.Err() // so that an evicted worker is retried
		}
		return status, err
	}
	working, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error, 1)
	go func() {
		var output bytes.Buffer
		r := result{Mirror: mirror}
		if _, err := execute(working, w, args, &output); err != nil {
			r.Error = err.Error()
		}
		r.Output = output.Bytes()
		r.Progress = w.current()
		ended <- writeJSON(filepath.Join(runs, resultFile), r)
	}()
	return harness.StatusValid, w.publish(ctx, root, out, stop, ended)
}

func awaitTask(ctx context.Context, root string) (*Task, error) {
	path := filepath.Join(root, controlDir, taskFile)
	for !files.Exists(path) {
		if !wait.Sleep(ctx, pollInterval) {
			return nil, fmt.Errorf("wait for the task: %w", ctx.Err())
		}
	}
	task := new(Task)
	if err := readJSON(path, task); err != nil {
		return nil, fmt.Errorf("read the task: %w", err)
	}
	return task, nil
}

func (w *Worker) current() Progress {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.progress
}

// publish prints the progress and obeys the files of the checker, until that has fetched the results. A worker that is
// evicted before then fails, so that Kubernetes retries it.
func (w *Worker) publish(ctx context.Context, root string, out io.Writer, stop func(), ended <-chan error) error {
	began := time.Now()
	hasEnded := false
	var printed *Progress
	for !files.Exists(filepath.Join(root, controlDir, releaseFile)) {
		select {
		case err := <-ended:
			if err != nil {
				return err
			}
			hasEnded = true
		case <-time.After(pollInterval):
		}
		if ctx.Err() != nil {
			return errors.New("the worker was terminated")
		}
		if files.Exists(filepath.Join(root, controlDir, stopFile)) {
			stop()
		}
		now := w.current()
		now.Pod = os.Getenv(podVariable)
		now.Seconds = int(time.Since(began).Seconds())
		now.Ended = hasEnded
		if printed != nil && now.Seconds == printed.Seconds && now.Findings == printed.Findings &&
			now.Ended == printed.Ended {
			continue
		}
		if err := json.NewEncoder(out).Encode(now); err != nil {
			return fmt.Errorf("write the log of the worker: %w", err)
		}
		printed = &now
	}
	return nil
}

// printFailures prints the files that repeat the first invalid runs, because only the log outlives the pod.
func printFailures(out io.Writer, runs, mirror string) {
	left := maxPrinted
	local := strings.NewReplacer(mirror, "", "runs: "+runs, "runs: runs")
	found, _ := fs.Glob(os.DirFS(runs), "*/*/"+harness.Directory("").Digest()) // the pattern is valid
	for _, file := range found {
		dir := harness.Directory(filepath.Join(runs, filepath.Dir(file)))
		if digest, _ := harness.LoadDigest(dir); digest.Verdict != harness.StatusInvalid.String() || left == 0 {
			continue
		}
		left--
		for _, path := range []string{dir.Plan(), dir.Schedule(), dir.System()} {
			if text, err := os.ReadFile(path); err == nil {
				fmt.Fprintf(out, "\n--- # %s\n%s", path, local.Replace(string(text)))
			}
		}
	}
}

// maxJSONBytes bounds what is read into memory.
const maxJSONBytes = 256 << 20

func readJSON(path string, value any) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // only read
	return json.NewDecoder(io.LimitReader(file, maxJSONBytes)).Decode(value)
}

func writeJSON(path string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return files.WriteFile(path, data)
}
