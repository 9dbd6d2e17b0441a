package store

import (
	"testing"
	"testing/synctest"
	"time"
)

// countFates offers a message of a type each millisecond for a minute, and counts those that are struck.
func countFates(f *MessageFault, messageType string) (struck int) {
	for range time.Minute / time.Millisecond {
		if f.FateOf(messageType) != Deliver {
			struck++
		}
		time.Sleep(time.Millisecond)
	}
	return struck
}

func TestAFaultStrikesOnlySingleMessagesOfItsType(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f MessageFault
		if struck := countFates(&f, "vote"); struck > 0 {
			t.Errorf("%d messages were struck without a fault", struck)
		}
		if err := f.set("lose:vote", []string{"vote", "append"}); err != nil {
			t.Fatal(err)
		}
		if struck := countFates(&f, "append"); struck > 0 {
			t.Errorf("%d messages of another type were struck", struck)
		}
		// The pauses last for a second on average.
		if struck := countFates(&f, "vote"); struck < 30 || struck > 120 {
			t.Errorf("%d messages were struck in a minute, want about 60", struck)
		}
	})
}

func TestAnUnknownFateOrTypeIsRefused(t *testing.T) {
	for _, given := range []string{"", "drop", "lose:", "lose:snapshot", ":vote"} {
		if err := new(MessageFault).set(given, []string{"vote"}); err == nil {
			t.Errorf("%q was accepted", given)
		}
	}
}
