package followup

import (
	"maps"
	"math/big"
	"math/bits"
	"slices"

	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// contrastTest is what a comparison needs of one test.
type contrastTest struct {
	// Events has what happened in the test. For a failed test these are the events before its violation, in their order.
	Events []contrastEvent
	// Affected is the node at which the violation was seen, if that is a single one. It need not have the bug.
	Affected string
	// Family is the same for a failed test and its variants, which also share the events that the bug does not need.
	Family string
}

// contrastTests is a set of tests with the same result, such as all passed ones. The zero value is an empty set. It is
// not safe for concurrent use.
type contrastTests struct {
	count int
	// byFeature has the set of tests for each feature, with one bit for each test.
	byFeature map[feature]*big.Int
	// families has the set of tests for each family, in the same form.
	families map[string]*big.Int
}

// feature is a kind of event on a node. The node is a name, anyNode or affectedNode.
type feature struct{ kind, node string }

// anyNode and affectedNode replace the name in a feature that is not about one particular node.
const anyNode, affectedNode = "(any)", "(affected)"

// These bound the memory of a long search. Once either is reached, further tests are left out.
const (
	maxTests    = 1000
	maxFeatures = 200_000
)

// Add adds a test. It does nothing once [contrastTests.IsFull] is true.
func (t *contrastTests) Add(test contrastTest) {
	if t.IsFull() {
		return
	}
	if t.byFeature == nil {
		t.byFeature = make(map[feature]*big.Int)
		t.families = make(map[string]*big.Int)
	}
	for _, e := range test.Events {
		include(t.byFeature, feature{e.Kind, anyNode}, t.count)
		include(t.byFeature, feature{e.Kind, e.Node}, t.count)
		if e.Node == test.Affected {
			include(t.byFeature, feature{e.Kind, affectedNode}, t.count)
		}
	}
	include(t.families, test.Family, t.count)
	t.count++
}

// Len returns the number of tests.
func (t *contrastTests) Len() int { return t.count }

// Families returns the number of families among the tests. See [contrastTest].Family.
func (t *contrastTests) Families() int { return len(t.families) }

// IsFull reports whether further tests are left out.
func (t *contrastTests) IsFull() bool { return t.count >= maxTests || len(t.byFeature) >= maxFeatures }

// share returns how many of the tests have a feature.
func (t *contrastTests) share(f feature) evidence.Share {
	return evidence.Share{With: sizeOf(t.byFeature[f]), Of: t.count}
}

// withBoth counts the tests that have two kinds of events, which may be the same.
func (t *contrastTests) withBoth(a, b string) int {
	return inBoth(t.byFeature[feature{a, anyNode}], t.byFeature[feature{b, anyNode}])
}

// weightedShare returns the share of the tests with a feature, where weigh gives each family a weight from its size.
// With the square root, a few independent failures can contradict many variants of a single one.
func (t *contrastTests) weightedShare(f feature, weigh func(size float64) float64) float64 {
	var with, all float64
	// The fixed order makes equal shares have equal rounding errors.
	for _, name := range slices.Sorted(maps.Keys(t.families)) {
		family := t.families[name]
		size := float64(sizeOf(family))
		weight := weigh(size)
		with += weight * float64(inBoth(family, t.byFeature[f])) / size
		all += weight
	}
	return with / all
}

// sizeOf counts the tests in a set, which may be nil.
func sizeOf(set *big.Int) int { return inBoth(set, set) }

// inBoth counts the tests that are in two sets, which may be nil.
func inBoth(a, b *big.Int) (count int) {
	if a == nil || b == nil {
		return 0
	}
	for _, word := range new(big.Int).And(a, b).Bits() {
		count += bits.OnesCount(uint(word))
	}
	return count
}

// include adds a test, by its number, to the set of a key.
func include[K comparable](sets map[K]*big.Int, key K, test int) {
	if sets[key] == nil {
		sets[key] = new(big.Int)
	}
	sets[key].SetBit(sets[key], test, 1)
}
