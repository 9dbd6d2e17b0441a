package jobs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/deploy/build"
)

// Command is the hidden command of the checker that calls [Work].
const Command = "worker"

// The directories of a worker, and the files in them.
const (
	mirrorDir = "mirror"

	controlDir  = "control"
	filesFile   = "files.tar.gz"
	taskFile    = "task.json" // arrives after filesFile
	stopFile    = "stop"      // the last seed to simulate, or 0 to stop at once
	releaseFile = "release"   // the results have arrived

	runsDir    = "runs"
	resultFile = "result.json"
)

const (
	podVariable  = "POD_NAME"
	pollInterval = 100 * time.Millisecond
)

// Progress is a line in the log of a worker.
type Progress struct {
	Done     int    `json:"done"`
	Findings int    `json:"findings"`
	Seed     uint64 `json:"seed,omitempty"` // the lowest of a sweep with a finding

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
	until    uint64
}

type workerKey struct{}

// WorkerOf returns the worker in which a command runs, or nil.
func WorkerOf(ctx context.Context) *Worker {
	w, _ := ctx.Value(workerKey{}).(*Worker)
	return w
}

// Report sets the progress.
func (w *Worker) Report(p Progress) {
	if w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.progress = p
	}
}

// Skips reports whether a seed comes after the finding of another worker.
func (w *Worker) Skips(seed uint64) bool {
	if w == nil {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.until > 0 && seed > w.until
}

// Execute runs a command line of the checker.
type Execute func(ctx context.Context, args []string, out io.Writer) (harness.Status, error)

// Work performs "run DIR" as the process of a pod, and "put DIR FILE" and "get DIR" for the checker that follows it.
func Work(ctx context.Context, args []string, in io.Reader, out io.Writer, execute Execute) (harness.Status, error) {
	var err error
	switch root := args[1]; {
	case args[0] == "run":
		return work(ctx, root, out, execute)
	case args[0] == "put" && len(args) == 3:
		err = files.Replace(filepath.Join(root, controlDir, args[2]), 0o600, func(w io.Writer) error {
			_, err := io.Copy(w, in)
			return err
		})
	case args[0] == "get":
		runs, found := filepath.Join(root, runsDir), make(map[string]string)
		err = fs.WalkDir(os.DirFS(runs), ".", func(name string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() {
				found[name] = filepath.Join(runs, name)
			}
			return err
		})
		err = cmp.Or(err, pack(out, found))
	default:
		err = fmt.Errorf("unknown action of a worker: %q", args)
	}
	return harness.StatusValid, err
}

func work(ctx context.Context, root string, out io.Writer, execute Execute) (harness.Status, error) {
	control, mirror, runs := filepath.Join(root, controlDir), filepath.Join(root, mirrorDir), filepath.Join(root, runsDir)
	for !files.Exists(filepath.Join(control, taskFile)) {
		if !wait.Sleep(ctx, pollInterval) {
			return 0, ctx.Err()
		}
	}
	var task Task
	if err := readJSON(filepath.Join(control, taskFile), &task); err != nil {
		return 0, err
	}
	index, err := strconv.Atoi(os.Getenv("JOB_COMPLETION_INDEX"))
	if err = cmp.Or(err, task.enter(root)); err != nil {
		return 0, fmt.Errorf("prepare the worker: %w", err)
	}
	args := slices.Insert(task.Args, 1, fmt.Sprintf("--shard=%d/%d", index+1, task.Workers), "--runs="+runs)
	w := new(Worker)
	working, stop := context.WithCancel(context.WithValue(ctx, workerKey{}, w))
	defer stop()
	_ = readJSON(filepath.Join(control, stopFile), &w.until) // it exists if another worker had a finding before
	if !task.Attached {
		status, err := execute(working, args, out)
		if printFailures(out, runs, mirror); status != harness.StatusInvalid {
			err = cmp.Or(err, ctx.Err()) // so that an evicted worker is retried
		}
		return status, err
	}
	ended := make(chan error, 1)
	go func() {
		var output bytes.Buffer
		r := result{Mirror: mirror}
		if _, err := execute(working, args, &output); err != nil {
			r.Error = err.Error()
		}
		r.Output, r.Progress = output.Bytes(), w.progress // nothing reports any more
		data, err := json.Marshal(r)
		ended <- cmp.Or(err, os.WriteFile(filepath.Join(runs, resultFile), data, 0o644))
	}()
	return harness.StatusValid, w.publish(ctx, control, out, stop, ended)
}

// publish prints the progress and obeys the files of the checker, until that has fetched the results. A worker that is
// evicted before then fails, so that Kubernetes retries it.
func (w *Worker) publish(ctx context.Context, control string, out io.Writer, stop func(), ended <-chan error) error {
	var last Progress
	for began := time.Now(); !files.Exists(filepath.Join(control, releaseFile)); {
		hasEnded := last.Ended
		select {
		case err := <-ended:
			if hasEnded = true; err != nil {
				return err
			}
		case <-time.After(pollInterval):
		}
		if ctx.Err() != nil {
			return errors.New("the worker was terminated")
		}
		w.mu.Lock()
		if readJSON(filepath.Join(control, stopFile), &w.until) == nil && w.until == 0 {
			stop()
		}
		now := w.progress
		w.mu.Unlock()
		now.Pod, now.Seconds, now.Ended = os.Getenv(podVariable), int(time.Since(began).Seconds()), hasEnded
		if now.Seconds != last.Seconds || now.Findings != last.Findings || now.Ended != last.Ended || last.Pod == "" {
			if last = now; json.NewEncoder(out).Encode(now) != nil {
				return errors.New("the worker cannot write its log")
			}
		}
	}
	return nil
}

// enter unpacks the files, and gives this process the working directory and the environment of the task.
func (t *Task) enter(root string) error {
	mirror := filepath.Join(root, mirrorDir)
	translate := func(value string) string {
		if slices.Contains(t.Absolute, value) {
			return filepath.Join(mirror, value)
		}
		return value
	}
	archive, err := os.ReadFile(filepath.Join(root, controlDir, filesFile))
	problems := []error{err, unpack(bytes.NewReader(archive), mirror, inputLimits)}
	if t.Attached { // these files take memory, and have the secrets
		for _, name := range []string{filesFile, taskFile} {
			problems = append(problems, os.Remove(filepath.Join(root, controlDir, name)))
		}
	}
	for _, path := range t.InImage {
		link := filepath.Join(mirror, path)
		_, err := os.Stat(imageDir + path)
		problems = append(problems, err, os.MkdirAll(filepath.Dir(link), 0o755), os.Symlink(imageDir+path, link))
	}
	for _, path := range t.Documents {
		problems = append(problems, rewriteYAML(filepath.Join(mirror, path), translate))
	}
	for i, arg := range t.Args {
		flag, value, _ := strings.Cut(arg, "=")
		if t.Args[i] = translate(arg); strings.HasPrefix(arg, "--") && value != "" {
			t.Args[i] = flag + "=" + translate(value)
		}
	}
	env := map[string]string{"HOME": root, "PATH": os.Getenv("PATH"), build.InstalledVariable: "true"}
	for _, dir := range slices.Compact(t.Path) {
		env["PATH"] = filepath.Join(mirror, dir) + ":" + env["PATH"]
	}
	if t.Kubectl != "" {
		env["PATH"] += ":" + filepath.Join(mirror, filepath.Dir(t.Kubectl))
	}
	for name, value := range t.Env {
		env[name] = translate(value)
	}
	maps.Copy(env, t.Secrets)
	for name, value := range env {
		problems = append(problems, os.Setenv(name, value))
	}
	dir := filepath.Join(mirror, t.Dir)
	return cmp.Or(append(problems, os.MkdirAll(dir, 0o755), os.Chdir(dir))...)
}

// rewriteYAML replaces values in a file, except for the paths of HTTP requests.
func rewriteYAML(path string, replace func(string) string) error {
	var document yaml.Node
	text, err := os.ReadFile(path)
	if err = cmp.Or(err, yaml.Unmarshal(text, &document)); err != nil {
		return err
	}
	changed := false
	for nodes := []*yaml.Node{&document}; len(nodes) > 0; nodes = nodes[1:] {
		for i, node := range nodes[0].Content {
			isRequest := nodes[0].Kind == yaml.MappingNode && i%2 == 1 && nodes[0].Content[i-1].Value == "path"
			if nodes = append(nodes, node); !isRequest && replace(node.Value) != node.Value {
				node.SetString(replace(node.Value))
				changed = true
			}
		}
	}
	if !changed {
		return nil
	}
	text, err = yaml.Marshal(&document)
	return cmp.Or(err, os.WriteFile(path, text, 0o644))
}

// printFailures prints the files that repeat the first invalid runs, because only the log outlives the pod.
func printFailures(out io.Writer, runs, mirror string) {
	left, local := 10, strings.NewReplacer(mirror, "", "runs: "+runs, "runs: runs")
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
