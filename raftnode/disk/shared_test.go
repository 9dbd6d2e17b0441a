package disk

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/raftnode/files/crashfs"
	"github.com/capsize-raft/capsize/raftnode/raft"
)

func withGroups(fs *crashfs.FS, groups int) Options {
	o := options(fs)
	o.Groups = groups
	return o
}

func TestOneSyncCoversTheWritesOfAllGroups(t *testing.T) {
	fs := crashfs.New(1)
	d := mustOpen(t, withGroups(fs, 3))
	before := fs.Operations()
	for i := range uint64(3) {
		must(t, d.Group(int(i)).Append(raft.HardState{Term: i + 1, Vote: 2, Commit: i}, nil, entries(1, i+1, i+1, 5)))
	}
	must(t, d.Sync())
	if operations := fs.Operations() - before; operations != 2 {
		t.Errorf("%d operations, want a write and a sync", operations)
	}
	fs.RestartSynced()
	d = mustOpen(t, withGroups(fs, 3))
	for i := range uint64(3) {
		hard, _, got := stored(t, d.Group(int(i)))
		if hard != (raft.HardState{Term: i + 1, Vote: 2, Commit: i}) || !reflect.DeepEqual(got, entries(1, i+1, i+1, 5)) {
			t.Errorf("group %d has %+v and %+v", i, hard, got)
		}
	}
}

func TestDataRefusesAnotherNumberOfGroups(t *testing.T) {
	for _, c := range [][2]int{{1, 2}, {2, 1}, {2, 3}, {3, 2}} {
		fs := crashfs.New(1)
		must(t, mustOpen(t, withGroups(fs, c[0])).Close())
		want := fmt.Sprintf("written with --groups %d, not %d", c[0], c[1])
		if _, err := Open(withGroups(fs, c[1])); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
		mustOpen(t, withGroups(fs, c[0]))
	}
}

func TestAnIdleGroupKeepsSegmentsUntilItsSnapshot(t *testing.T) {
	fs := crashfs.New(1)
	d := mustOpen(t, withGroups(fs, 3))
	segments := func() int {
		names, err := fs.List(logDir("data"))
		must(t, err)
		return len(names)
	}
	commit := func(group int, s *raft.Snapshot) {
		must(t, d.Group(group).save(s), d.Group(group).CommitSnapshot(s.Metadata))
	}
	// The last entries of group 1 are replaced, so its snapshot does not reach their indexes.
	must(t, d.Group(1).Append(raft.HardState{Term: 1}, nil, entries(1, 9, 1, 5)))
	must(t, d.Group(1).Append(raft.HardState{Term: 2, Vote: 3, Commit: 3}, nil, entries(3, 3, 2, 5)))
	var last uint64
	var pinning []int
	for pinning == nil && last < 100 {
		last++
		must(t, d.Group(2).Append(raft.HardState{Term: 1, Commit: last}, nil, entries(last, last, 1, 500)), d.Sync())
		commit(2, snapshot(last, 1))
		must(t, d.Group(2).Compact(last))
		pinning = d.Pinning()
	}
	if !slices.Equal(pinning, []int{1}) || segments() <= pinnedSegments {
		t.Fatalf("groups %v pin %d segments, want group 1", pinning, segments())
	}
	d = mustOpen(t, withGroups(fs, 3))
	if _, _, got := stored(t, d.Group(1)); len(got) != 3 {
		t.Fatalf("the idle group has %d entries, want 3", len(got))
	}
	commit(1, snapshot(3, 2))
	if segments() != 1 {
		t.Errorf("%d segments are left, want 1", segments())
	}
	fs.RestartSynced()
	d = mustOpen(t, withGroups(fs, 3))
	if hard, base, _ := stored(t, d.Group(1)); hard != (raft.HardState{Term: 2, Vote: 3, Commit: 3}) || base != 3 {
		t.Errorf("the idle group has %+v and a snapshot at %d", hard, base)
	}
}

func FuzzSharedLog(f *testing.F) {
	write := appendWrite(nil, write{hard: raft.HardState{Term: 1}, entries: entries(1, 2, 1, 3)})
	f.Add(write)
	f.Add(append([]byte{recordOfGroup, 1}, write...))
	f.Add([]byte{recordOfGroup, 2, recordBoot})
	f.Add([]byte{recordOfGroup, 1})
	f.Add([]byte{recordGroups, 7})
	f.Fuzz(func(t *testing.T, record []byte) {
		o := withGroups(crashfs.New(1), 2)
		d := mustOpen(t, o)
		if d.log.Append(record) == nil && d.Sync() == nil {
			_, _ = Open(o) // it may refuse the record, but must not panic
		}
	})
}
