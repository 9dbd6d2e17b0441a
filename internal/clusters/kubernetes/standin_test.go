package kubernetes

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/clusters/kubernetes/kubectl"
	_ "github.com/capsize-raft/capsize/internal/programs" // this program is also the agent
)

// standIn is the directory of a stand-in for kubectl. Its answers in testdata were recorded from the cluster of
// ci/kubernetes. Each Job is a directory in jobs, which is also the root of its pod's file system, and the commands of
// the pod really run there. A file "status" selects a recorded status for all pods.
type standIn string

const standInVariable = "KUBECTL_STAND_IN"

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) != "kubectl" {
		os.Exit(m.Run())
	}
	if err := standIn(os.Getenv(standInVariable)).run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func newStandIn(t *testing.T) standIn {
	s := standIn(t.TempDir())
	self, err := os.Executable()
	testdata, _ := filepath.Abs("testdata")
	if err := errors.Join(err, os.Symlink(self, s.path("kubectl")), os.Symlink(testdata, s.path("recorded"))); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", s.path()+":"+os.Getenv("PATH"))
	t.Setenv(standInVariable, s.path())
	return s
}

func (s standIn) path(names ...string) string {
	return filepath.Join(append([]string{string(s)}, names...)...)
}

func (s standIn) read(names ...string) string {
	text, _ := os.ReadFile(s.path(names...))
	return string(text)
}

func (s standIn) write(text string, names ...string) error {
	return errors.Join(os.MkdirAll(filepath.Dir(s.path(names...)), 0o755), os.WriteFile(s.path(names...), []byte(text), 0o644))
}

type standInJob struct {
	Metadata struct {
		Name                string
		Labels, Annotations map[string]string
	}
	Spec struct {
		Template struct {
			Spec struct {
				InitContainers []struct {
					Image   string
					Command []string
				}
			}
		}
	}
}

func (s standIn) jobs(selector string) (jobs []standInJob) {
	dirs, _ := os.ReadDir(s.path("jobs"))
	for _, dir := range dirs {
		var job standInJob
		if json.Unmarshal([]byte(s.read("jobs", dir.Name(), "job.json")), &job) == nil &&
			!slices.ContainsFunc(strings.Split(selector, ","), func(term string) bool {
				key, value, _ := strings.Cut(term, "=")
				return job.Metadata.Labels[key] != value
			}) {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

func (s standIn) run(args []string) error {
	flag := func(name string) string {
		for _, arg := range args {
			if value, found := strings.CutPrefix(arg, "--"+name+"="); found {
				return value
			}
		}
		return ""
	}
	switch {
	case flag("context") != "tenant":
		return errors.New(s.read("recorded", "forbidden.txt"))
	case args[0] == "create":
		return s.create(flag("namespace"), flag("dry-run") == "server")
	case args[0] == "get" && slices.Contains(args, "jobs"):
		return json.NewEncoder(os.Stdout).Encode(kubectl.Object{"items": s.jobs(flag("selector"))})
	case args[0] == "get":
		return json.NewEncoder(os.Stdout).Encode(kubectl.Object{"items": lists.Map(s.jobs(flag("selector")), s.pod)})
	case args[0] == "delete":
		return errors.Join(lists.Map(s.jobs(flag("selector")), func(job standInJob) error {
			return os.RemoveAll(s.path("jobs", job.Metadata.Name))
		})...)
	}
	at := slices.Index(args, "--")
	command := s.inPod(args[at-1], args[at+1:])
	command.Stdin, command.Stdout = os.Stdin, os.Stdout
	return command.Run()
}

func (s standIn) create(namespace string, dryRun bool) error {
	var list struct{ Items []json.RawMessage }
	text, _ := io.ReadAll(os.Stdin)
	err := json.Unmarshal(text, &list)
	if dryRun {
		return errors.Join(err, s.admit(namespace, string(text)))
	}
	for _, item := range list.Items {
		var job standInJob
		err = errors.Join(err, json.Unmarshal(item, &job))
		name := job.Metadata.Name
		err = errors.Join(err, s.write("", "jobs", name, "etc", "hosts"), s.write("", "jobs", name, "capsize", "empty"),
			s.write(string(item), "jobs", name, "job.json"))
	}
	return err
}

// admit applies the policies that the name of a namespace lists. Only the refusal of "restricted" was recorded.
func (s standIn) admit(namespace, pod string) error {
	has := func(policy string) bool { return strings.Contains(namespace, policy) }
	refuse := func(why string) error {
		return errors.New(`Error from server (Forbidden): pods "p" is forbidden: ` + why)
	}
	switch {
	case has("restricted") && !strings.Contains(pod, `"runAsNonRoot":true`):
		return errors.New(s.read("recorded", "refused.txt"))
	case has("openshift") && regexp.MustCompile(`runAsUser|fsGroup|privileged|NET_ADMIN`).MatchString(pod):
		return refuse("unable to validate against any security context constraint: [provider restricted-v2: " +
			".containers[0].runAsUser: Invalid value: must be in the ranges: [1000620000, 1000629999]]")
	case has("requests") && strings.Count(pod, `"requests":{"cpu"`) < 2:
		return refuse("failed quota: compute: must specify cpu for: load,node; requests.memory for: load,node")
	case has("limits") && strings.Count(pod, `"limits":{"memory"`) < 2:
		return refuse("failed quota: cpu-and-memory: must specify limits.memory for: load,node")
	case has("full"):
		return refuse("exceeded quota: compute, requested: pods=1, used: pods=9, limited: pods=9")
	case has("stubborn"):
		return refuse("failed quota: compute: must specify limits.cpu for: sidecar")
	}
	return nil
}

// pod returns the pod of a Job, which has the Job's name, and a loopback address that ends with the Job's number.
func (s standIn) pod(job standInJob) kubectl.Object {
	name, loader := job.Metadata.Name, job.Spec.Template.Spec.InitContainers[0]
	state, exists := s.read("status"), func(file string) bool { _, err := os.Stat(s.path("jobs", name, file)); return err == nil }
	switch {
	case state != "":
	case loader.Image != "debian:bookworm-slim":
		state = "no-image"
	case !exists(kubectl.Checker):
		state = "loading"
	default:
		state = "running"
		if hosts := s.path("jobs", name, "etc", "hosts"); !exists("capsize/hosts") {
			_ = s.inPod(name, lists.Map(loader.Command, strings.NewReplacer("$$", "$").Replace)).Run()
			_, _ = os.Remove(hosts), os.Link(s.path("jobs", name, "capsize", "hosts"), hosts) // writeHosts fails without it
		}
	}
	var statuses map[string]kubectl.Object
	_ = json.Unmarshal([]byte(strings.ReplaceAll(s.read("recorded", "statuses.json"), "absent:1", loader.Image)), &statuses)
	statuses[state]["podIP"] = "127.0.77." + name[strings.LastIndex(name, "-")+1:]
	return kubectl.Object{"metadata": job.Metadata, "status": statuses[state]}
}

// inPod returns a command that sees the programs of this machine, and otherwise only the files of a pod.
func (s standIn) inPod(name string, argv []string) *exec.Cmd {
	const enter = `cd "$0" || exit; for dir in usr bin lib lib64 dev proc; do
  [ ! -d /$dir ] || { mkdir -p $dir && mount --rbind /$dir $dir; } || exit
done; exec unshare --root . "$@"`
	command := exec.Command("unshare", append([]string{"--map-root-user", "--mount", "sh", "-c", enter, s.path("jobs", name)}, argv...)...)
	command.Stderr, command.WaitDelay = os.Stderr, time.Second
	return command
}
