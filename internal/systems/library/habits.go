package library

import (
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
)

// Habits are the ways in which production programs differ in their use of a library. Each is a setting, and a flag of
// the node with the same name. The first value is the default, and a value that is listed twice is drawn twice as
// often.
type Habits map[string][]string

// sharedHabits are those of all nodes (store/habits.go). A large state is rare, because it makes a test much slower.
// Its sizes exceed the window of a simulated connection, and the largest send buffer that Linux has by default.
var sharedHabits = Habits{
	"pre-vote":        {"true", "true", "true", "false", "mixed"},
	"uneven-timeouts": {"false", "false", "true"},
	"graceful-stop":   {"false", "true"},
	"backlog":         {"0s", "0s", "0s", "0s", "1s", "4s", "4s"},
	"state-bytes":     append(slices.Repeat([]string{"0"}, 45), "1500000", "1500000", "4500000"),
}

// messageFaults returns the values of the habit "message-fault" for a node that owns the transport of its library. A
// third of the tests have a fault, and half of those restrict it to one of the given types of messages.
func messageFaults(types ...string) []string {
	var faults []string
	for _, fate := range []string{"lose", "duplicate", "overtake"} {
		for _, messageType := range types {
			faults = append(faults, fate, fate+":"+messageType)
		}
	}
	return append(slices.Repeat([]string{"false"}, 2*len(faults)), faults...)
}

// AllHabits returns the habits of the library's node, with those that all nodes have.
func (l Library) AllHabits() Habits {
	all := maps.Clone(sharedHabits)
	maps.Copy(all, l.Habits)
	return all
}

// separateHabits returns the flags for the habits among settings, and the other settings.
func (l Library) separateHabits(settings []string) (flags, others []string) {
	all := l.AllHabits()
	for _, setting := range settings {
		name, _, _ := strings.Cut(setting, "=")
		if all[name] == nil {
			others = append(others, setting)
		} else {
			flags = append(flags, "-"+setting)
		}
	}
	return flags, others
}

// Process returns the command line of a node, with its habits.
func (s *system) Process(c clusters.Cluster, node string) clusters.Process {
	process := s.System.Process(c, node)
	process.Argv = slices.Concat(process.Argv, s.habits)
	return process
}
