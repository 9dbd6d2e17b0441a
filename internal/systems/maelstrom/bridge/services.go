package bridge

import (
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

// ServicesPath is where the checker exchanges the messages between a node and Maelstrom's services, which run in the
// checker. It posts a [Batch] and gets one, as soon as the node sends a message or after pollLimit.
const ServicesPath = "/services"

const pollLimit = 200 * time.Millisecond

// Batch has the messages of one side that the other one has not confirmed.
type Batch struct {
	Life     string            `json:"life"`  // unique for each start of the node
	First    int               `json:"first"` // number of the first message, from 0 at the start of the node
	Messages []json.RawMessage `json:"messages"`
	Received int               `json:"received"` // number of messages received from the other side
	// StrayLine, in a batch of a node, is the first line of its standard output that was not a message.
	StrayLine string `json:"strayLine,omitempty"`
}

// Stream is one side of a connection between a node and the services. A batch can be lost, repeated or late, but each
// message arrives once and in order, unless the node restarts.
type Stream struct {
	life     string
	first    int
	messages []json.RawMessage
	bytes    int // size of messages
	received int
}

// Send adds a message, unless there is no room because the other side has confirmed none for long.
func (s *Stream) Send(line []byte) {
	if len(s.messages) < maxQueued && s.bytes+len(line) <= maxQueuedBytes {
		s.messages = append(s.messages, line)
		s.bytes += len(line)
	}
}

// Batch returns what the other side must get.
func (s *Stream) Batch() Batch {
	return Batch{Life: s.life, First: s.first, Messages: s.messages, Received: s.received}
}

// Restart begins a new life of the node, if it is one.
func (s *Stream) Restart(life string) {
	if s.life != life {
		*s = Stream{life: life}
	}
}

// Receive returns the new messages of a batch. A batch from another life has none.
func (s *Stream) Receive(b Batch) []json.RawMessage {
	if b.Life != s.life {
		return nil
	}
	for s.first < b.Received && len(s.messages) > 0 {
		s.bytes -= len(s.messages[0])
		s.first, s.messages = s.first+1, s.messages[1:]
	}
	known := s.received - b.First
	if known < 0 || known >= len(b.Messages) {
		return nil
	}
	s.received += len(b.Messages) - known
	return b.Messages[known:]
}

// serviceLink is the node's side of the connection to the services.
type serviceLink struct {
	mu     sync.Mutex
	stream Stream
	sent   chan struct{} // has a value after a message
}

func (s *serviceLink) send(line []byte) {
	s.mu.Lock()
	s.stream.Send(line)
	s.mu.Unlock()
	wait.Notify(s.sent)
}

// exchangeServices passes the services' answers to the node, and returns the node's requests.
func (b *Bridge) exchangeServices(w http.ResponseWriter, r *http.Request) {
	var batch Batch
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 2*maxQueuedBytes)).Decode(&batch); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	s := &b.services
	s.mu.Lock()
	for _, line := range s.stream.Receive(batch) {
		b.deliver(line)
	}
	waits := len(s.stream.messages) == 0
	s.mu.Unlock()
	if waits {
		select {
		case <-s.sent:
		case <-time.After(pollLimit):
		case <-r.Context().Done():
		}
	}
	b.mu.Lock()
	strayLine := b.firstOtherLine
	b.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	batch = s.stream.Batch()
	batch.StrayLine = strayLine
	_ = json.NewEncoder(w).Encode(batch) // what does not arrive is sent again
}
