package disk

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
)

const (
	unmountEvery = 200 * time.Millisecond
	// releaseTimeout is for the kernel to release the file system after its unmount. The kernel does not release it
	// while another mount namespace, such as that of a container that started meanwhile, has a copy of the mount.
	releaseTimeout = time.Second
)

// Serve covers a directory, and serves the requests that come as lines of JSON on in, until
// in or the context ends. Then it heals the disk, and returns once nothing uses it any more.
// It must be the main thing of its process: it makes that deaf to the signals of a terminal,
// and clears its umask.
func Serve(ctx context.Context, in io.Reader, out io.Writer, o Options) error {
	signal.Ignore(unix.SIGHUP, unix.SIGINT, unix.SIGTERM, unix.SIGPIPE)
	unix.Umask(0) // the kernel has applied the program's
	s := &server{out: out, point: o.Mountpoint, gone: make(chan struct{})}
	s.markGone = sync.OnceFunc(func() { close(s.gone) })
	if err := s.mount(o); err != nil {
		return fmt.Errorf("cover %s: %w", o.Mountpoint, err)
	}
	s.send(answer{Event: eventMounted})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.requests(in)
	}()
	select {
	case <-ctx.Done():
	case <-ended:
	}
	s.heal(true)
	for s.unmount() != nil {
		select {
		case <-s.gone:
		case <-time.After(unmountEvery):
		}
	}
	<-s.gone
	return os.Remove(s.layer.log.trash.dir) // healed: it is empty
}

type server struct {
	layer  *layer
	point  string
	device uint64        // of the mount
	gone   chan struct{} // closed when nothing is mounted, and nothing uses it
	// markGone closes gone. It may be called several times.
	markGone func()

	mu  sync.Mutex
	out io.Writer
}

func (s *server) mount(o Options) error {
	root, err := unix.Open(o.Backing, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open %s: %w", o.Backing, err)
	}
	var st syscall.Stat_t
	if err := syscall.Fstat(root, &st); err != nil {
		return err
	}
	mountpoint, err := filepath.Abs(o.Mountpoint)
	if err == nil {
		mountpoint, err = filepath.EvalSymlinks(mountpoint)
	}
	if err != nil {
		return err
	}
	log, err := newUndoLog(root, o)
	if err != nil {
		return err
	}
	// The descriptor leads below a mount over the same directory.
	s.layer = &layer{root: fmt.Sprintf("/proc/self/fd/%d", root), noSync: o.noSync, log: log}
	s.layer.renames.Mountpoint = mountpoint
	if err := s.layer.record.open(o.Fsyncs); err != nil {
		_ = os.Remove(log.trash.dir) // it is empty
		return err
	}
	s.layer.rules = newRules(func() { s.send(answer{Event: eventTripped}) })
	data := &fs.LoopbackRoot{Path: s.layer.root, Dev: st.Dev}
	top := &node{RootData: data, l: s.layer}
	data.RootNode = top
	var never time.Duration // the kernel caches no names: a power failure changes them behind it
	fused, err := mountLayer(o.Mountpoint, top, &fs.Options{
		AttrTimeout: &never, EntryTimeout: &never,
		MountOptions: fuse.MountOptions{
			AllowOther: true, Options: []string{"default_permissions"}, DirectMountStrict: true, FsName: "capsize",
			Name: "capsize", MaxWrite: 1 << 20,
			SyncRead: guest.IsSupervised(), // a supervisor must see which thread waits for a read
		},
	})
	if err != nil {
		_ = os.Remove(log.trash.dir) // it is empty
		return err
	}
	go func() {
		fused.Wait()
		s.markGone()
	}()
	s.device, err = deviceOf(o.Mountpoint)
	return err
}

func deviceOf(path string) (uint64, error) {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return 0, err
	}
	return st.Dev, nil
}

// unmount uncovers the directory. There may be other mounts below and above the layer: only the layer is unmounted.
func (s *server) unmount() error {
	if wait.Closed(s.gone) {
		return nil
	}
	device, err := deviceOf(s.point)
	if err == nil && device != s.device {
		err = fmt.Errorf("there is another mount: %w", unix.EBUSY)
	}
	if err == nil {
		err = unix.Unmount(s.point, 0)
	}
	if err != nil {
		return fmt.Errorf("unmount %s: %w", s.point, err)
	}
	time.AfterFunc(releaseTimeout, s.markGone)
	return nil
}

// heal makes the disk a healthy one. With off, it records nothing any more.
func (s *server) heal(off bool) {
	s.layer.rules.replace(Setting{})
	s.layer.log.heal(off)
}

func (s *server) send(a answer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	line, err := encode(a)
	if err == nil {
		_, _ = s.out.Write(line) // a caller that is gone is seen by the end of its requests
	}
}

func (s *server) requests(in io.Reader) {
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		q, err := decodeRequest(lines.Bytes())
		a := answer{ID: q.ID}
		if err == nil {
			err = s.handle(q, &a)
		}
		if err != nil {
			a.Error, a.Busy = err.Error(), errors.Is(err, unix.EBUSY)
		}
		s.send(a)
		if q.Do == doClose && err == nil {
			return
		}
	}
}

func (s *server) handle(q request, a *answer) error {
	switch q.Do {
	case doSet:
		s.layer.rules.replace(*q.Setting)
	case doFail:
		loss := s.layer.log.fail(q.Mode, q.Seed)
		loss.SyncsUnseen = loss != (Loss{}) && s.layer.syncsUnseen.Load()
		a.Loss = &loss
	case doStats:
		a.Stats = &Stats{Writes: s.layer.writes.Load(), Bytes: s.layer.bytes.Load(), Fsyncs: s.layer.fsyncs.Load()}
		s.layer.rules.count(a.Stats)
		s.layer.log.count(a.Stats)
	case doKeys:
		a.Keys = s.layer.log.reportKeys(q)
	case doClose:
		s.heal(false)
		return s.unmount()
	}
	return nil
}
