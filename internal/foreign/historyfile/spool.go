package historyfile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/metrics"
	"slices"
	"sync"
	"unsafe"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/sizes"
)

// spool keeps the events of a history: in memory while they are few, and then in a temporary file, which is much
// faster to read again than the original. The owner must call remove.
type spool struct {
	max    int               // events in memory
	memory uint64            // It is the limit of the checkers in bytes, or 0.
	count  int               // of all events
	events []histories.Event // all events, or the first ones if there is a file
	others []histories.Event // those of the nemesis and the observer

	path   string // of the temporary file; empty: none
	file   *os.File
	packer *histories.Packer
	digest *digest // It has all events of the file, and is nil without one.
}

var errTemporary = errors.New("keep the history in a temporary file")

// keptEvents is the number of events that stay in memory when the history moves to a file.
const keptEvents = 1000

func (s *spool) add(e *histories.Event) error {
	s.count++
	if e.Process < 0 {
		s.others = append(s.others, *e)
	}
	if s.packer != nil {
		return written(s.write(e))
	}
	if len(s.events) == cap(s.events) {
		s.events = slices.Grow(s.events, len(s.events)+1) // append grows by a quarter, and would copy more
	}
	s.events = append(s.events, *e)
	if e.F == "txn" { // The reader may overwrite its value.
		s.events[len(s.events)-1].Value = mapIntegers(e.Value, func(n int64) int64 { return n })
	}
	if len(s.events) > s.max {
		return written(s.move())
	}
	return nil
}

func written(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", errTemporary, err)
}

// move writes the events to a file.
func (s *spool) move() (err error) {
	if s.file, err = os.CreateTemp("", "capsize-history-*"); err != nil {
		return err
	}
	s.path = s.file.Name()
	temporary.Store(s.path, nil)
	s.digest = newDigest(s.memory)
	s.packer, err = histories.NewPacker(s.file)
	for i := 0; i < len(s.events) && err == nil; i++ {
		err = s.write(&s.events[i])
	}
	s.events = slices.Clone(s.events[:min(len(s.events), keptEvents)])
	return err
}

func (s *spool) write(e *histories.Event) error {
	s.digest.add(e)
	return s.packer.Write(e)
}

// end must follow the last event.
func (s *spool) end() error {
	if s.packer == nil {
		return nil
	}
	s.digest.end()
	if err := s.packer.Flush(); err != nil {
		return written(err)
	}
	return written(s.file.Close())
}

// each yields all events. Yield may change the event.
func (s *spool) each(yield func(*histories.Event) error) error {
	if s.path == "" {
		for _, e := range s.events {
			if err := yield(&e); err != nil {
				return err
			}
		}
		return nil
	}
	file, err := histories.Scan(s.path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // only read
	for file.Next() {
		if err := yield(file.Event()); err != nil {
			return err
		}
	}
	return file.Err()
}

// rewrite replaces the events by what a stage makes of them.
func (s *spool) rewrite(stage func(yield func(*histories.Event) error) func(*histories.Event) error) error {
	s.digest = nil
	old := *s
	defer old.remove()
	*s = spool{max: s.max, memory: s.memory}
	if err := old.each(stage(s.add)); err != nil {
		return err
	}
	return s.end()
}

// bytesInMemory is the size of an event with its share of an operation, into which the checkers pair the events.
const bytesInMemory = uint64(unsafe.Sizeof(histories.Event{})) * 3 / 2

// load moves all events to memory.
func (s *spool) load(limit *memoryLimit) error {
	if s.path == "" {
		return nil
	}
	if err := limit.allows(uint64(s.count) * bytesInMemory); err != nil {
		return err
	}
	s.digest = nil
	all := make([]histories.Event, 0, s.count)
	err := s.each(func(e *histories.Event) error {
		all = append(all, *e)
		if len(all)%keptEvents == 0 {
			return limit.check()
		}
		return nil
	})
	s.remove()
	s.events = all
	return err
}

// remove removes the temporary file.
func (s *spool) remove() {
	if s.path != "" {
		_ = s.file.Close() // it may be closed already
		removeTemporary(s.path)
		s.path = ""
		s.digest = nil
	}
}

// temporary has the paths of temporary files.
var temporary sync.Map

// RemoveTemporary removes the temporary files of all histories, for a program that exits while it judges one.
func RemoveTemporary() {
	for path := range temporary.Range {
		removeTemporary(path.(string))
	}
}

func removeTemporary(path string) {
	temporary.Delete(path)
	_ = os.Remove(path) // nothing else uses it
}

// memoryLimit bounds how much the heap grows while a history is read.
type memoryLimit struct {
	ctx           context.Context
	bytes, before uint64
}

func newMemoryLimit(ctx context.Context, bytes uint64) *memoryLimit {
	return &memoryLimit{ctx: ctx, bytes: bytes, before: heap()}
}

// check returns an error if the limit is exceeded or the context has ended.
func (l *memoryLimit) check() error {
	if l.bytes == 0 || heap() <= l.before+l.bytes {
		return context.Cause(l.ctx)
	}
	runtime.GC() // the heap may be garbage only
	// Close to the limit, every further check would collect again.
	return l.allows((max(heap(), l.before) - l.before) / 7 * 8)
}

func (l *memoryLimit) allows(bytes uint64) error {
	if l.bytes == 0 || bytes <= l.bytes {
		return nil
	}
	return &Refusal{Reason: fmt.Sprintf("the history needs more than %s of memory, which is the limit; raise it with "+
		"--check-memory", sizes.Bytes(l.bytes))}
}

// heap returns the size of the heap's objects in bytes, garbage included.
func heap() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
