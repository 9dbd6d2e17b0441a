package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/platform"
)

// Attach runs a program as a child process with pipes. The program has its own process group: Ctrl-C in the terminal
// only interrupts the checker, which then instructs the agents. Its standard error goes to a file in the host's
// directory, where it can be written to even after the checker has ended.
func (h *host) Attach(ctx context.Context, argv []string) (io.ReadWriteCloser, error) {
	s, err := h.attach(ctx, argv)
	if err != nil {
		return nil, fmt.Errorf("attach %s on %s: %w", strings.Join(argv, " "), h.name, err)
	}
	return s, nil
}

func (h *host) attach(ctx context.Context, argv []string) (*session, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if len(argv) == 0 {
		return nil, errors.New("the command line is empty")
	}
	program := argv[0]
	argv = append(slices.Clone(h.enter), argv...)
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir = h.dir
	cmd.Env = append(mask.Inheritable(), "PWD="+h.dir) // An agent passes its environment on to the nodes.
	cmd.SysProcAttr = platform.OwnGroup()
	stderr, err := os.OpenFile(filepath.Join(h.dir, filepath.Base(program)+".stderr"), os.O_CREATE|os.O_WRONLY|os.O_APPEND,
		0o644)
	if err != nil {
		return nil, err
	}
	defer func() { _ = stderr.Close() }() // the child has its own descriptor
	info, err := stderr.Stat()
	if err != nil {
		return nil, err
	}
	cmd.Stderr = stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	s := &session{cmd: cmd, in: in, out: out, stderr: stderr.Name(), stderrFrom: info.Size()}
	s.Session = h.sessions.Add(s.end)
	return s, nil
}

// session is a child process and its pipes. Closing it ends the program.
type session struct {
	*clusters.Session
	cmd        *exec.Cmd
	in         io.WriteCloser
	out        io.ReadCloser
	stderr     string
	stderrFrom int64 // size of that file before this session
}

func (s *session) Write(b []byte) (int, error) { return s.in.Write(b) }

// Read reads the program's standard output. After its end the error contains the end of its standard error.
func (s *session) Read(b []byte) (int, error) {
	n, err := s.out.Read(b)
	if err == nil || n > 0 {
		return n, err
	}
	return n, s.withStderr(err)
}

// end closes the program's input, upon which an agent heals and exits, and waits for the program. It kills a program
// that does not exit, with its process group. The exit status is not an error: a program that failed has reported why.
func (s *session) end() error {
	_ = s.in.Close() // closed already if the program has ended
	exited := make(chan error, 1)
	go func() { // ends with the program, which is killed below if necessary
		_, _ = io.Copy(io.Discard, s.out) // Wait closes the pipe, so everything must be read before
		exited <- s.cmd.Wait()
	}()
	var late, err error
	select {
	case err = <-exited:
	case <-time.After(clusters.ExitLimit):
		late = s.withStderr(fmt.Errorf("%s did not exit within %s after the end of its input and was killed",
			s.cmd.Path, clusters.ExitLimit))
		_ = platform.Kill(-s.cmd.Process.Pid, syscall.SIGKILL) // fails if it has just exited
		select {
		case err = <-exited:
		case <-time.After(clusters.KillLimit): // a descendant in another process group has the pipe open
			_ = s.out.Close() // ends the reading
			select {
			case err = <-exited:
			case <-time.After(clusters.KillLimit): // it hangs in the kernel, on a disk that does not respond
				late = errors.Join(late, fmt.Errorf("pid %d is still running after SIGKILL", s.cmd.Process.Pid))
			}
		}
	}
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		err = nil
	}
	return errors.Join(late, err)
}

func (s *session) withStderr(err error) error {
	stderr, _ := files.Tail(s.stderr, s.stderrFrom, clusters.MaxStderr) // err is complete without it
	return clusters.WithStderr(err, strings.TrimSpace(stderr))
}
