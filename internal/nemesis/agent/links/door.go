package links

import (
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

const (
	// A target that refuses connections is tried again after a tenth of the time since it has ended or was started,
	// within these bounds.
	doorPollMin = 10 * time.Millisecond
	doorPollMax = 200 * time.Millisecond

	doorLimit = 200 * time.Millisecond // for it to answer; a paused one with a full queue does not
	doorPause = 2 * time.Millisecond   // for a process that is being killed to lose all its sockets
)

// tend makes the link of clients refuse connections while its target does.
//
// If a connection is refused, the client's request was certainly not sent. A proxy that accepts the connection first,
// and then finds no target, would make every request to a killed node indeterminate, and a history with many such
// requests cannot be checked. Links of nodes do not need that, since nodes retry.
//
// If a direction is cut, the link accepts connections in any case, and stays silent: a refusal could not arrive either.
func (l *link) tend() {
	again := time.NewTimer(0)
	defer again.Stop()
	changed := time.Now()
	for {
		now := l.proxy.gates.Load()
		cut := now.cut[l.forward] || now.cut[l.reverse]
		up := l.answers()
		if done := l.setDoor(up || cut); !done || !up && !cut {
			again.Reset(min(max(time.Since(changed)/10, doorPollMin), doorPollMax))
		}
		select {
		case <-again.C:
		case <-now.over:
		case <-l.doubt:
			changed = time.Now()
			wait.Sleep(l.proxy.ctx, doorPause)
		case <-l.proxy.ctx.Done():
			return
		}
	}
}

// Started tells the proxy that its node was started, so that the link of clients opens as soon as the node listens.
func (p *Proxy) Started() {
	for _, l := range p.links {
		l.suspect()
	}
}

// suspect makes tend try the target now, since it was started, or has ended or refused a connection.
func (l *link) suspect() {
	wait.Notify(l.doubt) // if one is pending, tend will try anyway, or is not used for this link
}

// answers reports whether the target takes connections. One that is merely slow does.
func (l *link) answers() bool {
	c, err := l.dial(doorLimit)
	if err == nil {
		_ = c.Close() // nothing was sent
	}
	return !errors.Is(err, syscall.ECONNREFUSED)
}

// setDoor opens or shuts the link's listener; it reports whether that is done. What the
// kernel had accepted and the link had not is reset.
func (l *link) setDoor(open bool) (done bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case open == (l.tcp != nil) || l.proxy.ctx.Err() != nil:
		return true
	case !open:
		_ = l.tcp.Close() // only a listener that is closed already fails
		l.tcp = nil
		return true
	}
	listener, err := listenConfig.Listen(l.proxy.ctx, "tcp", l.udp.LocalAddr().String())
	if err != nil {
		return false
	}
	l.tcp = listener.(*net.TCPListener)
	l.proxy.work.Go(func() { l.accept(listener.(*net.TCPListener)) })
	return true
}

// close ends the link's sockets. The proxy's context has ended, so no door opens again.
func (l *link) close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.tcp == nil {
		return l.udp.Close()
	}
	return errors.Join(l.tcp.Close(), l.udp.Close())
}
