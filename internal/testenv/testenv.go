// Package testenv decides which of Capsize's own tests run, so that a skipped test always has a reason that ci/test can
// count.
package testenv

import "testing"

// Slow skips the test under "go test -short". A test is slow if it builds a program, starts a real cluster, a container
// or a browser, or takes more than about a second.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: ci/test long runs it")
	}
}
