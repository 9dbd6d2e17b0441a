package cli

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestAFaultSaysWhereItWorks(t *testing.T) {
	for fault, want := range map[string]string{
		"amnesia": "with package: yes\n    virtual time, without package: yes\n",
		"upgrade": "with package: no\n    virtual time, without package: no, because ",
		"file":    "file swap: breaks the assumption that what was made durable stays durable",
		"packet":  "with package: yes, except with kind=reset\n    virtual time, without package: yes\n",
	} {
		if text := printed(t, "faults "+fault); !strings.Contains(text, want) || !strings.Contains(text, "docker: ") {
			t.Errorf("no %q in:\n%s", want, text)
		}
	}
}

// The page of the faults only names their parameters, and refers to this command for the rest.
func TestAFaultExplainsEachOfItsParameters(t *testing.T) {
	for _, fault := range schedule.Faults() {
		about := fault.About()
		text := strings.Join(strings.Fields(printed(t, "faults "+about.Name)), " ")
		for _, p := range about.Params {
			for _, want := range append(strings.Split(p.Meaning, "; "), p.Name+"="+p.Default, p.Values()) {
				if !strings.Contains(text, want) {
					t.Errorf("checker faults %s lacks %q", about.Name, want)
				}
			}
		}
	}
	if text := printed(t, "faults disk"); !strings.Contains(text, "\n        torn: ") {
		t.Errorf("a choice has no line of its own:\n%s", text)
	}
}
