package traces

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/checkers/tracefile"
)

// LiveTraces checks the traces of running nodes against Raft's invariants. Each round has two steps: [LiveTraces.Read],
// and then [LiveTraces.Evidence], with the faults that the history has by then. It is for one goroutine.
type LiveTraces struct {
	checker *invariants.Checker
	// owners maps the identities of members to their nodes.
	owners map[string]string
	// read counts the bytes that were read of each trace's text.
	read   map[string]int64
	events uint64

	// unread has the lines of this round.
	unread map[string][]byte
	// complete is true if those are all the lines that the traces had.
	complete bool

	// With a shared clock:
	// steady is nil if the traces have no common order.
	steady func() bool
	// readAt is when this round began. The traces then had the causes of all earlier events.
	readAt int64
	// held has the events of later times, or of incomplete rounds.
	held map[string][]invariants.Event
}

const (
	// maxLiveChunk is the number of bytes of a trace that are read in one round.
	maxLiveChunk = 16 << 20
	// maxLiveEvents limits the events of all nodes. With their entries, the checker then needs some hundred megabytes.
	maxLiveEvents = 50_000_000
	// maxHeldEvents limits the held events of one node. Beyond that the check gives up the common order.
	maxHeldEvents = 200_000
)

// NewLiveTraces returns a check for traces from their start.
func NewLiveTraces() *LiveTraces {
	return &LiveTraces{
		checker: invariants.New(invariants.Options{}), owners: make(map[string]string), read: make(map[string]int64),
	}
}

// NewOrderedLiveTraces is [NewLiveTraces] for nodes with the clock of this process: see [Invariants].SharedClock.
// steady reports whether that clock has never been set. When the order becomes uncertain, the check starts again
// without the order.
func NewOrderedLiveTraces(steady func() bool) *LiveTraces {
	l := NewLiveTraces()
	l.checker = invariants.New(invariants.Options{OneClock: true})
	l.steady, l.held = steady, make(map[string][]invariants.Event)
	return l
}

// Read reads the new lines of the traces, by node. The error is the reason why they cannot be checked any more.
func (l *LiveTraces) Read(traces map[string]string) error {
	l.unread, l.complete, l.readAt = make(map[string][]byte), true, time.Now().UnixNano()
	for _, node := range slices.Sorted(maps.Keys(traces)) {
		lines, all := l.readTrace(traces[node], l.read[node])
		l.unread[node] = lines
		l.read[node] += int64(len(lines))
		l.complete = l.complete && all
	}
	if l.events > maxLiveEvents {
		return fmt.Errorf("the traces have more than %d events", maxLiveEvents)
	}
	return nil
}

// readTrace returns the complete lines after an offset, and whether these are all. A node that moves lines from the
// tail to the compressed file can make a read fail; the next round repeats it.
func (l *LiveTraces) readTrace(path string, at int64) (lines []byte, all bool) {
	text, err := tracefile.OpenText(path, os.Open)
	if err != nil {
		return nil, false
	}
	defer func() { _ = text.Close() }() // The file is only read.
	size := text.Size() - at
	if size < 0 {
		return nil, false
	}
	chunk := min(size, maxLiveChunk)
	data, err := io.ReadAll(io.NewSectionReader(text, at, chunk))
	return data[:bytes.LastIndexByte(data, '\n')+1], err == nil && int64(len(data)) == size
}

// Evidence checks the lines that were read last. The run must have all faults that began before.
func (l *LiveTraces) Evidence(ctx context.Context, run *checkers.Run) (*checkers.InvariantsEvidence, error) {
	for _, broken := range run.Breaches {
		l.checker.DataLost(broken.Node, describeDataLoss(broken))
	}
	for _, node := range slices.Sorted(maps.Keys(l.unread)) {
		err := invariants.ReadFrom(ctx, bytes.NewReader(l.unread[node]), run.Traces[node], node, func(e invariants.Event) {
			l.events++
			l.owners[e.Node] = node
			if l.steady == nil {
				l.checker.Add(e)
			} else {
				l.held[node] = append(l.held[node], e)
			}
		})
		if err != nil && invariants.IsTLA(ctx, run.Traces) {
			err = errors.New("the format of etcd-raft needs the complete traces")
		}
		if err != nil {
			return nil, err
		}
	}
	if l.steady != nil && !l.addInOrder(run) {
		*l = *NewLiveTraces()
	}
	l.unread = nil
	evidence := &checkers.InvariantsEvidence{Nodes: slices.Sorted(maps.Keys(l.read)), Events: l.events}
	if l.complete {
		evidence.Report.Violations = l.checker.Checkpoint()
		nameMembers(evidence, l.owners)
	}
	return evidence, nil
}

// addInOrder checks the held events whose causes have been read. It reports whether their order is certain.
func (l *LiveTraces) addInOrder(run *checkers.Run) bool {
	l.complete = l.complete && len(l.unread) == len(run.Nodes)
	var due []iter.Seq[invariants.Event]
	for _, node := range slices.Sorted(maps.Keys(l.held)) {
		events, n := l.held[node], 0
		for l.complete && n < len(events) && events[n].Time < l.readAt {
			n++
		}
		if len(events)-n > maxHeldEvents {
			return false
		}
		due, l.held[node] = append(due, slices.Values(events[:n])), events[n:]
	}
	inOrderOfTime(due, l.checker.Add)
	return len(run.Breaches) == 0 && l.checker.Complete() && l.steady()
}
