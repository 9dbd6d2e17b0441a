// Package pairs turns the requests of an application into registers that are written once.
//
// If a read shows the unique value that a change has carried, the two are a [Pair]. The [Workload] sends only the
// requests of pairs, and uses a new key for each value, so no other change can remove one. Package lostchanges finds
// the pairs, and decides which missing values are no habit of the application. The ordinary checker of registers then
// judges those.
//
// # What is set aside
//
// The excuse stale-read (statement) allows a stale answer to a read that is not declared as fresh. No rule about reads
// then counts as held.
package pairs

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// Number identifies a register, and determines both its key and its value.
type Number int64

// These numbers begin the ranges of the registers. The keys of scripts lie between the last two. All have the same
// length, so an application that sorts its keys sorts them by their age.
const (
	FirstOfDiscovery Number = 1_000_001
	firstOfWorkload  Number = 2_000_001
	firstOfChecks    Number = 9_000_001
)

// NumberOf returns the register of a key, and reports whether the key has one.
func NumberOf(key string) (Number, bool) {
	n, err := strconv.ParseInt(strings.TrimPrefix(key, "k"), 10, 64)
	return Number(n), err == nil && Number(n) >= FirstOfDiscovery
}

// Key returns the key of the register in the history.
func (n Number) Key() string { return fmt.Sprint("k", int64(n)) }

// Value returns the only value that the register ever gets.
func (n Number) Value() int64 { return declared.PairValue(int64(n)) }

// EarlierValue returns the value for the request at a position before the change.
func (n Number) EarlierValue(position int) int64 { return n.Value() + int64(position+1)*10_000_000 }

// Step is a request, with the answers that it has got without faults.
type Step struct {
	declared.Request
	// Form fits the acknowledgements.
	Form Form
	// OfFollowers has the forms of the answers with which other nodes have declined the request.
	OfFollowers []Form
}

// Pair is a change with a read that shows its value. It is not modified once a workload uses it.
type Pair struct {
	// Earlier are the requests that a new key needs before the change.
	Earlier []Step
	Change  Step
	Read    declared.Request
	// SharedKey is set if the application accepts no new keys, but adds the values of this key to each other.
	SharedKey string
	// Absent has the forms of the answers to a read without the value.
	Absent []Form
	// Present is the form of the answers to a read with the value.
	Present Form
	// Echo is nil unless the read repeats an ID that is made from the value, whether or not the application has that
	// value. It is then the form of the answer without the value.
	Echo *Form
	// Copies is how often an answer has the value if the change was applied once.
	Copies int
	// Sample is a register that was written without faults, and that anybody may read.
	Sample Number
	// Ledger is nil during the discovery.
	Ledger *Ledger
}

func (p *Pair) String() string {
	text := "the read " + p.Read.Name + " shows the change " + p.Change.Name
	if len(p.Earlier) > 0 {
		text += " after " + lists.And(lists.Map(p.Earlier, func(s Step) string { return s.Name }))
	}
	return text
}

// IsNamed reports whether the system file promises that the read keeps showing the value.
func (p *Pair) IsNamed() bool { return p.Change.ShownBy == p.Read.Name }

// KeyOf returns the key that the requests for a register have.
func (p *Pair) KeyOf(n Number) string {
	if p.SharedKey != "" {
		return p.SharedKey
	}
	return n.Key()
}
