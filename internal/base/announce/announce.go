// Package announce tells whoever waits for a command how it is progressing. A build takes from seconds to minutes, and
// it can happen deep inside any command, so the context says where it is announced. In the same way a run tells a
// search that it has not stalled, and a check tells a command that it must no longer be interrupted.
package announce

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// sink is where the work of a context reports its progress. Each field may be nil.
type sink struct {
	listener        *listener
	meter           *Meter
	beforeReplacing func()
}

type sinkKey struct{}

func sinkOf(ctx context.Context) sink {
	s, _ := ctx.Value(sinkKey{}).(sink)
	return s
}

func (s sink) in(ctx context.Context) context.Context { return context.WithValue(ctx, sinkKey{}, s) }

// listener remembers what it has said, because a search repeats the same build, from Go's cache, for each of its tests.
type listener struct {
	say  func(line string)
	said sync.Map
}

// To returns a context whose builds are announced by say, which must be safe for concurrent use.
func To(ctx context.Context, say func(line string)) context.Context {
	s := sinkOf(ctx)
	s.listener = &listener{say: say}
	return s.in(ctx)
}

// BeforeReplacing returns a context for which [WillReplace] calls notify. A command uses it so that Ctrl-C ends a check
// either before it has changed a stored run, or not at all.
func BeforeReplacing(ctx context.Context, notify func()) context.Context {
	s := sinkOf(ctx)
	s.beforeReplacing = notify
	return s.in(ctx)
}

// WillReplace must be called before a check replaces the first result of a stored run.
func WillReplace(ctx context.Context) {
	if notify := sinkOf(ctx).beforeReplacing; notify != nil {
		notify()
	}
}

// Build announces that something is being built, unless it has done so before or ctx is not from [To].
func Build(ctx context.Context, format string, args ...any) {
	sayOnce(ctx, "building "+fmt.Sprintf(format, args...))
}

// Note is like [Build] for anything else that slows a command down.
func Note(ctx context.Context, text string) { sayOnce(ctx, "note: "+text) }

// Progress returns a function that announces how far a build has come.
func Progress(ctx context.Context) func(line string) {
	return func(line string) { sayOnce(ctx, line) }
}

// Downloads returns a writer for the standard error of a go command. It passes everything on to stderr, and announces
// the first download of a module.
func Downloads(ctx context.Context, stderr io.Writer) io.Writer {
	return writerFunc(func(text []byte) (int, error) {
		if bytes.Contains(text, []byte("go: downloading ")) { // the go command writes each line at once
			sayOnce(ctx, "downloading Go modules, which is needed once and may take minutes")
		}
		return stderr.Write(text)
	})
}

// silenceLimit is how long the go command may resolve dependencies before that is announced.
const silenceLimit = 10 * time.Second

// Resolving announces that the go command is resolving dependencies, unless done is called soon. That command prints
// nothing while it fetches the go.mod files and the checksums of modules.
func Resolving(ctx context.Context) (done func()) {
	timer := time.AfterFunc(silenceLimit, func() {
		sayOnce(ctx, "resolving Go modules, which may take minutes the first time")
	})
	return func() { timer.Stop() }
}

type writerFunc func(text []byte) (int, error)

func (f writerFunc) Write(text []byte) (int, error) { return f(text) }

func sayOnce(ctx context.Context, line string) {
	l := sinkOf(ctx).listener
	if l == nil {
		return
	}
	_, before := l.said.LoadOrStore(line, true)
	if !before {
		l.say(line)
	}
}

// Meter has the time at which a run has last made progress. In a real run that is an update which succeeds, and in a
// supervised one it is virtual time which passes. It is safe for concurrent use.
type Meter struct{ last atomic.Pointer[time.Time] }

// WithMeter returns a context for one run, and its meter.
func WithMeter(ctx context.Context) (context.Context, *Meter) {
	s := sinkOf(ctx)
	s.meter = new(Meter)
	return s.in(ctx), s.meter
}

// MeterOf returns the meter of a context, or nil.
func MeterOf(ctx context.Context) *Meter { return sinkOf(ctx).meter }

// Note records that the run has begun its test, or has made progress. It does nothing if m is nil.
func (m *Meter) Note() {
	if m != nil {
		m.last.Store(new(time.Now()))
	}
}

// Quiet returns the time since the last call of [Meter.Note]; 0 before the first one.
func (m *Meter) Quiet() time.Duration {
	last := m.last.Load()
	if last == nil {
		return 0
	}
	return time.Since(*last)
}

// WasNotedWithin reports whether [Meter.Note] was called during the last d.
func (m *Meter) WasNotedWithin(d time.Duration) bool { return m.last.Load() != nil && m.Quiet() <= d }
