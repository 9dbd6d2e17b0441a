package calls

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// A Moment is what a node did at a suspect event.
type Moment struct {
	Kind Kind          `json:"kind" mask:"-"`
	Node string        `json:"node" mask:"-"`
	At   time.Duration `json:"at"`
	// File is the path of the file in the data directory, if the kind is [UnsyncedWrite].
	File string `json:"file,omitempty"`
	// Method is the name of the method, if the kind is [MachineCall].
	Method string `json:"method,omitempty" mask:"-"`
	// Call is the name of the system call that Thread has made. It is empty unless the run was supervised.
	Call       string `json:"call,omitempty" mask:"-"`
	Thread     int    `json:"thread,omitempty"`
	ThreadName string `json:"threadName,omitempty"`
	// Frames has the program's own functions that have run for the event, the innermost first.
	Frames []Frame `json:"frames,omitempty"`
}

// A Frame is a function of a Go program, with the last line at which it was seen.
type Frame struct {
	Function string `json:"function" mask:"-"`
	File     string `json:"file" mask:"-"`
	Line     int    `json:"line"`
	// Source is the text of the line. It is empty if the file belongs to a release.
	Source string `json:"source,omitempty"`
}

// A Resolver returns the frames of a stack, the innermost first. A frame that is not the program's own is zero.
type Resolver func(stack []uintptr) []Frame

// maxFrames bounds the frames of a moment.
const maxFrames = 6

// Moments returns the moments of the suspects that some calls show, which are in the order in which they were made.
// resolve is nil if they have no stacks.
func (w *Watch) Moments(all []Call, resolve Resolver) (moments []Moment) {
	for _, s := range w.Suspects {
		needed := lists.Filter(all, func(c Call) bool { return s.needs(c.Action, c.Node, c.At) })
		var trail []Call
		stackOf := resolve
		switch {
		case s.Kind.IsAnswer():
			trail = trailOfAnswer(needed)
		case s.Kind == UnsyncedWrite:
			trail = lastWrite(needed, s.Files)
		case resolve != nil:
			stackOf = func(stack []uintptr) []Frame { return inMethod(resolve(stack), s.Method) }
			trail = lastCallOfMethod(needed, stackOf)
		}
		if len(trail) == 0 {
			continue
		}
		last := trail[len(trail)-1]
		m := Moment{Kind: s.Kind, Node: last.Node, At: last.At, Method: s.Method}
		if s.Kind == UnsyncedWrite {
			m.File = nameAmong(s.Files, last.Object)
		}
		if resolve == nil {
			m.Call, m.Thread, m.ThreadName = last.Name, last.Thread, last.ThreadName
		} else if m.Frames = framesOf(trail, stackOf); len(m.Frames) == 0 {
			continue
		}
		moments = append(moments, m)
	}
	return moments
}

// trailOfAnswer returns the calls for a request, given those of its node while the client has waited. They end with the
// answer.
//
// The request is the first data with the key, and the answer is the last data that was sent on the same connection. If
// another connection has received the key too and was answered later, either may be the client's.
func trailOfAnswer(calls []Call) []Call {
	asked := make(map[string]int)
	request, answer := -1, -1
	for i, c := range calls {
		at, wasAsked := asked[c.Object]
		switch {
		case c.Action == Received && c.HasKey && !wasAsked:
			asked[c.Object] = i
		case c.Action == Sent && wasAsked:
			request, answer = at, i
		}
	}
	for _, other := range asked {
		if other < request && slices.ContainsFunc(calls[other:], isAnswerTo(calls[other])) {
			return nil
		}
	}
	if answer < 0 {
		return nil
	}
	// A server such as that of gRPC starts a goroutine for each request.
	reader := calls[request].Thread
	isOfReader := func(c Call) bool { return c.Thread == reader || c.Parent == reader }
	return append(lists.Filter(calls[request:answer], isOfReader), calls[answer])
}

func isAnswerTo(request Call) func(Call) bool {
	return func(c Call) bool { return c.Action == Sent && c.Object == request.Object }
}

// lastWrite returns the last write to one of the files that have lost data. It was not synced, because a later fsync
// would have saved the whole file. A file that has got the key of the lost operation is preferred.
func lastWrite(writes []Call, lost []string) []Call {
	writes = slices.DeleteFunc(writes, func(c Call) bool { return nameAmong(lost, c.Object) == "" })
	for _, c := range slices.Backward(writes) {
		if c.HasKey {
			writes = slices.DeleteFunc(writes, func(other Call) bool { return other.Object != c.Object })
			break
		}
	}
	return writes[max(0, len(writes)-1):]
}

// nameAmong returns the name with which a path ends, or "".
func nameAmong(names []string, path string) string {
	for _, name := range names {
		if strings.HasSuffix("/"+path, "/"+name) {
			return name
		}
	}
	return ""
}

// inMethod returns the part of a stack inside a method that a library has called, or nil.
func inMethod(frames []Frame, method string) []Frame {
	for i := range len(frames) - 1 {
		if strings.HasSuffix(frames[i].Function, "."+method) && frames[i+1] == (Frame{}) {
			return frames[:i+1]
		}
	}
	return nil
}

// lastCallOfMethod returns the calls inside a method at the last moment at which it has run.
func lastCallOfMethod(calls []Call, stackOf Resolver) []Call {
	calls = slices.DeleteFunc(calls, func(c Call) bool { return stackOf(c.Stack) == nil })
	if len(calls) == 0 {
		return nil
	}
	last := slices.MaxFunc(calls, func(a, b Call) int { return cmp.Compare(a.At, b.At) })
	return slices.DeleteFunc(calls, func(c Call) bool { return c.At != last.At || c.Node != last.Node })
}

// framesOf returns each own function of some calls once. The deepest come first, and of these the busiest.
func framesOf(trail []Call, stackOf Resolver) []Frame {
	type seen struct {
		Frame
		depth, calls int
	}
	var all []seen
	for _, c := range trail {
		own := slices.DeleteFunc(stackOf(c.Stack), func(f Frame) bool { return f == Frame{} })
		for i, f := range own {
			at := slices.IndexFunc(all, func(s seen) bool { return s.Function == f.Function })
			if at < 0 {
				at = len(all)
				all = append(all, seen{depth: len(own) - i})
			}
			all[at].Frame = f
			all[at].calls++
		}
	}
	slices.SortStableFunc(all, func(a, b seen) int { return cmp.Or(b.depth-a.depth, b.calls-a.calls) })
	var frames []Frame
	for _, s := range all[:min(len(all), maxFrames)] {
		frames = append(frames, s.Frame)
	}
	return frames
}
