package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// Third-party systems under faults, on this machine. Each of their nodes needs its own IP address, which takes
// root.
func TestThirdPartySystemsAreValidUnderFaults(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const members = "--nemesis=kill,remove,transfer"
	inCI := []string{"etcd", "hashicorp-raft", "etcd-raft"}
	for name, args := range map[string][]string{
		"etcd":           {"--system=etcd"},
		"hashicorp-raft": {"--system=hashicorp-raft", members},
		"etcd-raft":      {"--system=etcd-raft", members},
		"dragonboat":     {"--system=dragonboat", members},

		"etcd's watches": {"--system=etcd", "--workload=watch", "--time-limit=10s"},
		// A fault can keep a lock from all clients until its lease ends, so only a longer run has enough operations.
		"etcd's locks": {"--system=etcd", "--workload=lock", "--time-limit=45s", "--rate=300"},
		"etcd's members": {
			"--system=etcd", "--workload=members-register", "--nemesis=remove,transfer", "--time-limit=15s",
			"--known=shipped", // any request can make a member panic during its removal: etcd issue 21966
		},

		"hashicorp-raft in containers": {"--system=hashicorp-raft", "--cluster=docker"},

		"etcd by a file":            {"--system=command", "--system-file=" + absolute(t, "../../docs/examples/etcd.yaml")},
		"etcd's gRPC API by a file": {"--system=" + absolute(t, "../../docs/examples/etcd-grpc.yaml")},
	} {
		t.Run(name, func(t *testing.T) {
			if !slices.Contains(inCI, name) {
				testenv.Nightly(t)
			}
			t.Parallel()
			if strings.HasPrefix(name, "etcd") {
				needInstalled(t, "etcd")
			}
			if slices.Contains(args, "--cluster=docker") {
				needDocker(t)
			}
			staysValid(t, !strings.HasSuffix(name, "by a file"), args...)
		})
	}
}

// The trace of the nodes on etcd-raft shows a bug of the node that clients do not notice: the vote is not durable.
func TestALostVoteOfEtcdRaftBreaksAnInvariant(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for name, tags := range map[string]string{"the node's trace": "", "the library's trace": "with_tla"} {
		t.Run(name, func(t *testing.T) { detectsALostVote(t, tags) })
	}
}

func detectsALostVote(t *testing.T, tags string) {
	t.Parallel()
	const source = repository + "/systems/etcdraft/node"
	correct, err := os.ReadFile(source + "/node.go")
	if err != nil {
		t.Fatal(err)
	}
	const saved, lost = "persist(n.state, ready", "persist(&raftpb.HardState{Term: n.state.Term, Commit: n.state.Commit}, ready"
	wrong := strings.Replace(string(correct), saved, lost, 1)
	if wrong == string(correct) {
		t.Fatalf("node.go does not contain %q", saved)
	}
	dir := t.TempDir()
	write(t, dir+"/node.go", wrong)
	write(t, dir+"/overlay.json", fmt.Sprintf(`{"Replace": {%q: %q}}`, absolute(t, source+"/node.go"), dir+"/node.go"))
	command(t, source, nil, "go", "build", "-trimpath", "-tags="+tags, "-overlay="+dir+"/overlay.json", "-o", dir+"/node", ".")
	c := newChecker(t, "run", "--system=etcd-raft", "--node-binary="+dir+"/node", "--nemesis=kill", "--nemesis-interval=2s",
		"--time-limit=8s", "--rate=100", "--cluster=virtual", "--seed=1")
	if status := c.run(t); status != 1 || !lostVote.MatchString(c.out.String()) {
		t.Errorf("exit status %d, want 1 for a lost vote\n%s", status, c.out.String())
	}
}

func TestTheLibrarysTraceOfEtcdRaftIsValidUnderKills(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	node := t.TempDir() + "/node"
	command(t, repository+"/systems/etcdraft/node", nil, "go", "build", "-trimpath", "-tags=with_tla", "-o", node, ".")
	c := newLightRun(t, "--system=etcd-raft", "--node-binary="+node, "--nodes=3", "--nemesis=kill",
		"--nemesis-interval=3s", "--time-limit=8s", "--rate=50", "--cluster=virtual", "--seed=1")
	if status := c.run(t); status != 0 {
		t.Fatalf("exit status %d\n%s", status, c.out.String())
	}
	if results := fmt.Sprint(readVerdict(t, c.runDir(t))); !strings.Contains(results, "not checked with this format of traces: I6") {
		t.Errorf("the verdict does not name the unchecked invariants: %s", results)
	}
}

// JetStream needs up to nine seconds for an election, so there are few faults, and only the last one ends a
// leader without notice.
func TestNATSIsValidUnderFaults(t *testing.T) {
	testenv.Nightly(t)
	if os.Geteuid() != 0 {
		t.Skip("needs root, since each node has its own IP address")
	}
	t.Parallel()
	const faults = `
steps:
  - {at: 1s, duration: 1s, fault: transfer, target: follower}
  - {at: 2s, duration: 3s, fault: partition, target: leader, params: {kind: isolate-leader}}
  - {at: 6s, duration: 2s, fault: pause, target: follower}
  - {at: 8s, duration: 2s, fault: remove, target: spare}
  - {at: 12s, duration: 2s, fault: kill, target: leader}
`
	schedule := filepath.Join(t.TempDir(), "faults.yaml")
	if err := os.WriteFile(schedule, []byte(faults), 0o600); err != nil {
		t.Fatal(err)
	}
	c := newChecker(t, "run", "--system=nats", "--schedule="+schedule, "--time-limit=20s", "--recovery-limit=20s", "--seed=6")
	if status := c.run(t); status != 0 {
		t.Errorf("exit status %d\n%s", status, c.out.String())
	}
}

// Redis replicates a write after it has acknowledged it, so writes to an isolated master are lost in a
// failover. The summary names such a write.
func TestRedisWithSentinelLosesWrites(t *testing.T) {
	testenv.Nightly(t)
	t.Parallel()
	needInstalled(t, "redis-server")
	// In real time a failover may be too slow to lose a write.
	partitioned := []string{"--nemesis=partition", "--rate=100", "--cluster=virtual"}
	calm := []string{"--nemesis=none", "--time-limit=5s", "--rate=100", "--min-ok=20"}
	for name, c := range map[string]struct {
		args   []string
		status int
		says   string
	}{
		"without faults":                {calm, 0, "No violation found"},
		"partitioned":                   {partitioned, 1, "these operations are not linearizable"},
		"without faults, in containers": {append([]string{"--cluster=docker"}, calm...), 0, "No violation found"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if slices.Contains(c.args, "--cluster=docker") {
				needDocker(t)
			}
			run := newChecker(t, append([]string{"run", "--system=redis-sentinel", "--seed=6"}, c.args...)...)
			if status := run.run(t); status != c.status || !strings.Contains(run.out.String(), c.says) {
				t.Errorf("exit status %d\n%s", status, run.out.String())
			}
		})
	}
}

// staysValid tests a system under the default faults. The run must be valid, with leaders checked and, if the
// system reports its state, replicas compared. The rate leaves room for other runs on the same machine.
func staysValid(t *testing.T, reportsState bool, args ...string) {
	t.Helper()
	args = append([]string{"run", "--time-limit=20s", "--rate=150", "--seed=6"}, args...)
	c := newChecker(t, args...)
	if status := c.run(t); status != 0 {
		t.Fatalf("exit status %d\n%s", status, c.out.String())
	}
	judged := 0
	for _, result := range readVerdict(t, c.runDir(t)).Results {
		if result.Checker == "one-leader-a-term" || result.Checker == "state-agreement" && reportsState {
			judged++
			if strings.HasPrefix(result.Summary, "not checked") {
				t.Errorf("%s: %s", result.Checker, result.Summary)
			}
		}
	}
	if judged == 0 {
		t.Error("leaders were not checked")
	}
	again := newChecker(t, "check", c.runDir(t))
	if status := again.run(t); status != 0 {
		t.Errorf("checked again: exit status %d\n%s", status, again.out.String())
	}
}

// A system in another language, described by a file. It has a split-brain bug, so it is valid without faults
// and invalid with partitions.
func TestASystemWithSplitBrainIsInvalidUnderPartitions(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	needProgram(t, python)
	for nemesis, want := range map[string]int{"none": 0, "partition": 1} {
		t.Run(nemesis, func(t *testing.T) {
			t.Parallel()
			limit := map[int]string{0: "--time-limit=6s", 1: "--time-limit=20s"}[want]
			c := newChecker(t, "run", "--system=command", "--system-file="+absolute(t, "../../docs/examples/bully/bully.yaml"),
				"--nemesis="+nemesis, limit, "--rate=100", "--min-ok=20", "--cluster=virtual", "--seed=8")
			if status := c.run(t); status != want {
				t.Errorf("exit status %d, want %d\n%s", status, want, c.out.String())
			}
		})
	}
}

// Programs for Maelstrom run unchanged: a Raft is valid, nodes without replication are invalid, and a node
// that does not support the workload is reported immediately.
func TestMaelstromNodes(t *testing.T) {
	testenv.Nightly(t)
	t.Parallel()
	needProgram(t, python)
	for _, c := range []struct {
		name string
		args []string
		want int
		says string
	}{
		{"raft", []string{
			"--node-binary=" + absolute(t, "../../docs/examples/maelstrom/raft.py"), "--time-limit=15s",
		}, 0, "are linearizable"},
		{"each alone", []string{"--node-binary=" + absolute(t, "../../docs/examples/maelstrom/alone.py"), "--time-limit=15s", "--nemesis=none"}, 1, "these operations are not linearizable"},
		{"another workload", []string{"--node-binary=" + absolute(t, "../../docs/examples/maelstrom/alone.py"), "--workload=unique-ids", "--nemesis=none"}, 3, "does not support a request of the workload unique-ids"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			run := newChecker(t, append([]string{"run", "--system=maelstrom", "--rate=200", "--seed=3"}, c.args...)...)
			if status := run.run(t); status != c.want || !strings.Contains(run.out.String(), c.says) {
				t.Errorf("exit status %d\n%s", status, run.out.String())
			}
		})
	}
}

func TestAStaticNodeOfMaelstromRunsInContainers(t *testing.T) {
	testenv.Long(t)
	needDocker(t)
	t.Parallel()
	node := filepath.Join(t.TempDir(), "node")
	build := exec.Command("go", "build", "-o", node, "./testdata/maelstrom")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	c := newLightRun(t, "--system=maelstrom", "--node-binary="+node, "--cluster=docker", "--nodes=3",
		"--nemesis=partition,pause", "--time-limit=12s", "--seed=3")
	if status := c.run(t); status != 0 {
		t.Errorf("exit status %d\n%s", status, c.out.String())
	}
}

// The nodes on Raft libraries also have reads without a quorum, which are not linearizable. The same clients
// and faults that find the other operations valid must detect that.
func TestReadsWithoutAQuorumAreInvalid(t *testing.T) {
	testenv.Nightly(t)
	t.Parallel()
	for _, system := range []string{"etcd-raft", "dragonboat"} {
		t.Run(system, func(t *testing.T) {
			t.Parallel()
			c := newChecker(t, "run", "--system="+system, "--workload=local-reads", "--nemesis=partition", "--time-limit=20s",
				"--rate=300", "--seed=6")
			if status := c.run(t); status != 1 {
				t.Errorf("exit status %d, want 1\n%s", status, c.out.String())
			}
		})
	}
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	full, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return full
}

// lostVote matches each way in which the checker tells that a node has not kept its vote.
var lostVote = regexp.MustCompile(`lost the vote in a restart|stored that term without a vote|no longer had that vote`)
