package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var checker = flag.String("checker", "", "the checker for the tests that take too long for CI")

// runs is the directory of the results, which the nightly job keeps after a failure.
var runs = filepath.Join("..", "..", "runs", "pairs")

// These are the exit statuses of the checker.
const (
	valid     = 0
	violation = 1
	unknown   = 2
)

func requireChecker(t *testing.T) {
	t.Helper()
	if *checker == "" {
		t.Skip("very slow: the nightly job runs this test with -checker")
	}
}

// result is the end of a command of the checker.
type result struct {
	status int
	output string
}

func execute(t *testing.T, args ...string) result {
	t.Helper()
	return executeWith(t, *checker, args)
}

func executeWith(t *testing.T, program string, args []string) result {
	t.Helper()
	command := exec.CommandContext(t.Context(), program, args...)
	output, err := command.CombinedOutput()
	if command.ProcessState == nil {
		t.Fatal(err)
	}
	return result{command.ProcessState.ExitCode(), fmt.Sprintf("%s\n%s", command, output)}
}

// says reports whether the output matches a pattern, wherever its lines were broken.
func (r result) says(pattern string) bool {
	return regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(r.output), " "))
}

func (r result) headline() string {
	return regexp.MustCompile(`(?m)^(VALID|INVALID|UNKNOWN).*`).FindString(r.output)
}

func (r result) require(t *testing.T, status int, pattern string) {
	t.Helper()
	if r.status != status || !r.says(pattern) {
		t.Fatalf("the exit status is %d, want %d and %q:\n%s", r.status, status, pattern, r.output)
	}
	t.Log(r.headline())
}

// clientKey matches the key client of a system file, with all that belongs to it.
const clientKey = `(?m)^client:\n( .*\n)+`

// edited returns the text of a file after some edits. An edit is a pattern that must match, and its replacement.
func edited(t *testing.T, path string, edits ...string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for edit := range slices.Chunk(edits, 2) {
		pattern := regexp.MustCompile(edit[0])
		if !pattern.Match(text) {
			t.Fatalf("%s lacks %q", path, edit[0])
		}
		text = pattern.ReplaceAll(text, []byte(edit[1]))
	}
	return string(text)
}

// systemFile returns the path of an edited copy of a system file, which has some further lines.
func systemFile(t *testing.T, path, lines string, edits []string) string {
	t.Helper()
	text := fmt.Sprintf("%s%sdirectory: %q\n", edited(t, path, edits...), lines, must(filepath.Abs(filepath.Dir(path))))
	return write(t, t.TempDir(), filepath.Base(path), text)
}

func write(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
