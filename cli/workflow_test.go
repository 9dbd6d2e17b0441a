package cli

import (
	"os"
	"strings"
	"testing"
)

func TestOnlyTheJobsOfAGoProgramSearchItsChangesInVirtualTime(t *testing.T) {
	inGo, err := os.ReadFile("../docs/examples/unchanged/store.yaml")
	if err != nil {
		t.Fatal(err)
	}
	systems := map[string]bool{string(inGo): true, strings.Replace(string(inGo), "package:", "#", 1): false}
	for _, c := range []struct{ platform, file, history, rules string }{
		{"github", "../.github/workflows/capsize.yml", "fetch-depth: 0", "command: rules"},
		{"gitlab", "../.gitlab-ci.yml", `GIT_DEPTH: "0"`, "checker rules"},
	} {
		for system, simulates := range systems {
			err := initIn(t, map[string]string{"store/s.yaml": system}, "init", "s.yaml", "--ci", c.platform, capsizeAddress)
			if err != nil {
				t.Fatal(err)
			}
			jobs, _ := os.ReadFile(c.file)
			pullRequest, night, _ := strings.Cut(string(jobs), "nightly:\n")
			if !strings.Contains(night, c.history) {
				t.Errorf("the nightly job lacks the history, in which it bisects:\n%s", night)
			}
			has := func(text string) bool { return strings.Contains(pullRequest, text) }
			if !has(c.rules) || has(c.history) != simulates || has("--budget 5m\n") != simulates {
				t.Errorf("the jobs are wrong for a program that can be simulated (%v):\n%s", simulates, jobs)
			}
		}
	}
}
