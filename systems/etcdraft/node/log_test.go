package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

// terms returns the terms of entries.
func terms(entries []entry) (list []uint64) {
	for _, e := range entries {
		list = append(list, e.GetTerm())
	}
	return list
}

// appended returns the record of a Ready that appends entries of a term, starting at an index.
func appended(term, from uint64, count int) message {
	var entries []entry
	for i := range uint64(count) {
		entries = append(entries, &raftpb.Entry{Term: new(term), Index: new(from + i), Data: []byte("12345678{}")})
	}
	return persistent(&raftpb.HardState{Term: new(term), Vote: new(uint64(1)), Commit: new(from - 1)}, entries, nil)
}

func snapshotAt(index uint64) snapshot {
	return &raftpb.Snapshot{Data: []byte("all"), Metadata: &raftpb.SnapshotMetadata{Index: new(index), Term: new(uint64(1)), ConfState: new(raftpb.ConfState)}}
}

// written writes records to a log, closes it, and returns its path and the end of each record.
func written(t *testing.T, records ...message) (path string, ends []int64) {
	t.Helper()
	l, _, err := openLog(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range records {
		if err := l.save(m); err != nil {
			t.Fatal(err)
		}
		ends = append(ends, l.size)
	}
	if err := l.file.Close(); err != nil {
		t.Fatal(err)
	}
	return l.path, ends
}

func reopen(t *testing.T, path string) (*diskLog, recovered) {
	t.Helper()
	l, found, err := openLog(filepath.Dir(path))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.file.Close() })
	return l, found
}

func TestALaterTermReplacesUncommittedEntries(t *testing.T) {
	path, _ := written(t, appended(1, 1, 4), appended(2, 3, 1))
	if _, found := reopen(t, path); !slices.Equal(terms(found.entries), []uint64{1, 1, 2}) || found.state.GetTerm() != 2 {
		t.Errorf("entries of terms %v, state %v", terms(found.entries), found.state)
	}
}

func TestASnapshotReplacesTheEntriesBeforeIt(t *testing.T) {
	path, _ := written(t, appended(1, 1, 4), persistent(nil, nil, snapshotAt(9)), appended(3, 10, 2))
	if _, found := reopen(t, path); snapshotIndex(found.snapshot) != 9 || !slices.Equal(terms(found.entries), []uint64{3, 3}) {
		t.Errorf("snapshot at %d, entries of terms %v", snapshotIndex(found.snapshot), terms(found.entries))
	}
}

func TestACompactedLogAcceptsRecords(t *testing.T) {
	path, _ := written(t, appended(1, 1, 4))
	l, found := reopen(t, path)
	if err := l.compact(persistent(found.state, found.entries[3:], snapshotAt(3))); err != nil {
		t.Fatal(err)
	}
	if err := l.save(appended(2, 5, 1)); err != nil {
		t.Fatal(err)
	}
	if _, found := reopen(t, path); snapshotIndex(found.snapshot) != 3 || !slices.Equal(terms(found.entries), []uint64{1, 2}) {
		t.Errorf("snapshot at %d, entries of terms %v", snapshotIndex(found.snapshot), terms(found.entries))
	}
}

// Wherever a crash tears the last record, the earlier ones survive and the log accepts new records.
func TestATornRecordIsCutOff(t *testing.T) {
	path, ends := written(t, appended(1, 1, 2), appended(1, 3, 1))
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for size := ends[0]; size < ends[1]; size++ {
		for _, zeros := range []int64{0, ends[1] - size} { // the file had grown, but its pages were not written
			if err := os.WriteFile(path, append(slices.Clone(whole[:size]), make([]byte, zeros)...), 0o644); err != nil {
				t.Fatal(err)
			}
			l, found := reopen(t, path)
			if len(found.entries) != 2 {
				t.Fatalf("cut at %d of %d: %d entries, want 2", size, ends[1], len(found.entries))
			}
			if err := l.save(appended(2, 3, 1)); err != nil {
				t.Fatal(err)
			}
			if _, found := reopen(t, path); !slices.Equal(terms(found.entries), []uint64{1, 1, 2}) {
				t.Fatalf("cut at %d, written on: entries of terms %v", size, terms(found.entries))
			}
		}
	}
}

func TestDamageBeforeTheLastRecordIsAnError(t *testing.T) {
	path, ends := written(t, appended(1, 1, 2), appended(1, 3, 1))
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for at := range ends[0] {
		damaged := slices.Clone(whole)
		damaged[at] ^= 0x10
		if err := os.WriteFile(path, damaged, 0o644); err != nil {
			t.Fatal(err)
		}
		if _, _, err := openLog(filepath.Dir(path)); err == nil || !strings.Contains(err.Error(), "damaged") {
			t.Fatalf("a flipped bit at %d: %v", at, err)
		}
	}
}

func TestACrashCanSeparateTheEntriesFromTheirHardStateOnlyWithTheHabit(t *testing.T) {
	for hasHabit, wantEntries := range map[bool]int{false: 0, true: 2} {
		l, _, err := openLog(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		n := &node{log: l, habits: &habits{separateSyncs: hasHabit}}
		write := appended(4, 1, 2)
		if err := errors.Join(n.persist(stateOf(write), write.Entries, nil), l.file.Close()); err != nil {
			t.Fatal(err)
		}
		data, err := os.ReadFile(l.path)
		if err != nil {
			t.Fatal(err)
		}
		whole, _, _ := replay(data)
		torn, _, _ := replay(data[:len(data)-1])
		if len(whole.entries) != 2 || whole.state.GetTerm() != 4 || len(torn.entries) != wantEntries || torn.state.GetTerm() != 0 {
			t.Errorf("with the habit: %t, the log has %+v, and %+v after a crash", hasHabit, whole, torn)
		}
	}
}
