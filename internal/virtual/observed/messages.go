package observed

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// Message is a message that an instance of a library has sent or received.
type Message struct {
	Time       int64 // as in a [Record]
	Process    any   // of the instance, as [hooks.Current] returns it
	IsReceived bool
	Own, Peer  ID
	// IsStart marks a record that is no message, and only says which process has the ID Own.
	IsStart bool
	// Type is the name of the message, or else Number is its type in etcd-raft.
	Type   string
	Number int32
	// Labels names the first Values. Spaces separate the names.
	Labels string
	Values [7]uint64

	previous *Message
}

// ID identifies a member by a number or by a name, as its library does.
type ID struct {
	Number uint64
	Name   string
}

// messageList is a list without a lock. Taking one would be a step of the node's goroutine, and so change the run.
type messageList struct {
	last  atomic.Pointer[Message]
	count atomic.Int64
}

// messages is the list of the test that runs, or nil. It needs no [Recording], which nodes with own traces lack.
var messages *messageList

// maxMessages bounds the memory of the list to about 60 MB. Later messages are not recorded.
const maxMessages = 300_000

// BeginMessages begins to record the messages of a test.
func BeginMessages() { messages = new(messageList) }

// Exchanged records a message of the caller. It takes no step, so a seed has the same history with and without it.
func Exchanged(m *Message) {
	list := messages
	if list == nil {
		return
	}
	count := list.count.Add(1)
	if count <= maxMessages {
		m.Process = hooks.Current()
		m.previous = list.last.Swap(m)
	}
}

// EndMessages returns the messages of a test in their order, and whether these are all. No node may run any more.
func EndMessages() (recorded []*Message, areAll bool) {
	list := cmp.Or(messages, new(messageList))
	messages = nil
	for m := list.last.Load(); m != nil; m = m.previous {
		recorded = append(recorded, m)
	}
	slices.Reverse(recorded)
	return recorded, list.count.Load() <= maxMessages
}
