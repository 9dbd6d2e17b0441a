package main

import (
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
)

// These tests check that a system which is described only by its changes and reads is tested as well as one with get
// and put.

// ownRequests replaces the key client in the file of the tutorial.
const ownRequests = `client:
  changes:
    store: {method: PUT, path: '/kv/{{path .Key}}', body: 'text-{{.Value}}', answers: [&no {status: 503, means: not-leader}]}
  reads:
    fetch: {method: GET, path: '/kv/{{path .Key}}', answers: [*no], fresh: true}
`

// tutorialBug is an edit of the tutorial's Raft, with a rule that finds it.
type tutorialBug struct{ name, rule, correct, wrong string }

var tutorialBugs = []tutorialBug{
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
	for _, b := range tutorialBugs {
		t.Run(b.name, func(t *testing.T) {
			for _, file := range tutorial(t, b) {
				requireChecker(t)
				execute(t, "rules", b.rule, "--system", file, "--runs", runs).require(t, violation, "INVALID")
			}
		})
	}
}

func TestChangesAndReadsReachNineTenthsOfTheRules(t *testing.T) {
	var held []int
	for _, file := range tutorial(t, tutorialBug{}) {
		counts := regexp.MustCompile(`VALID +\d+ rules: (\d+) held(?:, (\d+) unconfirmed)?`)
		requireChecker(t)
		rules := execute(t, "rules", "--system", file, "--runs", runs)
		rules.require(t, valid, "VALID")
		found := counts.FindStringSubmatch(rules.output)
		confirmed, _ := strconv.Atoi(found[1])
		unconfirmed, _ := strconv.Atoi(found[2]) // It is 0 if the count is missing.
		held = append(held, confirmed+unconfirmed)
	}
	if 10*held[1] < 9*held[0] {
		t.Errorf("%d rules held with get and put, but only %d with changes and reads", held[0], held[1])
	}
}

// tutorial returns the system files of the tutorial's Raft with a bug, first with get and put, and then without.
func tutorial(t *testing.T, b tutorialBug) []string {
	t.Helper()
	dir, source := t.TempDir(), filepath.Join("..", "..", "docs", "examples", "raft")
	write(t, dir, "raft.py", edited(t, filepath.Join(source, "raft.py"), regexp.QuoteMeta(b.correct), b.wrong))
	system := filepath.Join(source, "raft.yaml")
	return []string{
		write(t, dir, "registers.yaml", edited(t, system)), write(t, dir, "own.yaml", edited(t, system, clientKey, ownRequests)),
	}
}
