package pairs

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/workloads/register"
)

// Suspicion is the value of an event with the key [Suspected] or [MayHaveExpired].
type Suspicion struct {
	Register Number
	// Guess is empty, or the ID of an observation that may explain the register. The event then counts only if a control
	// has refuted that guess.
	Guess string
}

// Value returns the suspicion as the value of an event.
func (s Suspicion) Value() histories.Value {
	if s.Guess == "" {
		return histories.Int(int64(s.Register))
	}
	return histories.Ints(int64(s.Register), histories.Word(s.Guess))
}

func suspicionOf(e *histories.Event) Suspicion {
	if parts, _ := e.Value.Ints(); len(parts) == 2 {
		guess, _ := histories.TextOf(parts[1])
		return Suspicion{Register: Number(parts[0]), Guess: guess}
	}
	n, _ := e.Value.Int()
	return Suspicion{Register: Number(n)}
}

// counting returns the events with a key that count, given the answers of the controls.
func counting(history []histories.Event, key string, controls []aside.Answer) []*histories.Event {
	return lists.Filter(Events(history, key), func(e *histories.Event) bool {
		guess := suspicionOf(e).Guess
		return guess == "" || aside.AnswerFor(guess, controls).Result == aside.Absent
	})
}

// Suspicions returns the events about the registers that no habit explains.
func Suspicions(history []histories.Event, controls []aside.Answer) []*histories.Event {
	return counting(history, Suspected, controls)
}

// SetAsideIn returns the observations of a history with the answers of their controls. It leaves out those that have
// become suspicions, because a checker judges them.
func SetAsideIn(history []histories.Event, controls []aside.Answer) (all []aside.Observation) {
	refuted := lists.Map(Suspicions(history, controls), func(e *histories.Event) string { return suspicionOf(e).Guess })
	for _, o := range aside.In(history) {
		if !slices.Contains(refuted, o.ID()) {
			all = append(all, o.With(aside.AnswerFor(o.ID(), controls)))
		}
	}
	return all
}

// CheckersOfSuspects returns the checkers for the registers that have broken their promises.
func CheckersOfSuspects(history []histories.Event, controls []aside.Answer) (all []checkers.Checker) {
	if suspected := Suspicions(history, controls); len(suspected) > 0 {
		all = append(all, registers{suspected, counting(history, MayHaveExpired, controls)})
	}
	if repeated := Events(history, Repeated); len(repeated) > 0 {
		all = append(all, appliedOnce{repeated})
	}
	return all
}

// appliedOnce reports the changes that were applied more often than they were sent. The checker of registers cannot see
// them, because the history says only whether a read has shown a value.
type appliedOnce struct{ repeated []*histories.Event }

// Name is the kind of the violations.
func (appliedOnce) Name() string { return "applied-twice" }

func (a appliedOnce) Check(context.Context, *checkers.Run) checkers.Result {
	const title = "A change was applied twice"
	first := a.repeated[0]
	result := checkers.Result{
		Verdict: checkers.Invalid, Title: title, Summary: first.Error,
		Evidence: evidence.TableOf("The changes that were applied too often", a.repeated),
	}
	return result.WithFindings(checkers.Finding{
		Class: checkers.ClassSafety, From: first.Since, To: first.Since, Title: title, Text: first.Error,
	})
}

// registers is the ordinary checker of registers, applied to the suspected ones. It cannot judge a run while that is
// active, because only the end of the run shows whether a value has merely expired.
type registers struct{ suspected, mayHaveExpired []*histories.Event }

// Name is "linearizability".
func (registers) Name() string { return new(linearizability.Checker).Name() }

// Doubts returns a doubt about values that may have expired.
func (r registers) Doubts(*checkers.Run) []grounds.Doubt {
	return lists.Map(r.mayHaveExpired, func(e *histories.Event) grounds.Doubt {
		return grounds.Doubt{Rule: grounds.PossibleExpiry, Checkers: []string{r.Name()}, Reason: e.Error}
	})
}

// Check leaves out the reads that prove nothing, by treating them as failed.
func (r registers) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	suspicions := make(map[string]*histories.Event)
	for _, e := range r.suspected {
		suspicions[suspicionOf(e).Register.Key()] = e
	}
	view := *run
	view.History = slices.Clone(run.History)
	var pairing histories.Pairing
	for i := range view.History {
		e := &view.History[i]
		invoke := pairing.Add(e)
		if invoke == nil || suspicions[invoke.Key] == nil {
			continue
		}
		// A refused write has simply failed, because it has compared no value.
		e.Refused = false
		n, _ := NumberOf(invoke.Key)
		isMiss := e.Value.IsNil() && invoke.Time >= suspicions[invoke.Key].Since
		isEvidence := invoke.F == register.Read && (isMiss || e.Value.Equal(histories.Int(n.Value())))
		if invoke.F != register.Write && !isEvidence {
			e.Type = histories.Fail
		}
	}
	checker := linearizability.Checker{
		Object: linearizability.Register, Keys: func(key string) bool { return suspicions[key] != nil },
	}
	result := checker.Check(ctx, &view)
	// The reader needs to know which requests stand behind the write and the read.
	if found, has := result.Evidence.(*checkers.LinearizabilityEvidence); has && len(found.Violations) > 0 {
		for i, v := range found.Violations {
			found.Violations[i].Explanation += "; " + suspicions[v.Key].Error
		}
		result.Summary = found.Violations[0].Explanation
	}
	return result
}
