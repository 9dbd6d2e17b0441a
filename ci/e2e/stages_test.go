package e2e

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// The checker of quorums demands nothing during a change of the members, so only the script's own demand finds this.
func TestAnInterruptedPromotionShowsALearnerThatRefusesToVote(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	system := ruleMutant{Name: "unseen/learner-refuses-to-vote"}.systemFile(t)
	file := filepath.Join(t.TempDir(), "schedule.yaml")
	script := &schedule.Script{Rule: "promote-member.committed.new-leader", Election: 600 * time.Millisecond, Resets: true}
	if err := (schedule.Schedule{Script: script}).Save(file); err != nil {
		t.Fatal(err)
	}
	var output string
	for seed := 1; seed <= mutantAttempts; seed++ {
		c := newChecker(t, "run", "--system", system, "--nodes=4", "--schedule", file, "--seed", strconv.Itoa(seed),
			"--time-limit=1m", "--min-ok=1", "--serve-within=5s", "--recovery-limit=10s")
		status := c.run(t)
		output = c.out.String()
		if status == 1 && strings.Contains(output, "No write was accepted by a quorum that needs") {
			return
		}
	}
	t.Errorf("the bug was not found:\n%s", output)
}
