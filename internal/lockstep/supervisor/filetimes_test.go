//go:build linux && amd64

package supervisor

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestAFileKeepsTheBirthThatItsFUSEServerHasSeen(t *testing.T) {
	const created, called = 10, 20
	name := t.TempDir()
	file := inodeAt(unix.AT_FDCWD, name, 0)
	// A stamp from before the call belongs to a deleted file that had the same inode.
	for birthsAtCall, want := range map[uint64]int64{0: created, 1: called} {
		s := &supervisor{files: fileTimes{stamps: make(map[inode]stamps)}}
		s.files.record(file, ofBirth, created)
		s.touchEntries(&thread{entries: []entry{{name: name, change: ofBirth, time: called, births: birthsAtCall}}})
		if born := s.files.stamps[file].born; born != want {
			t.Errorf("after %d births, the file was born at %d, want %d", birthsAtCall, born, want)
		}
	}
}
