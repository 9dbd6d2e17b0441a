package truth

import (
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/reports"
)

// This file changes the answers in a valid run. That gives the reports of failures without the build of a mutant.

// addVariants checks the reports that a valid run would get if it had missed a write, had lost one, or had not
// recovered, and if its clients or its polls had seen less.
func (a *audit) addVariants(ctx context.Context, valid *reports.Run) error {
	valid = withEqualTimes(valid)
	register := &linearizability.Checker{Object: linearizability.Register}
	liveness := &service.Liveness{Bound: time.Second}
	variants := []*reports.Run{
		judged(ctx, valid, withoutLeader(valid), liveness), judged(ctx, valid, withDeadNode(valid), liveness),
		judged(ctx, valid, withRefusingNode(valid), liveness), judged(ctx, valid, withFailedKey(valid), register),
		judged(ctx, valid, withMissedPolls(valid), liveness), judged(ctx, valid, withRepeatedHealing(valid), liveness),
	}
	for _, read := range chosenReads(valid.History) {
		variants = append(variants, judged(ctx, valid, withMissedWrite(valid, read), register),
			judged(ctx, valid, withLostWrite(valid, read), register))
	}
	for _, variant := range variants {
		if err := a.add(ctx, variant, "", ""); err != nil {
			return err
		}
	}
	return nil
}

// withEqualTimes rounds the times of a run. The reference nodes give each event a nanosecond of its own, whereas the
// script of a library reacts to an answer at the very same time.
func withEqualTimes(r *reports.Run) *reports.Run {
	rounded := *r
	rounded.History = slices.Clone(r.History)
	for i, e := range r.History {
		rounded.History[i].Time = e.Time.Truncate(time.Microsecond)
	}
	return &rounded
}

// chosenReads returns the positions of at most two reads that return a value. One is the first. The other is of a write
// whose answer has the same time as a later fault, because only the history has the order of those two.
func chosenReads(history []histories.Event) []int {
	lastFault := make(map[time.Duration]int)
	for i, e := range history {
		if e.Fault != nil {
			lastFault[e.Time] = i
		}
	}
	precedesFault := make(map[string]bool)
	for i, e := range history {
		if e.F == "write" && e.Type == histories.OK && i < lastFault[e.Time] {
			precedesFault[e.Key] = true
		}
	}
	hasValue := func(e histories.Event) bool { return e.F == "read" && e.Type == histories.OK && !e.Value.IsNil() }
	isOfSuchWrite := func(e histories.Event) bool { return hasValue(e) && precedesFault[e.Key] }
	reads := []int{slices.IndexFunc(history, hasValue), slices.IndexFunc(history, isOfSuchWrite)}
	return slices.DeleteFunc(slices.Compact(reads), func(position int) bool { return position < 0 })
}

// judged returns a run with another history, and with the result of one checker.
func judged(ctx context.Context, valid *reports.Run, history []histories.Event, c checkers.Checker) *reports.Run {
	r := *valid
	r.History = history
	r.Results = judging.JudgeAll(ctx, &checkers.Run{Nodes: r.Nodes, History: history}, []checkers.Checker{c})
	r.Verdict = string(judging.Overall(r.Results))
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

// untilLastFault returns a history without the answers after its last fault.
func untilLastFault(r *reports.Run) []histories.Event {
	end := len(r.History)
	for i, e := range r.History {
		if e.Fault != nil {
			end = i + 1
		}
	}
	return slices.Clone(r.History[:end])
}

// withDeadNode lets a client go on from the second node, which it cannot reach, to the first. The reads of only the
// second node then fail.
func withDeadNode(r *reports.Run) []histories.Event {
	dead := r.Nodes[1]
	history := withFinalRead(untilLastFault(r), "unwritten", dead, histories.Event{Type: histories.OK, Node: r.Nodes[0]})
	history[len(history)-2].Final, history[len(history)-1].Final = false, false
	history[len(history)-1].SetEarlier([]histories.Attempt{histories.AttemptOf(dead, histories.ErrNotSent)})
	return withFinalRead(history, "unwritten", dead, histories.Event{Type: histories.Fail, Node: dead, Error: "EOF"})
}

// withRefusingNode lets the second node know no leader, so that a client tries the first one by itself.
func withRefusingNode(r *reports.Run) []histories.Event {
	node := r.Nodes[1]
	history := withFinalRead(untilLastFault(r), "unwritten", node, histories.Event{Type: histories.OK, Node: r.Nodes[0]})
	history[len(history)-1].SetEarlier([]histories.Attempt{histories.AttemptOf(node, new(histories.NotLeader))})
	return history
}

// withFailedKey adds a key whose only operation fails.
func withFailedKey(r *reports.Run) []histories.Event {
	failure := histories.Event{Type: histories.Fail, Node: r.Nodes[0], Error: "EOF"}
	return withFinalRead(slices.Clone(r.History), "unwritten", r.Nodes[0], failure)
}

// withRepeatedHealing is like withoutLeader, but heals the last kill once more, as the nemesis does with a node that
// hangs at its start. That starts no process.
func withRepeatedHealing(r *reports.Run) []histories.Event {
	repeated := *r
	repeated.History = untilLastFault(r)
	for _, e := range slices.Backward(repeated.History) {
		if e.Fault == nil || e.Fault.Name != "kill" || e.Fault.Phase != histories.Heal {
			continue
		}
		for _, phase := range []histories.Phase{histories.Heal, histories.Healed} {
			last := repeated.History[len(repeated.History)-1]
			e.Index, e.Time, e.Fault = last.Index+1, last.Time+10*rounding, new(*e.Fault)
			e.Fault.Phase = phase
			repeated.History = append(repeated.History, e)
		}
		break
	}
	return withoutLeader(&repeated)
}

// withMissedPolls lets each node miss its polls from a moment before a crash on, as under a high load.
func withMissedPolls(r *reports.Run) []histories.Event {
	const moment = 40 * time.Millisecond
	history := slices.Clone(r.History)
	for _, e := range r.History {
		if e.Fault != nil && e.Fault.Phase == histories.TookEffect && e.Fault.Name == "kill" && e.Time > moment {
			history = append(history, histories.Event{
				Time: e.Time - moment, Process: histories.Observer, Type: histories.Info, F: "status", Node: e.Fault.Nodes[0],
				Status: new(histories.Status),
			})
		}
	}
	return inOrder(history)
}

// withoutLeader lets each node redirect its reads to the first node, which never answers.
func withoutLeader(r *reports.Run) []histories.Event {
	history := untilLastFault(r)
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
