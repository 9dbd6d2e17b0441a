package disktest

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestARealExt4LeavesWhatTheTableSays(t *testing.T) {
	testenv.Slow(t)
	// The thread is never unlocked, so it ends with the test and takes its private mounts with it.
	runtime.LockOSThread()
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		t.Skip("mounting an image needs root:", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		t.Skip("mounting an image needs root:", err)
	}
	empty := filepath.Join(t.TempDir(), "image")
	mkfs := exec.Command("mkfs.ext4", "-q", "-b4096", "-O^fast_commit", "-Elazy_itable_init=0", empty, "8M")
	if out, err := mkfs.CombinedOutput(); err != nil {
		t.Skipf("mkfs.ext4: %v: %s", err, out)
	}
	for _, c := range Cases {
		got := ""
		// A case gets several attempts, because a sync by any other program on this machine saves the image too.
		for attempt := 0; attempt < 3 && got != c.Ext4; attempt++ {
			got = afterPowerFailure(t, empty, c)
		}
		if got != c.Ext4 {
			t.Errorf("%s: %q remain, want %q", c.Name, got, c.Ext4)
		}
	}
}

// afterPowerFailure runs a case and returns the files that survive. It imitates the power failure by copying the image
// while it is mounted, because the copy contains only what has reached the disk.
func afterPowerFailure(t *testing.T, empty string, c Case) (files string) {
	withCopy(t, empty, func(image, dir string) {
		for _, step := range c.Steps() {
			if strings.HasPrefix(step.Call, "write") {
				awaitNextTick(t)
			}
			step.Perform(RealKernel(t), dir)
		}
		withCopy(t, image, func(_, dir string) { files = DescribeDir(t, dir) })
	})
	return files
}

// awaitNextTick waits until the kernel's coarse clock advances, so that the next write changes the modification time.
func awaitNextTick(t *testing.T) {
	began := time.Now().UnixNano()
	for coarse := (unix.Timespec{}); coarse.Nano() <= began; time.Sleep(time.Millisecond) {
		if err := unix.ClockGettime(unix.CLOCK_REALTIME_COARSE, &coarse); err != nil {
			t.Fatal(err)
		}
	}
}

// withCopy mounts a copy of an image, with options under which ext4 saves nothing on its own.
func withCopy(t *testing.T, original string, use func(image, dir string)) {
	dir := t.TempDir()
	image := dir + ".image"
	if out, err := exec.Command("cp", "--sparse=always", original, image).CombinedOutput(); err != nil {
		t.Fatalf("cp: %v: %s", err, out)
	}
	defer func() { _ = os.Remove(image) }() // If this fails, the cleanup of the test removes the file.
	mount := exec.Command("mount", "-text4", "-oloop,commit=600,noatime,noauto_da_alloc", image, dir)
	if out, err := mount.CombinedOutput(); err != nil {
		t.Skipf("mounting an image needs a loop device: %v: %s", err, out)
	}
	defer func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	}()
	use(image, dir)
}
