package ssh

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/melbahja/goph"
	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/clusters/ssh/openssh"
)

// An overloaded host can be silent for more than five seconds.
const (
	dialLimit      = 10 * time.Second // for the connection, and again for the handshake
	dialEvery      = 50 * time.Millisecond
	keepaliveEvery = time.Second
	keepaliveLimit = 10 * time.Second // of silence while a keepalive is unanswered: the connection is dead
)

// Pinned accepts only this host key.
func Pinned(key ssh.PublicKey) ssh.HostKeyCallback {
	return func(_ string, _ net.Addr, got ssh.PublicKey) error {
		if slices.Equal(got.Marshal(), key.Marshal()) {
			return nil
		}
		return &knownhosts.KeyError{Want: []knownhosts.KnownKey{{Key: key}}}
	}
}

// finalError is an error that another attempt would repeat, such as a rejected host key.
type finalError struct{ error }

func (e *finalError) Unwrap() error { return e.error }

// checkKey calls HostKey, and adds to an error what the user can do.
func (m Machine) checkKey(hostname string, remote net.Addr, got ssh.PublicKey) error {
	err := m.HostKey(hostname, remote, got)
	if err == nil {
		return nil
	}
	if certificate, ok := got.(*ssh.Certificate); ok {
		got = certificate.Key // ssh-keygen -l prints the fingerprint of the key
	}
	shown := fmt.Sprintf("%s has the host key %s (%s)", m.Address, ssh.FingerprintSHA256(got), got.Type())
	var wrong *knownhosts.KeyError
	if !errors.As(err, &wrong) {
		return &finalError{fmt.Errorf("%s: %w", shown, err)}
	}
	var want []string
	for _, k := range wrong.Want {
		one := fmt.Sprintf("%s (%s)", ssh.FingerprintSHA256(k.Key), k.Key.Type())
		if k.Filename != "" {
			one += fmt.Sprintf(" of %s line %d", k.Filename, k.Line)
		}
		want = append(want, one)
	}
	return &finalError{
		fmt.Errorf("%s, want %s: another machine may be answering; if the host was reinstalled, replace the expected key",
			shown, strings.Join(want, " or ")),
	}
}

// dialPatiently tries until the machine's sshd responds, the host key is wrong, or patience or ctx
// ends.
func dialPatiently(ctx context.Context, m Machine, key ssh.Signer, patience time.Duration) (*connection, error) {
	deadline := time.Now().Add(patience)
	for {
		client, err := dial(ctx, m, key)
		if err == nil {
			return client, nil
		}
		if errors.As(err, new(*finalError)) || !time.Now().Before(deadline) {
			return nil, err
		}
		if !wait.Sleep(ctx, dialEvery) {
			return nil, errors.Join(context.Cause(ctx), err)
		}
	}
}

// dial logs in with a key, or with the user's keys if key is nil.
func dial(ctx context.Context, m Machine, key ssh.Signer) (*connection, error) {
	if m.Stream != nil { // the engine has authenticated both ends
		m.HostKey = ssh.InsecureIgnoreHostKey()
		return handshake(ctx, m, nil)
	}
	if key != nil {
		return handshake(ctx, m, func() ([]ssh.Signer, error) { return []ssh.Signer{key}, nil })
	}
	for { // each further round has decrypted another key
		var keys *openssh.Keys
		client, err := handshake(ctx, m, func() ([]ssh.Signer, error) {
			if keys == nil {
				keys = openssh.OpenKeys(ctx, m.settings)
			}
			return keys.Signers, nil
		})
		// The library has no error type for a rejected login.
		rejected := err != nil && strings.Contains(err.Error(), "unable to authenticate")
		if keys == nil { // the server has not asked for a key
			if rejected {
				err = errors.New("the host accepts no keys, and passwords are unsupported: set PubkeyAuthentication yes")
			}
			return client, err
		}
		keys.Close()
		if err == nil || ctx.Err() != nil {
			return client, err
		}
		switch unlocked, problem := keys.Unlock(ctx); {
		case problem != nil:
			return nil, &finalError{problem}
		case unlocked:
		case rejected:
			return nil, fmt.Errorf("the host does not accept a private key for the user %s (keys: %s): check the user, "+
				"or name a key with --ssh-key or IdentityFile", m.User, keys)
		default:
			return nil, fmt.Errorf("log in as %s (keys: %s; --ssh-key or IdentitiesOnly selects one): %w", m.User, keys, err)
		}
	}
}

// open returns a connection to the machine's sshd.
func (m Machine) open(ctx context.Context) (net.Conn, error) {
	switch {
	case m.Stream != nil:
		return m.Stream.open(ctx)
	case m.Through != nil:
		conn, err := m.Through.Dial(ctx, "tcp", m.endpoint())
		if err != nil {
			return nil, fmt.Errorf("jump host: %w", err)
		}
		return conn, nil
	case m.settings.ProxyCommand != "":
		return dialProxy(m.settings.ProxyCommand)
	}
	return (&net.Dialer{Timeout: dialLimit}).DialContext(ctx, "tcp", m.endpoint())
}

// handshake connects and logs in, within a time limit: a frozen host accepts the connection and
// never starts the handshake.
func handshake(ctx context.Context, m Machine, keys func() ([]ssh.Signer, error)) (*connection, error) {
	plain, err := m.open(ctx)
	if err != nil {
		return nil, err
	}
	limit := dialLimit
	if m.Stream != nil {
		limit = streamLimit
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	conn := &monitoredConn{Conn: plain, began: time.Now()}
	stop := context.AfterFunc(limited, func() { _ = conn.Close() }) // interrupts the handshake
	auth := goph.Auth{ssh.PublicKeysCallback(keys)}
	inner, channels, requests, err := ssh.NewClientConn(conn, m.endpoint(), &ssh.ClientConfig{
		User: m.User, Auth: auth, HostKeyCallback: m.checkKey, HostKeyAlgorithms: m.KeyAlgorithms,
	})
	if !stop() { // the connection is closed, or about to be
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		return nil, fmt.Errorf("it accepts connections, but there was no SSH handshake within %s: is it frozen?", limit)
	}
	if err != nil {
		_ = conn.Close() // the error of the handshake is more useful
		return nil, err
	}
	config := &goph.Config{
		User: m.User, Addr: m.Address, Port: m.Port, Auth: auth, Timeout: dialLimit, Callback: m.checkKey,
	}
	return &connection{
		Client: &goph.Client{Client: ssh.NewClient(inner, channels, requests), Config: config}, conn: conn,
	}, nil
}

// connection is a client that knows how long its host has been silent.
type connection struct {
	*goph.Client
	conn *monitoredConn
}

// monitoredConn is a network connection that records the time of the last data from the host.
type monitoredConn struct {
	net.Conn
	began time.Time    // only differences are used, because the clock may be set
	heard atomic.Int64 // nanoseconds since began
}

func (l *monitoredConn) Read(b []byte) (int, error) {
	n, err := l.Conn.Read(b)
	if n > 0 {
		acknowledge(l.Conn)
		l.heard.Store(int64(time.Since(l.began)))
	}
	return n, err
}

func (l *monitoredConn) silence() time.Duration {
	return time.Since(l.began) - time.Duration(l.heard.Load())
}

// keepalive closes a connection that no longer responds, so that pending operations return an
// error.
func (h *host) keepalive() {
	ticks := time.Tick(keepaliveEvery)
	for {
		select {
		case <-h.quit:
			return
		case <-ticks:
		}
		if !h.checkAlive() {
			return
		}
	}
}

// checkAlive sends a keepalive and reports whether the connection is alive. The response may wait
// behind a file transfer: a host that sends any data is not frozen.
func (h *host) checkAlive() bool {
	answered := make(chan bool, 1)
	go func() { answered <- h.ping() == nil }() // received below, or ends with the connection
	for wait := keepaliveLimit; wait > 0; wait = keepaliveLimit - h.client.conn.silence() {
		select {
		case <-h.quit:
			<-answered // the goroutine that closed quit also closes the connection
			return false
		case isAlive := <-answered:
			return isAlive
		case <-time.After(wait):
		}
	}
	h.mu.Lock()
	h.lostCause = fmt.Errorf("the host was silent for %s, so the connection was closed", keepaliveLimit)
	h.mu.Unlock()
	_ = h.client.Close() // the error has no reader
	<-answered
	return false
}

// ping sends a keepalive and waits for the response.
func (h *host) ping() error {
	_, _, err := h.client.SendRequest("keepalive@openssh.com", true, nil)
	return err
}
