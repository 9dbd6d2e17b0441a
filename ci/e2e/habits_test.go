package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// shrinkingCluster leaves two of five nodes, which are a quorum once the leader has demoted two others.
const shrinkingCluster = `steps:
  - {at: 1s, duration: 14s, fault: partition, target: n1, params: {kind: isolate}}
  - {at: 1s, duration: 14s, fault: partition, target: n2, params: {kind: isolate}}
  - {at: 9s, duration: 6s, fault: partition, target: n3, params: {kind: isolate}}
`

// simulateHabits searches the server of ci/pairs in a checkout, with the text of a system file.
func simulateHabits(t *testing.T, checkout, system, steps string, args ...string) (*checker, int) {
	t.Helper()
	file, faults := filepath.Join(t.TempDir(), "habits.yaml"), filepath.Join(t.TempDir(), "faults.yaml")
	write(t, file, system+"directory: "+filepath.Join(checkout, "ci", "pairs")+"\n")
	write(t, faults, steps)
	search := newChecker(t, append([]string{
		"simulate", "--system", file, "--schedule", faults, "--seed=1", "--seeds=2", "--shrink=0", "--rate=30",
		"--time-limit=17s", "--workload=register",
	}, args...)...)
	return search, search.run(t)
}

func checkoutOfTest(t *testing.T) string {
	t.Helper()
	checkout, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	return checkout
}

func TestALeaderThatDemotesNodesIsAccusedOnlyIfItsFileRulesThatOut(t *testing.T) {
	testenv.Nightly(t)
	declared := readRepository(t, "ci/pairs/front.yaml")
	undeclared := strings.Replace(declared, "manages-members: true\n", "", 1)
	unlisted, _, _ := strings.Cut(undeclared, "members:\n")
	traced := strings.Replace(unlisted, "  - --data=data\n", "  - --data=data\n  - --trace=trace\n", 1) + "trace: trace\n"
	for name, c := range map[string]struct {
		system string
		status int
		says   string
	}{
		"declared":   {declared, 0, "No violation"},
		"undeclared": {undeclared, 2, "nobody has asked"},
		"unlisted":   {unlisted, 2, "no list of the members"},
		"traced":     {traced, 0, "No violation"},
		"flexible":   {unlisted + "flexible-quorums: true\n", 0, "No violation"},
		"ruled out":  {unlisted + "manages-members: false\n", 1, "I9"},
	} {
		search, status := simulateHabits(t, checkoutOfTest(t), c.system, shrinkingCluster, "--nodes=5",
			"--settings=refresh=0s,demote=800ms,promote=1s")
		if status != c.status || !strings.Contains(search.out.String(), c.says) {
			t.Errorf("%s: exit status %d:\n%s", name, status, search.out.String())
		}
	}
}

const halves = "steps: [{at: 3s, duration: 4s, fault: partition, target: all, params: {kind: halves}}]"

func TestThePlansOfASearchIgnoreTheIndexesThatItHasRefuted(t *testing.T) {
	testenv.Nightly(t)
	// A node reports current indexes until its first sample, which must therefore fall into the calibration.
	for refresh, isRefuted := range map[string]bool{"300ms": false, "2s": true} {
		search, status := simulateHabits(t, checkoutOfTest(t), readRepository(t, "ci/pairs/front.yaml"), halves,
			"--nodes=3", "--settings=sample-role=false,refresh="+refresh)
		plan, err := os.ReadFile(filepath.Join(search.runDir(t), "plan.yaml"))
		if err != nil || status != 0 || strings.Contains(string(plan), "ignore-indexes: true") != isRefuted {
			t.Errorf("every %s: exit status %d, %v:\n%s\n%s", refresh, status, err, search.out.String(), plan)
		}
	}
}

func TestTheHabitsOfAServerDoNotHideACommitByHalfOfItsVoters(t *testing.T) {
	testenv.Nightly(t)
	checkout := t.TempDir()
	if err := os.CopyFS(checkout, capsize.Source); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(filepath.Join(checkout, "ci", "pairs"), os.DirFS("../pairs")); err != nil {
		t.Fatal(err)
	}
	const quorum = "raftnode/raft/quorum/quorum.go"
	write(t, filepath.Join(checkout, quorum), strings.Replace(readRepository(t, quorum), "len(numbers)-m.Size()", "len(numbers)/2", 1))
	search, status := simulateHabits(t, checkout, readRepository(t, "ci/pairs/front.yaml"), halves, "--nodes=4",
		"--settings=refresh=300ms,demote=2s,promote=1s")
	if status != 1 || !strings.Contains(search.out.String(), "no majority of the voters had it") {
		t.Errorf("exit status %d:\n%s", status, search.out.String())
	}
}
