package stores

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// EtcdOperations are the names of requests to etcd. A request is a list of micro-operations [f, key, value, revision]:
//
//	if-revision, if-version  a condition on the key's last change, or on the number of its changes
//	put, delete              a change; the revision of a put is its lease
//	get                      a read of one key, at the revision if there is one
//	range, keys              a read from the key on, with or without values, limited to the value; until has its end
//	else                     what follows applies if a condition is false
//	grant, revoke            creates a lease; deletes the keys of a lease
//	compact                  discards the revisions before its own
//
// The response has the revision of the store, else if a condition was false, deleted for each delete, and for each
// read its entries, as [value, revision, version], followed by their count. Nothing and 0 mean "not reported".
// A read or a compaction may instead have only the result compacted or future, if the store lacks its revision. The
// result compacted-error is the same as compacted, but was recorded as a failure of the request.
var EtcdOperations = []string{"etcd-range", "etcd-txn", "etcd-leaseGrant", "etcd-leaseRevoke", "etcd-compact"}

// store is the state of etcd at one revision. It never changes.
type store struct {
	revision  int64
	compacted int64   // the revision of the last compaction
	entries   []entry // sorted by key
	previous  *store  // only if the history reads old revisions

	changes []change // that have led to the revision, in their order
	revoked bool     // they are those of a lease, whose keys have no order
	applied *applied // the unanswered requests that have made a revision
}

// applied is a list of requests, the latest first.
type applied struct {
	invoked, count int
	earlier        *applied
}

func (a *applied) has(invoked int) bool {
	for ; a != nil; a = a.earlier {
		if a.invoked == invoked {
			return true
		}
	}
	return false
}

func (a *applied) length() int {
	if a == nil {
		return 0
	}
	return a.count
}

const notCompacted = -1

type entry struct {
	key                             string
	value, revision, version, lease int64
}

func (e entry) String() string {
	if e.key == "" && e.revision == 0 {
		return "no value"
	}
	return fmt.Sprintf("%s (revision %d, version %d)", histories.Int(e.value), e.revision, e.version)
}

// String lists the entries.
func (s *store) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "revision %d", s.revision)
	if s.compacted != notCompacted {
		fmt.Fprintf(&text, ", compacted at %d", s.compacted)
	}
	for _, e := range s.entries {
		fmt.Fprintf(&text, ", %s = %s since %d", e.key, histories.Int(e.value), e.revision)
	}
	return text.String()
}

// etcd has what the responses of a history say about its revisions. An indeterminate change can have made only a
// revision that no response contradicts, which spares the search most orders of such changes.
type etcd struct {
	first     int64           // the revision of the empty store
	last      int64           // the highest revision that was observed
	makers    map[int64]int   // by revision: the invoke of the change that was acknowledged with it
	seen      map[int64]entry // by revision: an entry that a read returned
	readsPast bool
	compacts  bool // the history has compactions; older tests made some without recording them

	watched *watched
	puts    map[effect]int // the number of requests for each
	// unanswered has the invokes of the indeterminate requests, each with that of the last equal one before it, or with
	// -1. An earlier one can take the place of a later one in any order, so the search uses them in turn.
	unanswered map[int]int
}

func etcdOf(operations []histories.Operation) *etcd {
	e := &etcd{
		first: math.MaxInt64, makers: make(map[int64]int), seen: make(map[int64]entry), watched: watchedIn(operations),
		puts: make(map[effect]int), unanswered: make(map[int]int),
	}
	e.last = e.watched.last
	latest := make(map[string]int) // by request: its last indeterminate invoke
	for i := range operations {
		op := &operations[i]
		steps, _ := op.Input.Micros()
		results, _ := op.Output.Micros()
		if has(steps, "compact") {
			e.compacts = true
			continue
		}
		for _, step := range steps {
			if value, _ := step.Value.Int(); step.F == "put" {
				e.puts[effect{key: step.Key, value: value}]++
			}
		}
		if op.Type == histories.Info {
			e.first = 1 // it may have made the first revision
			request := op.Input.String()
			before, repeats := latest[request]
			if !repeats {
				before = -1
			}
			e.unanswered[op.Invoked] = before
			latest[request] = op.Invoked
		}
		if op.Type != histories.OK || refusalOf(op) != "" || op.F == etcdWatch {
			continue
		}
		revision := revisionOf(op)
		e.last = max(e.last, revision)
		if revision == 0 {
			e.last = math.MaxInt64
		}
		if has(branch(steps, has(results, "else")), "put") || slices.ContainsFunc(results, hasDeleted) {
			e.makers[revision] = op.Invoked
			revision--
		}
		e.first = min(e.first, max(1, revision))
		e.readsPast = e.readsPast || op.F == "etcd-range" && len(steps) > 0 && steps[0].Revision > 0
		for _, r := range results {
			if fields, _ := r.Value.Ints(); len(fields) == 3 && !has(steps, "keys") {
				e.seen[fields[1]] = entry{key: r.Key, value: fields[0]}
			}
		}
	}
	return e
}

func has(steps []histories.Micro, f string) bool {
	return slices.ContainsFunc(steps, func(m histories.Micro) bool { return m.F == f })
}

func hasDeleted(result histories.Micro) bool {
	return result.F == "deleted" && result.Value.Equal(histories.Int(1))
}

// revisionOf returns the revision in a response; 0: none.
func revisionOf(op *histories.Operation) (revision int64) {
	if results, _ := op.Output.Micros(); len(results) > 0 && results[0].F == "revision" {
		revision, _ = results[0].Value.Int()
	}
	return revision
}

// refusalOf returns the result that says why the store lacked the revision of a request, or nothing.
func refusalOf(op *histories.Operation) string {
	results, _ := op.Output.Micros()
	if len(results) == 1 && slices.Contains([]string{"compacted", "compacted-error", "future"}, results[0].F) {
		return results[0].F
	}
	return ""
}

// branch returns the steps that apply if the conditions hold, or if they fail.
func branch(steps []histories.Micro, failed bool) []histories.Micro {
	at := slices.IndexFunc(steps, func(m histories.Micro) bool { return m.F == "else" })
	if at < 0 {
		at = len(steps)
	}
	if failed {
		return steps[at:]
	}
	return steps[:at]
}

func (e *etcd) equal(a, b *store) bool {
	if a.compacted != b.compacted || a.applied.length() != b.applied.length() {
		return false
	}
	for ; a != b; a, b = a.previous, b.previous {
		if a == nil || b == nil || a.revision != b.revision || !slices.Equal(a.entries, b.entries) {
			return false
		}
	}
	return true
}

func (e *etcd) step(s *store, op histories.Operation, use eventUse) (bool, *store) {
	if op.F == etcdEnd {
		return op.Type != histories.OK || s.revision >= e.watched.last, s
	}
	steps, ok := op.Input.Micros()
	if !ok || !slices.Contains(EtcdOperations, op.F) {
		return false, s
	}
	refusal := s.refusal(steps)
	switch answer := refusalOf(&op); {
	case answer == "compacted-error":
		return refusal == "compacted" || !e.compacts, s
	case answer != "":
		return answer == refusal, s
	case refusal != "":
		return op.Type != histories.OK, s
	case has(steps, "compact"):
		next := *s
		next.compacted = steps[0].Revision
		return true, &next
	}
	reported := revisionOf(&op)
	if reported > 0 && (reported < s.revision || reported > s.revision+1) {
		return false, s
	}
	next, expected := s.apply(steps)
	if next != s && e.readsPast {
		next.previous = s
	}
	if next != s && use == requireEvents && e.watched.compare(next) != nil {
		return op.Type != histories.OK, s
	}
	if op.Type != histories.OK {
		return true, e.withoutAnswer(op.Invoked, s, next, use)
	}
	results, _ := op.Output.Micros()
	if reported > 0 {
		results = results[1:]
	}
	return (reported == 0 || reported == next.revision) && slices.EqualFunc(results, expected, matches), next
}

// refusal returns why the store refuses a read of an old revision or a compaction, or nothing.
func (s *store) refusal(steps []histories.Micro) string {
	if len(steps) == 0 {
		return ""
	}
	request := steps[0]
	readsPast := request.Revision > 0 && (request.F == "get" || request.F == "range" || request.F == "keys")
	compacts := request.F == "compact"
	switch {
	case readsPast && request.Revision < s.compacted, compacts && request.Revision <= s.compacted:
		return "compacted"
	case (readsPast || compacts) && request.Revision > s.revision:
		return "future"
	}
	return ""
}

// withoutAnswer returns the state after an indeterminate request: next if it can have led there from s, or else s.
func (e *etcd) withoutAnswer(invoked int, s, next *store, use eventUse) *store {
	if next == s || !e.mayMake(invoked, next) {
		return s
	}
	before, neverAnswered := e.unanswered[invoked] // in a prefix of the history, an open request is indeterminate too
	if !neverAnswered {
		return next
	}
	if before >= 0 && !s.applied.has(before) || use == settleByEvents && !e.watched.allows(next, e.puts) {
		return s
	}
	next.applied = &applied{invoked: invoked, count: s.applied.length() + 1, earlier: s.applied}
	return next
}

// mayMake reports whether the responses allow that an indeterminate request led to a state.
func (e *etcd) mayMake(invoked int, s *store) bool {
	if maker, made := e.makers[s.revision]; made {
		return maker == invoked
	}
	if seen, is := e.seen[s.revision]; is {
		got := s.get(seen.key)
		return got.revision == s.revision && got.value == seen.value
	}
	return s.revision <= e.last
}

// matches reports whether a result is the expected one, as far as it was reported.
func matches(got, want histories.Micro) bool {
	if got.F != want.F || got.Key != want.Key {
		return false
	}
	if fields, is := got.Value.Ints(); is {
		wanted, _ := want.Value.Ints()
		return slices.EqualFunc(fields, wanted, func(a, b int64) bool { return a == b || a == 0 })
	}
	return got.Value.IsNil() || got.Value.Equal(want.Value)
}

func (s *store) find(key string) (int, bool) {
	return slices.BinarySearchFunc(s.entries, key, func(e entry, key string) int { return strings.Compare(e.key, key) })
}

// get returns the entry of a key, and the zero value if there is none.
func (s *store) get(key string) entry {
	if at, found := s.find(key); found {
		return s.entries[at]
	}
	return entry{}
}

// apply returns the state after a request, which is s if nothing changed, and the results of the request.
func (s *store) apply(steps []histories.Micro) (next *store, results []histories.Micro) {
	failed := slices.ContainsFunc(steps, func(m histories.Micro) bool {
		n, _ := m.Value.Int()
		return m.F == "if-revision" && s.get(m.Key).revision != n || m.F == "if-version" && s.get(m.Key).version != n
	})
	if failed {
		results = append(results, histories.Micro{F: "else"})
	}
	next = s
	steps = branch(steps, failed)
	begin := func(e effect) { // all changes of a request have one revision
		if next == s {
			next = &store{revision: s.revision + 1, compacted: s.compacted, entries: slices.Clone(s.entries)}
			next.applied = s.applied
		}
		next.changes = append(next.changes, change{e, s.get(e.key)})
	}
	for i, m := range steps {
		n, _ := m.Value.Int()
		at, found := next.find(m.Key)
		leased := func(e entry) bool { return e.lease == n }
		switch {
		case m.F == "put" && found:
			begin(effect{key: m.Key, value: n})
			next.entries[at] = entry{m.Key, n, next.revision, next.entries[at].version + 1, m.Revision}
		case m.F == "put":
			begin(effect{key: m.Key, value: n})
			next.entries = slices.Insert(next.entries, at, entry{m.Key, n, next.revision, 1, m.Revision})
		case m.F == "delete":
			deleted := int64(0)
			if found {
				begin(effect{key: m.Key, deleted: true})
				next.entries = slices.Delete(next.entries, at, at+1)
				deleted = 1
			}
			results = append(results, histories.Micro{F: "deleted", Key: m.Key, Value: histories.Int(deleted)})
		case m.F == "revoke" && n != 0 && slices.ContainsFunc(next.entries, leased):
			for _, e := range lists.Filter(next.entries, leased) {
				begin(effect{key: e.key, deleted: true})
			}
			next.entries = slices.DeleteFunc(next.entries, leased)
			next.revoked = true
		case m.F == "get":
			results = next.read(m, m.Key+"\x00", results)
		case (m.F == "range" || m.F == "keys") && i+1 < len(steps):
			results = next.read(m, steps[i+1].Key, results)
		}
	}
	return next, results
}

// read adds the results of a read. A read before the first revision has none, so no response matches it.
func (s *store) read(m histories.Micro, end string, results []histories.Micro) []histories.Micro {
	for m.Revision > 0 && s != nil && s.revision != m.Revision {
		s = s.previous
	}
	if s == nil {
		return results
	}
	limit, _ := m.Value.Int()
	count := int64(0)
	for at, _ := s.find(m.Key); at < len(s.entries) && (s.entries[at].key < end || end == "\x00"); at++ {
		e := s.entries[at]
		if m.F == "keys" {
			e.value = histories.Word("")
		}
		count++
		if limit == 0 || count <= limit {
			results = append(results,
				histories.Micro{F: "entry", Key: e.key, Value: histories.Ints(e.value, e.revision, e.version)})
		}
	}
	return append(results, histories.Micro{F: "count", Value: histories.Int(count)})
}
