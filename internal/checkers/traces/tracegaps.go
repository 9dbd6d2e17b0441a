package traces

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// Many violations rest on the absence of an event, such as an acknowledgement. In the order of time the checker
// concludes that at once, before it can know that a trace lacks lines. So violations are examined again if any trace is
// in doubt.

// withoutGaps returns the evidence with only those violations that do not depend on missing or damaged lines.
func withoutGaps(ctx context.Context, run *checkers.Run, first tracePass) *checkers.InvariantsEvidence {
	gaps := first.gaps(run)
	if len(gaps) == 0 && !run.HistoryCut {
		return first.evidence
	}
	recorded := int64(math.MaxInt64) // A later fault, which may explain a violation, can be missing.
	if run.HistoryCut {
		recorded = run.Started.UnixNano()
		if len(run.History) > 0 {
			recorded += int64(run.History[len(run.History)-1].Time)
		}
	}
	pass := first
	if len(run.Damaged) > 0 {
		pass = checkTraces(ctx, run, first.ordered, gaps)
	}
	complete := recorded
	for node := range gaps {
		complete = min(complete, pass.completeUntil(node))
	}
	keepUntil(&pass.evidence.Report, complete)
	if len(pass.evidence.Report.Violations) > 0 {
		return pass.evidence
	}
	// Without the order, the checker leaves undecided whatever depends on an incomplete trace.
	evidence := checkTraces(ctx, run, false, gaps).evidence
	keepUntil(&evidence.Report, recorded)
	if len(evidence.Report.Incomplete)+len(evidence.Untraced) == 0 {
		evidence.Report.Incomplete = map[string]string{"history": "it ends before the traces do"}
	}
	return evidence
}

// gaps returns the nodes whose traces may lack an event that one of the violations needs, with the reason.
func (p tracePass) gaps(run *checkers.Run) map[string]string {
	var latest int64
	for _, v := range p.evidence.Report.Violations {
		latest = max(latest, timeOf(v))
	}
	gaps := make(map[string]string)
	// A trace that was cut at the end of a line looks complete. But a node that was still running at the end of the run
	// has events after any violation that is not at the very end.
	for i := range run.History {
		e := &run.History[i]
		running := e.Final && e.Type == histories.OK || e.State != nil
		if end, traced := p.ends[e.Node]; running && traced && end.last < latest {
			gaps[e.Node] = fmt.Sprintf("trace %s:%d is the last event, at %s, but the node still answered at %s",
				run.Traces[e.Node], end.events, checkers.Clock(time.Unix(0, end.last).Sub(run.Started)), checkers.Clock(e.Time))
		}
	}
	for node, path := range run.Traces {
		if damage, damaged := run.Damaged[path]; damaged {
			gaps[node] = damage.Why
		}
	}
	for _, node := range p.evidence.Untraced {
		gaps[node] = "no trace"
	}
	maps.Copy(gaps, p.evidence.Report.Incomplete)
	return gaps
}

// completeUntil returns the time until which the trace of a node has all events.
func (p tracePass) completeUntil(node string) int64 {
	if _, incomplete := p.evidence.Report.Incomplete[node]; incomplete {
		return p.ends[node].inSequence
	}
	return p.ends[node].last
}

// keepUntil removes the violations after a time.
func keepUntil(r *invariants.Report, until int64) {
	listed := len(r.Violations)
	r.Violations = slices.DeleteFunc(r.Violations, func(v invariants.Violation) bool { return timeOf(v) > until })
	if len(r.Violations) < listed {
		r.More = 0 // They have no times.
	}
}

// timeOf returns the time of the last event that a violation rests on.
func timeOf(v invariants.Violation) (at int64) {
	for i := range v.Events {
		at = max(at, v.Events[i].Time)
	}
	return at
}

// lineLimit is a reader that ends after a number of lines.
type lineLimit struct {
	io.Reader
	lines int
}

func (l *lineLimit) Read(p []byte) (int, error) {
	if l.lines == 0 {
		return 0, io.EOF
	}
	n, err := l.Reader.Read(p)
	length := 0
	for line := range bytes.Lines(p[:n]) {
		length += len(line)
		if line[len(line)-1] == '\n' {
			l.lines--
		}
		if l.lines == 0 {
			return length, nil
		}
	}
	return n, err
}
