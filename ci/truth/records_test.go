package truth

import (
	"fmt"
	"html"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/reports"
)

// This file has the claims about the records themselves: what they can show, which ones exist, and what they count.

var (
	// unprovable has the claims that no record can show.
	unprovable = anyOf(
		// The record of the messages is incomplete.
		`had not arrived`, `has the whole run`,
		// A hash does not show which of the entries below it differs.
		`another entry \d+ than the one that`, `committed another entry`, `restarted with another entry at this index`,
		// The checkers do not compare the order of these events.
		`but \S+ had committed entry`, `later reads, on [^;]+; the first of them`,
		// An exit is noticed some time after it has happened, and so is the loss of a key.
		`at [\d.]+ s n\d+ exited`, `n\d+ exited at [\d.]+ s`, `n\d+ exits[.,]`, `and the write disappears from`,
		// A check that finds nothing does not prove that an invariant holds.
		`satisfy \d+ of Raft's invariants`, `violate none of Raft's invariants`,
		// A file that gets its first keys may be an old one that was emptied.
		`(?:keys|k\d+) (?:in|to) (?:a|one) new file`,
		// A node may pass a request for the members to its leader.
		`final members were right on`,
		// A script records a request before it knows whether the node accepts the connection.
		`n\d+ gets (?:a read|a write|a compare-and-swap|writes|updates) of`,
		// The side of a partition is counted among all nodes, and not among the voters.
		`(?:with the leader|\d) in a minority\)`, `leader in minority`,
		// A line without a timestamp may have a time of arrival.
		`because their times are unknown`,
		// A test after the violation also fails if that violation has damaged a log.
		`indexes are unreliable`,
		// An operation has only the node that answered it, and a table has only the leaders that polls have seen.
		`process \d+ → n\d+: [^<,]* starts`, `active faults</th><th[^>]*>leaders<`,
		// A client that is still retrying when the run is interrupted has returned from each of its operations.
		`canceled: some clients did not return`,
		// The checker counts the acknowledgements of one term, and the faults that took effect.
		`never acknowledged more than entry \d+\.`, `faults?, \d+ injected and`,
		// A script records an interruption before it knows its effect, and a run records only its first suspicion.
		`[Tt]he script causes`, `apart from a suspicion`,
		// The statuses are not compared across a restart.
		`no dropped entry`,
		// A sentence with several answers must say which one it means.
		`was paused (?:during|at the time of) the earlier answer`,
		// Polls miss the beginning and the end of a fault, and a leader whose status fails may still lead.
		`the system sent \d+ packets over these links`, `(?:involving|on) the leader as last seen`,
		// Some errors do not show that no request timed out, and two errors can be equally frequent.
		`only with errors`, `most frequent error`,
		// A cluster can be down while its clients send nothing.
		`available 100\.0 % of the time(?:<|$|; the longest|; no new)`,
		// The faults of a script are not planned, and traces do not show which message has led to an event.
		`\d+ planned, \d+ took effect`, `Arrows are messages`,
	)
	// unseenByHooks has the statements about a disk or a log, which the hooks in a library do not see.
	unseenByHooks = anyOf(`persists its vote`, `persisted: term`, `log persisted up to`, `, snapshot at \d+`,
		`The durable term of`, `has given up its entries`, `accepts \d+(?:–\d+)?(?:, term|;|<)`,
		`truncated its log from entry`, `as follower, term \d+`)
	// unseenByTerseStatuses has the role of a follower in a sentence, in a panel and in a table.
	unseenByTerseStatuses = anyOf(`[:,] n\d+ follower(?: in| with| of|[,.])`, `>follower(?: in term \d+)?<`)
)

func anyOf(patterns ...string) *regexp.Regexp { return regexp.MustCompile(strings.Join(patterns, "|")) }

// withoutRecord checks that a text makes no claim which the records of its view cannot show.
func (r *reading) withoutRecord(text string) {
	claim := unprovable.FindString(text)
	if claim == "" && r.run.Derived {
		claim = unseenByHooks.FindString(text)
	}
	if claim == "" && r.view.hidesCandidates {
		claim = unseenByTerseStatuses.FindString(text)
	}
	r.expect(claim == "", "claim without a record", claim)
}

// page checks the further sections of a report.
func (r *reading) page() {
	var page strings.Builder
	_ = reports.WriteHTML(&page, r.run) // A builder cannot fail.
	text := html.UnescapeString(page.String())
	r.withoutRecord(text)
	r.traceOrder(text)
	r.tables(text)
	r.orderOfFaults(text)
	for _, c := range append(diagramClaims, incompleteLeader) {
		r.check(c, text, 0)
	}
}

// diagramClaims are about the boxes in the diagram of a failure, whose titles begin with their times and their lanes.
var diagramClaims = []claim{
	form("restart in a diagram", `<title>UNTIL, nemesis: restart NODE<`, func(f *facts, s said) bool {
		return f.has(s.node, invariants.Boot, s.to, s.to+reaction) || f.exits(s.node, s.to, s.to+reaction)
	}),
	form("leader in a diagram", `<title>UNTIL, NODE: is seen to lead(?: term TERM)?<`, hadBeenElected),
	form("fault in a diagram", `<title>UNTIL, nemesis: [^<]* has taken effect<`, recordsFault(histories.TookEffect)),
	form("fault in a diagram", `<title>UNTIL, nemesis: [^<]* has been healed<`, recordsFault(histories.Healed)),
}

// recordsFault returns the test of the claim that the fault in a sentence has reached a phase at its time.
func recordsFault(phase histories.Phase) func(*facts, said) bool {
	return func(f *facts, s said) bool {
		return slices.ContainsFunc(f.history, func(e histories.Event) bool {
			isThen := e.Fault != nil && e.Fault.Phase == phase && (e.Time-s.to).Abs() <= rounding
			return isThen && strings.Contains(s.words, ": "+e.Fault.Title()+" ")
		})
	}
}

// incompleteLeader is a row in the table of the violations. That violation arises at an election or at a commit of a
// leader, although its evidence may include later appends.
var incompleteLeader = form("time of a violation", `I10, leader completeness: UNTIL<`, func(f *facts, s said) bool {
	return slices.ContainsFunc(f.nodes, func(node string) bool {
		commits := f.find(node, invariants.Commit, s.to, s.to)
		isOfLeader := func(e traced) bool { return e.Role == "leader" }
		return f.wasElected(node, 0, s.to, s.to) || slices.ContainsFunc(commits, isOfLeader)
	})
})

var traceLink = regexp.MustCompile(`href="(nodes/n\d+/trace[^"#]*)#L(\d+)"`)

// traceOrder checks that each table of a page has the events of a node in the order of its trace.
func (r *reading) traceOrder(page string) {
	for table := range strings.SplitSeq(page, "<table") {
		table, _, _ = strings.Cut(table, "</table>")
		last := make(map[string]int)
		// The link to the lines that a cell omits comes after its marked lines.
		for _, link := range traceLink.FindAllStringSubmatch(strings.ReplaceAll(table, `"missing" href`, ""), -1) {
			file := link[1]
			line, _ := strconv.Atoi(link[2]) // The pattern has only digits.
			r.expect(last[file] <= line, "order of a trace", fmt.Sprintf("%s: line %d follows %d", file, line, last[file]))
			last[file] = line
		}
	}
}

var fileName = regexp.MustCompile(`[\w-]+\.jsonl?`)

// citedFiles checks that the directory of a run has each file that a citation names.
func (r *reading) citedFiles(citation string) {
	for _, name := range fileName.FindAllString(citation, -1) {
		found, _ := filepath.Glob(filepath.Join(r.facts.dir, name+"*")) // The file may be compressed.
		r.expect(len(found) > 0, "cited file", citation)
	}
}

// counts has the claims in the summaries of the checkers.
var counts = []claim{
	form("faults without effect", `not started before the end: COUNT`, func(f *facts, s said) bool {
		return s.count <= f.countWithout(histories.Inject)
	}),
	form("faults without effect", `(?:without|not in full) effect before the end: COUNT`, func(f *facts, s said) bool {
		return s.count <= len(lists.Filter(f.faults, func(step histories.FaultInterval) bool {
			return step.First(histories.Missed).Happened()
		}))
	}),
}

// countWithout counts the faults that have never reached a phase.
func (f *facts) countWithout(phase histories.Phase) int {
	return len(lists.Filter(f.faults, func(step histories.FaultInterval) bool { return !step.First(phase).Happened() }))
}

// summaries checks what each checker says about the run.
func (r *reading) summaries() {
	for _, result := range r.run.Results {
		r.withoutRecord(result.Summary)
		r.countOfKeys(result.Summary)
		r.countOfViolations(result)
		r.lastError(result.Summary)
		for _, c := range counts {
			r.check(c, result.Summary, 0)
		}
	}
}

// repeatedVotes checks that one vote counts as one violation, although several events of a trace repeat it.
func (r *reading) repeatedVotes() {
	found := checkers.Find[*checkers.InvariantsEvidence](r.run.Results...)
	if found == nil {
		return
	}
	isTold := make(map[string]bool)
	for _, v := range found.Report.Violations {
		if v.Invariant == invariants.OneVote && strings.Contains(v.Explanation, "voted for both") {
			r.expect(!isTold[v.Explanation], "count of votes", v.Explanation)
			isTold[v.Explanation] = true
		}
	}
}
