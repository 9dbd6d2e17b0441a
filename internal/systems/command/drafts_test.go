package command

import (
	"strings"
	"testing"
)

func TestAnUnfinishedFileGetsOneHelpfulMessage(t *testing.T) {
	for text, want := range map[string]string{
		"version: '3'\nservices: {a: {image: b}}": "this is a compose file; run `checker init`",
		"ports: {client: {number: FILL-IN(a port)}}\nstart: [a, --b=FILL-IN(c)]": "2 gaps; replace each FILL-IN(…):\n" +
			"  line 1: ports.client.number: a port\n  line 2: start: c",
	} {
		if _, err := Parse("x.yaml", []byte(text), "/"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	if _, err := parseWith("start: [a] # FILL-IN(a comment is no gap)"); err != nil {
		t.Error(err)
	}
}

func TestAWrongJoinShowsTheListWithCommas(t *testing.T) {
	for _, call := range []string{`join "," .Peers`, `join .Others ","`, `join .Peers`} {
		if _, err := parseWith("start: ['{{" + call + "}}']"); err == nil || !strings.Contains(err.Error(), "{{.Comma}}") {
			t.Errorf("%s: %v", call, err)
		}
	}
}
