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
		"ci/fuzz": string(script), "go.mod": "module m\n\ngo 1.27\n", "nested/go.mod": "module n\n\ngo 1.27\n",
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
