package command

import (
	"strings"
	"testing"
)

func TestATypingMistakeGetsItsCorrection(t *testing.T) {
	for text, want := range map[string]string{
		"name: a\nstrat: [node]\n":                `line 2: unknown key "strat"; did you mean "start"?`,
		"name: a\nstart:\n- node\n- {{.Dir}}/x\n": "line 4: a value with a template needs quotes",
		"name: a\nstart: [node, {{.Node}}]\n":     "line 2: a value with a template needs quotes",
	} {
		if _, err := Parse("a.yaml", []byte(text), "."); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}
