package command

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
)

// This file finds the selectors that have never selected anything. A single answer may lack a value such as an index or
// a revision, and the checkers then do without it. So a typing mistake would silently turn their checks off.

// minMisses is the number of answers without a value from which a selector that has found none is a mistake.
const minMisses = 10

// hearing is what one selector has found. It is safe for concurrent use, and the runs that share a [Spec] share it.
type hearing struct {
	// text is the selector as the file has it.
	text     string
	hasFound atomic.Bool
	misses   atomic.Int64
	// latest is the last one of the first minMisses answers.
	latest atomic.Pointer[httpAnswer]
}

// note records whether the selector has found its value in an answer. A null on its path counts as found, because that
// is how many servers say that they have no such value yet.
func (p selector) note(a httpAnswer, hasFound bool) {
	h := p.heard
	switch {
	case h == nil || h.hasFound.Load():
	case hasFound || p.endsAtNull(a):
		h.hasFound.Store(true)
	case h.misses.Add(1) <= minMisses:
		h.latest.Store(new(a))
	}
}

func (p selector) endsAtNull(a httpAnswer) bool {
	for ; len(p.steps) > 0; p.steps = p.steps[:len(p.steps)-1] {
		if found, err := p.locate(a); err == nil {
			return found == nil
		}
	}
	return false
}

// noteInteger is like [selector.integer], and records the result for [selector.silence].
func (p selector) noteInteger(a httpAnswer) (int64, error) {
	number, err := p.integer(a)
	p.note(a, err == nil)
	return number, err
}

// silence returns an error if the selector has found nothing in many answers, and something in none.
func (p selector) silence() error {
	h := p.heard
	if h == nil || h.hasFound.Load() || h.misses.Load() < minMisses || h.latest.Load() == nil {
		return nil
	}
	answer := h.latest.Load()
	whole := answer.element
	if whole == nil {
		whole = decode(answer.data)
	}
	// The text has no values of the answer, because a seed must repeat its history whichever answer has come first.
	advice := "correct it, or append \"| optional\" if the nodes may omit that value"
	if fields := slices.Compact(slices.Sorted(slices.Values(fieldsOf(whole)))); len(fields) > 0 {
		advice += "; among the fields of an answer " + excerpt([]byte(mistakes.ThereAre(fields)))
	}
	return fmt.Errorf("%s: %q has selected no usable value in any answer, so nothing that needs it was checked: %s",
		p.key, h.text, advice)
}

// silence returns the mistake of a selector that a run can do without, if one has never selected anything.
func (s *Spec) silence() error {
	var found []error
	for _, r := range s.Client.requests() {
		for _, a := range r.Answers {
			found = append(found, a.revision.silence(), a.value.silence(), a.leader.silence())
		}
	}
	if status := s.Status; status != nil {
		found = append(found, status.term.silence(), status.members.silence())
		for _, index := range status.indexes(new(histories.Status)) {
			found = append(found, index.selector.silence())
		}
	}
	return s.withLine(chooseMistake(found))
}

// namesOtherNode reports whether a field or a header of an answer names another node than the client's. Only such an
// answer shows that a selector has missed the leader, because none is known during an election.
func (c *client) namesOtherNode(a httpAnswer) bool {
	texts := strings.FieldsFunc(string(a.data), separates)
	for _, values := range a.header {
		texts = append(texts, values...)
	}
	return slices.ContainsFunc(texts, func(text string) bool {
		node := c.nodeAt(text)
		return node != "" && node != c.node
	})
}

// checkGroups rejects a selector such as $2 if the regular expression, which may be nil, has no such group.
func checkGroups(match *regexp.Regexp, selectors ...selector) error {
	groups := 0
	if match != nil {
		groups = match.NumSubexp()
	}
	for _, p := range selectors {
		if p.group > groups {
			return fmt.Errorf("%s: $%d can select nothing: want a match with that many groups in parentheses", p.key, p.group)
		}
	}
	return nil
}
