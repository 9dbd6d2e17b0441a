package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/capsize-raft/capsize/internal/clusters/kubernetes/kubectl"
)

// jobCluster stands in for kubectl and a cluster that runs one Indexed Job. Its pods are local processes, each with a
// directory in the place of the volume.
type jobCluster struct {
	t       *testing.T
	kubectl string   // the path of the stand-in
	env     []string // makes the checker use this cluster

	// mu guards the other fields. Tests need it too, because the race detector sees no order through another process.
	mu sync.Mutex
	// onExec may change or refuse a command in a pod.
	onExec func(p *jobPod, argv []string) ([]string, error)
	// assignsIDs refuses pods that name a user or a group.
	assignsIDs bool
	// throttled is the number of polls for which the pods wait for their image.
	throttled int

	pods     []*jobPod
	manifest string
	remove   context.CancelFunc
	running  sync.WaitGroup
}

type jobPod struct {
	name, dir string
	index     int
	container string // the one that runs or has ended last
	exit      *int
	kill      context.CancelFunc
}

// kubectlCall is a call of the stand-in, and kubectlAnswer what it does.
type (
	kubectlCall struct {
		Args  []string
		Input []byte
	}
	kubectlAnswer struct {
		Output, Error string
		Argv          []string
	}
)

const jobClusterVariable = "JOB_CLUSTER_URL"

// The test binary is the stand-in if it is called as kubectl.
func init() {
	url := os.Getenv(jobClusterVariable)
	if url == "" || filepath.Base(os.Args[0]) != "kubectl" {
		return
	}
	call, answer := kubectlCall{Args: os.Args[1:]}, kubectlAnswer{}
	if call.Args[0] == "create" {
		call.Input, _ = io.ReadAll(os.Stdin)
	}
	body, _ := json.Marshal(call)
	response, err := http.Post(url, "application/json", bytes.NewReader(body))
	if err == nil {
		err = json.NewDecoder(response.Body).Decode(&answer)
	}
	if err == nil && len(answer.Argv) > 0 {
		path, _ := exec.LookPath(answer.Argv[0])
		err = syscall.Exec(path, answer.Argv, os.Environ())
	}
	if fmt.Print(answer.Output); err != nil || answer.Error != "" {
		fmt.Fprintln(os.Stderr, answer.Error, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func newJobCluster(t *testing.T) *jobCluster {
	c, bin := &jobCluster{t: t, remove: func() {}}, t.TempDir()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call kubectlCall
		_ = json.NewDecoder(r.Body).Decode(&call)
		_ = json.NewEncoder(w).Encode(c.answer(call))
	}))
	c.kubectl = filepath.Join(bin, "kubectl")
	self, err := os.Executable()
	if err = errors.Join(err, os.Symlink(self, c.kubectl)); err != nil {
		t.Fatal(err)
	}
	c.env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), jobClusterVariable + "=" + server.URL}
	t.Cleanup(func() {
		server.Close()
		if len(c.pods) > 0 {
			t.Errorf("%d pods remain", len(c.pods))
		}
		c.remove()
		c.running.Wait()
	})
	return c
}

func (c *jobCluster) answer(call kubectlCall) (a kubectlAnswer) {
	if call.Args[0] == "delete" {
		c.remove()
		c.running.Wait()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch call.Args[0] {
	case "create":
		if c.assignsIDs && regexp.MustCompile(`runAsUser|fsGroup`).Match(call.Input) {
			return kubectlAnswer{Error: "Error from server (Forbidden): runAsUser: must be in the ranges of the namespace"}
		}
		if slices.Contains(call.Args, "--dry-run=server") {
			return a
		}
		var list struct{ Items []struct{ Spec jobSpec } }
		if err := json.Unmarshal(call.Input, &list); err != nil {
			return kubectlAnswer{Error: err.Error()}
		}
		c.manifest = string(call.Input)
		c.start(list.Items[0].Spec, nil)
	case "delete":
		c.pods = nil
	case "get":
		data, _ := json.Marshal(kubectl.Object{"items": c.states()})
		a.Output = string(data)
		c.throttled--
	case "logs":
		_, list, _ := strings.Cut(strings.Join(call.Args, " "), "job-completion-index in (")
		list, _, _ = strings.Cut(list, ")")
		for _, p := range c.pods {
			if log := strings.TrimSpace(p.log()); log != "" && slices.Contains(strings.Split(list, ","), fmt.Sprint(p.index)) {
				a.Output += log[strings.LastIndex(log, "\n")+1:] + "\n"
			}
		}
	case "exec":
		end := slices.Index(call.Args, "--")
		p := c.pods[slices.IndexFunc(c.pods, func(p *jobPod) bool { return p.name == call.Args[end-1] })]
		if p.exit != nil {
			return kubectlAnswer{Error: "error: cannot exec into a container in a completed pod"}
		}
		var err error
		if a.Argv = p.mapped(call.Args[end+1:]); c.onExec != nil {
			if a.Argv, err = c.onExec(p, a.Argv); err != nil {
				return kubectlAnswer{Error: err.Error()}
			}
		}
	}
	return a
}

func (c *jobCluster) states() (states []kubectl.Object) {
	for _, p := range c.pods {
		state := kubectl.Object{"running": kubectl.Object{}}
		if p.exit != nil {
			state = kubectl.Object{"terminated": kubectl.Object{"exitCode": *p.exit, "reason": "Error"}}
		}
		if c.throttled > 0 {
			state = kubectl.Object{"waiting": kubectl.Object{"reason": "ErrImagePull", "message": "pull QPS exceeded"}}
		}
		states = append(states, kubectl.Object{
			"metadata": kubectl.Object{"name": p.name, "annotations": kubectl.Object{
				"batch.kubernetes.io/job-completion-index": fmt.Sprint(p.index),
			}},
			"status": kubectl.Object{"containerStatuses": []kubectl.Object{{"name": p.container, "state": state}}},
		})
	}
	return states
}

type jobSpec struct {
	Completions, BackoffLimitPerIndex int
	Template                          struct {
		Spec struct {
			InitContainers, Containers []struct {
				Name    string
				Command []string
			}
		}
	}
}

// start runs the pods of a Job, with the files of a ConfigMap.
func (c *jobCluster) start(job jobSpec, files map[string][]byte) {
	var ctx context.Context
	ctx, c.remove = context.WithCancel(context.Background())
	root := c.t.TempDir()
	for index := range job.Completions {
		c.running.Go(func() {
			for attempt := 0; attempt <= job.BackoffLimitPerIndex && ctx.Err() == nil; attempt++ {
				p := &jobPod{name: fmt.Sprintf("pod-%d-%d", index, attempt), index: index}
				p.dir = filepath.Join(root, p.name)
				for _, dir := range []string{"control", "runs"} {
					_ = os.MkdirAll(filepath.Join(p.dir, dir), 0o755)
				}
				for _, name := range slices.Sorted(maps.Keys(files)) {
					_ = os.WriteFile(filepath.Join(p.dir, "control", name), files[name], 0o644)
				}
				if c.runPod(ctx, job, p) == 0 {
					return
				}
			}
		})
	}
}

func (c *jobCluster) runPod(ctx context.Context, job jobSpec, p *jobPod) (exit int) {
	ctx, p.kill = context.WithCancel(ctx)
	defer p.kill()
	for i, container := range slices.Concat(job.Template.Spec.InitContainers, job.Template.Spec.Containers) {
		argv := p.mapped(container.Command)
		for i := range argv {
			argv[i] = strings.ReplaceAll(argv[i], "$$", "$")
		}
		if argv[0] == "checker" {
			argv[0] = filepath.Join(programsDir, "checker")
		}
		log, _ := os.Create(filepath.Join(p.dir, container.Name+".log"))
		process := exec.CommandContext(ctx, argv[0], argv[1:]...)
		process.Dir, process.Stdout, process.Stderr = p.dir, log, log
		process.Env = []string{
			"PATH=/usr/bin:/bin", "GOMAXPROCS=1", "POD_NAME=" + p.name, fmt.Sprint("JOB_COMPLETION_INDEX=", p.index),
		}
		c.mu.Lock()
		if p.container = container.Name; i == 0 {
			c.pods = append(c.pods, p)
		}
		c.mu.Unlock()
		_ = errors.Join(process.Run(), log.Close())
		if exit = process.ProcessState.ExitCode(); exit != 0 {
			break
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	p.exit = &exit
	return exit
}

// created returns the manifest that the checker has sent.
func (c *jobCluster) created() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.manifest
}

func (p *jobPod) mapped(argv []string) []string {
	argv = slices.Clone(argv)
	for i, word := range argv {
		if rest, found := strings.CutPrefix(word, kubectl.Dir); found {
			argv[i] = p.dir + rest
		}
	}
	return argv
}

func (p *jobPod) log() string {
	text, _ := os.ReadFile(filepath.Join(p.dir, "worker.log"))
	return string(text)
}
