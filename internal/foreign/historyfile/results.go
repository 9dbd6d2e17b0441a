package historyfile

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/foreign/stores"
	"github.com/capsize-raft/capsize/internal/histories/reading"
)

// The checkers of a workload take a successful change for an acknowledgement. This file judges what else it returned,
// or says that it has not been judged.

// statedParts returns the old and the new value, if a completion states one of them.
func statedParts(e *histories.Event) []histories.Micro {
	parts, _ := e.Value.Micros()
	if len(parts) == 0 || e.F == "txn" || parts[0].F != reading.Old && parts[0].F != reading.New {
		return nil
	}
	return parts
}

// statement is what a completion says about its object.
type statement struct {
	fromEnd int // the position of the event, which stays the same if events are put in front
	parts   []histories.Micro
}

// takeStatements moves the old and the new values out of the events, whose changes then repeat their arguments.
func (h *History) takeStatements() {
	if !h.content.states {
		return
	}
	var pairing histories.Pairing
	for i := range h.events {
		e := &h.events[i]
		invoke := pairing.Add(e)
		if parts := statedParts(e); parts != nil && invoke != nil {
			h.statements = append(h.statements, statement{len(h.events) - i, parts})
			e.F, e.Value = invoke.F, invoke.Value
		}
	}
}

// withStatements returns the checkers, with one that also judges the old and the new values.
func (h *History) withStatements(all []checkers.Checker) []checkers.Checker {
	if len(h.statements) == 0 || len(all) == 0 {
		return all
	}
	for i, c := range all {
		if plain, is := c.(*linearizability.Checker); is && plain.Object != linearizability.Any && isStrict(plain.Promised) {
			all[i] = &statedResults{Checker: plain, history: h}
			return all
		}
	}
	const uncheckedNote = "changes return the old or the new value, which is only checked for linearizable objects"
	if h.report.Guessed != "" {
		h.note(uncheckedNote)
		return all
	}
	return append(all, undecidable{name: "results", why: uncheckedNote + "; a --mapping can ignore it"})
}

func isStrict(promised consistency.Model) bool {
	return promised == "" || promised.Implies(consistency.Linearizable)
}

// askForMeanings says which parts of results need a mapping, and what it looks like.
func (h *History) askForMeanings() string {
	var sections, choices []string
	for _, s := range []struct {
		name, choices string
		meanings      map[string]string
	}{
		{"output", "token, old, new, revision, outcome or ignore", h.report.Output},
		{"outcomes", "ok, fail, unknown or absent, or for a whole value token, old or new", h.report.Outcomes},
	} {
		var entries []string
		for name, meaning := range s.meanings {
			if meaning == reading.Open {
				entries = append(entries, fmt.Sprintf("%q: %q", name, meaning))
			}
		}
		if len(entries) > 0 {
			slices.Sort(entries)
			entries = entries[:min(len(entries), maxAsked)]
			sections = append(sections, fmt.Sprintf("%s: {%s}", s.name, strings.Join(entries, ", ")))
			choices = append(choices, fmt.Sprintf("in %s by %s", s.name, s.choices))
		}
	}
	return fmt.Sprintf("a part of the result of %s was not judged, although it may be a refusal or the point of "+
		"the test. Pass --mapping with a file that has {%s}, and replace each %q %s", h.report.Unread,
		strings.Join(sections, ", "), reading.Open, strings.Join(choices, ", and "))
}

// maxAsked bounds the entries of a section in a headline. The notes have all.
const maxAsked = 5

// statedResults checks an object together with the old and the new values that its changes return.
type statedResults struct {
	*linearizability.Checker
	history *History
}

// Check prefers a violation without those values, which is certain and has a better explanation.
func (s *statedResults) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	h := s.history
	stated, err := s.withStatements(run)
	result := checkers.Result{Verdict: checkers.Unknown}
	if err != nil {
		result.Summary = err.Error()
	} else if result = s.extended().Check(ctx, stated); result.Verdict == checkers.Valid {
		return result
	}
	plain := s.Checker.Check(ctx, run)
	hasValue := func(s statement) bool { return !s.parts[0].Value.IsNil() }
	switch {
	case plain.Verdict == checkers.Invalid:
		return plain
	case result.Verdict == checkers.Unknown && err == nil && h.report.Guessed != "":
		h.note("the old and the new values in the results could not be judged: " + result.Summary)
		return s.Limits.MarkIncomplete(plain)
	case result.Verdict == checkers.Unknown:
	case h.report.Guessed != "":
		h.addDoubt(grounds.UncertainMeaning, s.Name(), "that assumes "+h.report.Guessed+
			", so a --mapping must confirm this meaning, or ignore that part of the results")
	case h.cut != nil:
		h.addDoubt(grounds.MissingBeginning, s.Name(), missingBeginning+"the values that changes return may stem from it")
	case !slices.ContainsFunc(h.statements, hasValue):
		h.addDoubt(grounds.UncertainMeaning, s.Name(), "no change has returned a value, so they may report none, which a "+
			"--mapping can ignore")
	}
	return result
}

// extended returns the checker that knows such changes.
func (s *statedResults) extended() *linearizability.Checker {
	checker := *s.Checker
	if s.history.report.Guessed != "" {
		checker.Limits.Timeout /= 2 // the rest is for the check without them
	}
	if checker.Object != linearizability.Counter {
		checker.Model, checker.Object = stores.WithStates(s.Object.Model()), linearizability.Any
		checker.Reads = func(op histories.Operation) bool { return op.F == "read" }
		checker.Optional = true
	}
	return &checker
}

// withStatements returns a run whose completions have the old and the new values again.
func (s *statedResults) withStatements(run *checkers.Run) (*checkers.Run, error) {
	stated := *run
	stated.History = slices.Clone(run.History)
	for _, statement := range s.history.statements {
		e := &stated.History[len(stated.History)-statement.fromEnd]
		for _, part := range statement.parts {
			if !s.fits(part.Value) {
				return nil, fmt.Errorf("the %s of process %d returned %.100s, which cannot be the %s value of the whole %s; "+
					"a --mapping can give it another meaning, or ignore it", e.F, e.Process, part.Value, part.F, s.Object)
			}
		}
		s.state(stated.History, e, statement.parts)
	}
	return &stated, nil
}

// fits reports whether a value has the form of the whole object.
func (s *statedResults) fits(v histories.Value) bool {
	switch s.Object {
	case linearizability.Register, linearizability.Text:
		return kindOf(v) != list
	case linearizability.Counter:
		return kindOf(v) == number || v.IsNil()
	}
	return kindOf(v) == list || v.IsNil()
}

// state puts a statement into its completion. Counters have an operation for that, which is checked much faster.
func (s *statedResults) state(events []histories.Event, e *histories.Event, parts []histories.Micro) {
	if s.Object != linearizability.Counter {
		parts = slices.Clone(parts)
		for i := range parts {
			if parts[i].Value.IsNil() && s.Object == linearizability.Register && s.history.content.empties {
				parts[i].Value = histories.Int(noValue)
			}
		}
		e.Value = histories.Micros(parts...)
		return
	}
	delta, _ := e.Value.Int()
	var total int64
	for i, part := range parts {
		n, _ := part.Value.Int()
		if part.F == reading.Old {
			n += delta
		}
		if i > 0 && n != total { // no order can explain a total that is no number
			e.Value = histories.Micros(parts...)
			break
		}
		total = n
		e.Value = histories.Int(total)
	}
	e.F = "add-and-get"
	for at := e.Index - 1; at >= 0; at-- {
		if events[at].Process == e.Process {
			events[at].F = e.F
			return
		}
	}
}
