package explore

import "math/rand/v2"

// DrawHabits returns the habits of the test of a seed as NAME=VALUE, without those that have their default. They have
// random numbers of their own, so that the rest of a test does not depend on them.
func (s *System) DrawHabits(seed uint64) (drawn []string) {
	const stream = 0x686162697473
	random := rand.New(rand.NewPCG(seed, stream))
	for _, habit := range s.Habits {
		if value := habit.Values[random.IntN(len(habit.Values))]; value != habit.Values[0] {
			drawn = append(drawn, habit.Name+"="+value)
		}
	}
	return drawn
}
