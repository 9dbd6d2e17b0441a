package main

import "testing"

// board is an application whose habits look like lost changes, and whose bugs look like those habits. Capsize cannot
// tell many of them apart without a statement in the system file, so a pair may also be unknown or set aside.
var board = server{
	file: "board/board.yaml", habits: boardHabits, bugs: boardBugs, isAmbiguous: true,
	flags: "--workload=pairs --known=shipped --rate=150 --min-ok=20 --time-limit=6s",
}

const (
	// inTitles moves the bug to the titles. A habit needs it if a lost post could not be noticed, or breaks no promise.
	inTitles      = "bug-table=title"
	withSnapshots = "--library-snapshots=30"
)

// withKeys returns the edit that gives further keys to the change of a table.
func withKeys(table, keys string) []string {
	return []string{"text=" + table + "-.*'", "$0, " + keys}
}

var boardHabits = []toggle{
	{name: "none"},
	{name: "expires-2s"},
	{name: "sweeps"},
	{name: "evicts-oldest"},
	{name: "evicts"},
	{name: "evicts-unused"},
	{name: "first-page"},
	{name: "latest"},
	{name: "quota"},
	{name: "caches"},
	{name: "consumes", settings: inTitles},
	{name: "accepts", settings: inTitles},
	{name: "errors-with-200", settings: "habit=none,error-status=200", mayBeUnknown: true},
	{name: "forwards"},
	{name: "prunes-at-election", mayBeUnknown: true},
	{name: "reindexes", mayBeUnknown: true},
	{name: "leader-reads"},
	{name: "soft-deletes"},
	{name: "hashes", settings: inTitles},
	{name: "echoes-id", mayBeUnknown: true, edits: append(withKeys("post", "keep: {id: id}"),
		`'/post/\{\{path .Key}}'`, `'/post/{{path .Key}}?id={{.Kept "id" | query}}'`,
	)},
	{
		name: "prunes-as-stated", settings: "habit=prunes-at-election," + inTitles,
		edits: withKeys("post", "retention: {count: 40}"),
	},
	{
		name: "expires-as-stated", settings: "habit=expires-2s," + inTitles,
		edits: withKeys("post", "retention: {time: 2s}"),
	},
}

// These are the steps of the schedules. A pause is shorter than an election timeout, so the leader stays.
const (
	isolateLeader = "{at: 1s, duration: 2s, fault: partition, target: leader, params: {kind: isolate-leader}}"
	pauseLeader   = "{at: 1s, duration: 700ms, fault: pause, target: leader}"
	restartAll    = "{at: 2s, duration: 1s, fault: kill, target: all}"
	cutPower      = "{at: 2s, duration: 1s, fault: power-failure, target: all, params: {lost: all}}"
	severalFaults = "{at: 500ms, duration: 700ms, fault: pause, target: leader}, " +
		"{at: 1500ms, duration: 2s, fault: partition, target: leader, params: {kind: isolate-leader}}, " +
		"{at: 5s, duration: 500ms, fault: kill, target: all}"
)

var boardBugs = []toggle{
	// A habit alone meets the kinds of faults that trigger the bugs.
	{name: "none", steps: severalFaults, flags: withSnapshots + " --time-limit=10s"},
	// The leader answers before the commit, as if with the status 202.
	{name: "early-answer", steps: isolateLeader},
	// A lost change gets the status 200 and the index 0, which resembles an error with that status.
	{name: "ignores-error", steps: isolateLeader},
	// Each node evicts a record of its own choice.
	{name: "local-eviction", steps: pauseLeader},
	// A follower repeats a forwarded change, and the idempotency table is ignored.
	{name: "twice-in-list", settings: "bug=applies-twice", steps: pauseLeader},
	{name: "twice-in-sum", settings: "bug=applies-twice,view=sum", steps: pauseLeader},
	{
		name: "twice-as-stated", check: "applied-twice", settings: "bug=applies-twice," + inTitles, steps: pauseLeader,
		edits: withKeys("title", "shown-by: topic"),
	},
	// Reads keep showing the state of the last Restore, like a cache or a first page.
	{name: "frozen-reads", steps: restartAll, flags: withSnapshots},
	// A snapshot lacks a table or its newest records, as if they had been cleaned up.
	{name: "omits-table", steps: restartAll, flags: withSnapshots},
	{name: "omits-newest", steps: restartAll, flags: withSnapshots},
	{
		name: "omits-from-answers", check: "answers", settings: "bug=omits-table," + inTitles, steps: pauseLeader,
		flags: withSnapshots + " --workload=application",
	},
	// A snapshot lacks the capacity, so eviction begins only after Restore.
	{name: "omits-capacity", steps: restartAll, flags: withSnapshots},
	// After a restart, records expire within half a second.
	{name: "expires-early", steps: restartAll},
	// After an election, some changes are stored and then refused, as if by a quota. A correct application may use that
	// status for an unknown result, so this is a bug only because the file says what the status means.
	{
		name: "rejects-but-stores", settings: inTitles, steps: isolateLeader,
		edits: withKeys("title", "shown-by: topic, answers: [{status: 422, means: refused}]"),
	},
	// A node that catches up skips one change of each batch, which resembles random eviction.
	{name: "drops-from-batch", steps: restartAll},
	// No read shows any change, as if all were private.
	{name: "shows-nothing", check: "pairs", isDoubt: true, steps: pauseLeader},
	// The log is never synced.
	{name: "no-fsync", steps: cutPower},
	// Apply skips a change that is old by the local clock, so a replay of the log resembles a sweep.
	{name: "local-clock", steps: restartAll},
}

func TestAnAnswerBeforeTheCommitIsFoundBesideAHabit(t *testing.T) {
	requireChecker(t)
	for _, settings := range []string{"bug-table=title,habit=evicts", "bug-table=post,habit=needs-title"} {
		for _, workload := range []string{"application", "pairs"} {
			found := execute(t, "simulate", "--system", board.file, "--known=shipped", "--seeds=30", "--workload", workload,
				"--shrink=0", "--settings", "bug=early-answer,"+settings, "--runs", runs)
			found.require(t, violation, "Lost write")
		}
	}
}
