// Package machines checks the verdicts about applications in both directions: no habit of a correct one is accused,
// and each bug is a violation or a warning that names it. The nightly job runs it:
//
//	go -C ci/machines test -v -timeout 0 . -checker "$PWD/bin/checker"
package machines

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	checker = flag.String("checker", "", "the checker; without it, the tests only check their tables")
	tests   = flag.Int("tests", 300, "the number of tests for each habit")
	flags   = flag.String("flags", "", "further flags for each search")
)

// In these tables, the traits "dragonboat" and "no-reads" choose the system file.
var habits = []string{
	"none",
	"result-time+saves-time+gzip",
	"result-time+gob+no-reads",
	"result-time+protobuf+no-reads",
	"result-time+gob+zlib+no-reads",
	"result-time+saves-reads",
	"errors+cache+batches+expiry",
	"cache+saves-cache",
	"batches+saves-batches+no-reads",
	"expiry+saves-unexpired+no-reads",
	"hides-after-8",
	"hides-after-30",
	"hides-after-70",
	"disk",
	"answer-header",
	"node-name+lists-keys+no-reads",
	"dragonboat+disk",
	"dragonboat+result-time+saves-time+saves-reads+batches+saves-batches+cache+saves-cache+gob+zlib",
}

const (
	warning   = 0
	violation = 1
	unknown   = 2
)

var bugs = []struct {
	traits string
	status int
	says   string
}{
	{"bug-random+no-reads", violation, "Serial is"},
	{"bug-clock+gob+zlib+no-reads", violation, "Added is"},
	{"bug-clock+gob+saves-time+result-time+no-reads", violation, "Added is"},
	{"bug-clock+protobuf+no-reads", violation, "Added is"},
	{"bug-clock+no-results+no-reads", warning, "Added is"},
	{"bug-clock+gob+no-results+no-reads", warning, "Added is"},
	{"bug-clock+gob+no-results", violation, "Added"},
	{"bug-swap+no-reads", violation, "Author is"},
	{"bug-swap+gob+no-reads", violation, "Author is"},
	{"bug-order+no-reads", violation, "the order of Book.Waiting"},
	{"bug-keeps-old-data+no-results+no-reads", warning, "after machine.Restore"},
	{"bug-keeps-old-data+no-results", violation, "Restore"},
	{"bug-omits-table+no-reads", warning, "Notes"},
	{"bug-omits-table", violation, "note was|change note|Lost write"},
	{"bug-live-snapshot+no-reads", violation, "must copy the state"},
	{"disk+bug-applies-again+no-reads", violation, "Edition is"},
	{"bug-timer+no-reads", violation, "Edition is"},
	{"cache+bug-keeps-cache", violation, "Restore"},
	{"bug-log-store+no-reads", violation, "I11|different commands"},
	{"dragonboat+bug-log-store+no-reads", violation, "different commands"},
	{"dragonboat+bug-swap+no-reads", violation, "Author is"},
	{"dragonboat+disk+bug-clock+no-reads", violation, "Added is"},
}

func TestNoHabitIsAccused(t *testing.T) {
	for _, traits := range habits {
		t.Run(traits, func(t *testing.T) { search(t, traits, *tests, 0, "VALID") })
	}
}

func TestEachBugIsAViolationOrAWarningThatNamesIt(t *testing.T) {
	testsByStatus := map[int]int{warning: 30, violation: 60}
	for _, bug := range bugs {
		t.Run(bug.traits, func(t *testing.T) { search(t, bug.traits, testsByStatus[bug.status], bug.status, bug.says) })
	}
}

func search(t *testing.T, traits string, tests, status int, says string) {
	t.Helper()
	checkTraits(t, traits)
	if *checker == "" {
		return
	}
	args := []string{
		"simulate", "--system", systemFile(t, traits), "--settings=traits=" + traits, fmt.Sprint("--seeds=", tests),
		"--known=shipped", "--shrink=0", "--runs", filepath.Join("..", "..", "runs", "machines", traits),
	}
	command := exec.CommandContext(t.Context(), *checker, append(args, strings.Fields(*flags)...)...)
	output, err := command.CombinedOutput()
	oneLine := strings.Join(strings.Fields(string(output)), " ")
	// Capsize cannot tell a late request, or a late expiry, from a bug that shows only once.
	if status == 0 && command.ProcessState.ExitCode() == unknown && strings.Contains(oneLine, "so a late request") {
		t.Log("UNKNOWN, because an answer has changed once")
		return
	}
	if command.ProcessState.ExitCode() != status || !regexp.MustCompile(says).MatchString(oneLine) {
		t.Fatalf("%v, want the exit status %d and %q:\n%s", err, status, says, output)
	}
	t.Logf("%s", regexp.MustCompile(`(?m)^(IN)?VALID.*`).Find(output))
}

// checkTraits rejects a misspelt habit, which would pass without testing anything.
func checkTraits(t *testing.T, traits string) {
	t.Helper()
	source := `"dragonboat" "no-reads"`
	for _, name := range []string{"shelf.go", "snapshots.go", "server.go"} {
		source += read(t, filepath.Join("shelf", name))
	}
	for trait := range strings.SplitSeq(traits, "+") {
		if !strings.Contains(source, `"`+strings.TrimRight(trait, "0123456789")+`"`) {
			t.Errorf("the shelf has no trait %q", trait)
		}
	}
}

func systemFile(t *testing.T, traits string) string {
	t.Helper()
	text := read(t, "shelf.yaml")
	if strings.Contains(traits, "dragonboat") {
		text = strings.ReplaceAll(text, "./hashicorp", "./dragonboat")
		text = strings.Replace(text, "term: Term, ", "", 1) // the library reports 0 until it knows a leader
	}
	if strings.Contains(traits, "no-reads") {
		text, _, _ = strings.Cut(text, "  reads:\n")
	}
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "shelf.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, "%sdirectory: %q\n", text, dir), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
