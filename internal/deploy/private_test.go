//go:build unix

package deploy

import (
	"os"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestHostsWithSecretsAreOutsideTheRunDirectoryUnlessTheirDataIsKept(t *testing.T) {
	cache := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	secrets.ExpectKept()
	for _, keep := range []bool{false, true} {
		run := rundir.Directory(t.TempDir())
		d := &Deployment{record: rundir.NewActive(run, rundir.Facts{}, t.Logf)}
		d.plan.KeepData = keep
		dir, err := d.makeHostsDir()
		if err != nil || strings.HasPrefix(dir, string(run)) != keep {
			t.Fatalf("keep %t: the hosts are in %s: %v", keep, dir, err)
		}
		if target, _ := os.Readlink(run.Cluster()); !keep && target != dir {
			t.Errorf("the link leads to %q", target)
		}
		d.removeHostsDir()
		for _, parent := range []string{string(run), cache + "/capsize"} {
			if left, _ := os.ReadDir(parent); len(left) > 0 {
				t.Errorf("keep %t: %s remains", keep, left[0].Name())
			}
		}
	}
}
