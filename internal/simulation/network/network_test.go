package network

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"os"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/nettest"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// both are the links between two hosts.
var both = []faultspec.Pair{{From: "n1", To: "n2"}, {From: "n2", To: "n1"}}

// connected returns the two ends of a connection from n1 to n2.
func connected(t testing.TB, n *Network) (from, to *Process, client, server net.Conn) {
	t.Helper()
	from, to = n.Process("n1"), n.Process("n2")
	l, err := to.Listen("")
	if err != nil {
		t.Fatal(err)
	}
	client, err = from.DialTimeout("n2", time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	server, err = l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	return from, to, client, server
}

func write(t testing.TB, c net.Conn, text string) {
	t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
}

// receive reads a text, and returns the time that this took.
func receive(t testing.TB, c net.Conn, text string) time.Duration {
	t.Helper()
	began, got := time.Now(), make([]byte, len(text))
	if _, err := io.ReadFull(c, got); err != nil || string(got) != text {
		t.Fatalf("%q, %v; want %q", got, err, text)
	}
	return time.Since(began)
}

func TestConnectionsBehaveLikeThoseOfPackageNet(t *testing.T) {
	testenv.Slow(t)
	nettest.TestConn(t, func() (net.Conn, net.Conn, func(), error) {
		from, to, client, server := connected(t, New(1))
		return client, server, func() { from.Kill(); to.Kill() }, nil
	})
}

func TestACutLinkHoldsWhatIsSentUntilItIsRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1)
		_, _, client, server := connected(t, n)
		n.Cut(both[:1])
		write(t, client, "held")
		write(t, server, "the other direction works")
		receive(t, client, "the other direction works")
		began := time.Now()
		time.AfterFunc(5*time.Second, func() { n.Cut(nil) })
		receive(t, server, "held")
		// Sent again after 0.2, 0.6, 1.4, 3 and 6.2 s.
		if took := time.Since(began).Round(10 * time.Millisecond); took != 6200*time.Millisecond {
			t.Errorf("it took %s", took)
		}
		write(t, client, "soon")
		if took := receive(t, server, "soon"); took > maxLatency {
			t.Errorf("a restored link takes %s", took)
		}
	})
}

func TestWhatArrivedBeforeACutCanBeRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1)
		_, _, client, server := connected(t, n)
		write(t, client, "before")
		time.Sleep(time.Second)
		n.Cut(both)
		write(t, client, "after")
		receive(t, server, "before")
		_ = server.SetReadDeadline(time.Now().Add(time.Minute))
		if _, err := server.Read(make([]byte, 9)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%v, want a time-out", err)
		}
	})
}

func TestASenderWaitsWhileNobodyReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, client, server := connected(t, New(1))
		data := bytes.Repeat([]byte("x"), 2*windowSize)
		_ = client.SetWriteDeadline(time.Now().Add(time.Minute))
		n, err := client.Write(data)
		if n != windowSize || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("%d bytes are sent, %v", n, err)
		}
		_ = client.SetWriteDeadline(time.Time{})
		go func() { _, _ = client.Write(data[n:]) }()
		if n, err := io.ReadFull(server, data); err != nil {
			t.Errorf("%d bytes arrive, %v", n, err)
		}
	})
}

func TestAHalfClosedConnectionStillReceives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, client, server := connected(t, New(1))
		write(t, client, "question")
		if err := client.(*endpoint).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		if all, err := io.ReadAll(server); string(all) != "question" || err != nil {
			t.Errorf("%q, %v", all, err)
		}
		write(t, server, "answer")
		receive(t, client, "answer")
		if _, err := client.Write([]byte("more")); !errors.Is(err, syscall.EPIPE) {
			t.Errorf("%v, want a broken pipe", err)
		}
	})
}

func TestAClosedConnectionAnswersDataByAReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, client, server := connected(t, New(1))
		if err := server.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := client.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("%v, want the end", err)
		}
		write(t, client, "nobody reads this")
		time.Sleep(time.Second)
		if _, err := client.Write([]byte("nor this")); !errors.Is(err, syscall.EPIPE) {
			t.Errorf("%v, want a broken pipe", err)
		}
	})
}

func TestAKilledProcessClosesItsConnectionsAndOneWithoutPowerIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1)
		_, to, client, _ := connected(t, n)
		to.Kill()
		if _, err := client.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("after a kill: %v, want the end", err)
		}
		if _, err := to.DialTimeout("n1", time.Second); !errors.Is(err, net.ErrClosed) {
			t.Errorf("the killed process dials: %v", err)
		}

		from, to, client, _ := connected(t, n)
		to.PowerOff()
		write(t, client, "is there anybody")
		_ = client.SetReadDeadline(time.Now().Add(time.Minute))
		if _, err := client.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("without power: %v, want a time-out", err)
		}
		if _, err := from.DialTimeout("n2", time.Minute); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("dial a host without power: %v, want a time-out", err)
		}
		_ = client.SetReadDeadline(time.Time{})
		n.Process("n2")
		if _, err := client.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("after the power is back: %v, want a reset", err)
		}
	})
}

func TestTheTimeGoesOnWhileAKilledProcessTriesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1)
		killed := n.Process("n1")
		killed.Kill()
		l, err := killed.Listen("")
		if err != nil {
			t.Fatal(err)
		}
		for name, try := range map[string]func() error{
			"accept": func() error { _, err := l.Accept(); return err },
			"dial":   func() error { _, err := killed.DialTimeout("n1", 0); return err },
		} {
			began := time.Now()
			if err := try(); !errors.Is(err, net.ErrClosed) || time.Since(began) == 0 {
				t.Errorf("%s: %v after %s", name, err, time.Since(began))
			}
		}
		if _, err := n.Process("n1").Listen(""); err != nil {
			t.Errorf("the next process: %v", err)
		}
	})
}

func TestDialling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1)
		from, to := n.Process("n1"), n.Process("n2")
		if _, err := from.DialTimeout("n2:80", 0); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("nobody listens: %v", err)
		}
		l, err := to.Listen("80")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := to.Listen("80"); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("a second listener: %v", err)
		}
		n.Cut(both[1:])
		began := time.Now()
		time.AfterFunc(4*time.Second, func() { n.Cut(nil) })
		c, err := from.DialTimeout(l.Addr().String(), 0)
		if took := time.Since(began).Truncate(time.Second); err != nil || took != 7*time.Second { // 1 + 2 + 4
			t.Errorf("over a cut link: %s, %v", took, err)
		}
		if c.RemoteAddr().String() != "n2:80" {
			t.Errorf("connected to %s", c.RemoteAddr())
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := from.DialContext(ctx, "tcp", "n2:80"); !errors.Is(err, context.Canceled) {
			t.Errorf("cancelled: %v", err)
		}
		if _, err := from.DialContext(t.Context(), "udp", "n2:80"); err == nil {
			t.Error("udp works")
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("accept after close: %v", err)
		}
	})
}

func TestAShapeDelaysALinkInOneDirection(t *testing.T) {
	for _, c := range []struct {
		name        string
		shape       faultspec.Shape
		least, most time.Duration
	}{
		{"none", faultspec.Shape{}, 0, maxLatency},
		{"delay", faultspec.Shape{Delay: time.Second, Jitter: time.Second / 10}, 9 * time.Second / 10, 11*time.Second/10 + maxLatency},
		{"loss", faultspec.Shape{Loss: 0.999}, time.Minute, time.Hour},
		{"rate", faultspec.Shape{Rate: 1 << 10}, 8 * time.Second, 8*time.Second + maxLatency},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := New(1)
				_, _, client, server := connected(t, n)
				n.Shape([]faultspec.ShapedPair{{Pair: both[0], Shape: c.shape}})
				text := string(bytes.Repeat([]byte("x"), 8<<10))
				write(t, client, text)
				if took := receive(t, server, text); took < c.least || took > c.most {
					t.Errorf("it took %s", took)
				}
				write(t, server, text)
				if took := receive(t, client, text); took > maxLatency {
					t.Errorf("the other direction took %s", took)
				}
			})
		})
	}
}

func TestALimitedRateDeliversALargeWritePacketByPacket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1)
		_, _, client, server := connected(t, n)
		n.Shape([]faultspec.ShapedPair{{Pair: both[0], Shape: faultspec.Shape{Rate: 1 << 10}}})
		text := bytes.Repeat([]byte("x"), 8<<10)
		write(t, client, string(text))
		if got, err := server.Read(text); got != packetSize || err != nil {
			t.Errorf("the first read got %d bytes: %v", got, err)
		}
	})
}

func TestLossAndALimitedRateEndWithTheirShape(t *testing.T) {
	for _, shape := range []faultspec.Shape{{Loss: 0.999}, {Rate: 1}} {
		synctest.Test(t, func(t *testing.T) {
			const lasts = time.Second
			n := New(1)
			from, _, client, server := connected(t, n)
			n.Shape([]faultspec.ShapedPair{{Pair: both[0], Shape: shape}})
			time.AfterFunc(lasts, func() { n.Shape(nil) })
			dialled := make(chan error)
			go func() {
				_, err := from.DialTimeout("n2", 4*lasts)
				dialled <- err
			}()
			text := string(bytes.Repeat([]byte("x"), 8<<10))
			time.Sleep(time.Millisecond)
			write(t, client, text)
			if took := receive(t, server, text); took < lasts || took > 3*lasts {
				t.Errorf("%+v: it took %s", shape, took)
			}
			if err := <-dialled; err != nil {
				t.Errorf("%+v: %v", shape, err)
			}
		})
	}
}

func TestAPausedProcessNeitherReadsNorWritesNorAccepts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to, client, server := connected(t, New(1))
		to.Pause()
		to.Pause() // twice is once
		began := time.Now()
		time.AfterFunc(time.Hour, to.Resume)
		write(t, client, "hello")
		if took := receive(t, server, "hello"); took != time.Hour {
			t.Errorf("read after %s", took)
		}
		if _, err := from.DialTimeout("n2", time.Second); err != nil {
			t.Errorf("the host of a paused process does not accept connections: %v", err)
		}
		if took := time.Since(began); took > time.Hour+time.Second {
			t.Errorf("it took %s", took)
		}
	})
}

func TestASeedDeterminesAllDelays(t *testing.T) {
	times := func(seed uint64) (all [20]time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			_, _, client, server := connected(t, New(seed))
			for i := range all {
				write(t, client, "x")
				all[i] = receive(t, server, "x")
			}
		})
		return all
	}
	if a, b, c := times(1), times(1), times(2); a != b || a == c {
		t.Errorf("seed 1: %v and %v; seed 2: %v", a, b, c)
	}
}

func TestConcurrentWritesAreNotMixed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, client, server := connected(t, New(1))
		const size, each = 300_000, 10
		for _, letter := range []byte("abc") {
			go func() {
				for range each {
					_, _ = client.Write(bytes.Repeat([]byte{letter}, size))
				}
			}()
		}
		message := make([]byte, size)
		for range 3 * each {
			for part := range slices.Chunk(message, size/7) {
				time.Sleep(10 * time.Millisecond)
				if _, err := io.ReadFull(server, part); err != nil {
					t.Fatal(err)
				}
			}
			if same := bytes.Count(message, message[:1]); same != size {
				t.Errorf("a message has %d bytes of another one", size-same)
			}
		}
	})
}

func TestReadsJoinWritesAndSplitThemAtPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, client, server := connected(t, New(1))
		for _, word := range []string{"one", "two", "three"} {
			write(t, client, word)
		}
		time.Sleep(time.Second)
		buffer := make([]byte, 4*packetSize)
		if n, err := server.Read(buffer); string(buffer[:n]) != "onetwothree" {
			t.Errorf("%q, %v", buffer[:n], err)
		}
		sizes := make(map[int]bool)
		for range 100 {
			write(t, client, string(buffer))
			n, _ := server.Read(buffer)
			sizes[n] = true
			_, _ = io.ReadFull(server, buffer[n:])
		}
		want := []int{packetSize, 2 * packetSize, 3 * packetSize, 4 * packetSize}
		if got := slices.Sorted(maps.Keys(sizes)); !slices.Equal(got, want) {
			t.Errorf("the first reads have the sizes %v", got)
		}
	})
}

func TestAnEmptyReadAndOneAfterCloseReadDoNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, client, _ := connected(t, New(1))
		if n, err := client.Read(nil); n != 0 || err != nil {
			t.Errorf("an empty read: %d, %v", n, err)
		}
		_ = client.(*endpoint).CloseRead()
		if _, err := client.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("after CloseRead: %v", err)
		}
	})
}

func TestKeepAliveEndsAConnectionWhoseOtherSideIsGone(t *testing.T) {
	for name, c := range map[string]struct {
		fault func(n *Network, to *Process, client *endpoint)
		want  error
		after time.Duration
	}{
		"a restart": {func(n *Network, to *Process, _ *endpoint) {
			to.PowerOff()
			n.Process("n2")
		}, syscall.ECONNRESET, 15 * time.Second},
		"no power":   {func(_ *Network, to *Process, _ *endpoint) { to.PowerOff() }, syscall.ETIMEDOUT, 150 * time.Second},
		"a long cut": {func(n *Network, _ *Process, _ *endpoint) { n.Cut(both) }, syscall.ETIMEDOUT, 150 * time.Second},
		"a short cut": {func(n *Network, _ *Process, _ *endpoint) {
			n.Cut(both)
			time.AfterFunc(time.Minute, func() { n.Cut(nil) })
		}, os.ErrDeadlineExceeded, time.Hour},
		"a cut that outlasts the user's timeout": {func(n *Network, _ *Process, client *endpoint) {
			client.SetUserTimeout(3 * time.Second)
			n.Cut(both)
			_, _ = client.Write([]byte("x"))
		}, syscall.ETIMEDOUT, 3 * time.Second},
		"the same, and the receiver ends after the write": {func(n *Network, to *Process, client *endpoint) {
			client.SetUserTimeout(3 * time.Second)
			n.Cut(both)
			_, _ = client.Write([]byte("x"))
			to.Kill()
		}, syscall.ETIMEDOUT, 3 * time.Second},
		"the same, and the receiver ends before the write": {func(n *Network, to *Process, client *endpoint) {
			client.SetUserTimeout(3 * time.Second)
			n.Cut(both)
			to.Kill()
			time.AfterFunc(5*time.Second, func() { _, _ = client.Write([]byte("x")) })
		}, syscall.ETIMEDOUT, 8 * time.Second},
		"a cut within the user's timeout": {func(n *Network, _ *Process, client *endpoint) {
			client.SetUserTimeout(3 * time.Second)
			n.Cut(both)
			_, _ = client.Write([]byte("x"))
			time.AfterFunc(time.Second, func() { n.Cut(nil) })
		}, os.ErrDeadlineExceeded, time.Hour},
		"an idle connection with a short user's timeout": {func(n *Network, _ *Process, client *endpoint) {
			_ = client.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 100})
			client.SetUserTimeout(3 * time.Second)
			n.Cut(both)
		}, syscall.ETIMEDOUT, 3 * time.Second},
		"an idle connection with a long user's timeout": {func(n *Network, _ *Process, client *endpoint) {
			client.SetUserTimeout(10 * time.Minute)
			n.Cut(both)
		}, syscall.ETIMEDOUT, 10 * time.Minute},
		"no keepalive": {func(n *Network, to *Process, client *endpoint) {
			_ = client.SetKeepAliveConfig(net.KeepAliveConfig{})
			to.PowerOff()
			n.Process("n2")
		}, os.ErrDeadlineExceeded, time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := New(1)
			_, to, client, _ := connected(t, n)
			c.fault(n, to, client.(*endpoint))
			began := time.Now()
			_ = client.SetReadDeadline(began.Add(time.Hour))
			_, err := client.Read(make([]byte, 1))
			if took := time.Since(began).Truncate(time.Second); !errors.Is(err, c.want) || took != c.after {
				t.Errorf("%s: %v after %s", name, err, took)
			}
		})
	}
}

func TestDatagramsAreLostAndDuplicatedButNotSentAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1)
		first := n.Datagram("n1", "n2", 100)
		second := n.Datagram("n1", "n2", 100)
		if len(first) != 1 || len(second) != 1 || second[0] <= first[0] {
			t.Errorf("two datagrams take %v and %v", first, second)
		}
		n.Shape([]faultspec.ShapedPair{{Pair: both[0], Shape: faultspec.Shape{Duplicate: 1}}})
		if copies := n.Datagram("n1", "n2", 100); len(copies) != 2 {
			t.Errorf("duplicated: %v", copies)
		}
		n.Cut(both[:1])
		if copies := n.Datagram("n1", "n2", 100); len(copies) != 0 {
			t.Errorf("over a cut link: %v", copies)
		}
	})
}

func TestAHeldLinkDeliversAtOnceUnlessItIsAlsoCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1)
		_, _, client, server := connected(t, n)
		n.Hold(both)
		n.Cut(both[1:])
		write(t, client, "held")
		write(t, server, "held and cut")
		time.AfterFunc(5*time.Second, func() { n.Hold(nil) })
		time.AfterFunc(10*time.Second, func() { n.Cut(nil) })
		if took := receive(t, server, "held").Truncate(10 * time.Millisecond); took != 5*time.Second {
			t.Errorf("the held link took %s", took)
		}
		if took := receive(t, client, "held and cut"); took < 5*time.Second {
			t.Errorf("the cut link took only %s longer", took)
		}
	})
}

func TestAResetLosesWhatACutHolds(t *testing.T) {
	for _, resets := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n := New(1)
			from, to, client, server := connected(t, n)
			defer from.Kill()
			defer to.Kill()
			n.Cut(both)
			write(t, client, "held")
			time.Sleep(time.Second)
			if resets {
				n.Reset(both)
			}
			n.Cut(nil)
			if !resets {
				receive(t, server, "held")
				return
			}
			for _, end := range []net.Conn{server, client} {
				if count, err := end.Read(make([]byte, 4)); count > 0 || !errors.Is(err, syscall.ECONNRESET) {
					t.Errorf("%s has read %d bytes: %v", end.LocalAddr(), count, err)
				}
			}
		})
	}
}

func TestARestoredLinkWaitsForTCPUnlessItResumesPromptly(t *testing.T) {
	const cut = 4 * time.Second
	for _, isPrompt := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n := New(1)
			if isPrompt {
				n.ResumePromptly()
			}
			from, _, client, server := connected(t, n)
			n.Cut(both)
			time.AfterFunc(cut, func() { n.Cut(nil) })
			write(t, client, "held")
			began := time.Now()
			dialled := make(chan time.Duration)
			go func() {
				if _, err := from.DialTimeout("n2", time.Minute); err != nil {
					t.Error(err)
				}
				dialled <- time.Since(began)
			}()
			for _, took := range []time.Duration{receive(t, server, "held"), <-dialled} {
				if took < cut || (took < cut+100*time.Millisecond) != isPrompt {
					t.Errorf("prompt: %t; it took %s", isPrompt, took)
				}
			}
		})
	}
}
