package bridge

import (
	"log"
	"sync"

	"github.com/capsize-raft/capsize/internal/histories/messages"
)

// record writes the messages that the node sends and receives to a file. A full disk, for example, must not stop them.
type record struct {
	mu     sync.Mutex
	writer *messages.Writer // nil: nothing is recorded
}

func (r *record) open(path string) {
	if path == "" {
		return
	}
	var err error
	if r.writer, err = messages.Append(path); err != nil {
		log.Printf("the node's messages are not recorded: %v", err)
		r.writer = nil
	}
}

// add writes an entry for a message.
func (r *record) add(entry messages.Message, m message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.writer == nil {
		return
	}
	entry.Src, entry.Dest, entry.Body = m.Src, m.Dest, string(m.Body)
	if err := r.writer.Write(entry); err != nil {
		log.Printf("the record of the node's messages ends: %v", err)
		_ = r.writer.Close() // the first error is logged
		r.writer = nil
	}
}

func (r *record) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.writer != nil {
		_ = r.writer.Close() // every message has been written
		r.writer = nil
	}
}
