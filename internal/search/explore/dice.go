package explore

import (
	"math/bits"
	"math/rand/v2"
	"time"
)

// Each optional part of a test draws from a random stream of its own, so that the rest of the test stays the same with
// and without it. The numbers spell words in ASCII, but only need to differ from each other. They must not change,
// because a seed would then draw another test than it did before.
const (
	mainStream         = 0x6578706c6f7265
	backlogStream      = 0x6261636b6c6f67
	delaysStream       = 0x64656c617973
	deletesStream      = 0x64656c657465
	denseStream        = 0x64656e7365
	emergencyStream    = 0x656d657267656e
	endingStream       = 0x656e64
	extraClientsStream = 0x6578747261
	groupsStream       = 0x67726f757073
	habitsStream       = 0x686162697473
	joinsStream        = 0x6a6f696e73
	lifecycleStream    = 0x6c696665
	membersStream      = 0x6d656d62657273
	probesStream       = 0x6c6174656e74
)

// dice draws random values. It avoids floating-point functions, because their results differ between processors.
type dice struct{ *rand.Rand }

// newDice returns the dice of one stream of a seed. The same arguments always give the same draws.
func newDice(seed, stream uint64) dice { return dice{rand.New(rand.NewPCG(seed, stream))} }

// chance returns true with the given odds.
func (d dice) chance(o odds) bool { return d.IntN(o.m) < o.n }

// magnitude returns a number from least to most. Each doubling has the same probability, so that small values are
// tested as well as large ones. A least below 1 counts as 1, and an empty range gives least.
func (d dice) magnitude(least, most int64) int64 {
	least = max(least, 1)
	if most <= least {
		return least
	}
	doublings := bits.Len64(uint64((most - 1) / least))
	low := least << d.IntN(doublings)
	high := min(2*low, most)
	return low + d.Int64N(high-low+1)
}

// duration is like [dice.magnitude] for a time in whole milliseconds.
func (d dice) duration(least, most time.Duration) time.Duration {
	return time.Duration(d.magnitude(least.Milliseconds(), most.Milliseconds())) * time.Millisecond
}

// pick returns one of the choices, which must not be empty.
func (d dice) pick[T any](choices []T) T { return choices[d.IntN(len(choices))] }

// some returns about half of the choices, and at least one. The choices must not be empty.
func (d dice) some[T any](choices []T) (chosen []T) {
	// The coin is tossed for the certain choice too, because skipping it would change all later draws.
	certain := d.IntN(len(choices))
	for i, choice := range choices {
		if d.chance(halfOfAGroupOdds) || i == certain {
			chosen = append(chosen, choice)
		}
	}
	return chosen
}
