//go:build linux

package simulator

import (
	"path"
	"runtime"
	"strings"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/nodes/calls"
	"github.com/capsize-raft/capsize/internal/virtual/kernel"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
)

// watchCalls records the calls that the job asks for. The result must be called after the test.
func (t *test) watchCalls() (moments func() []calls.Moment) {
	if t.Watch == nil {
		return func() []calls.Moment { return nil }
	}
	recorder := t.network.Record(t.Watch)
	// Each goroutine then calls the kernel whenever it wakes or takes a lock, which shows the lines inside its functions.
	hooks.RecordOrigins(true)
	delays := *delay != nil
	*delay = func(block int) {
		recorder.Enter()
		if delays {
			kernel.Delay(block)
		}
	}
	return func() []calls.Moment { return t.Watch.Moments(recorder.Calls(), ownFrames) }
}

// ownFrames is a [calls.Resolver].
func ownFrames(stack []uintptr) (all []calls.Frame) {
	frames := runtime.CallersFrames(stack)
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		// A symbol has the dots in the last element of its package escaped.
		name := protocol.RestoreNames(frame.Function)
		dir, last := path.Split(name[:strings.IndexByte(name+"[", '[')])
		pkg, _, _ := strings.Cut(last, ".")
		var own calls.Frame
		isGenerated := strings.HasPrefix(path.Base(frame.File), "capsize.")
		if ownPackages[dir+strings.ReplaceAll(pkg, "%2e", ".")] && !isGenerated {
			own = calls.Frame{Function: strings.TrimPrefix(name, dir), File: frame.File, Line: frame.Line}
		}
		all = append(all, own)
	}
	return all
}
