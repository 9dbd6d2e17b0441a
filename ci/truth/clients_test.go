package truth

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// This file has the claims about the answers that clients got. A node that redirects a request has answered it, but has
// returned no value.

var (
	nodeName = regexp.MustCompile(`n\d+`)
	// silence matches the claim that some nodes gave no answer at all, and failure the claim that they served nothing.
	silence = regexp.MustCompile(`((?:n\d+(?:, )?)+) did not answer within`)
	failure = regexp.MustCompile(`((?:n\d+(?:, )?)+) served no operation within|` +
		`No operation succeeds at [n\d, ad]+ within|No new operation succeeds at [n\d, ad]+ from`)
	// readers matches the nodes that are said to have returned a value after the wrong answer of a proof.
	readers = regexp.MustCompile(`was lost: (.+?) returned|(?:later reads|reads, more than \w+ later,) returned ([^;:]+)`)
)

// recovery checks what a text says about the nodes after the last heal.
func (r *reading) recovery(text string) {
	found := checkers.Find[*checkers.LivenessEvidence](r.run.Results...)
	if found == nil {
		return
	}
	expectNone := func(pattern *regexp.Regexp, refutes func(e histories.Event, node string) bool) {
		claim := pattern.FindString(text)
		for _, node := range nodeName.FindAllString(claim, -1) {
			isRefuted := slices.ContainsFunc(r.facts.history, func(e histories.Event) bool {
				return e.Process >= 0 && found.HealedAt < e.Time && refutes(e, node)
			})
			r.expect(!isRefuted, "silence of a node", claim)
		}
	}
	expectNone(silence, func(e histories.Event, node string) bool {
		return slices.ContainsFunc(e.EarlierAttempts(), func(a histories.Attempt) bool {
			return a.Node == node && a.Kind == histories.AttemptNotLeader
		})
	})
	expectNone(failure, func(e histories.Event, node string) bool {
		// An operation that was sent before the heal may still succeed a moment after it.
		isInTime := found.HealedAt+reaction < e.Time && e.Time < found.HealedAt+found.Bound
		return isInTime && e.Type == histories.OK && e.Node == node
	})
}

// firstServices checks that a node has answered an operation at each time in the table of the recovery.
func (r *reading) firstServices() {
	found := checkers.Find[*checkers.LivenessEvidence](r.run.Results...)
	if found == nil {
		return
	}
	for node, after := range found.Answered {
		hasAnswered := slices.ContainsFunc(r.facts.history, func(e histories.Event) bool {
			isOwn := func(a histories.Attempt) bool { return a.Node == node && a.Kind != histories.AttemptNotSent }
			return e.Time == found.HealedAt+after && e.Type == histories.OK &&
				(e.Node == node || slices.ContainsFunc(e.EarlierAttempts(), isOwn))
		})
		r.expect(hasAnswered, "service of a node", node+" served after "+after.String())
	}
}

// laterReads checks that each node which a proof names as a later reader has answered such a read.
func (r *reading) laterReads(v checkers.Violation) {
	for _, claim := range readers.FindAllString(v.Explanation, -1) {
		nodes := nodeName.FindAllString(claim, -1)
		if strings.Contains(claim, "all nodes") {
			nodes = r.facts.nodes
		}
		for _, node := range nodes {
			hasRead := slices.ContainsFunc(r.facts.history, func(e histories.Event) bool {
				return e.Time > v.At && e.Node == node && e.Key == v.Key && (e.Type == histories.OK || e.Refused)
			})
			r.expect(hasRead, "readers in a proof", node+" in "+claim)
		}
	}
}

var lastErrorOf = regexp.MustCompile(`the last error (?:of|that) (n\d+)(?: returned)?: "([^"\\]*)`)

// lastError checks that a node has sent no client on to another node since it returned its last error.
func (r *reading) lastError(summary string) {
	match := lastErrorOf.FindStringSubmatch(summary)
	if match == nil {
		return
	}
	node, quoted := match[1], match[2]
	isLast := false
	for _, e := range r.facts.history {
		for _, attempt := range e.EarlierAttempts() {
			if attempt.Node == node && attempt.Kind == histories.AttemptNotLeader && attempt.Error != "" {
				isLast = strings.HasPrefix(attempt.Error, quoted)
			}
		}
		isLast = isLast || e.Node == node && strings.HasPrefix(e.Error, quoted)
	}
	r.expect(isLast, "last error of a node", match[0])
}

var moreViolations = regexp.MustCompile(`\(and (\d+) more violations?\)$`)

// countOfViolations checks that a summary also counts the violations that its checker does not list.
func (r *reading) countOfViolations(result checkers.Result) {
	found := checkers.Find[*checkers.FindingsEvidence](result)
	if match := moreViolations.FindStringSubmatch(result.Summary); match != nil && found != nil && found.More > 0 {
		count, _ := strconv.Atoi(match[1]) // The pattern has only digits.
		r.expect(count >= len(found.Violations), "count of violations", result.Summary)
	}
}
