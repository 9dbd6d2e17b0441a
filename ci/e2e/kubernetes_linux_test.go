package e2e

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// tenant is a namespace in the cluster of ci/kubernetes. The checkers of its test have only the documented role.
type tenant struct {
	t                *testing.T
	namespace, admin string // admin is a kubeconfig
}

// newTenant creates a namespace that enforces a Pod Security Standard.
func newTenant(t *testing.T, policy string) tenant {
	testenv.Kubernetes(t)
	callLimit = 10 * time.Minute // a busy machine needs more than a minute to start a pod
	k := tenant{t, "test-" + strings.ToLower(rand.Text()[:8]), os.Getenv("KUBECONFIG")}
	k.create(fmt.Sprintf("{apiVersion: v1, kind: Namespace, metadata: {name: %s, labels: {pod-security.kubernetes.io/enforce: %s}}}",
		k.namespace, policy))
	t.Cleanup(func() { k.kubectl("delete", "namespace", k.namespace, "--wait=false") })
	k.create(textOf(t, "../../docs/examples/kubernetes-role.yaml"))
	cluster := k.kubectl("config", "view", "--flatten", "--output=jsonpath={.clusters[0].cluster}")
	t.Setenv("KUBECONFIG", textFile(t, "kubeconfig", fmt.Sprintf(`{apiVersion: v1, kind: Config,
clusters: [{name: c, cluster: %s}], users: [{name: u, user: {token: %s}}], contexts: [{name: tenant, context: {cluster: c, user: u}}]}`,
		cluster, k.kubectl("create", "token", "capsize", "--duration=2h"))))
	return k
}

func (k tenant) command(args ...string) *exec.Cmd {
	return exec.Command("kubectl", append([]string{"--kubeconfig=" + k.admin, "--namespace=" + k.namespace}, args...)...)
}

func (k tenant) output(command *exec.Cmd) string {
	k.t.Helper()
	var stderr bytes.Buffer
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		k.t.Fatalf("%s: %v\n%s%s", command, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

func (k tenant) kubectl(args ...string) string { k.t.Helper(); return k.output(k.command(args...)) }

// create reads YAML, even if it begins with a brace.
func (k tenant) create(manifest string) {
	k.t.Helper()
	k.kubectl("create", "--validate=false", "--filename="+textFile(k.t, "manifest.yaml", "# YAML\n"+manifest))
}

func (k tenant) flags(more ...string) []string {
	return append([]string{
		"--cluster=kubernetes", "--kube-context=tenant", "--kube-namespace=" + k.namespace, "--ready-limit=2m",
		"--recovery-limit=1m", "--min-ok=10",
	}, more...)
}

func (k tenant) remains() string {
	return k.kubectl("get", "jobs,pods,persistentvolumeclaims,services,configmaps,secrets", "--output=name",
		"--field-selector=metadata.name!=kube-root-ca.crt")
}

func (k tenant) expectNothing() {
	k.t.Helper()
	eventually(k.t, 5*time.Minute, "the namespace is empty", func() bool { time.Sleep(time.Second); return k.remains() == "" })
}

// pod returns the name of a node's first pod.
func (k tenant) pod(c *checker, node string) string {
	k.t.Helper()
	run := regexp.MustCompile(`"run":"([^"]+)"`).FindStringSubmatch(history(c.Dir))[1]
	return k.kubectl("get", "pods", "--output=jsonpath={.items[0].metadata.name}",
		fmt.Sprintf("--selector=capsize.job=capsize-%s-%s-%s", run, node, node[1:]))
}

// start starts a run, and waits until a condition is met.
func (k tenant) start(until func(*checker) bool, args ...string) *checker {
	k.t.Helper()
	c := newChecker(k.t, append([]string{"run"}, k.flags(args...)...)...)
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := c.Start(); err != nil {
		k.t.Fatal(err)
	}
	eventually(k.t, callLimit, "the run has got far enough", func() bool { return until(c) })
	return c
}

func hasRecorded(text string) func(*checker) bool {
	return func(c *checker) bool { return strings.Contains(history(c.Dir), text) }
}

// importImage copies an image from Docker into the cluster.
func (k tenant) importImage(name string) {
	k.output(exec.Command("sh", "-c", `docker save "$1" | ctr images import -`, "sh", name))
	k.t.Cleanup(func() { k.output(exec.Command("ctr", "images", "remove", "docker.io/library/"+name)) })
}

func TestKubernetesRunsEtcdInAnImageWithoutAShell(t *testing.T) {
	for policy, steps := range map[string][]string{
		"restricted": {"fault: kill", "fault: pause", "fault: clock", "fault: readdress"},
		"privileged": {"fault: kill", "fault: partition", "fault: clock", "fault: readdress"},
	} {
		t.Run(policy, func(t *testing.T) {
			k, file := newTenant(t, policy), etcdImageFile(t)
			k.importImage(regexp.MustCompile(`(?m)^image: (.*)`).FindStringSubmatch(textOf(t, file))[1])
			for i := range steps {
				steps[i] += fmt.Sprintf(", at: %ds, duration: 1s, target: n%d, lane: 1", 1+2*i, 1+i%3)
			}
			runSteps(t, 0, steps, k.flags("--system="+file, "--time-limit=20s")...)
			if left := k.remains(); left != "" {
				t.Errorf("the run has left %s", left)
			}
		})
	}
}

func TestKubernetesFindsABrokenStore(t *testing.T) {
	k := newTenant(t, "restricted")
	image := loadImage(t, testImage{
		Programs: map[string]string{"/opt/store/primary": buildPrimary(t)}, Entrypoint: []string{"./primary"},
		Env: []string{"BUG=forget"}, User: "1234:2345", WorkingDir: "/opt/store",
	})
	k.importImage(image)
	file := primaryFile(t, "image: "+image+"\nargs:")
	c := runSteps(t, 1, []string{"at: 3s, duration: 100ms, fault: kill, target: n1"}, k.flags("--system="+file, "--time-limit=20s")...)
	if log := textOf(t, c.runDir(t), "nodes/n1/db.log"); !strings.Contains(log, "user 1234:2345 in /opt/store") {
		t.Errorf("the program does not run as the image says:\n%s", log)
	}
}

func TestKubernetesReplacesThePodsOfTheReferenceNode(t *testing.T) {
	t.Run("restricted", func(t *testing.T) {
		runSteps(t, 0, []string{
			"at: 1s, duration: 5s, fault: partition, target: n3", "at: 2s, duration: 100ms, fault: readdress, target: n2",
		}, newTenant(t, "restricted").flags("--time-limit=8s")...)
	})
	t.Run("storage class", func(t *testing.T) {
		k := newTenant(t, "privileged")
		for i := range 4 {
			name := fmt.Sprintf("%s-%d", k.namespace, i)
			k.create(fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: %s}, spec: {storageClassName: %s,
capacity: {storage: 4Gi}, accessModes: [ReadWriteOnce], hostPath: {path: %q}}}`, name, k.namespace, t.TempDir()))
			t.Cleanup(func() { k.kubectl("delete", "persistentvolume", name, "--wait=false") })
		}
		runSteps(t, 0, []string{"at: 1s, duration: 100ms, fault: readdress, target: follower, params: {volume: lost}"},
			k.flags("--time-limit=5s", "--kube-storage-class="+k.namespace)...)
		k.expectNothing()
		if used := k.kubectl("get", "persistentvolumes"); strings.Count(used, k.namespace+"/capsize-") != 4 {
			t.Errorf("three pods and a replacement have used these volumes:\n%s", used)
		}
	})
}

func TestKubernetesDoctorListsWhatThePolicyAllows(t *testing.T) {
	for policy, rows := range map[string][]string{
		"restricted": {`kill +yes`, `clock +yes`, `partition +yes +proxy`, `readdress +yes`, `disk +no`, `using restricted pods`},
		"privileged": {`partition +yes +nftables`, `disk +yes`, `host-clock +no`},
	} {
		t.Run(policy, func(t *testing.T) {
			c := newChecker(t, append([]string{"doctor", "--nodes=3"}, newTenant(t, policy).flags()...)...)
			status := c.run(t)
			for _, row := range rows {
				if status != 0 || !regexp.MustCompile(`(?m)^`+row).MatchString(c.out.String()) {
					t.Fatalf("exit status %d, want 0 and a line %q\n%s", status, row, c.out.String())
				}
			}
		})
	}
}

func TestKubernetesRunsTheCheckerInAPod(t *testing.T) {
	k := newTenant(t, "privileged") // for the host paths, which save an image
	dir, err := programs()
	kubectl, missing := exec.LookPath("kubectl")
	if err != nil || missing != nil {
		t.Fatal(err, missing)
	}
	k.create(fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: checker}, spec: {serviceAccountName: capsize, restartPolicy: Never,
volumes: [{name: checker, hostPath: {path: %q}}, {name: kubectl, hostPath: {path: %q}}],
containers: [{name: checker, image: "capsize-node:1", workingDir: /tmp,
  command: [checker, run, --cluster=kubernetes, --nodes=3, --rate=20, --min-ok=10, --time-limit=6s, --ready-limit=2m, --recovery-limit=1m],
  volumeMounts: [{name: checker, mountPath: /usr/bin/checker, readOnly: true}, {name: kubectl, mountPath: /usr/bin/kubectl, readOnly: true}]}]}}`,
		filepath.Join(dir, "checker"), kubectl))
	var status string
	eventually(t, callLimit, "the checker has exited", func() bool {
		time.Sleep(2 * time.Second)
		status = k.kubectl("get", "pod", "checker", "--output=jsonpath={..terminated.exitCode}")
		return status != ""
	})
	if log := k.kubectl("logs", "checker"); status != "0" || !strings.Contains(log, "kubernetes cluster") || k.remains() != "pod/checker" {
		t.Errorf("exit status %s, with %s in the namespace\n%s", status, k.remains(), log)
	}
}

// kubectlsOf returns the IDs of a checker's child processes that have a text in their command line.
func kubectlsOf(c *checker, text string) (pids []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", c.Process.Pid))
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for child := range strings.FieldsSeq(string(children)) {
			if line, _ := os.ReadFile("/proc/" + child + "/cmdline"); bytes.Contains(line, []byte(text)) {
				pid, _ := strconv.Atoi(child)
				pids = append(pids, pid)
			}
		}
	}
	return pids
}

func TestKubernetesHasNothingLeftAfterTwentyKills(t *testing.T) {
	k := newTenant(t, "restricted")
	isRunning := func(text string) func(*checker) bool {
		return func(c *checker) bool { return len(kubectlsOf(c, text)) > 0 }
	}
	loading, serving, faulty := isRunning("--container=load"), hasRecorded(`"type":"ok"`), hasRecorded(`"phase":"landed"`)
	checkerDies := func(c *checker) { _ = c.Process.Kill() }
	kubectlDies := func(c *checker) {
		for _, pid := range kubectlsOf(c, "--container=") {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
	podIsDeleted := func(c *checker) { k.kubectl("delete", "pod", k.pod(c, "n1"), "--wait=false") }
	podIsEvicted := func(c *checker) {
		pod := k.pod(c, "n1")
		k.kubectl("create", "--raw=/api/v1/namespaces/"+k.namespace+"/pods/"+pod+"/eviction", "--filename="+
			textFile(t, "eviction.json", `{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "`+pod+`"}}`))
	}
	kills := []struct {
		when   func(*checker) bool
		do     func(*checker)
		status int
		output string
	}{
		{isRunning("--output=json"), checkerDies, -1, ""}, {loading, checkerDies, -1, ""}, {serving, checkerDies, -1, ""},
		{faulty, checkerDies, -1, ""}, {loading, kubectlDies, 3, "copy the checker into pod"},
		{serving, kubectlDies, 3, "is Running"}, {faulty, kubectlDies, 3, "is Running"},
		{serving, podIsDeleted, 3, "was deleted"}, {faulty, podIsDeleted, 3, "was deleted"},
		{serving, podIsEvicted, 3, "was (evicted|deleted)"},
	}
	schedule := "--schedule=" + textFile(t, "steps.yaml", "steps: [{at: 2s, duration: 1m, fault: pause, target: n1}]")
	for i := range 20 {
		kill := kills[i%len(kills)]
		c := k.start(kill.when, "--nodes=1", "--rate=5", "--time-limit=2m", schedule)
		kill.do(c)
		if status := c.status(t); status != kill.status || !regexp.MustCompile(kill.output).MatchString(c.out.String()) {
			t.Errorf("kill %d: exit status %d, want %d and %q\n%s", i, status, kill.status, kill.output, c.out.String())
		}
	}
	k.expectNothing()
	lines, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, file := range lines {
		if line, _ := os.ReadFile(file); bytes.Contains(line, []byte(k.namespace)) {
			t.Errorf("a process remains: %q", line)
		}
	}
}

func TestKubernetesCleanSparesARunThatCtrlCThenEnds(t *testing.T) {
	k := newTenant(t, "restricted")
	args := []string{"--nodes=1", "--rate=10", "--time-limit=3m", "--nemesis=none"}
	live, killed := k.start(hasRecorded(`"type":"ok"`), args...), k.start(hasRecorded(`"type":"ok"`), args...)
	pod := k.pod(live, "n1")
	kill(t, killed)
	clean := newChecker(t, "clean", "--kube-context=tenant", "--kube-namespace="+k.namespace)
	// The command also cleans this machine and Docker, which it must not find, because other tests may use them.
	clean.Args = append([]string{"sh", "-c", `exec unshare --mount sh -c 'mount -t tmpfs tmpfs /run && exec "$@"' sh "$@"`, "sh"}, clean.Args...)
	clean.Path, clean.Env = "/bin/sh", append(os.Environ(), "DOCKER_HOST=", "TMPDIR="+t.TempDir(), "XDG_CACHE_HOME="+t.TempDir())
	if status := clean.run(t); status != 0 {
		t.Errorf("exit status %d\n%s", status, clean.out.String())
	}
	if left := strings.Fields(k.remains()); len(left) != 2 || left[1] != "pod/"+pod || !strings.Contains(clean.out.String(), "removed job/") {
		t.Errorf("left %v, want pod %s and its Job\n%s", left, pod, clean.out.String())
	}
	_ = syscall.Kill(-live.Process.Pid, syscall.SIGINT) // a terminal signals the whole group
	status := live.status(t)
	out := live.out.String()
	isOnlyInterrupted := status == 2 && strings.Contains(out, "UNKNOWN  Stopped early") && !strings.Contains(out, "harness failure")
	if !isOnlyInterrupted || k.remains() != "" {
		t.Errorf("exit status %d, with %q in the namespace\n%s", status, k.remains(), out)
	}
}

// Package kubernetes compares its manifests with these files.
func TestKubernetesKnowsEveryFieldOfTheManifests(t *testing.T) {
	for _, file := range []struct{ name, policy string }{{"restricted", "restricted"}, {"network", "privileged"}, {"privileged", "privileged"}} {
		t.Run(file.name, func(t *testing.T) {
			newTenant(t, file.policy).kubectl("create", "--dry-run=server", "--validate=strict", "--warnings-as-errors",
				"--filename=../../internal/clusters/kubernetes/testdata/job-"+file.name+".json")
		})
	}
}
