package checktest

// This file sets the length of the cross-checks: tests that compare the checkers' verdicts on random
// histories with those of another method.

import (
	"os"
	"strconv"
	"testing"
)

// shortCount is the most histories that a test checks under "go test -short".
const shortCount = 200

// SoakCount returns the number of histories for a test: usual, which is short enough for CI, or the value of
// CAPSIZE_SOAK. A million histories take some minutes.
func SoakCount(t testing.TB, usual int) int {
	t.Helper()
	text := os.Getenv("CAPSIZE_SOAK")
	if text == "" && testing.Short() {
		return min(usual, shortCount)
	}
	if text == "" {
		return usual
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatalf("CAPSIZE_SOAK=%s: want a number of histories", text)
	}
	return n
}
