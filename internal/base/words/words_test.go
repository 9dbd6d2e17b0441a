package words

import "testing"

func TestATextIsCutBetweenWordsUnlessThatLosesMuch(t *testing.T) {
	for text, want := range map[string]string{
		"the write was lost":              "the write was lost",
		"the write was lost forever":      "the write was lost …",
		"key aaaaaaaaaaaaaaaaaaaaaaaaaaa": "key aaaaaaaaaaaaaaaaa…",
	} {
		if got := ShortAtWord(text, 22); got != want {
			t.Errorf("%q: %q", text, got)
		}
	}
}
