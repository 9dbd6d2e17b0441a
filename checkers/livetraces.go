package checkers

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/checkers/tracefile"
)

// LiveTraces checks the traces of running nodes against Raft's invariants. Each round has two steps: [LiveTraces.Read],
// and then [LiveTraces.Evidence], with the faults that the history has by then. It is for one goroutine.
type LiveTraces struct {
	checker *invariants.Checker
	owners  map[string]string // of identities
	read    map[string]int64  // bytes of each trace's text
	events  uint64

	unread   map[string][]byte // lines of this round
	complete bool              // they are all lines that the traces had
}

const (
	maxLiveChunk  = 16 << 20   // bytes of a trace that are read in one round
	maxLiveEvents = 50_000_000 // of all nodes; with their entries, the checker has some hundred megabytes then
)

// NewLiveTraces returns a check for traces from their start.
func NewLiveTraces() *LiveTraces {
	return &LiveTraces{
		checker: invariants.New(invariants.Options{}), owners: make(map[string]string), read: make(map[string]int64),
	}
}

// Read reads the new lines of the traces, by node. The error is the reason why they cannot be checked any more.
func (l *LiveTraces) Read(traces map[string]string) error {
	l.unread, l.complete = make(map[string][]byte), true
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
	defer func() { _ = text.Close() }() // only read
	size := text.Size() - at
	if size < 0 {
		return nil, false
	}
	chunk := min(size, maxLiveChunk)
	data, err := io.ReadAll(io.NewSectionReader(text, at, chunk))
	return data[:bytes.LastIndexByte(data, '\n')+1], err == nil && int64(len(data)) == size
}

// Evidence checks the lines that were read last. The run must have all faults that began before.
func (l *LiveTraces) Evidence(ctx context.Context, run *Run) (*InvariantsEvidence, error) {
	for _, breach := range run.Breaches {
		l.checker.DataLost(breach.Node, breach.dataLoss())
	}
	for _, node := range slices.Sorted(maps.Keys(l.unread)) {
		err := invariants.ReadFrom(ctx, bytes.NewReader(l.unread[node]), run.Traces[node], node, func(e invariants.Event) {
			l.events++
			l.owners[e.Node] = node
			l.checker.Add(e)
		})
		if err != nil && invariants.IsTLA(ctx, run.Traces) {
			err = errors.New("the format of etcd-raft needs the complete traces")
		}
		if err != nil {
			return nil, err
		}
	}
	l.unread = nil
	evidence := &InvariantsEvidence{Nodes: slices.Sorted(maps.Keys(l.read)), Events: l.events}
	if l.complete {
		evidence.Report.Violations = l.checker.Checkpoint()
		evidence.name(l.owners)
	}
	return evidence, nil
}
