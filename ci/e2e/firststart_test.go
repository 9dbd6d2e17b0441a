package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// promisingRaft is like [tutorialRaft], but its file promises to survive all faults of nodes without data.
func promisingRaft(t *testing.T, edits ...[2]string) string {
	needInstalled(t, "unshare")
	file := tutorialRaft(t, edits...)
	text := readRepository(t, "docs/examples/raft/raft.yaml") +
		"peers-by-name: true\nsurvives: [late-node, early-partition, early-crash, unresolved-names, empty-node]\n"
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return "--system=" + file
}

const (
	lateNodes    = "at: 0s, duration: 3s, during-start: true, fault: late-start, target: 'n2,n3'"
	withoutNames = "at: 0s, duration: 3s, during-start: true, fault: dns, target: n1"
	emptyNode    = "at: 1s, duration: 500ms, fault: amnesia, target: follower"
)

func TestACorrectRaftSurvivesItsFirstStartAndTakesBackAnEmptyNode(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	runSteps(t, 0, []string{lateNodes, withoutNames, emptyNode}, promisingRaft(t), "--time-limit=3s")
}

func TestBugsOfNodesWithoutDataAreFound(t *testing.T) {
	testenv.Nightly(t)
	const campaign, next = "self.log.enter(self.log.term + 1, self.name)", `self.next[peer] = answer["last"] + 1`
	for name, c := range map[string]struct {
		step, after, insert string
		status              int
		want                string
	}{
		"it founds a cluster": {
			lateNodes, campaign,
			"; self.quorum, self.peers = (1, {}) if self.log.term > 2 else (2, self.peers)", 1, "INVALID",
		},
		"it needs names": {
			withoutNames, campaign,
			"; os.system('getent hosts ' + min(self.peers.values()).split(':')[0]) and os._exit(1)", 1, "exited",
		},
		"it sends nothing twice": {
			emptyNode, next, "; self.next[peer] = max(self.next[peer], self.match[peer] + 1)", 1, "does not join",
		},
		"it does not start without faults either": {lateNodes, campaign, "; os._exit(1)", 3, "exited"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			system := promisingRaft(t, [2]string{c.after, c.after + c.insert})
			if out := runSteps(t, c.status, []string{c.step}, system, "--time-limit=3s").out.String(); !strings.Contains(out, c.want) {
				t.Errorf("want %q:\n%s", c.want, out)
			}
		})
	}
}
