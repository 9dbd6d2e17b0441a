package cli

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestALabEndsWithACount(t *testing.T) {
	const rules = "51 rules: 30 held, 2 violated, 0 not reached, 19 not applicable"
	for output, want := range map[string]string{
		"    lab.go:9: " + rules + "\n--- FAIL: TestCapsizeRules (1s)\n":               rules,
		"--- FAIL: TestCapsizeRules (1s)\n    --- FAIL: TestCapsizeRules/setup (1s)\n": "1 test: 0 passed, 1 failed",
		`{"Output":"` + rules + `"}` + "\n":                                            "",
	} {
		var count labCount
		_, err := io.Copy(&count, iotest.OneByteReader(strings.NewReader(output)))
		if got := strings.TrimSpace(count.summary()); got != want || err != nil {
			t.Errorf("%q (%v), want %q", got, err, want)
		}
	}
}
