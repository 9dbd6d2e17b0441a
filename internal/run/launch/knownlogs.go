package launch

// This file looks for the signs of known bugs in the logs and the exits of the nodes while a test runs.
//
// It records when each sign appeared, because a known bug must not excuse a violation that came before it. Some known
// bugs make everything after them meaningless, so their signs end the test.

import (
	"context"
	"slices"
	"sort"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

const (
	// KnownExitPause is the time after a known exit until the process is started again.
	KnownExitPause = 200 * time.Millisecond
	// KnownExitExcuse is the excuse that the history records for such an exit. In a message it follows the word "exited".
	KnownExitExcuse = "with a known finding"
)

// IsKnownExit reports whether an exit is one of the known findings.
func IsKnownExit(list known.List, exit *histories.Exit) bool {
	return list.HasCrashes() && list.Has(known.Crash, checkers.ExitText(exit))
}

// KnownReader reads the logs of one run. It is safe for concurrent use, even by simulated processes.
type KnownReader struct {
	*probe.Env

	mu     hooks.Mutex
	byNode map[string]*nodeLog
	// lost lists the checks whose loss the history already has.
	lost []string
	// hasEnded is true if the cause of a known bug has ended the test.
	hasEnded bool
	// cancel ends the test. It is nil until the test begins.
	cancel func()
}

// NewKnownReader returns a reader that has read nothing.
func NewKnownReader(env *probe.Env) *KnownReader {
	return &KnownReader{Env: env, byNode: make(map[string]*nodeLog)}
}

// Read looks for the conditions of known findings in a line that a node has logged at most the time age ago.
func (r *KnownReader) Read(node, line string, age time.Duration) {
	defer r.mu.Lock().Unlock()
	log := r.of(node)
	since := max(0, r.History.Elapsed()-age)
	if r.Known.HasLogs() {
		log.add(line, since, r.Known)
	}
	if loss, found := loglines.ReadHookFailure(line); found && !slices.Contains(r.lost, loss.Check) {
		r.lost = append(r.lost, loss.Check)
		r.Record(histories.Event{F: known.LossEvent, Key: loss.Check, Node: node, Error: loss.Note})
	}
	sighting, found := log.causes.Read(line)
	if !found || r.hasEnded {
		return
	}
	event := histories.Event{F: known.CauseEvent, Key: sighting.Cause, Node: node, Since: since}
	isKnown := slices.Contains(r.Known.Causes(), sighting.Cause)
	switch {
	case isKnown && sighting.EndsTest:
		event.F = known.EndEvent
		r.hasEnded = true
	case !isKnown && slices.Contains(log.met, sighting.Cause):
		// A cause that the user has not listed only gives a hint, for which one event is enough.
		return
	case !isKnown:
		log.met = append(log.met, sighting.Cause)
	}
	r.Record(event)
	if r.hasEnded && r.cancel != nil {
		r.cancel()
	}
}

// Polled notes that [KnownReader.Read] has received every line of a node that is older than age.
func (r *KnownReader) Polled(node string, age time.Duration) {
	defer r.mu.Lock().Unlock()
	log := r.of(node)
	log.isPolled = true
	log.readUntil = max(0, r.History.Elapsed()-age)
}

// UntilCause returns a context that also ends if the cause of a known bug ends the test.
func (r *KnownReader) UntilCause(ctx context.Context) (context.Context, context.CancelFunc) {
	if len(r.Known.Causes()) == 0 {
		return ctx, func() {}
	}
	defer r.mu.Lock().Unlock()
	ctx, r.cancel = context.WithCancel(ctx)
	if r.hasEnded {
		r.cancel()
	}
	return ctx, r.cancel
}

// HasEndedTest reports whether the cause of a known bug has ended the test. A node may then never serve again.
func (r *KnownReader) HasEndedTest() bool {
	defer r.mu.Lock().Unlock()
	return r.hasEnded
}

// RecordMatches records for each node when the pattern of each entry can have matched at the earliest. A pattern that
// has not matched yet may still do so, for example at the shutdown, but only after the log was last read.
func (r *KnownReader) RecordMatches() {
	defer r.mu.Lock().Unlock()
	for _, node := range r.Nodes {
		log := r.of(node)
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
			r.Record(histories.Event{F: known.LogEvent, Key: entry.Log, Node: node, Since: since})
		}
	}
}

// of returns the log of a node. The caller holds the lock.
func (r *KnownReader) of(node string) *nodeLog {
	if r.byNode[node] == nil {
		r.byNode[node] = &nodeLog{firstMatch: make(map[string]time.Duration)}
	}
	return r.byNode[node]
}

// nodeLog is the log of one node.
type nodeLog struct {
	causes loglines.HookReader
	// met lists the causes that the history already has.
	met []string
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
	// end is the offset in the kept text at which the line ends.
	end   int
	since time.Duration
}

// add keeps a line. If too much text has accumulated, it searches that text and then discards its older half.
func (l *nodeLog) add(line string, since time.Duration, entries known.List) {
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
func (l *nodeLog) search(entries known.List) {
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
