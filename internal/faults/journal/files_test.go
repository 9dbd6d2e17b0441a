package journal

import (
	"strings"
	"testing"
)

func TestEachFileIsNamedOnceAndManyAreCounted(t *testing.T) {
	for paths, want := range map[string]string{
		"wal state wal":   "state and wal",
		"a b c d e f":     "a, b, c, d, e and f",
		"a b c d e f g h": "a, b, c, d, e and 3 other files",
	} {
		if got := NameFiles(strings.Fields(paths)); got != want {
			t.Errorf("%s: %q, want %q", paths, got, want)
		}
	}
}
