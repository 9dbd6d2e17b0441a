// Package announce tells a person why a command waits. A build takes from seconds to minutes, and it can happen deep
// inside any command, so the context says where it is announced.
package announce

import (
	"context"
	"fmt"
	"sync"
)

type key struct{}

// listener remembers what it has said, because a search repeats the same build, from Go's cache, for each of its tests.
type listener struct {
	say  func(line string)
	said sync.Map
}

// To returns a context whose builds are announced by say, which must be safe for concurrent use.
func To(ctx context.Context, say func(line string)) context.Context {
	return context.WithValue(ctx, key{}, &listener{say: say})
}

// Build announces that something is being built, unless it has done so before or ctx is not from [To].
func Build(ctx context.Context, format string, args ...any) {
	l, listens := ctx.Value(key{}).(*listener)
	if !listens {
		return
	}
	line := "building " + fmt.Sprintf(format, args...)
	_, before := l.said.LoadOrStore(line, true)
	if !before {
		l.say(line)
	}
}
