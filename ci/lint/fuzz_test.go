package lint

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestTheFuzzScriptContinuesAfterAFailureAndKeepsItsInput(t *testing.T) {
	testenv.Slow(t)
	script, err := os.ReadFile("../fuzz")
	if err != nil {
		t.Fatal(err)
	}
	target := func(name, body string) string {
		return "package p\n\nimport \"testing\"\n\nfunc " + name + "(f *testing.F) {\n" +
			"f.Add(0)\nf.Fuzz(func(t *testing.T, n int) { " + body + " })\n}\n"
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"ci/fuzz": string(script), "go.mod": "module m\n\ngo 1.26\n", "nested/go.mod": "module n\n\ngo 1.26\n",
		"a/a_test.go":      target("FuzzFails", "if n != 0 { t.Fail() }"),
		"nested/b_test.go": target("FuzzPasses", ""),
	} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	fuzz := func(pattern string) (string, int) {
		command := exec.CommandContext(t.Context(), "bash", "ci/fuzz", "-time", "100x", "-parallel", "1", "-keep", "kept", pattern)
		command.Dir = dir
		out, _ := command.CombinedOutput() // the status is returned
		return string(out), command.ProcessState.ExitCode()
	}
	out, status := fuzz("")
	summary := regexp.MustCompile(`FAIL  a FuzzFails  (\S+)\nok    nested FuzzPasses  \d+ inputs\n1 passed, 1 failed, 0 skipped\n$`)
	if found := summary.FindStringSubmatch(out); found == nil || status != 1 {
		t.Fatalf("status %d\n%s", status, out)
	} else if _, err := os.Stat(filepath.Join(dir, "kept", found[1])); err != nil {
		t.Errorf("the failing input was not kept: %v", err)
	}
	if out, status := fuzz("Passes"); status != 0 || strings.Contains(out, "FuzzFails") {
		t.Errorf("with a pattern: status %d\n%s", status, out)
	}
	if out, status := fuzz("Nothing"); status != 64 {
		t.Errorf("with a pattern that matches nothing: status %d\n%s", status, out)
	}
}

func TestTheFuzzScriptRepeatsATargetOnlyIfGoFailedAtItsDeadline(t *testing.T) {
	const failsOnce = `#!/bin/sh
echo 'fuzz: elapsed: 30s, execs: 7'
[ ! -e "$0.ran" ] || exit 0
touch "$0.ran"
echo "$FAILURE"
exit 1
`
	for failure, want := range map[string]int{
		"    context deadline exceeded":                                          0,
		"    a_test.go:7: context deadline exceeded":                             1,
		"    context deadline exceeded\n    Failing input written to testdata/x": 1,
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "go"), []byte(failsOnce), 0o755); err != nil {
			t.Fatal(err)
		}
		command := exec.CommandContext(t.Context(), "bash", "../fuzz", "^raftnode/raft FuzzStep$")
		command.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "FAILURE="+failure)
		out, _ := command.CombinedOutput() // the status is checked
		if status := command.ProcessState.ExitCode(); status != want {
			t.Errorf("after %q: status %d, want %d\n%s", failure, status, want, out)
		}
	}
}
