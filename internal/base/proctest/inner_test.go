package proctest

import (
	"strings"
	"testing"
)

func TestTheTestsThatFailedElsewhereAreNamed(t *testing.T) {
	const passed = "=== RUN   TestA\n--- PASS: TestA (0.00s)\n=== RUN   TestB\n--- SKIP: TestB (0.00s)\n"
	for output, want := range map[string]string{
		"PASS\n": "",
		"=== RUN   TestC\n=== RUN   TestC/x\n--- FAIL: TestC (0.00s)\n    --- FAIL: TestC/x (0.00s)\n": "TestC TestC/x",
		"=== RUN   TestC\n=== PAUSE TestC\n=== RUN   TestD\npanic: test timed out\n":                   "TestD",
	} {
		if got := strings.Join(unsuccessfulTests(passed+output), " "); got != want {
			t.Errorf("%q: %q, want %q", output, got, want)
		}
	}
}
