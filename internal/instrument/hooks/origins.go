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

// OriginCalls is the number of calls in an [Origin].
const OriginCalls = 5

// Origin has the innermost calls of the goroutine that has started another one, as [runtime.Callers] returns them.
type Origin [OriginCalls]uintptr

// RecordOrigins decides whether the goroutines that processes start from now on remember their [Origin]. Each of these
// then calls the method CapsizeDelay([OriginCalls]uintptr) int64 of its process's value, if that has one, whenever it
// wakes, makes a system call or wants a lock, unless it holds one. It sleeps for as many nanoseconds and calls the
// method again, until the result is 0.
func RecordOrigins(record bool) {
	if Installed() {
		patched.CapsizeRecordOrigins(record)
	}
}

// Place returns the go statement and the call of its function, as in "raft.(*Raft).goFunc (state.go:147) in
// raft.NewRaft (api.go:612)". The call is needed because many programs start all goroutines in one function. The result
// is empty if both are in the standard library.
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

// isStandard reports whether a function belongs to the standard library. The path of another package mostly begins
// with a domain, but a module that is never published can have any name.
func isStandard(function string, modules []string) bool {
	if first, _, hasPath := strings.Cut(function, "/"); hasPath && strings.Contains(first, ".") {
		return false
	}
	contains := func(module string) bool {
		return strings.HasPrefix(function, module+".") || strings.HasPrefix(function, module+"/")
	}
	return !contains("main") && !slices.ContainsFunc(modules, contains)
}
