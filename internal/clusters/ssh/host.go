package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/words"
)

const (
	callLimit    = 10 * time.Second // for short operations
	removeLimit  = 30 * time.Second // for the run's directory, which may be large
	sessionLimit = time.Second      // for sshd to release a session that has ended
	quitLimit    = 5 * time.Second  // for users of a closed connection to return
)

// host is a machine, with one connection for files and programs.
type host struct {
	machine Machine
	dir     string
	client  *connection // nil until connected
	files   *sftp.Client
	made    bool          // this run created dir
	keep    bool          // dir is kept when the run ends: see claimFile
	quit    chan struct{} // closed to stop the keepalive
	lost    chan struct{} // closed when the connection has ended

	// Set by the login and the preflight.
	findings
	account  facts       // of accountScript
	facts    facts       // of inspectScript
	noise    string      // what the login shell prints
	sudo     atomic.Bool // scripts run under sudo
	notRoot  string      // why scripts do not run as root; empty if they do
	platform clusters.Platform
	reached  netip.Addr // of sshd, as this machine sees it; invalid behind a jump host
	bound    netip.Addr // of the node
	direct   netip.Addr // at which clients connect; invalid if they use the tunnels

	answered atomic.Int64 // bytes from the SFTP server

	mu        sync.Mutex
	closed    bool
	lostCause error // why the keepalive closed the connection
	attached  int   // number of sessions so far
	sessions  clusters.Sessions
	work      sync.WaitGroup // goroutines that use the connection
}

func newHost(machine Machine, dir string) *host {
	return &host{machine: machine, dir: dir, quit: make(chan struct{}), lost: make(chan struct{})}
}

// dial connects. The caller must call disconnect even after an error.
func (h *host) dial(ctx context.Context, key ssh.Signer, patience time.Duration) error {
	client, err := dialPatiently(ctx, h.machine, key, patience)
	if err != nil {
		return fmt.Errorf("connect to %s: %w", h, err)
	}
	h.client = client
	h.reached = client.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	h.work.Go(h.keepalive)
	h.work.Go(func() { _ = client.Wait(); close(h.lost) }) // the users of the connection get the error
	return nil
}

// prepare creates the run's directory.
func (h *host) prepare(ctx context.Context) (err error) {
	// This step continues after ctx has ended: otherwise it would be unknown whether the
	// directory is ours to remove.
	h.made, err = withTimeout(context.WithoutCancel(ctx), h, callLimit, func(context.Context) (bool, error) {
		return h.makeDir()
	})
	if err != nil {
		return fmt.Errorf("prepare %s on %s: %w", h.dir, h.machine.Node, err)
	}
	return nil
}

// forward connects from the host's sshd to an address.
func (h *host) forward(ctx context.Context, address string) (net.Conn, error) {
	conn, err := h.client.DialContext(ctx, "tcp", address)
	var failed *ssh.OpenChannelError
	if errors.As(err, &failed) && strings.Contains(failed.Message, "refused") { // the protocol has only a text
		return nil, fmt.Errorf("connect to %s through SSH: %w", address, syscall.ECONNREFUSED)
	}
	return conn, err
}

// newSession opens a session, or returns an error when the connection ends. The library alone may
// block for ever: it sometimes forgets a channel that is requested while the connection breaks. In
// that case newSession abandons the goroutine.
func (h *host) newSession() (*ssh.Session, error) {
	type result struct {
		session *ssh.Session
		err     error
	}
	opened := make(chan result, 1)
	go func() {
		session, err := h.client.NewSession()
		// A session that has just ended may still count against MaxSessions.
		for end := time.Now().Add(sessionLimit); errors.As(err, new(*ssh.OpenChannelError)) && time.Now().Before(end); {
			time.Sleep(dialEvery)
			session, err = h.client.NewSession()
		}
		opened <- result{session, err}
	}()
	select {
	case r := <-opened:
		return r.session, r.err
	case <-h.lost:
		return nil, errLost
	}
}

// makeDir creates the run's directory, and reports whether it did.
func (h *host) makeDir() (bool, error) {
	if h.machine.Stream != nil { // the container belongs to this run, and the directory ends with it
		return false, h.files.MkdirAll(h.dir)
	}
	if !h.keep {
		return h.claim()
	}
	if err := h.files.MkdirAll(path.Dir(h.dir)); err != nil {
		return false, err
	}
	if _, err := h.files.Lstat(h.dir); err == nil {
		return false, errors.New("the directory exists and belongs to another run")
	}
	err := h.files.Mkdir(h.dir)
	return err == nil, err
}

var (
	errDisconnected = errors.New("not connected")
	errLost         = errors.New("the connection was lost")
)

// track runs a function that uses the connection in a goroutine that disconnect waits for.
func (h *host) track(do func()) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed || h.client == nil {
		return false
	}
	h.work.Go(do)
	return true
}

// withCause adds the reason for which the connection was closed, if it was.
func (h *host) withCause(err error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.lostCause == nil || err == nil {
		return err
	}
	if errors.Is(err, io.EOF) { // it has no further information
		return h.lostCause
	}
	return fmt.Errorf("%w: %w", h.lostCause, err)
}

// withTimeout runs a function that uses the host's connection until it returns, limit is over or
// ctx ends. An abandoned function ends with its context or with the connection, which the keepalive
// closes when the host is silent.
func withTimeout[T any](
	ctx context.Context, h *host, limit time.Duration, do func(context.Context) (T, error),
) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return withContext(ctx, h, do)
}

// withContext is withTimeout without a limit of its own.
func withContext[T any](ctx context.Context, h *host, do func(context.Context) (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	var none T
	done := make(chan result, 1)
	tracked := h.track(func() {
		value, err := do(ctx)
		done <- result{value, err}
	})
	if !tracked {
		return none, errDisconnected
	}
	select {
	case r := <-done:
		return r.value, h.withCause(r.err)
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

// disconnect closes the connection and waits for its users. It closes the connection first: closing
// an SFTP session on a frozen host would block.
func (h *host) disconnect() error {
	h.mu.Lock()
	if h.closed || h.client == nil {
		h.mu.Unlock()
		return nil
	}
	h.closed = true
	h.mu.Unlock()
	close(h.quit)
	closed := make(chan error, 1)
	go func() {
		err := h.client.Close()
		if h.files != nil {
			_ = h.files.Close() // only the error of the connection matters
		}
		h.work.Wait()
		closed <- err
	}()
	select {
	case err := <-closed:
		if errors.Is(err, net.ErrClosed) || errors.Is(err, io.EOF) {
			return nil
		}
		return err
	case <-time.After(quitLimit):
		return fmt.Errorf("disconnect from %s: something still used the connection %s after it was closed",
			h.machine.Node, quitLimit)
	}
}

func (h *host) Name() string { return h.machine.Node }
func (h *host) Dir() string  { return h.dir }

// Platform implements [clusters.Remote].
func (h *host) Platform(context.Context) (clusters.Platform, error) { return h.platform, nil }

// removeDir removes the run's directory if this run created it.
func (h *host) removeDir(ctx context.Context) error {
	if !h.made {
		return nil
	}
	_, err := h.shell(ctx, "rm -rf -- "+words.SingleQuoted(h.dir))
	if err != nil {
		return fmt.Errorf("remove %s on %s: %w; the next run on that host or checker clean --hosts removes it",
			h.dir, h.machine.Node, err)
	}
	return nil
}
