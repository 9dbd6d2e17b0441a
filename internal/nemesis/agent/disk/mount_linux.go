package disk

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/platform"
	"github.com/capsize-raft/capsize/internal/base/wait"
)

const (
	mountWithin  = 10 * time.Second
	answerWithin = 30 * time.Second
	endWithin    = 10 * time.Second
	maxStderr    = 4 << 10
)

// A Disk is a directory that a layer covers. Its methods may be called concurrently.
type Disk struct {
	mountpoint string
	cmd        *exec.Cmd
	in         io.WriteCloser
	stderr     tail
	tripped    chan struct{} // one notice at most
	ended      chan struct{} // closed when the process is gone

	asking sync.Mutex // one request at a time
	next   uint64
	answer chan answer
}

// Mount starts argv, a program that calls [Serve] on its standard input and output with the
// same directories, and returns when the mountpoint is covered.
func Mount(ctx context.Context, argv []string, mountpoint string) (*Disk, error) {
	d := &Disk{
		mountpoint: mountpoint, tripped: make(chan struct{}, 1), ended: make(chan struct{}), answer: make(chan answer, 1),
	}
	d.cmd = exec.Command(argv[0], argv[1:]...)
	d.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // so that signals to our group do not reach it
	d.cmd.Stderr = &d.stderr
	var err error
	if d.in, err = d.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := d.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := platform.StartWithSlack(d.cmd); err != nil {
		return nil, fmt.Errorf("start the disk layer of %s: %w", mountpoint, err)
	}
	mounted := make(chan struct{}, 1)
	go d.listen(out, mounted)
	select {
	case <-mounted:
		return d, nil
	case <-d.ended:
		return nil, fmt.Errorf("cover %s: %w: %s", mountpoint, ErrUnsupported, bytes.TrimSpace(d.stderr))
	case <-time.After(mountWithin):
		err = fmt.Errorf("cover %s: the layer did not answer within %v", mountpoint, mountWithin)
	case <-ctx.Done():
		err = fmt.Errorf("cover %s: %w", mountpoint, ctx.Err())
	}
	d.abandon()
	return nil, err
}

// abandon waits for the end of a layer that is not wanted any more, or ends it.
func (d *Disk) abandon() {
	_ = d.in.Close() // it unmounts and exits then
	select {
	case <-d.ended:
	case <-time.After(endWithin):
		_ = d.cmd.Process.Kill() // it may have ended now
		<-d.ended
		_ = Recover(d.mountpoint) // the caller has an error already
	}
}

// tail keeps the last that was written to it.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	*t = append(*t, p...)
	if over := len(*t) - maxStderr; over > 0 {
		*t = append((*t)[:0], (*t)[over:]...)
	}
	return len(p), nil
}

// listen owns the output of the layer, and waits for its end.
func (d *Disk) listen(out io.Reader, mounted chan struct{}) {
	defer close(d.ended)
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		var a answer
		if json.Unmarshal(lines.Bytes(), &a) != nil {
			continue
		}
		switch a.Event {
		case eventMounted:
			wait.Notify(mounted)
		case eventTripped:
			wait.Notify(d.tripped)
		default:
			select {
			case d.answer <- a:
			default: // the caller has given up
			}
		}
	}
	_ = d.cmd.Wait() // that it has ended is known already
}

// ask sends a request and waits for the answer.
func (d *Disk) ask(ctx context.Context, q request) (answer, error) {
	d.asking.Lock()
	defer d.asking.Unlock()
	select {
	case <-d.answer: // the late answer to a request that was given up
	default:
	}
	d.next++
	q.ID = d.next
	line, err := encode(q)
	if err != nil {
		return answer{}, err
	}
	if _, err := d.in.Write(line); err != nil {
		return answer{}, fmt.Errorf("disk %s: %s: %w", d.mountpoint, q.Do, ErrClosed)
	}
	a, err := d.answerTo(ctx, q)
	switch {
	case err != nil:
		return answer{}, fmt.Errorf("disk %s: %s: %w", d.mountpoint, q.Do, err)
	case a.Busy:
		return a, fmt.Errorf("disk %s: %s: %w: %s", d.mountpoint, q.Do, ErrBusy, a.Error)
	case a.Error != "":
		return a, fmt.Errorf("disk %s: %s: %s", d.mountpoint, q.Do, a.Error)
	}
	return a, nil
}

func (d *Disk) answerTo(ctx context.Context, q request) (answer, error) {
	timer := time.NewTimer(answerWithin)
	defer timer.Stop()
	for {
		select {
		case a := <-d.answer:
			if a.ID == q.ID {
				return a, nil
			}
		case <-d.ended:
			select {
			case a := <-d.answer: // the last answer: a layer exits as soon as it has answered close
				if a.ID == q.ID {
					return a, nil
				}
			default:
			}
			return answer{}, ErrClosed
		case <-ctx.Done():
			return answer{}, ctx.Err()
		case <-timer.C:
			return answer{}, fmt.Errorf("no answer within %v", answerWithin)
		}
	}
}

// Set replaces all faults. Rules that stay the same keep their counts, and the operations that wait for them. The zero
// Setting heals, and completes all waiting operations.
func (d *Disk) Set(ctx context.Context, s Setting) error {
	if err := s.Validate(); err != nil {
		return err
	}
	_, err := d.ask(ctx, request{Do: doSet, Setting: &s})
	return err
}

// PowerFail takes back what was not synced. The program must have been killed before.
func (d *Disk) PowerFail(ctx context.Context, mode string, seed uint64) (Loss, error) {
	a, err := d.ask(ctx, request{Do: doFail, Mode: mode, Seed: seed})
	if err != nil || a.Loss == nil {
		return Loss{}, err
	}
	return *a.Loss, nil
}

// Stats reads what was counted.
func (d *Disk) Stats(ctx context.Context) (Stats, error) {
	a, err := d.ask(ctx, request{Do: doStats})
	if err != nil || a.Stats == nil {
		return Stats{}, err
	}
	return *a.Stats, nil
}

// Tripped receives once at each trip.
func (d *Disk) Tripped() <-chan struct{} { return d.tripped }

// Close heals and uncovers the directory, and ends the layer. It fails with [ErrBusy] where
// a program still uses the directory: the disk is healed then, and stays.
func (d *Disk) Close(ctx context.Context) error {
	if _, err := d.ask(ctx, request{Do: doClose}); err != nil {
		return err
	}
	_ = d.in.Close()
	select {
	case <-d.ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(endWithin):
		return fmt.Errorf("disk %s: uncovered, but its layer did not end within %v", d.mountpoint, endWithin)
	}
}

// Recover detaches a mount whose layer was killed. It does nothing to any other directory.
func Recover(mountpoint string) error {
	var st unix.Stat_t
	if err := unix.Stat(mountpoint, &st); !errors.Is(err, unix.ENOTCONN) {
		return nil
	}
	if err := unix.Unmount(mountpoint, unix.MNT_DETACH); err != nil {
		return fmt.Errorf("detach the dead mount %s: %w", mountpoint, err)
	}
	return os.RemoveAll(filepath.Join(mountpoint, trashName)) // where it covered its own files
}

// Ended is closed when the layer has ended, for any reason. See [Disk.Fate].
func (d *Disk) Ended() <-chan struct{} { return d.ended }

// Fate returns how a layer has ended, and whether it was healed and unmounted.
func (d *Disk) Fate() (how string, inOrder bool) {
	how = d.cmd.ProcessState.String()
	if output := bytes.TrimSpace(d.stderr); len(output) > 0 {
		how = fmt.Sprintf("%s; its output: %s", how, output)
	}
	return how, d.cmd.ProcessState.Success()
}

// Pid returns the process id of the layer, which has it until Ended is closed.
func (d *Disk) Pid() int { return d.cmd.Process.Pid }

// Kill ends a layer that does not answer. What the program wrote is below the mountpoint: see [Recover].
func (d *Disk) Kill() { _ = d.cmd.Process.Kill() } // it may have ended

// Supported returns how directories are covered here, or why they cannot be, and what to do.
func Supported() (string, error) {
	device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		return "", fmt.Errorf("%w: %w: run the checker as root, and a container with --device /dev/fuse "+
			"--cap-add SYS_ADMIN", ErrUnsupported, err)
	}
	defer func() { _ = device.Close() }()
	dir, err := os.MkdirTemp("", "capsize-disk-")
	if errors.Is(err, os.ErrNotExist) { // an image may have no /tmp
		dir, err = os.MkdirTemp(".", "capsize-disk-")
	}
	if err != nil {
		return "", err
	}
	defer func() { _ = os.Remove(dir) }()
	data := fmt.Sprintf("fd=%d,rootmode=40000,user_id=%d,group_id=%d,allow_other", device.Fd(), os.Geteuid(), os.Getegid())
	if err := unix.Mount("capsize", dir, "fuse.capsize", unix.MS_NOSUID|unix.MS_NODEV, data); err != nil {
		return "", fmt.Errorf("%w: mount: %w: it takes root (CAP_SYS_ADMIN), so run the checker with sudo, and a "+
			"container with --device /dev/fuse and, where AppArmor is on, apparmor=unconfined", ErrUnsupported, err)
	}
	if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
		return "", fmt.Errorf("unmount %s: %w", dir, err)
	}
	return "FUSE", nil
}
