package command

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"text/template"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
)

// This file decides whether a template that has failed during a run is a mistake of the file. For a command or a
// request it always is. A condition over an answer may fail and is false then, because many answers omit their false
// fields, so that takes further evidence.

// condition is a template over an answer that gives "true" or something else. It is safe for concurrent use, and the
// runs that share a [Spec] share what it has seen.
type condition struct {
	template textTemplate

	worked, held atomic.Bool // for some answer
	failure      firstError
	misspelling  firstError // a failure that no omitted field explains
}

// firstError keeps the first error that it gets.
type firstError struct{ kept atomic.Pointer[error] }

func (f *firstError) note(err error) {
	if err != nil {
		f.kept.CompareAndSwap(nil, &err)
	}
}

func (f *firstError) get() error {
	if err := f.kept.Load(); err != nil {
		return *err
	}
	return nil
}

func parseCondition(where, s string) (*condition, error) {
	t, err := parseTemplate(where, s)
	return &condition{template: t}, err
}

// holds reports whether the condition is true for a view, of which answer is the part that the node has sent.
func (c *condition) holds(view, answer any) (bool, error) {
	text, err := c.template.fill(view)
	if err != nil {
		err = c.template.explain(err, view)
		c.failure.note(err)
		if !c.worked.Load() {
			c.misspelling.note(asMisspelling(err, answer))
		}
		return false, err
	}
	c.worked.Store(true)
	if strings.TrimSpace(text) != "true" {
		return false, nil
	}
	c.held.Store(true)
	return true, nil
}

// missingKey matches the error of text/template for a field that an answer does not have.
var missingKey = lazy.Compile(`map has no entry for key "(\w+)"`)

// asMisspelling returns the error of a condition if the template has a name that no view has, or if the answer has the
// field in another spelling. Otherwise it returns nil.
func asMisspelling(err error, answer any) error {
	if _, unknown := errors.AsType[*unknownName](err); unknown {
		return err
	}
	missing := missingKey.FindStringSubmatch(err.Error())
	if missing == nil {
		return nil
	}
	// Such names as code and node are close too, but a slip rarely hits the first letter.
	similar := slices.DeleteFunc(fieldsOf(answer), func(field string) bool {
		return field == missing[1] || field == "" || !strings.EqualFold(field[:1], missing[1][:1])
	})
	meant, isClose := mistakes.Nearest(missing[1], similar)
	if !isClose {
		return nil
	}
	return fmt.Errorf("%w, but the answer has %q", err, meant)
}

// fieldsOf returns the names of the fields in decoded JSON, at any depth.
func fieldsOf(answer any) (names []string) {
	for queue := []any{answer}; len(queue) > 0; queue = queue[1:] {
		switch value := queue[0].(type) {
		case []any:
			queue = append(queue, value...)
		case map[string]any:
			for _, name := range slices.Sorted(maps.Keys(value)) {
				names = append(names, name)
				queue = append(queue, value[name])
			}
		}
	}
	return names
}

// mistake returns the error of a condition that has failed for every answer, if it is misspelt or if a run cannot do
// without it.
func (c *condition) mistake(essential bool) error {
	if c == nil || c.worked.Load() {
		return nil
	}
	if essential {
		return cmp.Or(c.misspelling.get(), c.failure.get())
	}
	return c.misspelling.get()
}

// mistake returns that of a condition among the rules. The only rule by which an operation can succeed is essential.
func (r *Request) mistake() error {
	if r == nil {
		return nil
	}
	successes := slices.DeleteFunc(slices.Clone(r.Answers), func(a Answer) bool { return a.Means != meansOK })
	for _, a := range r.Answers {
		essential := a.Means == meansOK && len(successes) == 1
		if err := a.condition.mistake(essential); err != nil {
			return err
		}
	}
	return nil
}

// mistake returns that of a condition among the rules. None is essential, because a call may succeed without a rule.
func (c *Call) mistake() error {
	for _, a := range c.Answers {
		if err := a.condition.mistake(false); err != nil {
			return err
		}
	}
	return nil
}

// noteFailure keeps an error if it is that of a template.
func (s *System) noteFailure(err error) {
	if errors.As(err, new(template.ExecError)) {
		s.failure.note(err)
	}
}

// mistake implements the capability Mistake. Of several mistakes, it returns the one that can explain the most.
func (s *System) mistake() error {
	if err := s.mistakeInCommands(); err != nil {
		return err
	}
	if err := s.mistakeInAnswers(); err != nil {
		return grounds.Misreading{Part: grounds.PartAnswers, Err: err}
	}
	if s.spec.Status != nil {
		if err := s.spec.Status.leader.mistake(true); err != nil {
			return grounds.Misreading{Part: grounds.PartRoles, Err: err}
		}
	}
	if err := cmp.Or(s.wrongIndex.get(), s.spec.silence()); err != nil {
		return grounds.Misreading{Part: grounds.PartIndexes, Err: err}
	}
	return nil
}

// mistakeInCommands returns a mistake in the parts of the file that start and administer the nodes.
func (s *System) mistakeInCommands() error {
	found := []error{s.failure.get()}
	for _, call := range s.spec.calls {
		found = append(found, call.mistake())
	}
	for _, action := range s.spec.Maintenance {
		found = append(found, action.mistake())
	}
	if m := s.spec.Members; m != nil {
		found = append(found, m.List.learner.mistake(false), m.List.joint.mistake(false))
		if !m.List.learner.held.Load() {
			found = append(found, s.unreadLearner.get())
		}
	}
	return chooseMistake(found)
}

// mistakeInAnswers returns a mistake in how the clients read their answers.
func (s *System) mistakeInAnswers() error {
	c := &s.spec.Client
	found := []error{
		c.Get.mistake(), c.GetStale.mistake(), c.Put.mistake(), c.CAS.mistake(), c.Delete.mistake(), s.omitted.mistake(),
	}
	for _, requests := range c.Operations {
		for _, r := range requests {
			found = append(found, r.mistake())
		}
	}
	if c.Watch != nil {
		found = append(found, c.Watch.mistake(), c.Watch.Change.deleted.mistake(false))
	}
	return chooseMistake(found)
}

// chooseMistake returns one of the errors that are not nil. The choice must not depend on the order of a map, because a
// seed repeats its history.
func chooseMistake(found []error) error {
	found = slices.DeleteFunc(found, func(err error) bool { return err == nil })
	if len(found) == 0 {
		return nil
	}
	return slices.MaxFunc(found, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
}
