package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/windows"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// Liveness checks that the cluster recovers after everything is healed: each node must complete some operation with ok
// within Bound. The clients' final reads go to every node, which must also answer one of them within Bound.
//
// The time of a node begins when everything is healed, but not before its first operation. The result is invalid only
// for operations that were sent after the heal and pending for nearly all of Bound. It is unknown if the run ended
// earlier, if a fault was not healed, or if the harness lost a host, which the other nodes may have needed. The time in
// which a client of the node waited for the start of a client program does not count.
//
// A fault whose healing only the system has stalled counts as healed. The nodes on which a part of such a fault is left
// are not judged, and must be a minority.
type Liveness struct {
	Bound time.Duration
}

// Name is "liveness".
func (*Liveness) Name() string { return "liveness" }

// Timed is true: see [checkers.Result].
func (*Liveness) Timed() bool { return true }

// Check measures the time of each node's first answer after the last heal, or without faults after the first of the
// final reads. A node must also answer the final reads of each Raft group of which it is a member.
func (l *Liveness) Check(_ context.Context, run *checkers.Run) checkers.Result {
	whole := l.check(run)
	if keys := keysOfFinalReads(run.History); keys > 1 && whole.Verdict == checkers.Valid {
		whole.Summary += ", and the final reads covered " + words.Plural(keys, "key")
	}
	if !slices.ContainsFunc(run.History, func(e histories.Event) bool {
		return e.F == histories.Probed && e.Group != "" && e.Key == histories.WriteHealed && e.Error == ""
	}) {
		return whole // There is one group, or none of them serves.
	}
	// Only the final reads ask a group without pauses. They ask one after the other, so a later group may be undecided.
	isFinal := func(e histories.Event) bool { return e.Process >= 0 && e.Final }
	final := *run
	final.History = lists.Filter(run.History, func(e histories.Event) bool { return e.Process < 0 || e.Final })
	part := judging.EachGroup(&final, isFinal, func(run *checkers.Run, _ *histories.Split, _ string) checkers.Result {
		return l.check(run)
	})
	if part.Verdict == checkers.Invalid && part.Group != "" {
		return part
	}
	return whole
}

func (l *Liveness) check(run *checkers.Run) checkers.Result {
	healed, why := windows.LastHeal(run.History)
	evidence := &checkers.LivenessEvidence{HealedAt: healed, Bound: l.Bound, Answered: make(map[string]time.Duration)}
	if why != "" {
		return checkers.Result{Verdict: checkers.Unknown, Summary: why, Evidence: evidence}
	}
	since := originOf(run.History)
	var slow, undecided, relapsed, mute []string
	var findings []checkers.Finding
	lastErrors := make(map[string]string) // This has only the nodes that answered with errors.
	final := max(windows.FirstFinal(run.History), healed)
	_, pending := windows.Unhealed(histories.FaultIntervals(run.History))
	for _, node := range run.Nodes {
		r, reads := recoveryOf(node, run.History, healed, l.Bound), recoveryOf(node, run.History, final, l.Bound)
		if at, hasServed := firstService(node, run.History, healed); hasServed {
			evidence.Answered[node] = at - healed
		}
		accuse := func(asked recovery, text string) {
			evidence.Silent = append(evidence.Silent, node)
			end := asked.askedAt + l.Bound + asked.starts.between(asked.askedAt, asked.openUntil)
			findings = append(findings, checkers.Finding{
				Class: checkers.ClassLiveness, Nodes: []string{node}, From: asked.askedAt, To: end, Text: text,
				Title: "No recovery on " + node,
			})
		}
		given := r.timeUntil(r.openUntil)
		isPrompt := !r.asked || r.timeUntil(r.answeredAt) <= l.Bound
		switch {
		case reads.cut && !reads.answered:
			undecided = append(undecided, fmt.Sprintf("the answers of %s to the final reads were too long", node))
		case reads.isMalformed && !reads.answered:
			undecided = append(undecided, fmt.Sprintf("Capsize could not read the answers of %s to the final reads", node))
		case r.answered && !reads.answered && reads.timeUntil(reads.openUntil) >= l.patience():
			relapsed = append(relapsed, node)
			lastErrors[node] = reads.errorAnswer
			accuse(reads, l.describeRelapsed(lastErrors, node)[0])
		case r.answered && slices.Contains(pending, node) && 2*len(pending) < len(run.Nodes):
			undecided = append(undecided, fmt.Sprintf("the cluster did not take %s back as a voter that serves", node))
		case r.answered && isPrompt:
		case !r.asked:
			undecided = append(undecided, fmt.Sprintf("%s received no operation", node))
		case given < l.patience() && r.answered:
			undecided = append(undecided,
				fmt.Sprintf("%s answered %s after %s, but did not receive operations for that long", node,
					checkers.Seconds(r.answeredAt-healed), since))
		case given < l.patience():
			undecided = append(undecided, fmt.Sprintf("%s did not serve, but received operations for only %s", node,
				checkers.Seconds(given)))
		case r.answered:
			text := fmt.Sprintf("%s served only %s after %s; the limit is %s", node,
				checkers.Seconds(r.answeredAt-healed), since, l.Bound)
			slow = append(slow, text)
			accuse(r, text)
		default:
			mute = append(mute, node)
			lastErrors[node] = r.errorAnswer
			accuse(r, l.describeMute(since, lastErrors, node)[0])
		}
	}
	slow = slices.Concat(slow, l.describeMute(since, lastErrors, mute...),
		l.describeRelapsed(lastErrors, relapsed...))
	result := judgeRecovery(evidence, since, slow, undecided)
	return excuses.ApplyExcuses(run, result.WithFindings(checkers.ListedIn(evidence, findings)...))
}

// originOf names the time that [windows.LastHeal] returns.
func originOf(history []histories.Event) string {
	isHeal := func(e histories.Event) bool {
		return e.Fault != nil && (e.Fault.Phase == histories.Healed || e.Fault.Phase == histories.Stuck)
	}
	if slices.ContainsFunc(history, isHeal) {
		return "the last heal"
	}
	return "the start of the final reads"
}

func (l *Liveness) describeMute(since string, lastErrors map[string]string, nodes ...string) []string {
	return l.describeUnserved(nodes, lastErrors, "%s served no operation within %s of "+since)
}

func (l *Liveness) describeRelapsed(lastErrors map[string]string, nodes ...string) []string {
	return l.describeUnserved(nodes, lastErrors, "%s served no final read within %s")
}

// describeUnserved describes the nodes that have returned an error apart from the others. Any of them may also have
// redirected its clients, or let them time out. The format takes the nodes and the bound.
func (l *Liveness) describeUnserved(nodes []string, lastErrors map[string]string, format string) []string {
	var silent, failing, sentences []string
	for _, node := range nodes {
		if lastErrors[node] == "" {
			silent = append(silent, node)
		} else {
			failing = append(failing, node)
		}
	}
	if len(silent) > 0 {
		sentences = append(sentences, fmt.Sprintf(format, strings.Join(silent, ", "), l.Bound))
	}
	if len(failing) > 0 {
		sentences = append(sentences, fmt.Sprintf(format, strings.Join(failing, ", "), l.Bound)+
			fmt.Sprintf(" (the last error that %s returned: %.120q)", failing[0], lastErrors[failing[0]]))
	}
	return sentences
}

// httpErrorStatus matches the status line of an answer, such as "504 Gateway Timeout", which is no lost connection.
var httpErrorStatus = lazy.Compile(`\b[45]\d\d [A-Z]`)

func judgeRecovery(e *checkers.LivenessEvidence, since string, slow, undecided []string) checkers.Result {
	result := checkers.Result{Evidence: e}
	switch {
	case len(slow) > 0:
		result.Verdict, result.Summary = checkers.Invalid, strings.Join(slow, ", ")
	case len(undecided) > 0:
		result.Verdict, result.Summary = checkers.Unknown, "recovery of some nodes is unknown: "+strings.Join(undecided, ", ")
	default:
		var longest time.Duration
		for _, after := range e.Answered {
			longest = max(longest, after)
		}
		result.Verdict = checkers.Valid
		result.Summary = fmt.Sprintf("every node answered within %s of %s", checkers.SecondsAtMost(longest), since)
	}
	return result
}

// patience is the pending time that counts as a violation: Bound without the pause of a client between two operations.
func (l *Liveness) patience() time.Duration { return l.Bound - min(l.Bound/4, 500*time.Millisecond) }

// keysOfFinalReads returns the number of keys that a final read has returned.
func keysOfFinalReads(events []histories.Event) int {
	keys := make(map[string]bool)
	for i := range events {
		if e := &events[i]; e.Final && e.Type == histories.OK {
			keys[e.Key] = true
			steps, _ := e.Value.Micros()
			for _, step := range steps {
				keys[cmp.Or(e.Key, step.Key)] = true
			}
		}
	}
	delete(keys, "")
	return len(keys)
}

// firstService returns when the first operation succeeded that was sent after a time, and that a node has either served
// or answered with "not the leader". Unlike [recoveryOf], it omits one that was retried for any other reason.
func firstService(node string, events []histories.Event, since time.Duration) (at time.Duration, hasServed bool) {
	isRedirect := func(a histories.Attempt) bool { return a.Node == node && a.Kind == histories.AttemptNotLeader }
	var pairing histories.Pairing
	for i := range events {
		e := &events[i]
		if e.Time < since || e.Process < 0 {
			continue
		}
		invoke := pairing.Add(e)
		if invoke == nil || e.Type != histories.OK {
			continue
		}
		isFirstAttempt := e.Attempts <= 1 && e.Earlier == nil // The client may have followed a redirect by itself.
		hasRedirected := isFirstAttempt || slices.ContainsFunc(e.EarlierAttempts(), isRedirect)
		if e.Node == node || invoke.Node == node && hasRedirected {
			return e.Time, true
		}
	}
	return 0, false
}

// recovery has the operations of a node after everything was healed.
type recovery struct {
	asked, answered bool
	// askedAt and answeredAt are the times of the first request and of the first success.
	askedAt, answeredAt time.Duration
	// openUntil is the time until which the node had certainly not answered.
	openUntil time.Duration
	// cut is true if an answer was too long to be used.
	cut bool
	// isMalformed is true if the node has given an answer that Capsize could not read, which may have been a success.
	isMalformed bool
	// errorAnswer is the last error that the node itself returned. It only words the result.
	errorAnswer string
	starts      clientStarts
}

// timeUntil returns how long the node was asked before a time.
func (r *recovery) timeUntil(at time.Duration) time.Duration {
	return at - r.askedAt - r.starts.between(r.askedAt, at)
}

// noteRefusals replaces the last error of a node if it has since sent a client on to another node. A node that only
// does that has no error.
func (r *recovery) noteRefusals(node string, e *histories.Event) {
	for _, attempt := range e.EarlierAttempts() {
		if r.errorAnswer != "" && attempt.Node == node && attempt.Kind != histories.AttemptNotSent {
			r.errorAnswer = cmp.Or(attempt.Error, r.errorAnswer)
		}
	}
}

func recoveryOf(node string, events []histories.Event, healed, bound time.Duration) recovery {
	r := recovery{starts: clientStartsOf(node, events)}
	var pairing histories.Pairing // This pairs the operations that were sent to the node after the heal.
	for i := range events {
		e := &events[i]
		asksAnother := e.Type == histories.Invoke && e.Node != node
		if e.Time < healed || e.Process < 0 || asksAnother {
			continue
		}
		invoke := pairing.Add(e)
		r.noteRefusals(node, e)
		switch {
		case e.Node != node && invoke == nil: // Another node completes an operation that this one has refused.
		case e.Type == histories.Invoke:
			if !r.asked {
				r.asked, r.askedAt, r.openUntil = true, e.Time, e.Time
			}
		case e.Type == histories.OK:
			r.answered, r.answeredAt = true, e.Time
			for _, sent := range append(pairing.Pending(), invoke) {
				// An operation that started after the limit is no evidence.
				if sent != nil && r.timeUntil(sent.Time) <= bound {
					r.openUntil = e.Time
				}
			}
			return r
		default:
			if invoke != nil {
				r.openUntil, r.cut = e.Time, r.cut || e.Cut
			}
			r.isMalformed = r.isMalformed || e.Node == node && e.Unmatched == answers.Malformed
			// The operation may have begun at another node, which has refused it.
			if e.Node == node && e.Error != "" && (!answers.Lost.MatchString(e.Error) || httpErrorStatus.MatchString(e.Error)) {
				r.errorAnswer = e.Error
			}
		}
	}
	if len(pairing.Pending()) > 0 {
		r.openUntil = events[len(events)-1].Time
	}
	return r
}
