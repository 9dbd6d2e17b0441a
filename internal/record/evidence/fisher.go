package evidence

import (
	"math"

	"gonum.org/v1/gonum/stat/combin"
)

// Fisher returns the one-sided p-value of Fisher's exact test. That is the probability that the first group of tests
// would have at least its share by accident, if the groups did not differ.
func Fisher(first, second Share) (p float64) {
	all, with := first.Of+second.Of, first.With+second.With
	// Each term is the probability that exactly k of the tests with the event fall into the first group.
	for k := first.With; k <= min(with, first.Of); k++ {
		p += math.Exp(logChoose(first.Of, k) + logChoose(second.Of, with-k) - logChoose(all, with))
	}
	return p
}

// logChoose returns the natural logarithm of the binomial coefficient "n choose k".
func logChoose(n, k int) float64 {
	if k < 0 || k > n { // There is no such choice, and the library would panic.
		return math.Inf(-1)
	}
	return combin.LogGeneralizedBinomial(float64(n), float64(k))
}
