//go:build linux

package kernel

import (
	"testing"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/faults/disktest"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

func checkCases(t *testing.T, cases []disktest.Case) {
	for _, strict := range []bool{false, true} {
		for _, c := range cases {
			onHost(t, "data", 1, func(p testProcess) {
				p.host.SetStrictNames(strict)
				p.call(unix.SYS_MKDIRAT, unix.AT_FDCWD, "data", 0o755)
				for _, step := range c.Steps() {
					step.Perform(p.call, "data")
				}
				p.kill(faultspec.PowerAll)
				if got := disktest.DescribeDir(p.t, p.host.disk.data); got != c.Want(strict) {
					t.Errorf("%s, strict names %v: %q remain, want %q", c.Name, strict, got, c.Want(strict))
				}
			})
		}
	}
}

func TestAPowerFailureLeavesWhatTheTableSays(t *testing.T) { checkCases(t, disktest.Cases) }

func TestAFileThatEntersTheDataNeedsItsFsync(t *testing.T) {
	for script, want := range map[string]string{
		"rename ../d/c a; syncdir .":               "a= b=2",
		"fsync ../d/c; rename ../d/c a; syncdir .": "a=3 b=2",
		"fsync ../d/c; rename ../d/c a":            "a=1 b=2",
		"link ../d/c c; syncdir .":                 "a=1 b=2 c=",
		"rename ../d d; syncdir .":                 "a=1 b=2 d/c=",
		"rename a c; rename c ../d/c; syncdir .":   "b=2",
	} {
		const outside = "mkdir ../d; create ../d/c; write ../d/c 3; "
		checkCases(t, []disktest.Case{{Name: script, Script: outside + script, Ext4: want, Strict: want}})
	}
}

func TestTheRulesOfADiskFollowAnOpenFileIntoTheData(t *testing.T) {
	onHost(t, "data", 1, func(p testProcess) {
		p.call(unix.SYS_MKDIRAT, unix.AT_FDCWD, "data", 0o755)
		p.host.SetDiskRules([]faultspec.Rule{{On: faultspec.OnWrite, Effect: faultspec.EffectError}})
		fd := p.create("log", "outside", 0)
		p.call(unix.SYS_RENAMEAT, unix.AT_FDCWD, "log", unix.AT_FDCWD, "data/log")
		if _, errno := p.try(unix.SYS_WRITE, fd, "x", 1); errno != unix.EIO {
			t.Errorf("a write after the rename: %v", errno)
		}
	})
}
