package schedule

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Trigger is an event at which a step begins or ends. An event has exactly one key, and a real run notices it up to 100
// ms late.
type Trigger struct {
	// Log is a regular expression for a line that a node logs.
	Log string `yaml:"log,omitempty"`
	// Trace is a kind of event in a node's trace, such as `Leader`. It needs a Go program in virtual time.
	Trace string `yaml:"trace,omitempty"`
	// State is `elected` (a node begins to lead), `two-leaders`, `leaderless`, or `acknowledged` (a client learns that
	// its update has succeeded).
	State string `yaml:"state,omitempty"`
}

// States of a cluster that can be a trigger.
const (
	Elected    = "elected"     // a node begins to lead; the origin is that node
	TwoLeaders = "two-leaders" // two nodes believe that they lead; the origin is the one with the lower term
	Leaderless = "leaderless"  // no node believes that it leads; the origin is the last leader
)

// States are all states of the leadership.
var States = []string{Elected, TwoLeaders, Leaderless}

// Acknowledged is the state in which a client has just learned that its update has succeeded, in any Raft group. The
// origin is the node that it has asked.
const Acknowledged = "acknowledged"

// Event is what happened on a node, for triggers. Exactly one of Log, Trace and State is set.
type Event struct {
	Node              string
	Log, Trace, State string
	Group             string // the name of the Raft group, if there are several
}

// Matches reports whether an event is the one of a valid trigger.
func (t Trigger) Matches(e Event) bool {
	switch {
	case t.Log != "":
		return e.Log != "" && compiled(t.Log).MatchString(e.Log)
	case t.Trace != "":
		return strings.EqualFold(t.Trace, e.Trace)
	default:
		return t.State == e.State && t.State != ""
	}
}

// patterns has the compiled regular expressions of triggers, since each line of a log is compared with them.
var patterns sync.Map

func compiled(pattern string) *regexp.Regexp {
	if known, found := patterns.Load(pattern); found {
		return known.(*regexp.Regexp)
	}
	expression := regexp.MustCompile(pattern) // the trigger is valid
	patterns.Store(pattern, expression)
	return expression
}

func (t Trigger) String() string {
	switch {
	case t.Log != "":
		return "log " + t.Log
	case t.Trace != "":
		return "trace " + t.Trace
	default:
		return "state " + t.State
	}
}

// validate checks the trigger in a key, which is "when" or "until".
func (t *Trigger) validate(key string) *Error {
	if t == nil {
		return nil
	}
	given := 0
	for _, field := range []string{t.Log, t.Trace, t.State} {
		if field != "" {
			given++
		}
	}
	if given != 1 {
		return &Error{Key: key, Value: t.String(), Allowed: "exactly one of log, trace and state"}
	}
	if _, err := regexp.Compile(t.Log); err != nil {
		return &Error{Key: key + ".log", Value: t.Log, Allowed: "a regular expression: " + err.Error()}
	}
	if states := append(slices.Clone(States), Acknowledged); t.State != "" && !slices.Contains(states, t.State) {
		return &Error{Key: key + ".state", Value: t.State, Allowed: oneOf(states)}
	}
	return nil
}

// WatchesLogs reports whether a step begins or ends at a line of a log.
func (s Schedule) WatchesLogs() bool {
	return s.triggeredBy(func(t Trigger) bool { return t.Log != "" }) > 0
}

// NeedingTrace returns the number of the first step, from 1, that begins or ends at an event of a trace; 0 for none.
func (s Schedule) NeedingTrace() int {
	return s.triggeredBy(func(t Trigger) bool { return t.Trace != "" })
}

func (s Schedule) triggeredBy(which func(Trigger) bool) int {
	return 1 + slices.IndexFunc(s.Steps, func(step Step) bool {
		return step.When != nil && which(*step.When) || step.Until != nil && which(*step.Until)
	})
}

// Leaders has the nodes that believe that they lead, with their terms. It turns what nodes report about themselves into
// events.
type Leaders map[string]uint64

// Report returns what has happened when a node reports whether it leads, and in which term.
func (l Leaders) Report(node string, leads bool, term uint64) []Event {
	before, led := l[node]
	switch {
	case !leads && !led, leads && led && before == term:
		return nil
	case !leads:
		delete(l, node)
		if len(l) == 0 {
			return []Event{{Node: node, State: Leaderless}}
		}
		return nil
	}
	l[node] = term
	events := []Event{{Node: node, State: Elected}}
	if len(l) > 1 {
		old := slices.MinFunc(slices.Sorted(maps.Keys(l)), func(a, b string) int { return cmp.Compare(l[a], l[b]) })
		events = append(events, Event{Node: old, State: TwoLeaders})
	}
	return events
}
