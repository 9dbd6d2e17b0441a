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
	// The latest part of the log is kept if an entry has a pattern for it, because a pattern can span many lines.
	text  []byte
	lines []timedLine
	// firstMatch has the time of the first matching line for each pattern that has been found.
	firstMatch map[string]time.Duration
	// If the log is polled, all lines from before readUntil have been read. A simulation passes each line on at once.
	isPolled  bool
	readUntil time.Duration
}

// timedLine is a line that was written after a time of the history.
type timedLine struct {
	end   int // in the text
	since time.Duration
}

// of returns the log of a node. The caller holds the lock.
func (k *knownLogs) of(node string) *knownLog {
	if k.byNode[node] == nil {
		k.byNode[node] = &knownLog{firstMatch: make(map[string]time.Duration)}
	}
	return k.byNode[node]
}

// add keeps a line. If too much text has accumulated, it searches that text and then discards its older half.
func (l *knownLog) add(line string, since time.Duration, entries known.List) {
	l.text = append(l.text, line+"\n"...)
	l.lines = append(l.lines, timedLine{len(l.text), since})
	if len(l.text) < logfile.HeadSize {
		return
	}
	l.search(entries)
	middle := len(l.lines) / 2
	discarded := l.lines[middle].end
	l.text = slices.Delete(l.text, 0, discarded)
	l.lines = slices.Delete(l.lines, 0, middle+1)
	for i := range l.lines {
		l.lines[i].end -= discarded
	}
}

// search looks in the kept text for the patterns that have not matched yet.
func (l *knownLog) search(entries known.List) {
	for _, entry := range entries {
		if _, hasMatched := l.firstMatch[entry.Log]; hasMatched {
			continue
		}
		if offset := entry.FindIn(l.text); offset >= 0 {
			first := sort.Search(len(l.lines)-1, func(i int) bool { return l.lines[i].end > offset })
			l.firstMatch[entry.Log] = l.lines[first].since
		}
	}
}

// LogPolled notes that [Run.Logged] has received every line of a node that is older than age. It is safe for concurrent
// use.
func (r *Run) LogPolled(node string, age time.Duration) {
	r.knownLogs.mu.Lock()
	defer r.knownLogs.mu.Unlock()
	log := r.knownLogs.of(node)
	log.isPolled = true
	log.readUntil = max(0, r.History.Elapsed()-age)
}

// readKnown looks for the conditions of known findings in a line that a node has logged at most the time age ago.
func (r *Run) readKnown(node, line string, age time.Duration) {
	defer hooks.Leave().Enter() // a simulated process must not be killed with the lock
	k := &r.knownLogs
	k.mu.Lock()
	defer k.mu.Unlock()
	log := k.of(node)
	since := max(0, r.History.Elapsed()-age)
	if r.Known.HasLogs() {
		log.add(line, since, r.Known)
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

// recordKnownLogs records for each node when the pattern of each entry can have matched at the earliest. A pattern that
// has not matched yet may still do so, for example at the shutdown, but only after the log was last read.
func (r *Run) recordKnownLogs() {
	defer hooks.Leave().Enter()
	r.knownLogs.mu.Lock()
	defer r.knownLogs.mu.Unlock()
	for _, node := range r.Nodes {
		log := r.knownLogs.of(node)
		log.search(r.Known)
		if !log.isPolled {
			log.readUntil = r.History.Elapsed()
		}
		for _, entry := range r.Known {
			if entry.Log == "" {
				continue
			}
			since, hasMatched := log.firstMatch[entry.Log]
			if !hasMatched {
				since = log.readUntil
			}
			Observed(r.History, histories.Event{F: known.LogEvent, Key: entry.Log, Node: node, Since: since})
		}
	}
}
