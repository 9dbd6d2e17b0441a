package network

import (
	"errors"
	"io"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestAHostLosesWithItsPowerWhatItWouldHaveToSendAgain(t *testing.T) {
	for name, c := range map[string]struct {
		stop  func(n *Network)
		after func(n *Network, sender io.Closer)
		want  string
	}{
		"behind a partition":        {func(n *Network) { n.Cut(both) }, func(*Network, io.Closer) {}, "early"},
		"before the retransmission": {func(n *Network) { n.Cut(both) }, func(n *Network, _ io.Closer) { n.Cut(nil) }, "early"},
		"of a closed connection":    {func(n *Network) { n.Cut(both) }, func(_ *Network, c io.Closer) { _ = c.Close() }, "early"},
		"on its way":                {func(*Network) {}, func(*Network, io.Closer) {}, "early late"},
		"delayed by a hold":         {func(n *Network) { n.Hold(both) }, func(*Network, io.Closer) {}, "early late"},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := New(1)
			from, _, client, server := connected(t, n)
			write(t, client, "early")
			time.Sleep(time.Second)
			c.stop(n)
			write(t, client, " late")
			c.after(n, client)
			from.PowerOff()
			n.Cut(nil)
			n.Hold(nil)
			n.Process("n1")
			if got, err := io.ReadAll(server); string(got) != c.want || !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("%s: %q has arrived, and then %v; want %q", name, got, err, c.want)
			}
		})
	}
}
