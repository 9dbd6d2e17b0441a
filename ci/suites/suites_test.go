//go:build linux && amd64

package main

import (
	"maps"
	"os"
	"strings"
	"testing"
)

func TestTheManualHasEachIntendedDifference(t *testing.T) {
	text, err := os.ReadFile("../../docs/virtual-time.md")
	if err != nil {
		t.Fatal(err)
	}
	manual := strings.Join(strings.Fields(string(text)), " ")
	for _, d := range differences {
		if !strings.Contains(manual, d.reason) {
			t.Errorf("the manual does not say %q", d.reason)
		}
	}
}

func TestOnlyTheStatusZeroPassesAndAFailureKeepsItsOwnOutput(t *testing.T) {
	got := make(map[string]result)
	rest := parseResults("fine\nRESULT a 0\nwrong\nRESULT b 1\nunfinished", got)
	want := map[string]result{"a": {Outcome: passed}, "b": {"its exit status is 1", "wrong\n"}}
	if !maps.Equal(got, want) || rest != "unfinished" {
		t.Errorf("got %v and %q", got, rest)
	}
}
