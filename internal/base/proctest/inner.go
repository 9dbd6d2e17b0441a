package proctest

import (
	"os/exec"
	"regexp"
	"slices"
	"testing"
)

// RunTests runs a test binary elsewhere, such as in a container, and returns its output. The command must pass -test.v.
// Each test that fails there becomes a failing subtest of t, so that a list of failures names it.
func RunTests(t *testing.T, command *exec.Cmd) string {
	t.Helper()
	out, err := command.CombinedOutput()
	if err == nil {
		return string(out)
	}
	for _, name := range unsuccessfulTests(string(out)) {
		t.Run(name, func(t *testing.T) { t.Error("it failed or did not end; the enclosing test has the output") })
	}
	t.Fatalf("%s: %v\n%s", command, err, out)
	return ""
}

var testEvent = regexp.MustCompile(`(?m)^\s*(?:===|---) (RUN|CONT|PAUSE|PASS|SKIP):? +(\S+)`)

// unsuccessfulTests returns the tests in the output of -test.v that failed, or that were running when the binary ended.
func unsuccessfulTests(output string) []string {
	var names []string
	for _, match := range testEvent.FindAllStringSubmatch(output, -1) {
		event, name := match[1], match[2]
		names = slices.DeleteFunc(names, func(other string) bool { return other == name })
		if event == "RUN" || event == "CONT" {
			names = append(names, name)
		}
	}
	return names
}
