// Package shelf is a state machine with the habits of correct applications and with their usual bugs. The flag -traits
// turns them on, and the name of each bug begins with "bug-".
package shelf

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"
)

var traits = flag.String("traits", "none", "the habits and bugs, joined by +")

// Has reports whether a habit or a bug is turned on.
func Has(trait string) bool { return slices.Contains(strings.Split(*traits, "+"), trait) }

type command struct {
	Action, Key, Text string
	// Sent is the time of the leader, which is the same for all nodes.
	Sent time.Time
}

type book struct {
	Title            string
	Edition          int
	Serial           int64
	Added            time.Time
	Author, Reviewer string
	Waiting          []string
}

type state struct {
	Index uint64
	Books map[string]book
	Notes map[string]string
	Loans map[string]time.Time
	Local local
}

// local is what a node saves about itself. Load discards it.
type local struct {
	Node           string
	Saved          int64
	Reads, Batches int
	Cache          map[string]book
	Keys           []string
}

// Result is what an entry returns.
type Result struct {
	Book             *book
	Err              error
	Node             string
	Finished         int64
	WasCached        bool
	Loans, BatchSize int
	Keys             []string
}

// Entry is a command with its index.
type Entry struct {
	Index uint64
	Data  []byte
}

// Shelf is the state machine.
type Shelf struct {
	mu    sync.Mutex
	state state
	local local
}

func emptyState() state {
	return state{Books: make(map[string]book), Notes: make(map[string]string), Loans: make(map[string]time.Time)}
}

// Apply applies a batch of entries.
func (s *Shelf) Apply(entries ...Entry) []Result {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.local.Batches++
	results := make([]Result, len(entries))
	for i, entry := range entries {
		var c command
		isStored := Has("disk") && entry.Index <= s.state.Index && !Has("bug-applies-again")
		if isStored || json.Unmarshal(entry.Data, &c) != nil {
			continue
		}
		s.state.Index = entry.Index
		results[i] = s.apply(c)
		s.addLocalFields(&results[i], len(entries))
	}
	s.store()
	return results
}

type notFoundError struct {
	key  *string
	when time.Time
}

func (e *notFoundError) Error() string { return fmt.Sprintf("%s was missing at %s", *e.key, e.when) }

func (s *Shelf) apply(c command) (r Result) {
	if c.Action != "show" {
		_, r.WasCached = s.local.Cache[c.Key]
		delete(s.local.Cache, c.Key)
	}
	switch c.Action {
	case "add":
		added := s.newBook(c)
		s.state.Books[c.Key] = added
		if !Has("no-results") {
			r.Book = &added
		}
	case "note":
		s.state.Notes[c.Key] = c.Text
		s.state.Loans[c.Key] = c.Sent.Add(400 * time.Millisecond)
	case "discard":
		if _, exists := s.state.Books[c.Key]; !exists && Has("errors") {
			r.Err = fmt.Errorf("discard: %w", &notFoundError{&c.Key, time.Now()})
		}
		delete(s.state.Books, c.Key)
	}
	return r
}

func (s *Shelf) newBook(c command) book {
	b := book{Title: c.Text, Edition: s.state.Books[c.Key].Edition + 1, Added: c.Sent}
	people := slices.Collect(maps.Keys(map[string]bool{"east": true, "west": true}))
	switch {
	case Has("bug-clock"):
		b.Added = time.Now()
	case Has("bug-random"):
		b.Serial = rand.Int64()
	case Has("bug-swap"):
		b.Author = people[0]
		b.Reviewer = people[1]
	case Has("bug-order"):
		b.Waiting = people
	case Has("bug-timer"):
		time.AfterFunc(700*time.Millisecond, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			delete(s.state.Books, c.Key)
		})
	}
	return b
}

func (s *Shelf) addLocalFields(r *Result, batchSize int) {
	if Has("result-time") {
		r.Finished = time.Now().UnixNano()
	}
	if Has("node-name") {
		r.Node = s.local.Node
	}
	if Has("batches") {
		r.BatchSize = batchSize
	}
	if Has("expiry") {
		r.Loans = len(s.runningLoans())
	}
	if Has("lists-keys") {
		r.Keys = slices.Collect(maps.Keys(s.state.Books))
	}
}

func (s *Shelf) runningLoans() map[string]time.Time {
	loans := maps.Clone(s.state.Loans)
	maps.DeleteFunc(loans, func(_ string, end time.Time) bool { return time.Since(end) > 0 })
	return loans
}

func (s *Shelf) show(key string) map[string]any {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.local.Reads++
	b, isCached := s.local.Cache[key]
	if !isCached {
		b = s.state.Books[key]
	}
	if Has("cache") {
		s.local.Cache[key] = b
	}
	for _, seconds := range []int{8, 30, 70} {
		if Has(fmt.Sprint("hides-after-", seconds)) && time.Since(b.Added).Seconds() > float64(seconds) {
			b = book{}
		}
	}
	return map[string]any{"book": b, "note": s.state.Notes[key]}
}
