package machines

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/workloads/jsondiff"
)

// A result may have a local field, and so may a snapshot, so two differences prove nothing. This file looks for a value
// that differs in both. A long value, such as a time or a generated ID, cannot be in both by chance. A short one can:
// the size of a batch may once be 1 on n1 and 2 on n2, while a count of reads is 1 and 2 as well. Short values
// therefore count only if the two fields have the same values most of the times that they differ.

// link has the evidence that a field of the results shows a field of the state.
type link struct {
	// These fields are the first match, which serves as the example.
	result  resultPart
	state   part
	samples [2]*record

	hasDistinctiveValue bool
	// hasSameItem is set if a match was in a field of the same name, of the item that the command names.
	hasSameItem bool
	// hasSeveralPlaces is set if one state had matches in different places, as the elements of a collection have.
	hasSeveralPlaces bool
	// indexes has the samples that had a match.
	indexes map[uint64]bool
	pairs   map[valuePair]bool
	// These count the differences of the two fields that had a match.
	matchedResults, matchedChanges int
}

type resultPart struct {
	part
	records [2]*record
}

// links collects the matches of a test, and counts all differences as a measure for them.
type links struct {
	all      []*link
	byFields map[[2]string]*link

	// These count by field how often a result differed, how often it then had other values than before, and how often
	// a new difference arose between two states.
	results, newResults, changes map[string]int
	lastValues                   map[resultPlace]string
}

type resultPlace struct {
	machine *Machine
	path    jsondiff.Path
	word    int
}

func newLinks() *links {
	return &links{
		byFields: make(map[[2]string]*link), lastValues: make(map[resultPlace]string),
		results: make(map[string]int), newResults: make(map[string]int), changes: make(map[string]int),
	}
}

// statePair has the states of two machines after one entry.
type statePair struct {
	samples  [2]*record
	contents [2]*content
	// parts has their differences. For an unknown format it is a single part without values.
	parts []part
}

// matching returns the differences of the states that have the values of a result. isProof is set if they have a
// distinctive value, which the state of the other node lacks.
func (s *statePair) matching(v valuePair) (found []part, isProof bool) {
	if len(s.parts) == 0 {
		return nil, false
	}
	isUnknownFormat := s.parts[0].of.isOfBytes()
	for side, value := range v {
		own, other, counterpart := s.contents[side], s.contents[1-side], v[1-side]
		if !isDistinctive(value) || !own.has(value) || other.has(value) || counterpart != "" && !other.has(counterpart) {
			continue
		}
		for _, p := range s.parts {
			if isUnknownFormat || p.values[side] == value {
				p.values[side] = value
				return []part{p}, true
			}
		}
	}
	if isUnknownFormat {
		a, b := s.contents[0].data, s.contents[1].data
		if slices.ContainsFunc(differingOffsets(a, b), func(offset int) bool { return v.areAt(a, b, offset) }) {
			return s.parts, false
		}
		return nil, false
	}
	// A cache has copies of values, which the other node lacks only in that place.
	if empty := slices.Index(v[:], ""); empty >= 0 && v[1-empty] != "true" && s.contents[empty].has(v[1-empty]) {
		return nil, false
	}
	for _, p := range s.parts {
		if p.values == v {
			found = append(found, p)
		}
	}
	return found, false
}

// statePlace identifies a difference between two states.
type statePlace struct {
	path   jsondiff.Path
	values valuePair
}

func (p part) place() statePlace { return statePlace{p.path, p.values} }

// add matches the results between two samples with the states after them, which have what the entries wrote, and with
// the states before them, which have what the entries read or removed.
func (ls *links) add(results []resultPart, before, after *statePair) {
	isOld := make(map[statePlace]bool)
	for _, p := range before.parts {
		isOld[p.place()] = !p.of.isOfBytes()
	}
	for _, p := range after.parts {
		if !isOld[p.place()] {
			ls.changes[p.field()]++
		}
	}
	places := make(map[*statePair]map[*link][]statePlace)
	places[before] = make(map[*link][]statePlace)
	places[after] = make(map[*link][]statePlace)
	for _, result := range results {
		ls.count(result)
		states := after
		found, isProof := states.matching(result.values)
		if len(found) == 0 {
			states = before
			found, isProof = states.matching(result.values)
		}
		matched := make(map[*link]bool)
		for _, p := range found {
			l := ls.linkOf(result, p, states)
			matched[l] = true
			l.hasDistinctiveValue = l.hasDistinctiveValue || isProof
			l.hasSameItem = l.hasSameItem || result.isAbout(p)
			l.indexes[states.samples[0].index] = true
			l.pairs[result.values] = true
			earlier := places[states][l]
			if slices.Contains(earlier, p.place()) {
				continue
			}
			places[states][l] = append(earlier, p.place())
			l.hasSeveralPlaces = l.hasSeveralPlaces || slices.ContainsFunc(earlier, p.isOnTheSameNodes)
			if states == after && !isOld[p.place()] {
				l.matchedChanges++
			}
		}
		for l := range matched {
			l.matchedResults++
		}
	}
}

// isAbout reports whether a result is about one place of the state, as the Version that "put k3" returns is about
// Items.k3.Version. The keys of all workloads have a digit, unlike the names of most tables.
func (r resultPart) isAbout(state part) bool {
	isKey := func(step string) bool {
		return isWord(step) && strings.ContainsAny(step, "0123456789") && bytes.Contains(r.records[0].command, []byte(step))
	}
	return haveSameName(r.path, state.path) && r.word == 0 && state.word == 0 && !slices.Contains(r.values[:], "") &&
		slices.ContainsFunc(strings.Split(state.path.String(), "."), isKey)
}

func (p part) isOnTheSameNodes(other statePlace) bool {
	return (p.values[0] == "") == (other.values[0] == "") && (p.values[1] == "") == (other.values[1] == "")
}

func (ls *links) count(result resultPart) {
	isNew := false
	for side, value := range result.values {
		if value == "" {
			continue
		}
		place := resultPlace{result.records[side].machine, result.path, result.word}
		last, isKnown := ls.lastValues[place]
		isNew = isNew || isKnown && last != value
		ls.lastValues[place] = value
	}
	field := result.field()
	ls.results[field]++
	if isNew {
		ls.newResults[field]++
	}
}

func (ls *links) linkOf(result resultPart, state part, states *statePair) *link {
	fields := [2]string{result.field(), state.field()}
	if ls.byFields[fields] == nil {
		ls.byFields[fields] = &link{
			result: result, state: state, samples: states.samples,
			indexes: make(map[uint64]bool), pairs: make(map[valuePair]bool),
		}
		ls.all = append(ls.all, ls.byFields[fields])
	}
	return ls.byFields[fields]
}

// These are the amounts of evidence that rule out chance.
const (
	// A result describes its process, as a name or a role does, if it has a new value more rarely than this.
	minShareOfNewResults = 1.0 / 8
	// Fields with the same name need this share of matches, in this many samples.
	minShareWithName   = 0.5
	minSamplesWithName = 2
	// Other fields need this share and this many samples. Numbers also need as many different pairs.
	minShare   = 0.75
	minSamples = 5
)

// isBeyondChance reports whether the two fields of a link have the same value, which does not only describe a process.
func (ls *links) isBeyondChance(l *link) bool {
	if l.hasSameItem {
		return true
	}
	share := func(some, all int) float64 { return float64(some) / float64(max(all, 1)) }
	results := ls.results[l.result.field()]
	if share(ls.newResults[l.result.field()], results) < minShareOfNewResults && !l.hasSeveralPlaces {
		return false
	}
	if l.hasDistinctiveValue {
		return true
	}
	matched := max(share(l.matchedResults, results), share(l.matchedChanges, ls.changes[l.state.field()]))
	if haveSameName(l.result.path, l.state.path) && l.result.word == l.state.word {
		return matched >= minShareWithName && len(l.indexes) >= minSamplesWithName
	}
	areWords := func(v valuePair) bool { return isWord(v[0]) && isWord(v[1]) }
	isVaried := len(l.pairs) >= minSamples || slices.ContainsFunc(slices.Collect(maps.Keys(l.pairs)), areWords)
	return matched >= minShare && len(l.indexes) >= minSamples && isVaried
}

// haveSameName allows for the tags of JSON, because a result has the names of Go.
func haveSameName(a, b jsondiff.Path) bool {
	plain := func(p jsondiff.Path) string { return strings.ReplaceAll(p.ToLower().Name(), "_", "") }
	return isWord(plain(a)) && plain(a) == plain(b)
}
