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

// These are the exit statuses of a search. A bug that only causes a warning may leave it valid or unknown.
const (
	valid     = 0
	violation = 1
	unknown   = 2
	warning   = -1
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
	{"bug-omits-table+no-reads", valid, "no snapshot of a test had data in Notes"}, // all snapshots agree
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

// localFields states in a system file which fields the habits let differ between the nodes.
const localFields = "local-fields: [Local, Err, Node, Finished, WasCached, Loans, BatchSize, Keys]\n"

func TestNoHabitIsAccused(t *testing.T) {
	for _, traits := range habits {
		t.Run(traits, func(t *testing.T) {
			found := search(t, traits, "", *tests)
			// In some tests a field, such as the size of a batch, differs only after a fault. Capsize then cannot tell it
			// from a bug, and the line that it asks for must be enough.
			if found.isUnknown("add it to `local-fields`") {
				t.Log("UNKNOWN without local-fields")
				found = search(t, traits, localFields, *tests)
			}
			found.require(t, valid, "VALID")
		})
	}
}

func TestEachBugIsAViolationOrAWarningThatNamesIt(t *testing.T) {
	testsByStatus := map[int]int{valid: 30, warning: 30, violation: 60}
	for _, bug := range bugs {
		t.Run(bug.traits, func(t *testing.T) {
			search(t, bug.traits, "", testsByStatus[bug.status]).require(t, bug.status, bug.says)
		})
	}
}

// result is the end of a search.
type result struct {
	status int
	output string
}

// search simulates the shelf with some traits, and with further lines in its system file.
func search(t *testing.T, traits, lines string, tests int) result {
	t.Helper()
	checkTraits(t, traits)
	if *checker == "" {
		t.Skip("very slow: the nightly job runs this search with -checker")
	}
	args := []string{
		"simulate", "--system", systemFile(t, traits, lines), "--settings=traits=" + traits, fmt.Sprint("--seeds=", tests),
		"--known=shipped", "--shrink=0", "--runs", filepath.Join("..", "..", "runs", "machines", traits),
	}
	command := exec.CommandContext(t.Context(), *checker, append(args, strings.Fields(*flags)...)...)
	output, err := command.CombinedOutput()
	if command.ProcessState == nil {
		t.Fatal(err)
	}
	return result{command.ProcessState.ExitCode(), string(output)}
}

// says reports whether the output matches a pattern, wherever its lines were broken.
func (r result) says(pattern string) bool {
	return regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(r.output), " "))
}

func (r result) isUnknown(reason string) bool { return r.status == unknown && r.says(reason) }

func (r result) require(t *testing.T, status int, pattern string) {
	t.Helper()
	// Capsize cannot tell a late request, or a late expiry, from a bug that shows only once.
	if status == valid && r.isUnknown("so a late request") {
		t.Log("UNKNOWN, because an answer has changed once")
		return
	}
	hasStatus := r.status == status
	if status == warning {
		hasStatus = r.isUnknown("A test may have a violation") || r.status == valid && r.says("VALID .*set aside")
	}
	if !hasStatus || !r.says(pattern) {
		t.Fatalf("the exit status is %d, want %d and %q:\n%s", r.status, status, pattern, r.output)
	}
	t.Logf("%s", regexp.MustCompile(`(?m)^(VALID|INVALID|UNKNOWN).*`).FindString(r.output))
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

func systemFile(t *testing.T, traits, lines string) string {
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
	if err := os.WriteFile(file, fmt.Appendf(nil, "%s%sdirectory: %q\n", text, lines, dir), 0o600); err != nil {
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
