package disk

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

func TestTheLayerFollowsKeysWithoutMeetingAFault(t *testing.T) {
	d, dir := covered(t)
	report := func() keyscan.Report {
		r, err := d.Keys(t.Context(), []string{"trace"}, 0)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	report()
	set(t, d, Setting{Rules: []faultspec.Rule{{ID: "frozen", On: faultspec.OnRead, Effect: faultspec.EffectStall}}})
	write(t, filepath.Join(dir, "trace"), "k7000003", true)
	write(t, filepath.Join(dir, "new"), "k7000001", true)
	if err := os.Rename(filepath.Join(dir, "new"), filepath.Join(dir, "saved")); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, "unsynced"), "k7000002", false)
	failPower(t, d)

	var got []string
	for _, c := range report().Changes {
		for key := range c.Keys.All() {
			got = append(got, string(c.Kind)+" "+key.String())
		}
	}
	if want := []string{"stored k7000001", "synced k7000001", "stored k7000002", "gone k7000002"}; !slices.Equal(got, want) {
		t.Errorf("the changes are %q, want %q", got, want)
	}
	if stats, err := d.Stats(t.Context()); err != nil || stats.Rules["frozen"].Matched != 0 {
		t.Errorf("the fault has met a read: %+v, %v", stats.Rules, err)
	}
}

func TestOnlyAWriteThroughMappedMemoryIsSeenLate(t *testing.T) {
	d, dir := covered(t)
	isLate := func() bool {
		r, err := d.Keys(t.Context(), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		return r.Late
	}
	isLate()
	path := filepath.Join(dir, "journal")
	write(t, path, "k7000001", true)
	if isLate() {
		t.Error("an ordinary write is seen late")
	}
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	page, err := unix.Mmap(int(file.Fd()), 0, 8, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	copy(page, "k7000002")
	if err := errors.Join(unix.Msync(page, unix.MS_SYNC), unix.Munmap(page)); err != nil {
		t.Fatal(err)
	}
	if !isLate() {
		t.Error("a write through mapped memory is not seen late")
	}
}
