// Package pairs checks that a system which is described only by its changes and reads is tested as well as one with get
// and put. The nightly job runs it:
//
//	go -C ci/pairs test -v -timeout 0 . -checker "$PWD/bin/checker"
package pairs

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var checker = flag.String("checker", "", "the checker; without it, the tests only check that their edits apply")

// runs is the directory of the results, which the nightly job keeps after a failure.
var runs = filepath.Join("..", "..", "runs", "pairs")

// ownRequests replaces the key client in the file of the tutorial.
const ownRequests = `client:
  changes:
    store: {method: PUT, path: '/kv/{{path .Key}}', body: 'text-{{.Value}}', answers: [&no {status: 503, means: not-leader}]}
  reads:
    fetch: {method: GET, path: '/kv/{{path .Key}}', answers: [*no], fresh: true}
`

// bug is an edit of the tutorial's Raft, with a rule that finds it.
type bug struct{ name, rule, correct, wrong string }

var bugs = []bug{
	{
		"answer-before-commit", "overwritten-request", "        self.waiting[self.log.last()] = answer",
		"        if command[0] == 'PUT':\n            self.flush()\n            return 200, {}\n" +
			"        self.waiting[self.log.last()] = answer",
	},
	{"vote-for-any-log", "vote-for-complete-log", ` and message["last"] >= newest`, ""},
	{"commit-alone", "commit-needs-majority", "[-self.quorum]", "[-1]"},
	{"forget-the-log", "log-survives-restart", "            self.entries[index:] = entries\n            whole", "            whole"},
	{
		"read-without-the-log", "new-leader-read", "        return await self.propose(",
		"        if method == 'GET':\n            return execute(self.keys, 0, [method, path, body, expected])\n" +
			"        return await self.propose(",
	},
}

func TestEachBugOfTheTutorialIsFoundBothWays(t *testing.T) {
	for _, b := range bugs {
		t.Run(b.name, func(t *testing.T) {
			for _, file := range tutorial(t, b) {
				run(t, 1, "rules", b.rule, "--system", file)
			}
		})
	}
}

func TestChangesAndReadsReachNineTenthsOfTheRules(t *testing.T) {
	var held []int
	for _, file := range tutorial(t, bug{}) {
		counts := regexp.MustCompile(`VALID +\d+ rules: (\d+) held(?:, (\d+) unconfirmed)?`)
		found := counts.FindStringSubmatch(run(t, 0, "rules", "--system", file))
		confirmed, _ := strconv.Atoi(found[1])
		unconfirmed, _ := strconv.Atoi(found[2]) // It is 0 if the count is missing.
		held = append(held, confirmed+unconfirmed)
	}
	if 10*held[1] < 9*held[0] {
		t.Errorf("%d rules held with get and put, but only %d with changes and reads", held[0], held[1])
	}
}

func TestAnAnswerBeforeTheCommitIsFoundBesideAHabit(t *testing.T) {
	for _, settings := range []string{"bug-table=title,habit=evicts", "bug-table=post,habit=needs-title"} {
		for _, workload := range []string{"application", "pairs"} {
			output := run(t, 1, "simulate", "--system=board.yaml", "--known=shipped", "--seeds=30", "--workload", workload,
				"--shrink=0", "--settings", "bug=early-answer,"+settings)
			if !strings.Contains(output, "Lost write") {
				t.Errorf("%s, %s: %s", settings, workload, output)
			}
		}
	}
}

// tutorial returns the system files of the tutorial's Raft with a bug, first with get and put, and then without.
func tutorial(t *testing.T, b bug) []string {
	t.Helper()
	dir := t.TempDir()
	edit := func(from, to, pattern, replacement string) string {
		text, err := os.ReadFile(filepath.Join("..", "..", "docs", "examples", "raft", from))
		part := regexp.MustCompile(pattern)
		if err != nil || !part.Match(text) {
			t.Fatalf("%s lacks %q: %v", from, pattern, err)
		}
		file := filepath.Join(dir, to)
		if err := os.WriteFile(file, part.ReplaceAllLiteral(text, []byte(replacement)), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	edit("raft.py", "raft.py", regexp.QuoteMeta(b.correct), b.wrong)
	return []string{
		edit("raft.yaml", "registers.yaml", "", ""), edit("raft.yaml", "own.yaml", `(?m)^client:\n( .*\n)+`, ownRequests),
	}
}

func requireChecker(t *testing.T) {
	t.Helper()
	if *checker == "" {
		t.Skip("very slow: the nightly job runs this test with -checker")
	}
}

func run(t *testing.T, status int, args ...string) string {
	t.Helper()
	requireChecker(t)
	args = append(args, "--runs", runs)
	command := exec.CommandContext(t.Context(), *checker, args...)
	output, err := command.CombinedOutput()
	if command.ProcessState.ExitCode() != status {
		t.Fatalf("%v: %v, want the exit status %d:\n%s", args, err, status, output)
	}
	t.Logf("%s", regexp.MustCompile(`(?m)^((IN)?VALID|1\. ).*`).FindAll(output, -1))
	return string(output)
}
