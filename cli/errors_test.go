package cli

import (
	"strings"
	"testing"
)

func TestAnErrorDoesNotEchoAHugeName(t *testing.T) {
	const key, advice = "client.reads.", " want a name\n  of letters"
	for _, name := range []string{strings.Repeat("q", 1<<17), strings.Repeat("q ", 1<<16)} {
		got := shortenWords(key + name + advice)
		if len(got) > 2000 || !strings.HasPrefix(got, key) || !strings.HasSuffix(got, advice) {
			t.Errorf("%d bytes: %.100s", len(got), got)
		}
	}
	if got := shortenWords(key + advice); got != key+advice {
		t.Errorf("an ordinary error becomes %q", got)
	}
}
