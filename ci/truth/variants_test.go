package truth

import (
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/verdict"
	"github.com/capsize-raft/capsize/reports"
)

// This file changes the answers in a valid run. That gives the reports of failures without the build of a mutant.

// addVariants checks the reports that a valid run would get if it had missed a write, had lost one, or had not
// recovered.
func (a *audit) addVariants(ctx context.Context, valid *reports.Run) error {
	const maxReads = 2
	register := &linearizability.Checker{Object: linearizability.Register}
	variants := []*reports.Run{judged(ctx, valid, withoutLeader(valid), &checkers.Liveness{Bound: time.Second})}
	reads := 0
	for i, e := range valid.History {
		if e.F == "read" && e.Type == histories.OK && !e.Value.IsNil() && reads < maxReads {
			reads++
			variants = append(variants, judged(ctx, valid, withMissedWrite(valid, i), register),
				judged(ctx, valid, withLostWrite(valid, i), register))
		}
	}
	for _, variant := range variants {
		if err := a.add(ctx, variant, "", ""); err != nil {
			return err
		}
	}
	return nil
}

// judged returns a run with another history, and with the result of one checker.
func judged(ctx context.Context, valid *reports.Run, history []histories.Event, c checkers.Checker) *reports.Run {
	r := *valid
	r.History = history
	r.Results = checkers.JudgeAll(ctx, &checkers.Run{Nodes: r.Nodes, History: history}, []checkers.Checker{c})
	r.Verdict = string(checkers.Overall(r.Results))
	r.Headline = verdict.Headline(r.Verdict, r.Results)
	r.Title, r.Kind = reports.TitleOf(&r)
	return &r
}

// withMissedWrite lets the read that ends at a position return nothing.
func withMissedWrite(r *reports.Run, position int) []histories.Event {
	history := slices.Clone(r.History)
	history[position].Value = histories.Nil
	history[position].Revision = 0
	return history
}

// withLostWrite lets the first node answer all reads of a key after a position, and return nothing. Much later each
// node gets a final read, which it redirects to the first one.
func withLostWrite(r *reports.Run, position int) []histories.Event {
	history := slices.Clone(r.History)
	key := history[position].Key
	for i := range history {
		e := &history[i]
		e.Final = false
		if i > position && e.F == "read" && e.Key == key && e.Type == histories.OK {
			e.Value, e.Revision, e.Node = histories.Nil, 0, r.Nodes[0]
		}
	}
	history[len(history)-1].Time += time.Minute
	for _, node := range r.Nodes {
		history = withFinalRead(history, key, node, histories.Event{Type: histories.OK, Node: r.Nodes[0]})
	}
	return history
}

// withoutLeader replaces the answers after the last fault. Each node then redirects its reads to the first node, which
// never answers.
func withoutLeader(r *reports.Run) (history []histories.Event) {
	for i, e := range r.History {
		if e.Fault != nil {
			history = slices.Clone(r.History[:i+1])
		}
	}
	if history == nil {
		return r.History
	}
	for range 2 {
		for _, node := range r.Nodes {
			timeout := histories.Event{Type: histories.Fail, Node: r.Nodes[0], Error: "context deadline exceeded"}
			history = withFinalRead(history, "unwritten", node, timeout)
		}
	}
	return history
}

// withFinalRead appends a read of two seconds that begins at a node, and ends with an answer.
func withFinalRead(history []histories.Event, key, node string, answer histories.Event) []histories.Event {
	last := history[len(history)-1]
	invoke := histories.Event{
		Index: last.Index + 1, Time: last.Time, Process: 1<<20 + last.Index, Type: histories.Invoke, F: "read", Key: key,
		Node: node, Final: true,
	}
	done := invoke
	done.Index++
	done.Time += 2 * time.Second
	done.Type, done.Node, done.Error = answer.Type, answer.Node, answer.Error
	if done.Node != node {
		done.Attempts = 2
		done.SetEarlier([]histories.Attempt{histories.AttemptOf(node, &histories.NotLeader{Leader: done.Node})})
	}
	return append(history, invoke, done)
}
