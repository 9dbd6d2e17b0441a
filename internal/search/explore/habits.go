package explore

// DrawHabits returns the habits for the test of a seed as NAME=VALUE. A habit is a setting that chooses among several
// correct ways to implement Raft, such as how reads are confirmed. Habits that have their default, which is their first
// value, are omitted.
func (s *System) DrawHabits(seed uint64) (drawn []string) {
	d := newDice(seed, habitsStream)
	for _, habit := range s.Habits {
		value := d.pick(habit.Values)
		if value != habit.Values[0] {
			drawn = append(drawn, habit.Name+"="+value)
		}
	}
	return drawn
}
