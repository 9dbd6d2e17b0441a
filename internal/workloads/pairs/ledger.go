package pairs

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

// Send is one attempt of a request. A client sends a change again if a node says that it does not lead.
type Send struct {
	Name         string
	Began, Ended time.Duration
	Outcome      Outcome
	// Answer describes any answer but an acknowledgement.
	Answer string
}

// Record is what the answers have said about one register.
type Record struct {
	Number Number
	Key    string
	// Sends has at least one element.
	Sends []Send
	// Multiple is the largest multiple of the value that a read has shown, and Listed is the largest number of times
	// that one answer has listed it. Both are 0 until a read has shown the value.
	Multiple, Listed int
	// IsMissing is true if the latest clear answer has lacked the value.
	IsMissing bool
	// UnclearAnswer quotes an answer to a read that had neither the value, nor a known form, nor words for an error.
	UnclearAnswer string
}

// Began returns the earliest time at which the change can have taken effect.
func (r Record) Began() time.Duration { return r.Sends[0].Began }

// Ended returns the time of the last answer.
func (r Record) Ended() time.Duration { return r.Sends[len(r.Sends)-1].Ended }

// First returns the first attempt with an outcome, and reports whether there is one.
func (r Record) First(outcome Outcome) (Send, bool) {
	if at := slices.IndexFunc(r.Sends, func(s Send) bool { return s.Outcome == outcome }); at >= 0 {
		return r.Sends[at], true
	}
	return Send{}, false
}

// IsAcknowledged reports whether the change must have taken effect.
func (r Record) IsAcknowledged() bool { return r.UpTo(Acknowledged) > 0 }

// UpTo counts the attempts with an outcome, or with one that is listed before it.
func (r Record) UpTo(last Outcome) (attempts int) {
	for _, s := range r.Sends {
		if s.Outcome <= last {
			attempts++
		}
	}
	return attempts
}

// Ledger remembers each attempt of a change. The history does not suffice, because it lacks the changes of the checks,
// the repetitions and the answers. A nil Ledger remembers nothing. It is safe for concurrent use.
type Ledger struct {
	Now func() time.Duration

	mu      sync.Mutex
	records map[Number]*Record
	earlier []Send
}

func (l *Ledger) now() time.Duration {
	if l == nil {
		return 0
	}
	return l.Now()
}

func (l *Ledger) update(change func()) {
	if l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		change()
	}
}

func (l *Ledger) addEarlier(sent Send) {
	l.update(func() { l.earlier = append(l.earlier, sent) })
}

func (l *Ledger) add(n Number, key string, sent Send) {
	l.update(func() {
		r := l.recordOf(n)
		r.Key = key
		r.Sends = append(r.Sends, sent)
	})
}

func (l *Ledger) noteRead(n Number, note func(*Record)) {
	l.update(func() { note(l.recordOf(n)) })
}

func (l *Ledger) recordOf(n Number) *Record {
	if l.records == nil {
		l.records = make(map[Number]*Record)
	}
	if l.records[n] == nil {
		l.records[n] = &Record{Number: n}
	}
	return l.records[n]
}

// Records returns the registers whose change was sent, beginning with the oldest.
func (l *Ledger) Records() (all []Record) {
	l.update(func() {
		for _, r := range l.records {
			if len(r.Sends) > 0 {
				all = append(all, *r)
			}
		}
	})
	slices.SortFunc(all, func(a, b Record) int {
		return cmp.Or(cmp.Compare(a.Began(), b.Began()), cmp.Compare(a.Number, b.Number))
	})
	return all
}

// Counts holds a number of changes for the name of each request.
type Counts map[string]int

// Total adds the changes of all names.
func (c Counts) Total() (total int) {
	for _, count := range c {
		total += count
	}
	return total
}

// Most returns the largest number of changes with one name.
func (c Counts) Most() int { return slices.Max(append(slices.Collect(maps.Values(c)), 0)) }

// Between counts the changes that may have taken effect in a period. One without an acknowledgement may take effect at
// any later time, so it counts unless a read has missed its value.
func (l *Ledger) Between(from, to time.Duration) Counts {
	counts := make(Counts)
	l.update(func() {
		for _, r := range l.records {
			switch {
			case r.UpTo(Rejected) == 0 || r.Began() > to:
			case r.IsAcknowledged() && r.Ended() >= from, !r.IsAcknowledged() && !r.IsMissing:
				counts[r.Sends[0].Name]++
			}
		}
		for _, s := range l.earlier {
			if s.Outcome <= Rejected && s.Began <= to && (s.Ended >= from || s.Outcome != Acknowledged) {
				counts[s.Name]++
			}
		}
	})
	return counts
}
