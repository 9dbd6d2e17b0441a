//go:build linux

package kernel

import (
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

func TestTheKernelFollowsKeysThroughSyncsAndPowerFailures(t *testing.T) {
	for data, lost := range map[string][]string{"": nil, ".": {"gone k7000002"}} {
		onHost(t, data, 1, func(p testProcess) {
			p.host.ExpectKeys()
			files := keyscan.DirectoryOf(p.host.Shown(p.host.Dir()))
			p.host.Keys(files, 0)
			fd := p.create("wal", "k7000001", 0)
			p.call(unix.SYS_FSYNC, fd)
			p.call(unix.SYS_WRITE, fd, "k7000002k7000003", 16)
			p.call(unix.SYS_FTRUNCATE, fd, 20)
			p.kill(faultspec.PowerAll)

			report := p.host.Keys(files, 0)
			var got []string
			for _, c := range report.Changes {
				for key := range c.Keys.All() {
					got = append(got, string(c.Kind)+" "+key.String())
				}
			}
			want := []string{"stored k7000001", "synced k7000001", "stored k7000002", "stored k7000003", "gone k7000003"}
			if want = append(want, lost...); !slices.Equal(got, want) {
				t.Fatalf("with the data %q the changes are %q, want %q", data, got, want)
			}
			if stored, synced := report.Changes[0], report.Changes[1]; stored.By != 0 || synced.After == 0 {
				t.Errorf("the key was stored by %s and synced after %s, although only the fsync takes time", stored.By, synced.After)
			}
		})
	}
}
