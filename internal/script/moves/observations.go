package moves

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// Observation is what a script has found out about a part of its situation, at the time at which it has looked. The
// zero value says nothing: it is neither seen nor refuted, and [All] ignores it.
type Observation struct {
	sight sight
	text  string // text is the evidence, or else says what is missing.
}

// sight says how well a condition was observed. The values are ordered from the best to the worst.
type sight int

const (
	// seen means that the condition was seen to hold.
	seen sight = iota
	// notYetSeen means that the condition was not seen this time, for example because it held only between two polls.
	// Another attempt may see it.
	notYetSeen
	// hidden means that no attempt can see the condition in this system.
	hidden
	// refuted means that the contrary was seen.
	refuted
)

// String returns the name of the constant.
func (s sight) String() string {
	return [...]string{seen: "seen", notYetSeen: "notYetSeen", hidden: "hidden", refuted: "refuted"}[s]
}

// IsSeen reports whether the condition was seen to hold. It is false for the zero value, which has no evidence.
func (o Observation) IsSeen() bool { return o.sight == seen && o.text != "" }

// IsRefuted reports whether the contrary of the condition was seen.
func (o Observation) IsRefuted() bool { return o.sight == refuted }

// Seen returns the observation of something that a script has seen.
func Seen(format string, args ...any) Observation {
	return Observation{sight: seen, text: fmt.Sprintf(format, args...)}
}

// Hidden returns the observation of something that cannot be seen. The text says what would show it.
func Hidden(format string, args ...any) Observation {
	return Observation{sight: hidden, text: fmt.Sprintf(format, args...)}
}

// refutation returns the observation that the contrary of a condition was seen. The text says what was seen.
func refutation(format string, args ...any) Observation {
	return Observation{sight: refuted, text: fmt.Sprintf(format, args...)}
}

// Saw returns [Seen] if holds is true. Otherwise it returns an observation that another attempt may improve, and not a
// refutation, because polls of a status can miss a short state.
func Saw(holds bool, format string, args ...any) Observation {
	if holds {
		return Seen(format, args...)
	}
	return Observation{sight: notYetSeen, text: "no attempt saw that " + fmt.Sprintf(format, args...)}
}

// All returns the observation that several conditions hold together. It is as good as the worst of them, and has the
// texts of only the worst ones, so that it says either what was seen or what is missing.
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
// An attempt whose situation is refuted continues to its end, because it may still find another bug. A varied
// script has no situation, so it records nothing.
func (s *core) Confirm(observations ...Observation) {
	if !s.isActive() || s.isVaried() {
		return
	}
	o := All(observations...)
	switch o.sight {
	case seen:
		s.record(evidence.ScriptConfirmed, o.text)
	case notYetSeen, hidden:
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
