package e2e

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// workerUser runs commands of the checker in one directory, on the stand-in or on the cluster of ci/kubernetes.
type workerUser struct {
	t      *testing.T
	dir    string
	env    []string
	tenant tenant // of a real cluster
}

func onStandIn(t *testing.T) (workerUser, *jobCluster) {
	c := newJobCluster(t)
	return workerUser{t: t, dir: t.TempDir(), env: c.env}, c
}

const workerJobs = "--selector=capsize=true,batch.kubernetes.io/job-name"

func onRealCluster(t *testing.T) workerUser {
	k := newTenant(t, "restricted")
	t.Cleanup(func() {
		if left := k.remains(); left != "" {
			t.Errorf("these remain:\n%s", left)
		}
	})
	return workerUser{t, t.TempDir(), []string{"CAPSIZE_KUBE_CONTEXT=tenant", "CAPSIZE_KUBE_NAMESPACE=" + k.namespace}, k}
}

// kubectl returns the output of a command, which may fail while the pods start.
func (u workerUser) kubectl(input string, args ...string) string {
	call := u.tenant.command(args...)
	call.Stdin = strings.NewReader(input)
	out, _ := call.CombinedOutput()
	return string(out)
}

func (u workerUser) command(line string) (*checker, *bytes.Buffer) {
	if strings.Contains(line, "--workers") {
		line += " --worker-cpus=0.1"
	}
	c, out := newChecker(u.t, strings.Fields(line)...), new(bytes.Buffer)
	if u.tenant.namespace != "" { // a busy cluster can take longer than callLimit
		c.Cmd = exec.CommandContext(u.t.Context(), c.Path, c.Args[1:]...)
		c.Stderr = &c.out
	}
	c.Dir, c.Env, c.Stdout = u.dir, append(os.Environ(), u.env...), out
	return c, out
}

// run returns the standard output of a command that ends with the wanted status.
func (u workerUser) run(want int, line string) string {
	u.t.Helper()
	c, out := u.command(line)
	if status := c.run(u.t); status != want {
		u.t.Fatalf("checker %s: exit status %d, want %d\n%s%s", line, status, want, &c.out, out)
	}
	return out.String()
}

func (u workerUser) search(want int, line string) (result results.Exploration) {
	u.t.Helper()
	if err := json.Unmarshal([]byte(u.run(want, line+" --json")), &result); err != nil {
		u.t.Fatal(err)
	}
	return result
}

func (u workerUser) write(name, text string) {
	path := filepath.Join(u.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o755)); err != nil {
		u.t.Fatal(err)
	}
}

const (
	shortSeeds = "simulate --seed=1 --time-limit=6s --rate=30 --min-ok=5 --nodes=3 --shrink=0"
	staleSeeds = shortSeeds + " --workload=local-reads"
)

func findsWhatOneMachineFinds(u workerUser) {
	here, there := u.search(1, staleSeeds+" --seeds=6 --collect"), u.search(1, staleSeeds+" --seeds=6 --collect --workers=2")
	if here.Failures[0].Checker != there.Failures[0].Checker {
		u.t.Errorf("on one machine: %s\non two workers: %s", here.Headline, there.Headline)
	}
	// The seeds would take years, so the command ends only if the workers stop.
	found := u.search(1, staleSeeds+" --seeds=1000000000 --workers=3")
	_, again, _ := strings.Cut(found.Failures[0].Command, " ")
	u.run(1, again)
}

// lostWorkers returns the notes about workers without a result.
func lostWorkers(result results.Exploration) []string {
	return lists.Filter(result.Notes, func(note string) bool { return strings.Contains(note, "has no result") })
}

func TestWorkersFindWhatOneMachineFinds(t *testing.T) {
	testenv.Nightly(t)
	t.Parallel()
	u, _ := onStandIn(t)
	findsWhatOneMachineFinds(u)
}

func TestKubernetesWorkersFindWhatOneMachineFinds(t *testing.T) {
	findsWhatOneMachineFinds(onRealCluster(t))
}

func TestALostWorkerIsRetriedOrReported(t *testing.T) {
	testenv.Nightly(t)
	t.Parallel()
	kill := func(p *jobPod) ([]string, error) { p.kill(); return nil, errors.New("error: lost connection") }
	for name, c := range map[string]struct {
		fetch  func(p *jobPod) ([]string, error) // replaces each attempt to fetch the results of the second worker
		once   bool
		status int
		lost   string
	}{
		"killed once":   {fetch: kill, once: true},
		"killed always": {fetch: kill, status: 2, lost: "worker 2 has no result: pod pod-1-2 lost its container"},
		"cut off": {status: 2, lost: "unexpected EOF", fetch: func(p *jobPod) ([]string, error) {
			return []string{"sh", "-c", `"$0/checker" worker get "$0" </dev/null | head -c -4`, p.dir}, nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u, cluster := onStandIn(t)
			cluster.mu.Lock()
			cluster.onExec = func(p *jobPod, argv []string) ([]string, error) {
				if p.index == 1 && slices.Contains(argv, "get") && (!c.once || p.name == "pod-1-0") {
					return c.fetch(p)
				}
				return argv, nil
			}
			cluster.mu.Unlock()
			result := u.search(c.status, shortSeeds+" --seeds=4 --workers=2")
			lost := lostWorkers(result)
			if result.Tests < 4-2*len(lost) || (len(lost) == 0) != (c.lost == "") || !strings.Contains(strings.Join(lost, ""), c.lost) {
				t.Errorf("%+v", result)
			}
		})
	}
}

func TestAnInterruptCollectsWhatTheWorkersHaveDone(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	u, cluster := onStandIn(t)
	c, out := u.command(shortSeeds + " --seeds=1000000000 --workers=1 --json")
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	eventually(t, callLimit, "a seed is done", func() bool {
		cluster.mu.Lock()
		defer cluster.mu.Unlock()
		return len(cluster.pods) > 0 && regexp.MustCompile(`"done":[1-9]`).MatchString(cluster.pods[0].log())
	})
	_ = c.Process.Signal(os.Interrupt)
	if status := c.status(t); status != 2 || !regexp.MustCompile(`"tests": [1-9]`).Match(out.Bytes()) {
		t.Errorf("exit status %d\n%s%s", status, &c.out, out)
	}
}

func TestKubernetesWorkersReportAMissingImage(t *testing.T) {
	c, _ := onRealCluster(t).command("simulate --seeds=2 --workers=2 --image=Not/An/Image")
	if status := c.run(t); status != 3 || !strings.Contains(c.out.String(), "cannot get the image") {
		t.Errorf("exit status %d\n%s", status, &c.out)
	}
}

func TestKubernetesWorkersAreRetriedWhenTheirPodIsDeleted(t *testing.T) {
	u := onRealCluster(t)
	c, out := u.command(shortSeeds + " --seeds=200 --workers=2 --json")
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	second := workerJobs + ",batch.kubernetes.io/job-completion-index=1"
	eventually(t, callLimit, "the worker begins", func() bool {
		time.Sleep(time.Second)
		return strings.Contains(u.kubectl("", "logs", second), `"done"`)
	})
	u.kubectl("", "delete", "pods", second, "--wait=false")
	var result results.Exploration
	status := c.status(t)
	if err := json.Unmarshal(out.Bytes(), &result); err != nil || status != result.Status || len(lostWorkers(result)) > 0 ||
		result.Tests < 200 || !strings.Contains(c.out.String(), "is lost") {
		t.Errorf("exit status %d\n%s%s", status, &c.out, out)
	}
}

func TestKubernetesWorkersExpireWhenTheCheckerIsKilled(t *testing.T) {
	u := onRealCluster(t)
	u.write("matrix.yaml", "tests: [{faults: [none], plan: {time-limit: 1h, nodes: 1, rate: 1}}]\n")
	c, _ := u.command("nightly matrix.yaml --workers=1")
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	eventually(t, callLimit, "the worker runs, and the deadline of the Job has moved", func() bool {
		time.Sleep(5 * time.Second)
		return u.kubectl("", "get", "jobs", "--output=jsonpath={..activeDeadlineSeconds}") > "120" &&
			strings.Contains(u.kubectl("", "logs", workerJobs), `"done"`)
	})
	_ = errors.Join(c.Process.Kill(), c.Wait())
	u.tenant.expectNothing()
}

const workerToken = "a-token-4711"

// writeStore writes store/store.yaml. Its node runs only with everything that the file names: the result of its install
// command, a directory, a file with an absolute path, and both kinds of secret.
func (u *workerUser) writeStore(reads string) {
	if _, err := programs(); err != nil {
		u.t.Fatal(err)
	}
	text, err := os.ReadFile("../../docs/examples/raftnode.yaml")
	if err != nil {
		u.t.Fatal(err)
	}
	u.write("store/store.yaml", strings.NewReplacer(
		"files: [{from: raftnode}]", "install: [cp, start.sh, installed.sh]\n"+
			"files: [{from: installed.sh}, {from: conf}, {from: "+filepath.Join(programsDir, "raftnode")+"}]",
		`env: {GOGC: "100"}`, "env: ['A=secret(env:STORE_TOKEN)', 'B=secret(file:../token)']",
		"- ./raftnode", "- ./installed.sh", "GET\n    path: /v1/kv/{{path .Key}}", "GET\n    path: /v1/kv/{{path .Key}}"+reads,
	).Replace(string(text)))
	u.write("store/start.sh", "#!/bin/sh\necho $A\n[ ${#A} = 12 -a $A-2 = $B -a -e conf/a/b ] && exec ./raftnode \"$@\"\n")
	u.write("store/conf/a/b", "")
	u.write("token", workerToken+"-2\n")
	u.env = append(u.env, "STORE_TOKEN="+workerToken)
}

// checkRuns fails if the results have a secret or a path of a worker. Logs and histories may have such paths, because
// they record what happened there, such as the data directory that a disk fault reached.
func (u workerUser) checkRuns() {
	secret := regexp.MustCompile(workerToken)
	secretOrPath := regexp.MustCompile(workerToken + `|.{0,60}(/pod-\d|/capsize/(runs|mirror)).{0,60}`)
	_ = filepath.WalkDir(filepath.Join(u.dir, "runs"), func(path string, _ fs.DirEntry, _ error) error {
		forbidden := secretOrPath
		if strings.Contains(path, "/nodes/") || filepath.Base(path) == "history.jsonl" {
			forbidden = secret
		}
		text, _ := os.ReadFile(path)
		if found := forbidden.Find(text); found != nil || strings.Contains(path, ".workers-") {
			u.t.Errorf("%s has %q", path, found)
		}
		return nil
	})
}

func exploresASystemFile(u workerUser) {
	u.writeStore("?consistency=stale")
	u.write("capsize.yaml", "system: store/store.yaml\nnodes: 3\nrate: 200\nkeys: 1\n")
	u.env = append(u.env, "CAPSIZE_CONCURRENCY=6")
	var result results.Exploration
	if err := json.Unmarshal([]byte(u.run(1, "explore --workers=2 --budget=1h --shrink=0 --json")), &result); err != nil {
		u.t.Fatal(err)
	}
	u.checkRuns()
	failure := result.Failures[0]
	plan, err := rundir.LoadPlan(filepath.Join(filepath.Dir(failure.Report), "plan.yaml"))
	if junit, _ := os.ReadFile(filepath.Join(result.Dir, "junit.xml")); err != nil || plan.Concurrency != 6 || plan.Keys != 1 ||
		!bytes.Contains(junit, []byte(failure.Command)) {
		u.t.Errorf("%+v, %v\n%s", plan, err, junit)
	}
	_, again, _ := strings.Cut(failure.Command, " ")
	// A short run with real processes may pass by chance, and the script of a rule would ignore the longer time limit.
	out := u.run(1, again+" --time-limit=1m --schedule= --nemesis=none")
	if strings.Contains(out, "has changed since the first run") {
		u.t.Errorf("the system file seems to have changed:\n%s", out)
	}
}

func TestWorkersExploreASystemFile(t *testing.T) {
	testenv.Nightly(t)
	t.Parallel()
	u, cluster := onStandIn(t)
	exploresASystemFile(u)
	if manifest := cluster.created(); strings.Contains(manifest, workerToken) || strings.Contains(manifest, u.dir) {
		t.Error(manifest)
	}
}

func TestKubernetesWorkersExploreASystemFile(t *testing.T) { exploresASystemFile(onRealCluster(t)) }

func runsAMatrix(u workerUser) {
	u.writeStore("")
	u.write("ci/pause.yaml", "steps: [{at: 500ms, fault: pause, target: n1, duration: 500ms}]\n")
	u.write("ci/matrix.yaml", `plan: {time-limit: 5s, nodes: 3, rate: 50, min-ok: 5, recovery-limit: 1m}
tests:
- {systems: [../store/store.yaml], plan: {schedule: pause.yaml}}
- {systems: [raftnode], faults: [partition], plan: {nemesis-interval: 1s}}
`)
	u.run(0, "nightly ci/matrix.yaml --workers=2 --seed=5")
	u.checkRuns()
	records, _ := filepath.Glob(filepath.Join(u.dir, "runs/nightly/*/nightly.json"))
	var night results.Night
	if text, err := os.ReadFile(records[0]); errors.Join(err, json.Unmarshal(text, &night)) != nil || night.Ran() != 2 ||
		!strings.HasSuffix(night.Command, "checker nightly ci/matrix.yaml --seed=5") {
		u.t.Fatalf("%+v", night)
	}

	// The second test would take an hour.
	u.write("ci/matrix.yaml", `repeat: 0
plan: {time-limit: 1h, nodes: 3, keys: 1}
tests: [{workloads: [local-reads], plan: {rate: 200}}, {faults: [none], plan: {rate: 1}}]
`)
	u.run(1, "nightly ci/matrix.yaml --workers=2")
}

func TestWorkersRunAMatrix(t *testing.T) {
	testenv.Nightly(t)
	t.Parallel()
	u, _ := onStandIn(t)
	runsAMatrix(u)
}

func TestKubernetesWorkersRunAMatrix(t *testing.T) { runsAMatrix(onRealCluster(t)) }

func TestKubernetesWorkersStartPodsOfTheirOwn(t *testing.T) {
	u := onRealCluster(t)
	text := u.run(1, "explore --workers=1 --cluster=kubernetes --workload=local-reads --nodes=3 --keys=1 --rate=200 "+
		"--ready-limit=2m --budget=1h --shrink=0")
	u.checkRuns()
	plan, err := rundir.LoadPlan(filepath.Join(u.dir, "runs/latest/plan.yaml"))
	if err != nil || plan.Cluster != "kubernetes" || plan.KubeContext != "tenant" || plan.KubeNamespace != u.tenant.namespace {
		t.Errorf("%+v, %v\n%s", plan, err, text)
	}
}

func TestKubernetesWorkersSimulateAProgram(t *testing.T) {
	u := onRealCluster(t)
	text := u.run(1, "simulate --workers=2 --settings=sync=false --budget=2m --shrink=0 --system="+
		absolute(t, "../../docs/examples/unchanged/store.yaml"))
	u.checkRuns()
	if !strings.Contains(text, "simulate --config "+u.dir) {
		t.Error(text)
	}
}

func TestPrintedManifestsNeedNoChecker(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	u, cluster := onStandIn(t)
	u.write("capsize.yaml", "workload: local-reads\n")
	var config struct {
		Data       map[string]string
		BinaryData map[string]string `yaml:"binaryData"`
	}
	var cron struct {
		Spec struct{ JobTemplate struct{ Spec jobSpec } }
	}
	var document any
	decoder := yaml.NewDecoder(strings.NewReader(u.run(0,
		"explore --nodes=3 --keys=1 --rate=200 --shrink=0 --workers=1 --dry-run --cron=@daily")))
	err := errors.Join(decoder.Decode(&config), decoder.Decode(&document))
	data, _ := json.Marshal(document)
	archive, _ := base64.StdEncoding.DecodeString(config.BinaryData["files.tar.gz"])
	if err = errors.Join(err, json.Unmarshal(data, &cron)); err != nil {
		t.Fatal(err)
	}
	job := cron.Spec.JobTemplate.Spec
	job.BackoffLimitPerIndex = 0
	cluster.start(job, map[string][]byte{"task.json": []byte(config.Data["task.json"]), "files.tar.gz": archive})
	cluster.running.Wait()
	pod := cluster.pods[0]
	if cluster.pods = nil; *pod.exit != 1 || !regexp.MustCompile(`(?s)INVALID.*workload: local-reads`).MatchString(pod.log()) {
		t.Errorf("exit status %d\n%s", *pod.exit, pod.log())
	}
}

func TestKubernetesWorkersOfACronJobStopAtAFinding(t *testing.T) {
	u := onRealCluster(t)
	u.writeStore("?consistency=stale")
	const image = "capsize-e2e-workers:1"
	load := exec.Command("sh", "-ec", `mkdir -p usr/bin "opt/capsize$0"; cp "$0/checker" usr/bin; cp "$0/raftnode" "opt/capsize$0"
chmod -R a+rX .; printf 'FROM capsize-node:1\nCOPY . /\n' | docker build --quiet --tag "$1" --file - .
trap 'docker image rm "$1"' EXIT; docker save "$1" | ctr images import -`, programsDir, image)
	load.Dir = t.TempDir()
	if out, err := load.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	manifests := u.run(0, "explore --system=store/store.yaml --nodes=3 --keys=1 --rate=200 --budget=1h --shrink=0 "+
		"--workers=2 --dry-run --cron=@yearly --image="+image)
	u.kubectl("", "create", "secret", "generic", "capsize", "--from-literal=STORE_TOKEN="+workerToken,
		"--from-literal=_CAPSIZE_SECRET_token="+workerToken+"-2")
	defer u.kubectl("", "delete", "secret/capsize", "job/tonight", "--cascade=foreground")
	created := u.kubectl(manifests, "create", "--filename=-", "--output=name")
	defer u.kubectl(manifests, "delete", "--filename=-")
	if len(strings.Fields(created)) != 2 { // a violation of the policy is a warning
		t.Fatal(created)
	}
	u.kubectl("", "create", "job", "tonight", "--from="+strings.Fields(created)[1])
	u.kubectl("", "wait", "job/tonight", "--for=condition=Failed", "--timeout=5m")
	reason := u.kubectl("", "get", "job/tonight", "--output=jsonpath={.status.conditions[*].reason}")
	log := u.kubectl("", "logs", workerJobs, "--tail=-1")
	if !strings.Contains(reason, "PodFailurePolicy") || !regexp.MustCompile(`(?s)INVALID.*system.yaml\n`).MatchString(log) ||
		strings.Contains(log+manifests, workerToken) {
		t.Errorf("%s\n%s", reason, log)
	}
}
