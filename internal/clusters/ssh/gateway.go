package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/platform"
)

// maxLogins limits the concurrent logins at a gateway: by default sshd drops some beyond ten
// (MaxStartups).
const maxLogins = 6

// Gateway is a host through which something else is reached: a jump host, or the machine of a
// container engine. Each connection through a gateway has its own SSH connection, so that an upload
// to one node delays no other node. A Gateway is safe for concurrent use, and needs no closing.
type Gateway struct {
	machine Machine
	logins  chan struct{}
}

// NewGateway returns the gateway [user@]host[:port], with the user's SSH configuration. It logs in
// once, so that a passphrase is asked for now.
func NewGateway(ctx context.Context, host string) (*Gateway, error) {
	g, err := newResolver(Options{}).gateway(ctx, []string{host}, 0)
	if err != nil {
		return nil, err
	}
	client, err := g.login(ctx)
	if err != nil {
		return nil, err
	}
	_ = client.Close() // nothing was sent
	return g, nil
}

func (g *Gateway) login(ctx context.Context) (*connection, error) {
	select {
	case g.logins <- struct{}{}:
		defer func() { <-g.logins }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	client, err := dial(ctx, g.machine, nil)
	if err != nil {
		return nil, fmt.Errorf("log in at %s: %w", g.machine.title(), err)
	}
	return client, nil
}

// Dial connects from the gateway to an address of the network "tcp" or "unix".
func (g *Gateway) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	client, err := g.login(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, dialLimit, fmt.Errorf("no answer within %s", dialLimit))
	defer cancel()
	conn, err := client.DialContext(ctx, network, address)
	if err == nil {
		return newStream(conn, conn, new(clusters.Tail), func() { _ = client.Close() }), nil
	}
	_ = client.Close() // the first error is more useful
	if prohibited(err) {
		return nil, &finalError{fmt.Errorf("%s forbids forwarding to %s: %s", g.machine.title(), address, allowForwarding)}
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return nil, fmt.Errorf("%s cannot reach %s: %w", g.machine.title(), address, err)
}

const allowForwarding = "set AllowTcpForwarding and PermitOpen in sshd_config, and remove no-port-forwarding or " +
	"restrict from authorized_keys"

func prohibited(err error) bool {
	var rejected *ssh.OpenChannelError
	return errors.As(err, &rejected) && rejected.Reason == ssh.Prohibited
}

// DialCommand runs an sh command on the gateway, and returns its standard input and output.
func (g *Gateway) DialCommand(ctx context.Context, command string) (net.Conn, error) {
	client, err := g.login(ctx)
	if err != nil {
		return nil, err
	}
	hangUp := func() { _ = client.Close() } // ends the command
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	defer context.AfterFunc(ctx, hangUp)()
	s := new(script)
	if s.Session, err = client.NewSession(); err == nil {
		err = s.start(command, false)
	}
	if err != nil {
		hangUp()
		return nil, fmt.Errorf("run %s on %s: %w", command, g.machine.title(), err)
	}
	return newStream(s.out, s.in, &s.stderr, hangUp), nil
}

// dialProxy starts a ProxyCommand of the user's configuration.
func dialProxy(command string) (net.Conn, error) {
	proxy, stderr := exec.Command("sh", "-c", "exec "+command), new(clusters.Tail)
	proxy.Stderr, proxy.WaitDelay = stderr, clusters.KillLimit
	// Ctrl-C must not end the connection, by which the run heals and cleans up.
	proxy.SysProcAttr = platform.OwnSession()
	in, err := proxy.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := proxy.StdoutPipe()
	if err == nil {
		err = proxy.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start the ProxyCommand: %w", err)
	}
	return newStream(out, in, stderr, func() {
		_ = platform.Kill(-proxy.Process.Pid, syscall.SIGKILL) // it may have exited
		_ = proxy.Wait()
	}), nil
}

// stream is a connection that consists of a reader and a writer. It has no addresses and no
// deadlines; Close interrupts its users.
type stream struct {
	io.Writer
	out    io.Reader
	stderr *clusters.Tail // of the program at the other end
	close  func()
}

func newStream(out io.Reader, in io.Writer, stderr *clusters.Tail, close func()) *stream {
	return &stream{in, out, stderr, sync.OnceFunc(close)}
}

// stderrDelay is the time by which the last words of a program may follow the end of its output.
const stderrDelay = 100 * time.Millisecond

func (s *stream) Read(b []byte) (int, error) {
	n, err := s.out.Read(b)
	return n, s.explain(err)
}

func (s *stream) Write(b []byte) (int, error) {
	n, err := s.Writer.Write(b)
	return n, s.explain(err)
}

func (s *stream) explain(err error) error {
	if err == nil {
		return nil
	}
	time.Sleep(stderrDelay)
	return clusters.WithStderr(err, s.stderr.String())
}

func (s *stream) Close() error                   { s.close(); return nil }
func (*stream) LocalAddr() net.Addr              { return new(net.TCPAddr) }
func (*stream) RemoteAddr() net.Addr             { return new(net.TCPAddr) }
func (*stream) SetDeadline(time.Time) error      { return errors.ErrUnsupported }
func (*stream) SetReadDeadline(time.Time) error  { return errors.ErrUnsupported }
func (*stream) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }
