package secrets

import (
	"slices"
	"testing"
)

func TestAKeptValueIsHiddenUntilItsRunHasEnded(t *testing.T) {
	const text = "of-the-process of-the-first of-the-second"
	Add("a key", "of-the-process")
	endFirst := BeginRun()
	AddKept("of-the-first")
	endSecond := BeginRun()
	AddKept("of-the-second")
	if all := All(); slices.Contains(all, "of-the-first") || !slices.Contains(all, "of-the-process") {
		t.Errorf("every agent would get %q", all)
	}
	for _, step := range []struct {
		end  func()
		want string
	}{
		{BeginRun(), "REDACTED REDACTED REDACTED"},
		{endFirst, "REDACTED of-the-first REDACTED"},
		{endSecond, "REDACTED of-the-first of-the-second"},
	} {
		step.end()
		if got := Hide(text); got != step.want {
			t.Errorf("got %q, want %q", got, step.want)
		}
	}
}
