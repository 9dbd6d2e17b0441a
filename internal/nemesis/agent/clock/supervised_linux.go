//go:build amd64 || arm64

package clock

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/guest"
)

// Under a supervisor no process can be traced a second time. The supervisor keeps the clocks of each process itself, so
// a Clock has no memory there, and sends it requests instead.

const howSupervised = "the clocks of the supervisor"

func attachSupervised(pid int) (*Clock, error) {
	c := &Clock{pid: pid, how: howSupervised}
	if _, _, err := c.supervisedLines(); err != nil {
		return nil, err
	}
	return c, nil
}

func (c *Clock) supervisedLines() (realtime, monotonic line, err error) {
	clocks, err := guest.ClocksOf(c.pid)
	if err != nil {
		return line{}, line{}, fmt.Errorf("read the clock of pid %d: %w", c.pid, ErrGone)
	}
	convert := func(l guest.Line) line { return line{real: l.Real, fake: l.Fake, rate: l.Rate} }
	return convert(clocks.Wall), convert(clocks.Monotonic), nil
}

func (c *Clock) changeSupervised(next func(realtime, monotonic line) (line, line, error)) error {
	realtime, monotonic, err := c.supervisedLines()
	if err != nil {
		return err
	}
	realtime, monotonic, err = next(realtime, monotonic)
	if err == nil {
		convert := func(l line) guest.Line { return guest.Line{Real: l.real, Fake: l.fake, Rate: l.rate} }
		err = guest.SetClocksOf(c.pid, guest.Clocks{Wall: convert(realtime), Monotonic: convert(monotonic)})
	}
	if err == unix.ESRCH {
		err = ErrGone
	}
	if err != nil {
		return fmt.Errorf("change the clock of pid %d: %w", c.pid, err)
	}
	return nil
}
