package agent

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/limits"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

// Undo describes how to undo something that would outlive an agent that is killed. It is plain data, since another
// process, the guardian, undoes it. Exactly one of the pointers is set.
type Undo struct {
	Resume    *Life        `json:"resume,omitempty"`    // the process tree was stopped
	End       *Life        `json:"end,omitempty"`       // the process tree must not outlive the agent
	Restart   *Ending      `json:"restart,omitempty"`   // the process was ended
	Clock     *Life        `json:"clock,omitempty"`     // the process's clocks were changed
	Limits    *limits.Undo `json:"limits,omitempty"`    // a process was limited
	HostClock *Untouched   `json:"hostClock,omitempty"` // the machine's clock was changed
	Disk      *string      `json:"disk,omitempty"`      // a layer covers the directory; the layer may have been killed too
	Tables    *[]string    `json:"tables,omitempty"`    // of nftables, which no socket owns
	Remedy    *Remedy      `json:"remedy,omitempty"`    // one of the system's own faults was injected
}

// Ending is a process that must run again after it was ended. The note is written before the signal is sent, so if the
// agent is killed between the two, the process still runs.
type Ending struct {
	Process clusters.Process `json:"process"`
	Life    Life             `json:"life"`
}

// Life is a process with the ways in which the guardian ends and resumes it.
type Life tree.Process

const (
	maxNotes     = 16384 // that are valid at the same time
	maxNoteLine  = 1 << 20
	noteProblems = 16                     // that are reported
	noteLimit    = time.Second            // for the guardian to read a note
	noteTries    = 4                      // that share noteLimit
	beatPeriod   = 500 * time.Millisecond // between two heartbeats
)

// note is a line of the journal. Without an Undo nothing is left to undo for its key; without a key it is a heartbeat.
type note struct {
	Key  string `json:"key,omitempty"`
	Undo *Undo  `json:"undo,omitempty"`
}

// journal is where an agent records what must be undone if it is killed, before it does it. A nil journal discards all
// notes.
type journal struct {
	*guardianLink
	prefix string // of its keys, which sets them apart from those of other sessions

	mu   sync.Mutex
	open []note // that were begun and not ended, the oldest first
}

// guardianLink carries the notes of all sessions of a process.
type guardianLink struct {
	lost chan struct{} // closed when the guardian takes no more notes

	mu     sync.Mutex
	out    io.Writer
	failed error // why it takes no more
}

func newJournal(out io.Writer) *journal {
	if out == nil {
		return nil
	}
	return &journal{guardianLink: &guardianLink{out: out, lost: make(chan struct{})}}
}

// forSession returns the journal of one of several sessions, which must not have the same number.
func (j *journal) forSession(number int) *journal {
	return &journal{guardianLink: j.guardianLink, prefix: fmt.Sprintf("session %d: ", number)}
}

// guardianLost returns a channel that is closed when the guardian takes no more notes. The agent exits then, since
// nothing would heal what it does if it were killed.
func (j *journal) guardianLost() <-chan struct{} {
	if j == nil {
		return nil
	}
	return j.lost
}

// processKey is the key of what was done to a process by name. Tools have keys of their own.
func processKey(name string) string { return "process " + name }

// begin records what must be undone. It replaces an earlier note with the same key. After an error the agent must not
// do it.
func (j *journal) begin(key string, undo Undo) error { return j.record(note{key, &undo}) }

// end removes a note. An error does not matter, since undoing something twice has no further effect.
func (j *journal) end(key string) { _ = j.record(note{Key: key}) }

func (j *journal) record(n note) error {
	if j == nil {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.open = slices.DeleteFunc(j.open, func(old note) bool { return old.Key == n.Key })
	if n.Undo != nil {
		j.open = append(j.open, n)
	}
	return j.write(note{j.prefix + n.Key, n.Undo})
}

// left returns the notes that were not ended, the latest first.
func (j *journal) left() []note {
	j.mu.Lock()
	defer j.mu.Unlock()
	left := slices.Clone(j.open)
	slices.Reverse(left)
	return left
}

// startBeats sends heartbeats to the guardian until stop is called, which may happen several times.
func (j *journal) startBeats() (stop func()) {
	if j == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	var beats sync.WaitGroup
	beats.Go(func() {
		for j.write(note{}) == nil {
			if !wait.Sleep(ctx, beatPeriod) {
				return
			}
		}
	})
	return func() {
		cancel()
		beats.Wait()
	}
}

// write writes a complete line. A torn line is the last one.
func (g *guardianLink) write(n note) error {
	line, err := json.Marshal(n)
	if err != nil {
		return err
	}
	if len(line) >= maxNoteLine {
		return fmt.Errorf("a message to the agent's parent process has %d bytes, want less than %d", len(line), maxNoteLine)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.failed != nil {
		return g.failed
	}
	if err := g.send(append(line, '\n')); err != nil {
		g.failed = fmt.Errorf("the agent's parent process no longer records what to undo: %w", err)
		close(g.lost)
	}
	return g.failed
}

// send retries after a timeout: on a busy host the deadline can pass before the write begins.
func (g *guardianLink) send(line []byte) error {
	for try := 1; ; try++ {
		if timed, ok := g.out.(interface{ SetWriteDeadline(time.Time) error }); ok {
			_ = timed.SetWriteDeadline(time.Now().Add(noteLimit / noteTries)) // a file that cannot have one does not block
		}
		n, err := g.out.Write(line)
		if try == noteTries || !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		line = line[n:]
	}
}

// readJournal reads a journal to its end and returns what must be undone, the latest first. It skips notes that are not
// valid, and reports them.
func readJournal(in io.Reader) ([]Undo, error) {
	latest := make(map[string]int) // key to the number of its note
	undos := make(map[int]Undo)
	var problems problemList
	lines := bufio.NewReaderSize(in, maxNoteLine)
	for number := 0; ; number++ {
		line, err := lines.ReadSlice('\n')
		if errors.Is(err, bufio.ErrBufferFull) {
			problems.add(fmt.Errorf("note %.100q…: longer than %d bytes", line, maxNoteLine))
			err = skipLine(lines)
			line = nil
		}
		if err != nil {
			if !errors.Is(err, io.EOF) {
				problems.add(err)
			} else if len(line) > 0 {
				problems.add(fmt.Errorf("note %.100q: it is torn", line)) // so the agent did not do what it describes
			}
			break
		}
		if line == nil {
			continue
		}
		var n note
		if err := json.Unmarshal(line, &n); err != nil {
			problems.add(fmt.Errorf("note %.100q: %w", line, err))
			continue
		}
		if old, known := latest[n.Key]; known {
			delete(undos, old)
			delete(latest, n.Key)
		}
		if n.Undo == nil {
			continue
		}
		if len(undos) >= maxNotes {
			problems.add(fmt.Errorf("note %q: there are %d others already", n.Key, maxNotes))
			continue
		}
		latest[n.Key], undos[number] = number, *n.Undo
	}
	numbers := slices.Sorted(maps.Keys(undos))
	slices.Reverse(numbers)
	return lists.Map(numbers, func(number int) Undo { return undos[number] }), problems.err()
}

// skipLine reads to the end of a line.
func skipLine(in *bufio.Reader) error {
	for {
		if _, err := in.ReadSlice('\n'); !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
}

// problemList keeps the first problems, and counts the others.
type problemList struct {
	first []error
	more  int
}

func (l *problemList) add(err error) {
	if len(l.first) < noteProblems {
		l.first = append(l.first, err)
	} else {
		l.more++
	}
}

func (l *problemList) err() error {
	if l.more > 0 {
		return errors.Join(append(l.first, fmt.Errorf("and %d more problems", l.more))...)
	}
	return errors.Join(l.first...)
}
