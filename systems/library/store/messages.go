package store

import (
	"flag"
	"fmt"
	"log"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"
)

// Fate is what happens to a Raft message that has reached a node.
type Fate string

// These are the fates of a message. Raft tolerates all of them (paper, section 2).
const (
	Deliver Fate = ""
	// Lose drops the message.
	Lose Fate = "lose"
	// Duplicate delivers the message now, and again after [Lateness].
	Duplicate Fate = "duplicate"
	// Overtake delivers the message only after [Lateness], so that later ones overtake it.
	Overtake Fate = "overtake"
)

// MessageFault gives single messages another fate than their delivery. A fault of the network cannot do that, because
// TCP keeps the messages of a connection complete and in order. It can be used concurrently.
type MessageFault struct {
	fate        Fate
	messageType string // messageType is empty if the fault applies to all types.

	mu   sync.Mutex
	next map[string]time.Time // next has the earliest time at which each type is struck again.
}

// Flag defines the flag of the fault. types lists the types of messages that a user can choose.
func (f *MessageFault) Flag(types []string) {
	meaning := "what happens to single messages: lose, duplicate or overtake, optionally followed by :TYPE"
	flag.Func("message-fault", meaning, func(given string) error { return f.set(given, types) })
}

// set parses a value of the flag, such as "lose" or "lose:MsgVote". The value "false" means no fault.
func (f *MessageFault) set(given string, types []string) error {
	if given == "false" {
		f.fate = ""
		return nil
	}
	fate, messageType, hasType := strings.Cut(given, ":")
	if !slices.Contains([]Fate{Lose, Duplicate, Overtake}, Fate(fate)) {
		return fmt.Errorf("want %s, %s or %s", Lose, Duplicate, Overtake)
	}
	if hasType && !slices.Contains(types, messageType) {
		return fmt.Errorf("want one of the types %s", strings.Join(types, ", "))
	}
	f.fate = Fate(fate)
	f.messageType = messageType
	f.next = make(map[string]time.Time)
	return nil
}

// Fate returns the fate of the messages that are struck.
func (f *MessageFault) Fate() Fate { return f.fate }

// IsOn reports whether any message is struck.
func (f *MessageFault) IsOn() bool { return f.fate != Deliver }

// maxMessagePause is the longest pause between two faults of one type of message. Each type has its own pause, so a
// rare one, such as a snapshot, is struck too, while most appends arrive and the cluster keeps serving.
const maxMessagePause = 2 * time.Second

// After the pause, one in so many messages is struck. An election needs messages of four types, and with lower odds
// for each of them a correct cluster would sometimes have no leader for minutes.
const oddsForOneType, oddsForAllTypes = 3, 10

// FateOf decides about one message, and logs a fault.
func (f *MessageFault) FateOf(messageType string) Fate {
	if !f.IsOn() || f.messageType != "" && f.messageType != messageType {
		return Deliver
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	odds := oddsForAllTypes
	if f.messageType != "" {
		odds = oddsForOneType
	}
	if now.Before(f.next[messageType]) || rand.IntN(odds) > 0 {
		return Deliver
	}
	f.next[messageType] = now.Add(rand.N(maxMessagePause))
	log.Printf("message-fault=%s strikes one %s", f.fate, messageType)
	return f.fate
}

// Lateness draws the delay of a late message. Each order of magnitude is equally likely, from the time of the next
// message to that of several elections.
func Lateness() time.Duration {
	const shortest, longest = 500 * time.Microsecond, 5 * time.Second
	return time.Duration(float64(shortest) * math.Pow(float64(longest/shortest), rand.Float64()))
}
