//go:build linux

package kernel

import (
	"bytes"
	"runtime"
	"slices"
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/nodes/calls"
)

// A Recorder keeps the calls that a watch asks for, with their stacks.
//
// It must not change the history, so it neither waits nor draws a random number, which the creation of a map would do.
// It needs no lock, because a bubble runs one goroutine at a time.
type Recorder struct {
	watch *calls.Watch
	calls []calls.Call
	// origins has the index of the call for each stack outside of a request, of which only the last one matters.
	origins map[origin]int
	// sockets gives each connection its index as a name.
	sockets []*socket
	// inodes has the file of each write, by the index of its call.
	inodes map[int]*inode
	text   []byte
}

// origin is a stack on a node, with the file that it writes to.
type origin struct {
	node  string
	stack [48]uintptr
	inode *inode
}

// Record lets the hosts report their calls to a new recorder. It must be called outside of the bubble.
func (n *Network) Record(watch *calls.Watch) *Recorder {
	const maxStackText = 64 << 10
	n.recorder = &Recorder{
		watch: watch, origins: make(map[origin]int, 1024), inodes: make(map[int]*inode, 1024),
		text: make([]byte, maxStackText),
	}
	return n.recorder
}

// Calls returns what was recorded, in the order of time.
func (r *Recorder) Calls() []calls.Call {
	return slices.SortedStableFunc(slices.Values(r.calls), func(a, b calls.Call) int { return int(a.At - b.At) })
}

// Enter records that the calling process has begun one of its own functions.
func (r *Recorder) Enter() {
	if p, inProcess := hooks.Current().(*Process); inProcess {
		defer hooks.Leave().Enter()
		r.add(calls.Ran, p.host, nil, nil)
	}
}

// noteData records that a connection has received or sent some data. r may be nil.
func (r *Recorder) noteData(action calls.Action, s *socket, data []byte) {
	if r == nil || len(data) == 0 {
		return
	}
	if c := r.add(action, s.process.host, nil, data); c != nil {
		if !slices.Contains(r.sockets, s) {
			r.sockets = append(r.sockets, s)
		}
		c.Object = strconv.Itoa(slices.Index(r.sockets, s))
	}
}

// noteWrite records a write to a file of the data. r may be nil.
func (r *Recorder) noteWrite(f *file, data []byte) {
	if r != nil && f.covered {
		r.add(calls.Wrote, f.process.host, f.inode, data)
	}
}

// noteLoss gives the writes to a file the name with which that file loses data, because it may have been renamed since.
// r may be nil.
func (r *Recorder) noteLoss(node *inode, name string) {
	if r == nil {
		return
	}
	for i := range r.calls {
		if r.inodes[i] == node && r.calls[i].Object == "" {
			r.calls[i].Object = name
		}
	}
}

// add returns the recorded call, or nil if the watch does not want it.
func (r *Recorder) add(action calls.Action, h *Host, file *inode, data []byte) *calls.Call {
	at := time.Since(r.watch.Started)
	if !r.watch.Wants(action, h.name, at) {
		return nil
	}
	here := origin{node: h.name, inode: file}
	depth := runtime.Callers(1, here.stack[:])
	c := calls.Call{Action: action, Node: h.name, At: at, HasKey: r.watch.HasKey(data)}
	if r.watch.IsInRequest(h.name, at) {
		c.Thread, c.Parent = r.goroutines()
	} else if i, isKnown := r.origins[here]; isKnown {
		r.calls[i].At = at
		r.calls[i].HasKey = r.calls[i].HasKey || c.HasKey
		return &r.calls[i]
	} else {
		r.origins[here] = len(r.calls)
	}
	c.Stack = slices.Clone(here.stack[:depth])
	r.inodes[len(r.calls)] = file
	r.calls = append(r.calls, c)
	return &r.calls[len(r.calls)-1]
}

// goroutines returns the numbers of the calling goroutine and of the one that has started it.
func (r *Recorder) goroutines() (own, parent int) {
	text := r.text[:runtime.Stack(r.text, false)]
	numberIn := func(text []byte) int {
		_, after, _ := bytes.Cut(text, []byte("goroutine "))
		n, _ := strconv.Atoi(string(after[:max(0, bytes.IndexAny(after, " \n"))])) // It is 0 without a parent.
		return n
	}
	_, creation, _ := bytes.Cut(text, []byte("\ncreated by "))
	return numberIn(text), numberIn(creation)
}
