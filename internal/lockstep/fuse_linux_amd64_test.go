package lockstep

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"syscall"
	"testing"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// slowDirectory holds each request to create a directory for ten seconds.
type slowDirectory struct{ fs.Inode }

func (*slowDirectory) Mkdir(context.Context, string, uint32, *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	time.Sleep(10 * time.Second)
	return nil, syscall.EROFS
}

// useSlowFileSystem lets two processes wait for a directory, one for its server and one for the lock that the first
// holds. A third one is killed while it waits. In the end two threads wait for one page.
func useSlowFileSystem() {
	if err := os.Mkdir("slow", 0o755); err != nil {
		panic(err)
	}
	options := &fs.Options{DirectMountStrict: true, SyncRead: true}
	if _, err := fs.Mount("slow", new(slowDirectory), options); err != nil {
		panic(err)
	}
	shell := exec.Command("sh", "-c", `exec 2>/dev/null
		(mkdir slow/a; date +a%S) &
		sleep 1; (mkdir slow/b; date +b%S) &
		sleep 1; date +free%S; wait
		mkdir slow/c & sleep 1; kill -9 $!; date +killed%S; wait; date +ended%S
		./calls mapped`)
	out, err := shell.Output()
	fmt.Print(string(out), err)
}

// slowFile holds each read for ten seconds.
type slowFile struct{ fs.MemRegularFile }

func (f *slowFile) Read(ctx context.Context, h fs.FileHandle, to []byte, at int64) (fuse.ReadResult, syscall.Errno) {
	time.Sleep(10 * time.Second)
	return f.MemRegularFile.Read(ctx, h, to, at)
}

func (d *slowDirectory) OnAdd(ctx context.Context) {
	file := &slowFile{fs.MemRegularFile{Data: []byte("x"), Attr: fuse.Attr{Mode: 0o644}}}
	d.AddChild("file", d.NewPersistentInode(ctx, file, fs.StableAttr{}), false)
}

func TestAHeldRequestOfFUSEStopsOnlyItsThread(t *testing.T) {
	device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		t.Skip(err)
	}
	_ = device.Close()
	j := role(t, "fuse")
	j.ServesFUSE = true
	j.Mounts = scenario(t, "mapped").Mounts
	first := run(t, j)
	if want := "free02\na10\nb20\nkilled21\nended30\nfree 2\nx 10\nx 10\n<nil>"; first.Output != want {
		t.Errorf("got:\n%s\nwant:\n%s", first.Output, want)
	}
	if again := run(t, j); !reflect.DeepEqual(again, first) {
		t.Errorf("two runs differ:\n%+v\n%+v", first, again)
	}
}
