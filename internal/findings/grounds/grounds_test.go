package grounds

import "testing"

func TestOnlyAFactAStatementOrAControlKeepsARunValid(t *testing.T) {
	for excuse, want := range map[Excuse]bool{
		ByFact("a"): true, ByStatement("b"): true, ByControl("c"): true, ByGuess("d", "add a line"): false, {}: false,
	} {
		if got := excuse.Ground().Suffices(); got != want {
			t.Errorf("the excuse %+v suffices: got %t, want %t", excuse, got, want)
		}
	}
	if Ground("of a newer build").Suffices() {
		t.Error("an unknown ground suffices, want that it counts as a guess")
	}
}
