package e2e

import (
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// Every workload runs against the reference node, on loopback and with faults, and its checker has something
// to check. On a busy machine that can be little in such a short run.
func TestEveryWorkloadIsChecked(t *testing.T) {
	testenv.Nightly(t)
	for workload, checker := range map[string]string{
		"contention": "linearizability", "stale-reads": "sessions", "members-register": "linearizability",
		"list-append": "linearizability", "set": "elements", "counter": "linearizability", "queue": "elements", "lock": "fencing",
		"bank": "bank-total", "ranges": "linearizability", "watch": "watch", "list-transactions": "transactions",
		"register-transactions": "transactions", "unique-ids": "unique-ids",
	} {
		t.Run(workload, func(t *testing.T) {
			t.Parallel()
			c := newChecker(t, "run", "--workload="+workload, "--load=bursts", "--time-limit=5s", "--nemesis=kill,partition", "--nemesis-interval=1s", "--min-ok=30", "--seed=5")
			if status := c.run(t); status != 0 {
				t.Fatalf("exit status %d\n%s", status, c.out.String())
			}
			for _, result := range readVerdict(t, c.runDir(t)).Results {
				if result.Checker != checker {
					continue
				}
				checked := 0 // operations, or what the checker counts
				if result.Linearizability != nil {
					checked = result.Linearizability.Operations
				}
				if result.Findings != nil {
					for _, n := range result.Findings.Counts {
						checked += n
					}
				}
				if result.Verdict != "valid" || checked == 0 {
					t.Errorf("%s: %s after %d checks: %s", checker, result.Verdict, checked, result.Summary)
				}
				return
			}
			t.Errorf("no result of %s", checker)
		})
	}
}
