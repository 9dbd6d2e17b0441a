package library

import (
	"slices"
	"testing"
)

func TestOnlyHabitsAreFlags(t *testing.T) {
	l := Library{Habits: Habits{"reads": {"log", "verify"}}}
	flags, others := l.separateHabits([]string{"backlog=1s", "reads=verify", "tick=5"})
	if !slices.Equal(flags, []string{"-backlog=1s", "-reads=verify"}) || !slices.Equal(others, []string{"tick=5"}) {
		t.Errorf("flags %q, other settings %q", flags, others)
	}
}
