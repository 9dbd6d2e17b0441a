package crashfs

import (
	"errors"
	"strconv"
	"testing"

	"github.com/capsize-raft/capsize/internal/faults/disktest"
)

// The reference node must work on any POSIX file system, so this one always has strict names.
func TestAPowerFailureLeavesWhatTheTableSays(t *testing.T) {
	compared := 0
	for _, c := range disktest.Cases {
		disk := New(1)
		var err error
		for _, step := range c.Steps() {
			err = errors.Join(err, perform(disk, step))
		}
		if errors.Is(err, errors.ErrUnsupported) {
			continue
		}
		compared++
		disk.RestartSynced()
		files := make(map[string]string)
		for name, file := range disk.names {
			files[name] = string(file.data)
		}
		if got := disktest.Describe(files); err != nil || got != c.Strict {
			t.Errorf("%s: %q remain, want %q; %v", c.Name, got, c.Strict, err)
		}
	}
	if compared < len(disktest.Cases)/2 {
		t.Errorf("only %d cases have run", compared)
	}
}

// perform returns errors.ErrUnsupported for a call that files.FS does not have.
func perform(disk *FS, step disktest.Step) error {
	switch step.Call {
	case "create":
		_, err := disk.Create(step.File)
		return err
	case "remove":
		return disk.Remove(step.File)
	case "rename":
		return disk.Rename(step.File, step.Argument)
	case "syncdir":
		return disk.SyncDir(step.File)
	case "mkdir", "rmdir", "link", "chmod", "syncfs":
		return errors.ErrUnsupported
	}
	file, err := disk.OpenFile(step.File)
	if err != nil {
		return err
	}
	switch step.Call {
	case "fsync", "fdatasync":
		return file.Sync()
	case "truncate", "allocate":
		size, err := strconv.ParseInt(step.Argument, 10, 64)
		return errors.Join(err, file.Truncate(size))
	}
	if _, err := file.WriteAt([]byte(step.Argument), 0); err != nil || step.Call == "write" {
		return err
	}
	return file.Sync()
}
