package phases

import (
	"context"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/instrument/openbugs"
)

// knownLogs has what the logs of the nodes say about known findings. The history records when they said it, because a
// known bug explains nothing that came before it.
type knownLogs struct {
	mu       sync.Mutex // is never held while time passes
	byNode   map[string]*knownLog
	hasEnded bool   // the cause of a known bug has ended the test
	cancel   func() // ends the test; nil before it has begun
}

// knownLog is the log of one node.
type knownLog struct {
	causes openbugs.Reader
	met    []string // the causes that the history has
	// The beginning of the log is kept if an entry has a pattern for it, which can span any number of lines.
	text  []byte
	lines []timedLine
}

// timedLine is a line that was written after a time of the history.
type timedLine struct {
	end   int // in the text
	since time.Duration
}

// readKnown looks for the conditions of known findings in a line that a node has logged at most the time age ago.
func (r *Run) readKnown(node, line string, age time.Duration) {
	defer hooks.Leave().Enter() // a simulated process must not be killed with the lock
	k := &r.knownLogs
	k.mu.Lock()
	defer k.mu.Unlock()
	log := k.byNode[node]
	if log == nil {
		log = new(knownLog)
		k.byNode[node] = log
	}
	since := max(0, r.History.Elapsed()-age)
	if r.Known.HasLogs() && len(log.text) < logfile.HeadSize {
		log.text = append(log.text, line+"\n"...)
		log.lines = append(log.lines, timedLine{len(log.text), since})
	}
	sighting, found := log.causes.Read(line)
	if !found || k.hasEnded {
		return
	}
	event := histories.Event{F: known.CauseEvent, Key: sighting.Cause, Node: node, Since: since}
	isKnown := slices.Contains(r.Known.Causes(), sighting.Cause)
	switch {
	case isKnown && sighting.EndsTest:
		event.F = known.EndEvent
		k.hasEnded = true
	case !isKnown && slices.Contains(log.met, sighting.Cause):
		return // one event is enough for a hint
	case !isKnown:
		log.met = append(log.met, sighting.Cause)
	}
	Observed(r.History, event)
	if k.hasEnded && k.cancel != nil {
		k.cancel()
	}
}

// untilKnownCause returns a context that also ends if the cause of a known bug ends the test.
func (r *Run) untilKnownCause(ctx context.Context) (context.Context, context.CancelFunc) {
	if len(r.Known.Causes()) == 0 {
		return ctx, func() {}
	}
	defer hooks.Leave().Enter()
	k := &r.knownLogs
	k.mu.Lock()
	defer k.mu.Unlock()
	ctx, k.cancel = context.WithCancel(ctx)
	if k.hasEnded {
		k.cancel()
	}
	return ctx, k.cancel
}

// HasEndedAtKnownCause reports whether the cause of a known bug has ended the test. A node may then never serve again.
// It is safe for concurrent use.
func (r *Run) HasEndedAtKnownCause() bool {
	defer hooks.Leave().Enter()
	r.knownLogs.mu.Lock()
	defer r.knownLogs.mu.Unlock()
	return r.knownLogs.hasEnded
}

// recordKnownLogs records for each node when the pattern of each entry can have matched at the earliest.
func (r *Run) recordKnownLogs() {
	defer hooks.Leave().Enter()
	r.knownLogs.mu.Lock()
	defer r.knownLogs.mu.Unlock()
	for _, node := range r.Nodes {
		log := r.knownLogs.byNode[node]
		if log == nil || len(log.lines) == 0 {
			continue
		}
		for _, entry := range r.Known {
			if entry.Log == "" {
				continue
			}
			first := len(log.lines) - 1 // the pattern may still match in later lines, such as those of the shutdown
			if at := entry.FindIn(log.text); at >= 0 {
				first = sort.Search(first, func(i int) bool { return log.lines[i].end > at })
			}
			Observed(r.History, histories.Event{F: known.LogEvent, Key: entry.Log, Node: node, Since: log.lines[first].since})
		}
	}
}
