package e2e

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func primaryInNamespaces(t *testing.T) []string {
	needInstalled(t, "unshare")
	file := primaryFile(t, "files: [{from: "+buildPrimary(t)+"}]\nstart:\n  - ./primary")
	return []string{"--system=" + file, "--cluster=netns", "--time-limit=2s"}
}

func TestAStoreThatResolvesNamesOnlyOnceIsInvalid(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const step = "at: 200ms, duration: 100ms, fault: readdress, target: n1"
	args := primaryInNamespaces(t)
	t.Run("each time", func(t *testing.T) {
		t.Parallel()
		runSteps(t, 0, []string{step}, args...)
	})
	t.Run("once", func(t *testing.T) {
		t.Parallel()
		c := runSteps(t, 1, []string{step + ", params: {ttl: 0s}"},
			append([]string{"--node-env=BUG=resolve-once", "--recovery-limit=3s"}, args...)...)
		if !strings.Contains(history(c.Dir), "every node resolves n1 to the new address") {
			t.Errorf("the address has not changed\n%s", c.out.String())
		}
	})
}

func TestTheLossOfAVolumeIsNoEvidenceAgainstAStore(t *testing.T) {
	testenv.Nightly(t)
	c := runSteps(t, 2, []string{"at: 1s, duration: 100ms, fault: readdress, target: n1, params: {volume: lost}"},
		primaryInNamespaces(t)...)
	if v := readVerdict(t, c.runDir(t)); !strings.Contains(v.Headline, "readdress") {
		t.Errorf("the headline does not name the fault: %s", v.Headline)
	}
}

// The new agent of n2 gets the faults that are active, and the others apply theirs to its new address.
func TestFaultsOutlastAChangeOfAddress(t *testing.T) {
	testenv.Nightly(t)
	for _, cluster := range []string{"netns", "docker"} {
		t.Run(cluster, func(t *testing.T) {
			if needInstalled(t, "unshare"); cluster == "docker" {
				needDocker(t)
			}
			c := runSteps(t, 0, []string{
				"at: 500ms, duration: 20s, fault: partition, target: n3",
				"at: 500ms, duration: 20s, fault: packet, target: n2, params: {kind: delay, by: 5ms}",
				"at: 500ms, duration: 20s, fault: clock, target: n2",
				"at: 500ms, duration: 20s, fault: disk, target: n2, params: {kind: slow, delay: 5ms}",
				"at: 3s, duration: 500ms, fault: readdress, target: n2",
				"at: 22s, duration: 1s, fault: partition, target: n2",
				"at: 24s, duration: 500ms, fault: readdress, target: all",
			}, "--cluster="+cluster, "--time-limit=26s")
			if !strings.Contains(history(c.Dir), "2 of 2 open pairs arrived, 0 of 4 cut pairs; every node resolves n2") {
				t.Errorf("the partition was not verified at the new address\n%s", c.out.String())
			}
		})
	}
}
