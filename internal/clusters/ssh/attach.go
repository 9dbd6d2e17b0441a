package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// Attach starts a program in the run's directory, in a separate session on the host's connection.
func (h *host) Attach(ctx context.Context, argv []string) (io.ReadWriteCloser, error) {
	s, err := withTimeout(ctx, h, callLimit, func(ctx context.Context) (*session, error) {
		s, err := h.attach(argv)
		if err == nil && ctx.Err() != nil { // the caller has given up
			return nil, errors.Join(context.Cause(ctx), s.Close())
		}
		return s, err
	})
	if err != nil {
		return nil, fmt.Errorf("attach %s on %s: %w", strings.Join(argv, " "), h.machine.Node, err)
	}
	return s, nil
}

func (h *host) attach(argv []string) (*session, error) {
	if len(argv) == 0 {
		return nil, errors.New("the command line is empty")
	}
	h.mu.Lock()
	h.attached++
	s := &session{
		host: h, program: argv[0], pid: fmt.Sprintf("%s/.attached-%d", h.dir, h.attached),
		exited: make(chan struct{}),
	}
	h.mu.Unlock()
	if err := s.start(argv); err != nil {
		return nil, err
	}
	s.out.in = s.script.out
	if !h.track(func() { s.wait() }) {
		return nil, errors.Join(errDisconnected, s.script.Close())
	}
	s.Session = h.sessions.Add(s.end)
	return s, nil
}

// session is a program on a host and its standard streams. Closing it ends the program.
type session struct {
	*clusters.Session
	host    *host
	script  script
	program string
	pid     string // the file on the host with the ID of the program's process group
	out     serialReader
	exited  chan struct{} // closed when the program has ended and its output is complete
	status  error         // its exit status, after exited is closed
}

func (s *session) start(argv []string) error {
	h := s.host
	if h.machine.Stream != nil {
		return h.execute(&s.script, argv)
	}
	// Under sudo the shell does not lead its process group (field 5 of proc_pid_stat(5)).
	return h.start(&s.script, "group=$$; [ -r /proc/$$/stat ] && read -r _ _ _ _ group _ </proc/$$/stat; cd "+
		words.SingleQuoted(h.dir)+" && { echo $group > "+words.SingleQuoted(s.pid)+
		"; exec "+lists.Join(argv, " ", words.SingleQuoted)+"; }")
}

func (s *session) wait() {
	s.status = s.script.Wait()
	close(s.exited)
}

func (s *session) Write(b []byte) (int, error) { return s.script.in.Write(b) }

// Read reads the program's standard output. After its end the error contains the end of its standard error.
func (s *session) Read(b []byte) (int, error) {
	n, err := s.out.Read(b)
	if err == nil || n > 0 {
		return n, err
	}
	select {
	case <-s.exited: // standard error is complete
	case <-time.After(clusters.KillLimit): // it closed its output, but is still running
	}
	return n, clusters.WithStderr(s.host.withCause(err), s.script.stderr.String())
}

// end closes the program's input, upon which an agent heals and exits, and waits for the program. It kills a program
// that does not exit. The exit status is not an error: a program that failed has reported why.
func (s *session) end() error {
	_ = s.script.in.Close()                                     // closed already if the program has ended
	s.host.track(func() { _, _ = io.Copy(io.Discard, &s.out) }) // a program that cannot write does not exit
	select {
	case <-s.exited:
		if exit := (*ssh.ExitError)(nil); s.status == nil || errors.As(s.status, &exit) {
			return nil
		}
		return fmt.Errorf("the session of %s on %s was interrupted: %w", s.program, s.host.machine.Node,
			s.host.withCause(s.status))
	case <-time.After(clusters.ExitLimit):
	}
	late := fmt.Errorf("%s on %s did not exit within %s after the end of its input and was killed", s.program,
		s.host.machine.Node, clusters.ExitLimit)
	late = errors.Join(clusters.WithStderr(late, s.script.stderr.String()), s.kill())
	select {
	case <-s.exited:
	case <-time.After(clusters.KillLimit): // a descendant has its output open, or the host is frozen
		_ = s.script.Close()
	}
	return late
}

// kill kills the program and its process group, which each session has. It runs a command, because OpenSSH rejects
// requests for a signal if the user is root.
func (s *session) kill() error {
	if s.host.machine.Stream != nil {
		return s.script.Signal(ssh.SIGKILL)
	}
	_, err := s.host.output(context.Background(), callLimit, new(script),
		"kill -s KILL -- -$(cat "+words.SingleQuoted(s.pid)+")")
	if err != nil {
		return fmt.Errorf("kill %s on %s: %w", s.program, s.host.machine.Node, err)
	}
	return nil
}

// serialReader allows one read at a time. If two goroutines wait on a channel of the SSH library, the end of the
// connection wakes only one of them (ssh/buffer.go: eof signals instead of broadcasting).
type serialReader struct {
	mu sync.Mutex
	in io.Reader
}

func (r *serialReader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.in.Read(p)
}
