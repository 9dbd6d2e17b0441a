package network

import (
	"net"
	"time"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// defaultKeepAlive is what package net sets for the connections that it dials and accepts.
var defaultKeepAlive = net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 15 * time.Second, Count: 9}

// SetKeepAliveConfig is like the method of net.TCPConn: a field that is 0 means the default, and one that is negative
// stays as it is.
func (c *endpoint) SetKeepAliveConfig(config net.KeepAliveConfig) error {
	defer hooks.Leave().Enter()
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	c.keepAlive = net.KeepAliveConfig{
		Enable:   config.Enable,
		Idle:     setting(config.Idle, c.keepAlive.Idle, defaultKeepAlive.Idle),
		Interval: setting(config.Interval, c.keepAlive.Interval, defaultKeepAlive.Interval),
		Count:    setting(config.Count, c.keepAlive.Count, defaultKeepAlive.Count),
	}
	return nil
}

func setting[T int | time.Duration](given, present, usual T) T {
	switch {
	case given < 0:
		return present
	case given == 0:
		return usual
	}
	return given
}

// startProbes is called when the other side can no longer be heard. Before that every probe would be answered, so none
// is simulated. The caller holds the network's lock.
func (c *endpoint) startProbes() {
	if c.probe == nil && !c.closed && c.keepAlive.Enable {
		c.probeAfter(c.keepAlive.Idle, 0)
	}
}

func (c *endpoint) probeAfter(wait time.Duration, unanswered int) {
	c.probe = time.AfterFunc(wait, func() {
		c.process.network.mu.Lock()
		defer c.process.network.mu.Unlock()
		c.probe = nil
		c.sendProbe(unanswered)
	})
}

// sendProbe sends a probe after a number of unanswered ones.
func (c *endpoint) sendProbe(unanswered int) {
	reachable := !c.out.link.cut && !c.in.link.cut && !c.process.network.off[c.out.to]
	switch {
	case c.closed || c.timedOut || !c.keepAlive.Enable:
	case reachable && c.out.abandoned:
		c.in.reset(time.Now()) // the other host no longer knows the connection
	case reachable:
	case c.out.held > 0 || c.out.unanswered: // TCP repeats its data instead of probing
		c.probeAfter(c.keepAlive.Interval, 0)
	case c.hasProbedEnough(unanswered):
		c.timeOut()
	default:
		c.probeAfter(c.keepAlive.Interval, unanswered+1)
	}
}

// hasProbedEnough reports whether an idle connection ends after a number of unanswered probes. As in tcp(7), the user's
// timeout replaces their count, but does not change when they are sent. At least one is sent.
func (c *endpoint) hasProbedEnough(unanswered int) bool {
	if c.userTimeout == 0 {
		return unanswered >= c.keepAlive.Count
	}
	silence := c.keepAlive.Idle + time.Duration(unanswered)*c.keepAlive.Interval
	return unanswered > 0 && silence >= c.userTimeout
}

// SetUserTimeout is the socket option TCP_USER_TIMEOUT of Linux. A program sets it to connect again after a partition,
// instead of waiting for the next retransmission, which can take as long as the partition has lasted.
func (c *endpoint) SetUserTimeout(timeout time.Duration) {
	defer hooks.Leave().Enter()
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	c.userTimeout = timeout
}

// awaitAcknowledgement ends the connection if a partition holds its data for longer than the user's timeout, of
// which a part may have passed already. The caller holds the network's lock.
func (c *endpoint) awaitAcknowledgement(passed time.Duration) {
	if _, waits := c.out.unacknowledged(); c.userTimeout == 0 || c.giveUp != nil || !waits {
		return
	}
	c.giveUp = time.AfterFunc(c.userTimeout-passed, func() {
		c.process.network.mu.Lock()
		defer c.process.network.mu.Unlock()
		c.giveUp = nil
		since, waits := c.out.unacknowledged()
		waited := time.Since(since)
		switch {
		case c.closed || c.timedOut || !waits:
		case c.out.link.causes&byPartition == 0: // what a hold delays has been acknowledged
			c.awaitAcknowledgement(0)
		case waited < c.userTimeout: // the link has been restored and cut again
			c.awaitAcknowledgement(waited)
		default:
			c.out.discardUnsent(time.Now())
			c.timeOut()
		}
	})
}

// timeOut ends the connection without telling the other side.
func (c *endpoint) timeOut() {
	c.timedOut = true
	c.out.shut = true
	c.in.unanswered = c.in.held > 0
	c.in.abandon()
	c.in.changed()
	c.in.room.wake()
}
