package main

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/judge/verdict"
)

// front is the server of this package.
var front = server{file: "front.yaml", habits: frontHabits(), bugs: frontBugs, flags: "--rate=40 --time-limit=6s --min-ok=10"}

// specialHabits are the habits that need more than their names.
var specialHabits = []toggle{
	{name: "rate-limit", mayBeUnknown: true, advice: "add a rule that says whether the status 429 means"},
	{name: "long-context", mayBeUnknown: true, advice: "log a shorter value, or let the pattern match some text after it"},
	// Consul and Nomad refresh their statistics periodically.
	{name: "sampled-indexes", settings: "habit=none,refresh=300ms"},
	{name: "sampled-status", settings: "habit=none,refresh=300ms,sample-role=true"},
	// ZooKeeper answers its four-letter commands while it loads its data.
	{name: "replays-log", settings: "habit=none,replay=1s"},
	// Consul's autopilot changes the voters by itself. A node that lags, or that stays a member, may then be its choice.
	{
		name: "autopilot", settings: "habit=none,demote=800ms,promote=1s", lines: "manages-members: true\n",
		mayBeUnknown: true, advice: "states could not be compared: n. has applied 2 of|remove of follower, n.\\): did not take effect",
	},
}

func frontHabits() []toggle {
	list := []toggle{{name: "none"}}
	for _, name := range slices.Sorted(maps.Keys(habits)) {
		isListed := func(h toggle) bool { return h.name == name }
		if name != "none" && !slices.ContainsFunc(specialHabits, isListed) {
			list = append(list, toggle{name: name})
		}
	}
	list = append(list, specialHabits...)
	for i := range list {
		// The file has this line for searches, which draw the settings. It would weaken the checks of the other habits.
		list[i].edits = append(list[i].edits, "manages-members: true\n", "")
	}
	return list
}

// These are further steps of the schedules.
const (
	restartFollower = "{at: 1s, duration: 500ms, fault: kill, target: follower}"
	stopFollower    = "{at: 1s, duration: 4s, fault: term, target: follower, params: {patience: 4s}}"
	failOver        = isolateLeader + ", {at: 4s, duration: 500ms, fault: kill, target: follower}"
	slowDisk        = "{at: 1s, duration: 1s, fault: disk, target: n1, params: {kind: slow}}"
	loseLeader      = "{at: 1s, duration: 10s, fault: kill, target: leader}"
)

// withProgram is the edit that replaces the requests by the client program.
var withProgram = []string{clientKey, `packages: {front: .}
client: {program: [./front, '-client-of={{.Dial "client"}}'], registers: false, workloads: [bank, kafka, echo, g-set, g-counter]}
`}

// withRemoval is the edit that lets faults remove a member.
var withRemoval = []string{`(?m)^  promote: (\{method.*"op": ")promote(.*\n)`, `$0  remove: ${1}remove$2` +
	`  add: ${1}add", "address": "{{.Dial "peer"}}$2`,
}

var frontBugs = []toggle{
	{name: "none", steps: severalFaults + ", {at: 7s, duration: 3s, fault: term, target: follower}", flags: "--time-limit=11s"},

	{name: "claims-to-lead", check: "one-leader-a-term", steps: restartFollower},
	{name: "logs-leader", check: "one-leader-a-term", steps: restartFollower},
	{name: "votes-twice", check: "one-vote-a-term", steps: restartFollower},
	{name: "logs-other-digest", check: "state-machine-safety", steps: restartFollower},
	{name: "forgets-term", check: "raft-invariants", steps: failOver},
	{
		// The voters of a system that manages its members are known only 1.5 s after the start.
		name: "commits-alone", check: "statuses", steps: strings.Replace(isolateLeader, "at: 1s", "at: 3s", 1),
		mayBeUnknown: true, advice: "if `last` leaves out uncommitted entries, remove it from `status`",
	},
	{name: "diverges", check: "state-agreement", steps: restartFollower},
	{name: "exits", check: "exits", steps: restartFollower},
	{name: "logs-forbidden", check: "logs", steps: restartFollower, flags: `--log-pattern=entry\s\d+\shas\sa\swrong`},
	{name: "survives-nil", check: "logs", steps: restartFollower},
	{name: "fails-assertion", check: "assertions", steps: restartFollower},
	{name: "answers-early", check: "script", schedule: "script: {rule: commit-needs-majority}\n", flags: "--time-limit=30s"},

	{name: "stays-down", check: "liveness", steps: restartAll},
	{name: "read-only", check: "writes-after-healing", steps: restartAll},
	{name: "slow-failover", check: "quorum-serves", steps: loseLeader, flags: "--serve-within=6s --time-limit=12s"},
	{name: "stays-behind", check: "progress", steps: restartFollower},
	{name: "keeps-member", check: "membership", steps: "{at: 1s, duration: 2s, fault: remove, target: follower}", flags: "--nodes=4", edits: withRemoval},
	{name: "never-exits", check: "shutdown", steps: stopFollower, lines: "stop: {within: 3s}\n"},
	{name: "founds-cluster", check: "one-cluster", steps: "{at: 0s, duration: 1s, during-start: true, fault: partition, target: n3, params: {kind: isolate}}"},
	{name: "cuts-large-values", check: "limits", steps: pauseLeader, lines: "max-value-size: 8192\n", flags: "--probe-faults=limits"},

	{name: "caches-reads", check: "linearizability", steps: pauseLeader},
	{name: "reads-backwards", check: "sessions", settings: "bug=caches-reads", steps: pauseLeader, flags: "--consistency=sequential"},
	{name: "reuses-revision", check: "revisions", steps: pauseLeader},
	{name: "skips-changes", check: "watch", steps: pauseLeader, flags: "--workload=watch"},
	onWorkload("forgets-changes", "list-transactions", "transactions"),
	onWorkload("forgets-changes", "set", "elements"),
	onWorkload("forgets-changes", "unique-ids", "unique-ids"),
	onWorkload("ignores-owner", "plain-lock", "leases"),
	onWorkload("forgets-changes", "plain-lock", "fencing"),
	onWorkload("forgets-changes", "kafka", "kafka", withProgram...),
	onWorkload("forgets-changes", "g-set", "eventual-presence", withProgram...),
	onWorkload("forgets-changes", "g-counter", "eventual-total", withProgram...),
	onWorkload("wrong-number", "bank", "bank-total", withProgram...),
	onWorkload("wrong-number", "echo", "echo", withProgram...),

	{name: "garbles-reads", check: "answer-rules", isDoubt: true, steps: pauseLeader},
	{name: "renames-term", check: "system-file", isDoubt: true, steps: restartFollower},
	{name: "damages-values", check: "set-aside", isDoubt: true, steps: pauseLeader},
	{name: "writes-elsewhere", check: "faults", isDoubt: true, steps: slowDisk},
	{
		name: "evades-required-fault", settings: "bug=writes-elsewhere", check: "coverage", isDoubt: true,
		steps: slowDisk + ", {at: 3s, duration: 700ms, fault: pause, target: leader}", schedule: "coverage: [{fault: disk}]\n",
	},
	{name: "new-error", check: "errors", isDoubt: true, steps: pauseLeader, lines: "expected-errors: 'leader|time|answer|lease|starting'\n"},
	{name: "serves-little", check: "statistics", isDoubt: true, steps: pauseLeader, flags: "--min-ok=200"},
}

// onWorkload returns the row of a bug that violates a check under a workload.
func onWorkload(bug, workload, check string, edits ...string) toggle {
	return toggle{
		name: bug + "-" + workload, settings: "bug=" + bug, flags: "--workload=" + workload, check: check, edits: edits,
		steps: pauseLeader,
	}
}

// plantedElsewhere has the checks that a single run in virtual time cannot violate, each with the test that plants a
// violation of it.
var plantedElsewhere = map[string]string{
	// These need the built-in reference node, real processes or commands on the nodes.
	"fsyncs":              "internal/checkers/traces/fsyncs_test.go TestADurableEntryNeedsAnFsyncAfterItsAppend",
	"preload":             "internal/run/checks/preload_test.go TestEveryPreloadedValueIsReadOnEveryNode",
	"restore-and-rebuild": "internal/run/checks/emergency_test.go TestARestoredClusterMustServeAndHaveTheLastWrite",
	// This one needs a whole search.
	"state-machines": "ci/pairs/machines_test.go TestEachBugOfTheShelfIsAViolationOrAWarningThatNamesIt",
	// This one needs the model of an application.
	"model": "internal/virtual/models_test.go TestTheModelsOfTheExamplesFindTheirBugsAndNothingElse",
	// This one needs the option of a Maelstrom test.
	"success-share": "internal/checkers/statistics/share_test.go TestTheShareOfSuccessesMustReachItsSetting",
	// These judge only Go tests.
	"process":    "simulation/simulation_test.go TestAFailureNamesItsSeed",
	"stops":      "simulation/simulation_test.go TestEachBugIsDetected",
	"injections": "internal/judge/verdict/gotest_test.go TestAGoTestNeedsAFaultThatTookEffect",
	// These judge only the history files of other tools.
	"lock-owners": "internal/foreign/historyfile/suites_test.go TestLocksQueuesAndWatchesOfOtherSuites",
	"completions": "harness/foreign_test.go TestACompletionMustRepeatItsChange",
	"final-reads": "harness/foreign_reading_test.go TestUnmarkedFinalReadsAreJudged",
	// These judge what has happened to the run or to its directory.
	"completeness": "internal/run/checks/oldkeys_test.go TestAnInterruptedRunIsValidOnlyIfItsReadsFinish",
	"demands":      "internal/checkers/service/probes_test.go TestADemandThatThisBuildDoesNotKnowIsUnknown",
	"integrity":    "internal/checkers/coverage/integrity_test.go TestARunWithADamagedFileIsUnknown",
}

// measurements are the checks that demand nothing.
var measurements = []string{"availability", "messages", "clocks"}

func TestEveryCheckHasAPlantedViolation(t *testing.T) {
	planted := slices.Clone(measurements)
	for _, b := range slices.Concat(front.bugs, board.bugs) {
		planted = append(planted, b.check)
	}
	for check, place := range plantedElsewhere {
		file, test, _ := strings.Cut(place, " ")
		if !strings.Contains(edited(t, filepath.Join("..", "..", file)), "func "+test+"(") {
			t.Errorf("%s lacks %s, which should plant a violation of the check %s", file, test, check)
		}
		planted = append(planted, check)
	}
	for _, topic := range verdict.CheckerTopics {
		for _, check := range topic.Items {
			if !slices.Contains(planted, check.Name) {
				t.Errorf("no bug violates the check %s: add one to bugs.go and to frontBugs", check.Name)
			}
		}
	}
}

func TestEverySwitchIsTriedAndEveryHabitHasASource(t *testing.T) {
	for name, h := range habits {
		if h.source == "" && name != "none" {
			t.Errorf("the habit %s names no program that has it", name)
		}
	}
	for name := range bugs {
		if !slices.ContainsFunc(front.bugs, func(b toggle) bool { return b.name == name || b.settings == "bug="+name }) {
			t.Errorf("no row of frontBugs has the bug %s", name)
		}
	}
}
