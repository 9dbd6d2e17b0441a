package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/faults/disktest"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/syncs"
)

// watchSyncs watches the thread of a test, which ends with it.
func watchSyncs(t *testing.T, dir string) {
	t.Helper()
	runtime.LockOSThread()
	if err := syncs.Watch(dir); err != nil {
		t.Fatal(err)
	}
}

func failPower(t *testing.T, d *Disk) Loss {
	t.Helper()
	loss, err := d.PowerFail(t.Context(), faultspec.PowerAll, 1)
	if err != nil || loss.Kept > 0 {
		t.Fatalf("%+v, %v", loss, err)
	}
	return loss
}

func TestAPowerFailureLeavesWhatTheTableSays(t *testing.T) {
	for _, strict := range []bool{false, true} {
		t.Run(fmt.Sprint("strict=", strict), func(t *testing.T) {
			d, root := coveredWith(t, Options{StrictNames: strict, noSync: true})
			watchSyncs(t, root)
			for i, c := range disktest.Cases {
				dir := filepath.Join(root, strconv.Itoa(i))
				if err := errors.Join(os.Mkdir(dir, 0o755), syncDir(root)); err != nil {
					t.Fatal(err)
				}
				for _, step := range c.Steps() {
					step.Perform(disktest.RealKernel(t), dir)
				}
				loss := failPower(t, d)
				if got := disktest.DescribeDir(t, dir); got != c.Want(strict) {
					t.Errorf("%s: %q remain after %+v, want %q", c.Name, got, loss, c.Want(strict))
				}
			}
		})
	}
}

func TestSyncfsSavesWritesThroughAMapping(t *testing.T) {
	d, dir := covered(t)
	watchSyncs(t, dir)
	path := filepath.Join(dir, "mapped file")
	write(t, path, "old", true)
	fd := disktest.RealKernel(t)(unix.SYS_OPENAT, unix.AT_FDCWD, path, unix.O_RDWR|unix.O_CLOEXEC)
	memory, err := unix.Mmap(fd, 0, 3, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	copy(memory, "new")
	if err := errors.Join(unix.Syncfs(fd), unix.Munmap(memory), unix.Close(fd)); err != nil {
		t.Fatal(err)
	}
	failPower(t, d)
	content(t, path, "new")
}

func TestALossSaysIfSyncsCannotBeSeen(t *testing.T) {
	d, dir := covered(t)
	for _, unseen := range []bool{false, true} { // Linux allows a thread only one listener
		watchSyncs(t, dir)
		write(t, filepath.Join(dir, "log"), "entry", false)
		if loss := failPower(t, d); loss.SyncsUnseen != unseen {
			t.Errorf("%+v, want SyncsUnseen to be %v", loss, unseen)
		}
	}
}
