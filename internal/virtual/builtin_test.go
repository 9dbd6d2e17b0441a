//go:build linux

package virtual_test

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func builtInPlan(t *testing.T, system string) harness.Plan {
	plan := virtualPlan(t, "")
	plan.System = system
	plan.Seed = 1
	plan.Nodes = 3
	plan.Rate = 50
	plan.TimeLimit = 10 * time.Second
	return plan
}

// runTwice runs a plan in a new simulator, and again in the same one. Both must be valid, with the same history.
func runTwice(t *testing.T, plan harness.Plan) {
	t.Helper()
	defer session.EndSimulators()
	var histories [2][]byte
	for i := range histories {
		result, err := harness.RunOptions{Session: session, Out: io.Discard, OmitReports: true}.Run(t.Context(), plan)
		if err != nil || result.Judgement.Status != harness.StatusValid {
			t.Fatalf("%+v, %v", result.Judgement, err)
		}
		if real := result.Facts.Program.Real; !strings.Contains(real, " run --config ") {
			t.Errorf("the command for real processes is %q", real)
		}
		histories[i], err = os.ReadFile(filepath.Join(result.Report.Dir, "history.jsonl"))
		if err != nil {
			t.Fatal(err)
		}
	}
	if !bytes.Equal(histories[0], histories[1]) {
		t.Error("the same seed has given another history")
	}
}

func TestAReleaseOfABuiltInLibraryRepeatsItsSeed(t *testing.T) {
	testenv.Nightly(t)
	plan := builtInPlan(t, "hashicorp-raft")
	plan.SystemVersion = "v1.7.3"
	runTwice(t, plan)
}

func TestTheOtherBuiltInSystemsRepeatTheirSeeds(t *testing.T) {
	testenv.Nightly(t)
	for system, groups := range map[string]int{"etcd-raft": 0, "dragonboat": 3, "etcd": 0, "nats": 2} {
		t.Run(system, func(t *testing.T) {
			plan := builtInPlan(t, system)
			plan.Groups = groups
			plan.TimeLimit = 30 * time.Second // NATS elects slowly, and needs that long for enough operations
			runTwice(t, plan)
		})
	}
}

func TestTwentySeedsOfEtcdAndOfNATSRepeat(t *testing.T) {
	testenv.Nightly(t)
	for _, system := range []string{"etcd", "nats"} {
		t.Run(system, func(t *testing.T) { repeats(t, builtInPlan(t, system), 20) })
	}
}

func TestTheAdapterOfAUserRunsInVirtualTime(t *testing.T) {
	testenv.Nightly(t)
	simulate := exec.CommandContext(t.Context(), "go", "run", ".", "simulate", "--system", "store", "--seed", "1",
		"--seeds", "3", "--runs", t.TempDir())
	simulate.Dir = "../../docs/examples/go"
	out, err := simulate.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "of virtual time") {
		t.Errorf("%v: %s", err, out)
	}
}

func TestOnlyASystemWithoutGoSourceNeedsTheSupervisor(t *testing.T) {
	for system, want := range map[string]bool{"zookeeper": true, "rqlite": true, "ovsdb": true, "etcd": false} {
		plan := builtInPlan(t, system)
		if harness.NeedsSupervisor(&plan) != want {
			t.Errorf("%s needs the supervisor: %t", system, !want)
		}
	}
	plan := builtInPlan(t, "etcd")
	if err := harness.Validate(&plan); err != nil {
		t.Error(err)
	}
	plan.NodeBinary = os.Args[0]
	if !harness.NeedsSupervisor(&plan) {
		t.Error("a program that was built before would be replaced by the source of its system")
	}
}

// Each habit must reach the library, which its log shows, and must leave a correct library valid.
func TestTheNodesOfLibrariesAreValidWithTheirHabits(t *testing.T) {
	testenv.Nightly(t)
	shared := []string{"backlog=200ms", "graceful-stop=true", "uneven-timeouts=true", "snapshot-every=20"}
	for _, c := range []struct{ system, habits, logged string }{
		{"hashicorp-raft", "from-backup=true reads=verify log-cache=8 grouped-apply=true", "restored user snapshot"},
		{"hashicorp-raft", "pre-vote=false reads=barrier monotonic-log=true", "removing all old logs"},
		{"hashicorp-raft", "untargeted-transfer=true unindexed-changes=true", "starting leadership transfer: id=<nil>"},
		{"etcd-raft", "joint=implicit pre-vote=mixed tight-limits=true", "initiating automatic transition"},
		{"etcd-raft", "joint=explicit demote-by-removal=true state-bytes=1500000", ")&&("},
		{"etcd-raft", "joint=lasting async-storage-writes=true", ")&&("},
		{"etcd-raft", "raft-node=true repeat-reads=true streams=true", "raft.node: "},
		{"etcd-raft", "message-fault=lose", "strikes one MsgAppResp"},
		{"etcd-raft", "message-fault=duplicate:MsgReadIndexResp", "strikes one MsgReadIndexResp"},
		{"etcd-raft", "message-fault=overtake", "strikes one MsgApp"},
		{"hashicorp-raft", "message-fault=lose", "strikes one HeartbeatResponse"},
		{"hashicorp-raft", "message-fault=duplicate:Heartbeat", "strikes one Heartbeat"},
		{"hashicorp-raft", "message-fault=overtake:AppendEntriesResponse", "strikes one AppendEntriesResponse"},
		{"dragonboat", "concurrent-machine=true snappy=true pre-vote=false", "became candidate"},
	} {
		t.Run(c.system+" "+c.habits, func(t *testing.T) {
			plan := builtInPlan(t, c.system)
			plan.Nodes = 5
			plan.TimeLimit = time.Minute
			plan.Nemesis = []string{"term", "remove", "transfer"}
			plan.Settings = append(strings.Fields(c.habits), shared...)
			result, err := harness.RunOptions{Session: session, Out: io.Discard, OmitReports: true}.Run(t.Context(), plan)
			if err != nil || result.Judgement.Status != harness.StatusValid {
				t.Fatalf("%+v, %v", result.Judgement, err)
			}
			logs, _ := filepath.Glob(filepath.Join(result.Report.Dir, "nodes", "*", "db.log"))
			if !slices.ContainsFunc(logs, func(path string) bool {
				text, _ := os.ReadFile(path)
				return strings.Contains(string(text), c.logged)
			}) {
				t.Errorf("no node has logged %q", c.logged)
			}
		})
	}
}

func TestALibraryFormsOneClusterAfterFaultsOfItsFirstStart(t *testing.T) {
	testenv.Nightly(t)
	faults, err := schedule.Parse([]byte(`steps:
  - {at: 0s, duration: 5s, during-start: true, fault: late-start, target: n1}
  - {at: 0s, duration: 9s, during-start: true, fault: partition, target: n2, params: {kind: isolate}}
  - {at: 0s, duration: 1s, during-start: true, fault: pause, target: n3}
  - {at: 1s, duration: 1s, fault: kill, target: follower}`))
	if err != nil {
		t.Fatal(err)
	}
	plan := builtInPlan(t, "etcd-raft")
	plan.Nodes = 3
	plan.TimeLimit = 10 * time.Second
	plan.Settings = []string{"raft-node=true"}
	result, err := harness.RunOptions{Session: session, Out: io.Discard, OmitReports: true, Faults: &faults}.Run(t.Context(), plan)
	if err != nil || result.Judgement.Status != harness.StatusValid {
		t.Fatalf("%+v, %v", result.Judgement, err)
	}
	history, err := os.ReadFile(filepath.Join(result.Report.Dir, "history.jsonl"))
	for text, want := range map[string]int{`"phase":"landed"`: 4, `"one-cluster"`: 1, `"node-joined"`: 3} {
		if got := strings.Count(string(history), text); got != want {
			t.Errorf("%s occurs %d times, want %d (%v)", text, got, want, err)
		}
	}
}
