package main

import (
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

var (
	tests = flag.Int("tests", 300, "the number of tests for each habit of the shelf")
	flags = flag.String("flags", "", "further flags for each search of the shelf")
)

// The shelf in the module machines is judged by whole searches, because its bugs need many tests. In its tables, the
// traits "dragonboat" and "no-reads" choose the system file.
var shelfHabits = []string{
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

// warning stands for the exit status of a search whose bug only causes a warning, which may leave it valid or unknown.
const warning = -1

var shelfBugs = []struct {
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

func TestNoHabitOfTheShelfIsAccused(t *testing.T) {
	for _, traits := range shelfHabits {
		t.Run(traits, func(t *testing.T) {
			found := search(t, traits, "", *tests)
			// In some tests a field, such as the size of a batch, differs only after a fault. Capsize then cannot tell it
			// from a bug, and the line that it asks for must be enough.
			if found.isUnknown("add it to `local-fields`") {
				t.Log("UNKNOWN without local-fields")
				found = search(t, traits, localFields, *tests)
			}
			found.requireOfShelf(t, valid, "VALID")
		})
	}
}

func TestEachBugOfTheShelfIsAViolationOrAWarningThatNamesIt(t *testing.T) {
	testsByStatus := map[int]int{valid: 30, warning: 30, violation: 60}
	for _, b := range shelfBugs {
		t.Run(b.traits, func(t *testing.T) {
			search(t, b.traits, "", testsByStatus[b.status]).requireOfShelf(t, b.status, b.says)
		})
	}
}

// search simulates the shelf with some traits, and with further lines in its system file.
func search(t *testing.T, traits, lines string, tests int) result {
	t.Helper()
	checkTraits(t, traits)
	var edits []string
	if strings.Contains(traits, "dragonboat") {
		// The library reports the term 0 until it knows a leader.
		edits = append(edits, `\./hashicorp`, "./dragonboat", "term: Term, ", "")
	}
	if strings.Contains(traits, "no-reads") {
		edits = append(edits, `(?s)  reads:\n.*`, "")
	}
	file := systemFile(t, "machines/shelf.yaml", lines, edits)
	requireChecker(t)
	return execute(t, append([]string{
		"simulate", "--system", file, "--settings=traits=" + traits, fmt.Sprint("--seeds=", tests), "--known=shipped",
		"--shrink=0", "--runs", filepath.Join(runs, "machines", traits),
	}, strings.Fields(*flags)...)...)
}

func (r result) isUnknown(reason string) bool { return r.status == unknown && r.says(reason) }

// requireOfShelf is like require, but allows for warnings and late requests.
func (r result) requireOfShelf(t *testing.T, status int, pattern string) {
	t.Helper()
	// Capsize cannot tell a late request, or a late expiry, from a bug that shows only once.
	if status == valid && r.isUnknown("so a late request") {
		t.Log("UNKNOWN, because an answer has changed once")
		return
	}
	isWarning := r.isUnknown("A test may have a violation") || r.status == valid && r.says("VALID .*set aside")
	if status == warning && isWarning {
		status = r.status
	}
	r.require(t, status, pattern)
}

// checkTraits rejects a misspelt habit, which would pass without testing anything.
func checkTraits(t *testing.T, traits string) {
	t.Helper()
	source := `"dragonboat" "no-reads"`
	for _, name := range []string{"shelf.go", "snapshots.go", "server.go"} {
		source += edited(t, filepath.Join("machines", "shelf", name))
	}
	for trait := range strings.SplitSeq(traits, "+") {
		if !strings.Contains(source, `"`+strings.TrimRight(trait, "0123456789")+`"`) {
			t.Errorf("the shelf has no trait %q", trait)
		}
	}
}
