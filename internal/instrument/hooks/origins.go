package hooks

import (
	"fmt"
	"path"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
)

// OriginCalls is the number of stack frames in an [Origin].
const OriginCalls = 5

// Origin identifies where a goroutine was started. It holds the innermost frames of the parent's stack, as
// [runtime.Callers] returns them.
type Origin [OriginCalls]uintptr

// RecordOrigins sets whether the goroutines that processes start from now on remember their [Origin]. That allows a
// fault to delay one kind of goroutine.
//
// If the value of the process has the method CapsizeDelay([OriginCalls]uintptr) int64, such a goroutine calls it
// whenever it wakes, makes a system call or is about to take a lock, unless it already holds a lock. It sleeps for the
// returned number of nanoseconds and calls the method again, until the result is 0.
func RecordOrigins(record bool) {
	if Installed() {
		patched.CapsizeRecordOrigins(record)
	}
}

// Place describes the function that contains the go statement, and its caller, as in "raft.(*Raft).goFunc
// (state.go:147) in raft.NewRaft (api.go:612)". The caller is needed because many programs start all goroutines in one
// function. The result is empty if both are in the standard library.
func (o Origin) Place() string {
	const placeCalls = 2
	var calls []string
	allStandard := true
	frames := runtime.CallersFrames(o[:])
	for more := true; more && len(calls) < placeCalls; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if frame.Function == "" || strings.HasPrefix(frame.Function, "runtime.") {
			continue
		}
		calls = append(calls, fmt.Sprintf("%s (%s:%d)", path.Base(frame.Function), path.Base(frame.File), frame.Line))
		allStandard = allStandard && isStandard(frame.Function, modules())
	}
	if allStandard {
		return ""
	}
	return strings.Join(calls, " in ")
}

// modules returns the paths of the modules of this program.
var modules = sync.OnceValue(func() []string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return nil
	}
	paths := []string{info.Main.Path}
	for _, dependency := range info.Deps {
		paths = append(paths, dependency.Path)
	}
	return paths
})

// isStandard reports whether a function belongs to the standard library. Most other import paths begin with a domain,
// but an unpublished module can have any name, so the modules of the program are checked too.
func isStandard(function string, modules []string) bool {
	if first, _, hasPath := strings.Cut(function, "/"); hasPath && strings.Contains(first, ".") {
		return false
	}
	contains := func(module string) bool {
		return strings.HasPrefix(function, module+".") || strings.HasPrefix(function, module+"/")
	}
	return !contains("main") && !slices.ContainsFunc(modules, contains)
}
