package cli

import (
	"os"
	"strings"
	"testing"
)

func TestThePageOfTheFaultsIsWhatTheCodeSays(t *testing.T) {
	page, err := os.ReadFile("../docs/faults.md")
	if err != nil || string(page) != printed(t, "faults --markdown") {
		t.Errorf("docs/faults.md is not up to date (%v): go run ./cmd/checker faults --markdown > docs/faults.md", err)
	}
}

func TestAFaultSaysWhereItWorks(t *testing.T) {
	for fault, want := range map[string]string{
		"amnesia": "virtual time: yes\n", "upgrade": "virtual time: no\n", "packet": "virtual time: yes, except with kind=",
	} {
		if text := printed(t, "faults "+fault); !strings.Contains(text, want) || !strings.Contains(text, "docker: ") {
			t.Errorf("no %q in:\n%s", want, text)
		}
	}
}
