package network

import "time"

// These methods make a connection a socket that never waits, for the kernel of simulated programs. That kernel has
// already left the process, and does its own waiting.

// Watch sets the functions that are called when ReadableAt and WritableAt may have changed. They must not use the
// network.
func (c *endpoint) Watch(readable, writable func()) {
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	c.in.arrived.watcher = readable
	c.out.room.watcher = writable
}

// WatchArrivals sets a function that is called instead of those of Watch when data is sent to this end. It gets the
// time at which the first data arrives, and must not use the network.
func (c *endpoint) WatchArrivals(expected func(at time.Time)) {
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	c.in.expected = expected
}

// Receive returns what has arrived, and keeps it for the next call if peek is set. The error is io.EOF or a
// syscall.Errno, which is EAGAIN if Read would wait.
func (c *endpoint) Receive(now time.Time, b []byte, peek bool) (int, error) {
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	n, err := c.peek(now, b)
	if n > 0 && !peek {
		c.in.consume(n)
	}
	return n, err
}

// Send sends as much as fits into the window. The error is a syscall.Errno, which is EAGAIN if nothing fits.
func (c *endpoint) Send(now time.Time, b []byte) (int, error) {
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	return c.send(now, b)
}

// ReadableAt returns from when Receive does not return EAGAIN; the zero time: that is not known yet.
func (c *endpoint) ReadableAt(now time.Time) time.Time {
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	if c.closed || c.readClosed || c.timedOut {
		return now
	}
	return c.in.nextArrival()
}

// WritableAt is like ReadableAt for Send.
func (c *endpoint) WritableAt(now time.Time) time.Time {
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	if c.closed || c.out.shut || c.out.size < windowSize {
		return now
	}
	return c.in.wasReset()
}

// Abort closes the connection with a reset, as Close does after SO_LINGER was set to 0.
func (c *endpoint) Abort() {
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	c.abort()
}
