package reports

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// This file decides where the excerpts of a failure begin, and which events of the cluster stand beside them.

const (
	// maxFaultAge is how long before a proof a fault may have ended, or a leader may have been elected, and still
	// explain it.
	maxFaultAge = 2 * time.Second
	// campaignTime is how long before the first poll that shows a leader its election may have begun.
	campaignTime = 500 * time.Millisecond
)

// landmark is an event by which a reader finds their way through a failure: a step of a fault, a restart, the first
// poll that shows a leader, or a step of an operation of the proof.
type landmark struct {
	record statement.Record
	kind   string // It is the kind of an [entry].
	node   string // It is empty unless a node is the subject of the text.
	text   string
	until  time.Duration // An excerpt that begins later omits the landmark.
}

func (m landmark) at() time.Duration {
	_, at := m.record.Span()
	return at
}

func byRecord(a, b landmark) int { return a.record.Compare(b.record) }

// landmarksOf returns the landmarks of a timeline in the order of the history.
func landmarksOf(t *timeline.Timeline) (marks []landmark) {
	for _, f := range t.Faults {
		name := (&faultView{f}).withDetail()
		effective, ended := f.Verified()
		if f.HasEffect && !f.Course.WasInVain() {
			marks = append(marks, landmark{effective, "fault", "", name + " has taken effect", f.End(histories.Forever)})
		}
		if f.HasEnded {
			marks = append(marks, landmark{ended, "fault", "", name + " has been healed", f.Healed})
		}
	}
	for _, node := range t.Nodes {
		for _, c := range t.ChangesOf(node, t.End()) {
			if c.Kind == timeline.Restart && t.Effects.Of(c.Fault.Kind).Silences {
				marks = append(marks, landmark{c.Record, "fault", "", "restart " + node, c.At})
			}
		}
	}
	for _, e := range t.Elections {
		if _, at := e.Seen.Record.Span(); e.Seen.Record.Exists() {
			text := "is seen to lead" + histories.InTerm(" term %d", e.Seen.Term)
			marks = append(marks, landmark{e.Seen.Record, "election", e.Node, text, at})
		}
	}
	slices.SortStableFunc(marks, byRecord)
	return marks
}

// origin returns when the events began that have led to the failure. That is the fault from which a crashed node had
// not recovered, or else the fault before the last election, that election, or the last fault. Without any of them it
// is the end of the proof.
func (s excerptScope) origin(t *timeline.Timeline) time.Duration {
	if s.crash != nil && s.crash.stop != nil {
		return s.crash.stop.Inject
	}
	if s.isStall {
		return max(0, s.from-campaignTime)
	}
	origin := s.to
	latest := s.to                                             // for the effect of the fault
	for _, e := range t.Elections[min(1, len(t.Elections)):] { // Every run has a first election.
		if e.At >= s.from-maxFaultAge && e.At <= s.to {
			origin = max(0, e.At-campaignTime)
			latest = e.At
		}
	}
	for _, f := range slices.Backward(t.Faults) {
		if f.HasEffect && f.TookEffect <= latest && f.End(s.to) >= min(s.from, latest)-maxFaultAge {
			return f.Inject
		}
	}
	return origin
}

// clusterEntries returns the landmarks within a time, and those before it that still matter: the steps of the proof's
// operations, and the faults that were active.
func (s excerptScope) clusterEntries(t *timeline.Timeline, from, to time.Duration) (now, before []entry) {
	marks := landmarksOf(t)
	add := func(record statement.Record, kind, text string) {
		marks = append(marks, landmark{record: record, kind: kind, text: text, until: histories.Forever})
	}
	for i, op := range s.core {
		who := fmt.Sprintf("%s: process %d", operationLabel(i), op.Process)
		// The start names no node, because the client may have been sent on to the one that answered.
		add(statement.Request(op), "operation", who+": "+describe(asked(op))+" starts")
		if op.Node != "" {
			who += " → " + op.Node
		}
		if op.Return != histories.Forever {
			add(statement.Answer(op), "operation", who+": "+describe(op)+" returns, "+outcome(op.Type))
		}
	}
	if s.crash != nil {
		add(statement.Finding(s.to), "exit", "✗ "+s.crash.Node+" has exited, with the output that is shown above")
	}
	slices.SortStableFunc(marks, byRecord)
	for _, m := range marks {
		e := entry{
			Kind: m.kind, At: m.at(), Timed: true, Text: strings.TrimSpace(m.node + " " + m.text),
			Guilty: m.kind == "operation" || m.kind == "exit",
		}
		switch {
		case m.until < from || e.At > to:
		case e.At < from:
			before = append(before, e)
		default:
			now = append(now, e)
		}
	}
	return now, before[max(0, len(before)-2*maxCell):]
}
