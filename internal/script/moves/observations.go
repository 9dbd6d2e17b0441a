package moves

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/run/evidence"
)

// Observation is what a script has found out about a part of its situation, at the time at which it has looked.
type Observation struct {
	sight sight
	text  string // text is the evidence, or else says what is missing.
}

// sight is how well a condition was observed. Of several observations the highest value counts.
type sight int

const (
	seen    sight = iota
	late          // The condition was not seen this time, for example between two polls, but another attempt may see it.
	hidden        // No attempt can see the condition in this system.
	refuted       // The contrary was seen.
)

// IsSeen reports whether the condition was seen to hold.
func (o Observation) IsSeen() bool { return o.sight == seen && o.text != "" }

// IsRefuted reports whether the contrary of the condition was seen.
func (o Observation) IsRefuted() bool { return o.sight == refuted }

// Seen returns the observation of something that a script has seen.
func Seen(format string, args ...any) Observation {
	return Observation{seen, fmt.Sprintf(format, args...)}
}

// Hidden returns the observation of something that cannot be seen. The text says what would show it.
func Hidden(format string, args ...any) Observation {
	return Observation{hidden, fmt.Sprintf(format, args...)}
}

// Saw is like [Seen] for a condition on statuses. Polls can miss a state, so a false condition refutes nothing.
func Saw(holds bool, format string, args ...any) Observation {
	if holds {
		return Seen(format, args...)
	}
	return Observation{late, "no attempt saw that " + fmt.Sprintf(format, args...)}
}

// All returns the observation that several conditions hold together.
func All(observations ...Observation) (all Observation) {
	var texts []string
	for _, o := range observations {
		if o.sight > all.sight {
			all.sight = o.sight
			texts = nil
		}
		if o.sight == all.sight && o.text != "" && !slices.Contains(texts, o.text) {
			texts = append(texts, o.text)
		}
	}
	all.text = strings.Join(texts, "; ")
	return all
}

// Confirm records the evidence that the situation of the rule has occurred. The rule is blamed only for failures after
// the first call, so that must precede the move at which a broken system goes wrong. Later calls add conditions.
//
// An attempt whose situation is refuted continues to its end, because it may still find another bug.
func (s *core) Confirm(observations ...Observation) {
	if !s.isActive() {
		return
	}
	o := All(observations...)
	switch o.sight {
	case seen:
		s.record(evidence.ScriptConfirmed, o.text)
	case late, hidden:
		s.record(evidence.ScriptUnobserved, o.text)
	case refuted:
		s.record(evidence.ScriptRefuted, o.text)
	}
	s.attempt.situation = All(s.attempt.situation, o)
}

// AwaitSeen repeats an observation until it is seen, for the time of some elections at most, and returns the last one.
func (s *core) AwaitSeen(elections float64, observe func() Observation) (o Observation) {
	s.Watch(elections, func() bool {
		o = observe()
		return o.IsSeen()
	})
	return o
}
