package links

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"syscall"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

func (f *fixture) shape(d faultspec.Pair, shape faultspec.Shape) {
	f.proxy.ShapeStreams(map[faultspec.Pair]faultspec.Shape{d: shape})
}

func (f *fixture) heal() {
	f.proxy.ShapeStreams(nil)
}

func (f *fixture) count(d faultspec.Pair) faultspec.Count {
	return f.proxy.Counts()[d]
}

// sends writes, and returns how long it took to arrive.
func sends(t testing.TB, from, to net.Conn, data []byte) time.Duration {
	t.Helper()
	began := time.Now()
	go func() { _, _ = from.Write(data) }()
	got := make([]byte, len(data))
	_ = to.SetReadDeadline(time.Now().Add(patience))
	if _, err := io.ReadFull(to, got); err != nil || !bytes.Equal(got, data) {
		t.Fatalf("of %d bytes others arrived, or fewer: %v", len(data), err)
	}
	return time.Since(began)
}

func TestADirectionIsLateAndTheOtherIsNot(t *testing.T) {
	f := newFixture(t)
	client, target := f.pair(t)
	f.shape(out, faultspec.Shape{Delay: 200 * time.Millisecond})
	if took := sends(t, client, target, []byte("late")); took < 200*time.Millisecond {
		t.Errorf("a delay of 200ms took %s", took)
	}
	if got := f.count(out); got != (faultspec.Count{Seen: 1, Delayed: 1}) || f.count(back) != (faultspec.Count{}) {
		t.Errorf("counted %+v, and back %+v", got, f.count(back))
	}
	f.shape(out, faultspec.Shape{Delay: time.Minute})
	sends(t, target, client, []byte("not late")) // it waits for less than a minute
	f.heal()
	sends(t, client, target, []byte("healed"))
	if got := f.count(out); got.Seen != 1 {
		t.Errorf("healed, it counted %+v", got)
	}
}

// Data that follows closely is late by the delay, not by that of all before it too.
func TestADelayHoldsUpNothingElse(t *testing.T) {
	f := newFixture(t)
	client, target := f.pair(t)
	const writes, delay = 200, 500 * time.Millisecond
	f.shape(out, faultspec.Shape{Delay: delay})
	began := time.Now()
	for i := range uint64(writes) {
		if _, err := client.Write([]byte{1}); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the proxy has read the write", func() bool { return f.count(out).Seen > i })
		if time.Since(began) > writes*delay/2 {
			t.Fatalf("the proxy reads a write only after it has delivered the one before: %d of %d", i, writes)
		}
	}
	_ = target.SetReadDeadline(time.Now().Add(writes * delay / 2))
	if _, err := io.ReadFull(target, make([]byte, writes)); err != nil {
		t.Fatalf("the delays add up: %v", err)
	}
	if took := time.Since(began); took < delay {
		t.Errorf("with a delay of %s, all writes arrived within %s", delay, took)
	}
}

func TestHealingLetsGoWhatIsOnItsWay(t *testing.T) {
	f := newFixture(t)
	client, target := f.pair(t)
	f.shape(out, faultspec.Shape{Delay: time.Minute})
	time.AfterFunc(window, f.heal)
	sends(t, client, target, []byte("held for a minute, it was said"))
}

func TestWhatIsLostOfAStreamArrivesLater(t *testing.T) {
	testenv.Slow(t)
	for name, shape := range map[string]faultspec.Shape{"lost": {Loss: 0.9}, "corrupt": {Corrupt: 0.9}} {
		f := newFixture(t)
		client, target := f.pair(t)
		f.shape(out, shape)
		data := bytes.Repeat([]byte("0123456789"), 10*segmentSize/10)
		if took := sends(t, client, target, data); took < resendTime {
			t.Errorf("%s: of 10 packets most are lost, and all arrived within %s", name, took)
		}
		if got := f.count(out); got.Lost+got.Corrupted < 5 || got.Delayed == 0 {
			t.Errorf("%s: counted %+v", name, got)
		}
	}
}

func TestARateIsKept(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t)
	client, target := f.pair(t)
	f.shape(out, faultspec.Shape{Rate: 100_000})
	if took := sends(t, client, target, make([]byte, 100_000)); took < 600*time.Millisecond { // the last chunk is not waited for
		t.Errorf("100000 bytes at 100000 a second within %s", took)
	}
}

// A stream keeps its order, so a chunk waits for those before it.
func TestADelayWithJitterHasTheSameMeanOnABusyStream(t *testing.T) {
	const delay, jitter = 100 * time.Millisecond, 50 * time.Millisecond
	for _, perSecond := range []int{10, 1000, 20_000} {
		began := time.Now()
		l := newLane(faultspec.Shape{Delay: delay, Jitter: jitter}, began, rand.New(rand.NewPCG(1, 2)))
		chunks := max(10_000, 30*perSecond)
		var sum time.Duration
		now, last := began, began
		for range chunks {
			now = now.Add(time.Second / time.Duration(perSecond))
			wait, _ := l.admit(now, 100)
			if arrives := now.Add(wait); arrives.After(last) {
				last = arrives
			}
			sum += last.Sub(now)
		}
		if mean := sum / time.Duration(chunks); (mean - delay).Abs() > 3*time.Millisecond {
			t.Errorf("%d chunks/s are late by %s in the mean, want %s", perSecond, mean, delay)
		}
	}
}

// Whatever the shapes, and however often they change, a stream is the same at its end.
func TestAShapedStreamStaysWhole(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t)
	rapid.Check(t, func(rt *rapid.T) {
		client, target := f.pair(t)
		data := bytes.Repeat([]byte("a stream has one order; "), rapid.IntRange(1, 20_000).Draw(rt, "lines"))
		changes := rapid.IntRange(0, 5).Draw(rt, "changes")
		shapes := make([]faultspec.Shape, changes)
		for i := range shapes {
			shapes[i] = faultspec.Shape{
				Delay:  time.Duration(rapid.IntRange(0, 20).Draw(rt, "delay")) * time.Millisecond,
				Loss:   rapid.SampledFrom([]float64{0, 0, 0.01}).Draw(rt, "loss"),
				Rate:   rapid.SampledFrom([]int64{0, 0, 10 << 20}).Draw(rt, "rate"),
				Jitter: 0,
			}
			shapes[i].Jitter = shapes[i].Delay / 2
		}
		changing := make(chan struct{})
		go func() {
			defer close(changing)
			for _, shape := range shapes {
				f.shape(out, shape)
				time.Sleep(5 * time.Millisecond)
				f.block(out)
				time.Sleep(time.Millisecond)
				f.block()
			}
			f.heal()
		}()
		go func() {
			_, _ = client.Write(data)
			_ = client.CloseWrite()
		}()
		_ = target.SetReadDeadline(time.Now().Add(2 * patience))
		got, err := io.ReadAll(target)
		<-changing
		if err != nil || !bytes.Equal(got, data) {
			rt.Fatalf("%d of %d bytes arrived, or others: %v", len(got), len(data), err)
		}
	})
}

func TestAResetComesAfterWhatWasSentBeforeIt(t *testing.T) {
	f := newFixture(t)
	client, target := f.pair(t)
	f.shape(out, faultspec.Shape{Delay: 300 * time.Millisecond})
	write(t, client, "last words")
	eventually(t, "they are in transit", func() bool { return f.count(out).Seen > 0 })
	reset(client)
	expect(t, target, "last words")
	expectEnd(t, target, syscall.ECONNRESET)
}

func TestASenderWaitsWhileTheLinkIsFull(t *testing.T) {
	f := newFixture(t)
	client, _ := f.pair(t)
	f.shape(out, faultspec.Shape{Delay: time.Minute})
	sent := make(chan int, 1)
	go func() { // ends with the connection
		n, _ := client.Write(make([]byte, 64<<20))
		sent <- n
	}()
	eventually(t, "the link takes no more", func() bool { return inStack("links.(*line).push", "sync.(*Cond).Wait") })
	select {
	case n := <-sent:
		t.Errorf("%d bytes were taken, though none may arrive for a minute", n)
	default:
	}
}

func TestDatagramsAreLateOrLost(t *testing.T) {
	f := newFixture(t)
	send := func(text string) {
		t.Helper()
		c, err := net.Dial("udp", f.listen)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = c.Close() }()
		if _, err := c.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	f.shape(out, faultspec.Shape{Delay: 100 * time.Millisecond})
	began := time.Now()
	send("late")
	select {
	case <-f.probes:
		if took := time.Since(began); took < 100*time.Millisecond {
			t.Errorf("late by %s", took)
		}
	case <-time.After(patience):
		t.Error("it never arrived")
	}
	f.shape(out, faultspec.Shape{Loss: 1})
	send("lost")
	eventually(t, "the datagram is counted", func() bool { return f.count(out).Lost > 0 })
	select {
	case got := <-f.probes:
		t.Errorf("%q arrived, though all are lost", got)
	case <-time.After(2 * window):
	}
	if got := f.count(out); got.Lost != 1 {
		t.Errorf("counted %+v", got)
	}
}

// What a stream has in its queue must not keep a probe from arriving: a link with that rate is slow, not cut.
func TestAFullSlowLinkCarriesADatagramSoon(t *testing.T) {
	now := time.Now()
	l := newLane(faultspec.Shape{Rate: 64 << 10}, now, rand.New(rand.NewPCG(1, 2)))
	for full := time.Duration(0); full == 0; {
		_, full = l.admit(now, l.maxPart())
	}
	if wait, _ := l.judge(now, 64); wait > time.Second {
		t.Errorf("a datagram waits for %s behind a stream", wait)
	}
}

func TestAResetCutsTheDataInTheMiddle(t *testing.T) {
	f := newFixture(t)
	client, target := f.pair(t)
	f.shape(out, faultspec.Shape{Reset: 1})
	write(t, client, "keptlost")
	expect(t, target, "kept")
	expectEnd(t, target, syscall.ECONNRESET)
	expectEnd(t, client, syscall.ECONNRESET)
	if resets := f.count(out).Reset; resets != 1 {
		t.Errorf("%d resets, want 1", resets)
	}
	f.heal()
	client, target = f.pair(t)
	write(t, client, "whole")
	expect(t, target, "whole")
}

func TestAGarbledBitReachesTheReader(t *testing.T) {
	f := newFixture(t)
	client, target := f.pair(t)
	f.shape(out, faultspec.Shape{Garble: 1})
	write(t, client, "\x00")
	got := make([]byte, 1)
	if _, err := target.Read(got); err != nil || got[0] == 0 || got[0]&(got[0]-1) != 0 {
		t.Errorf("read %08b, %v, want one bit", got, err)
	}
	f.heal()
	write(t, client, "whole")
	expect(t, target, "whole")
}
