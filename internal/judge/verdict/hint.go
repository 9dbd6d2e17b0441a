package verdict

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"cmp"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// acceptancePurpose begins the last part of a hint, which proposes entries for known.
const acceptancePurpose = "To accept this finding and look for others"

// WithoutEntries returns the advice of a hint without the entries that only accept its finding, and reports whether it
// had those.
func WithoutEntries(hint string) (advice string, hadEntries bool) {
	advice, _, hadEntries = strings.Cut(hint, acceptancePurpose)
	return strings.TrimSpace(advice), hadEntries
}

// hintFor says what to add to the system file so that the finding of an invalid run is none any more. Its lines of YAML
// can be pasted as they are. listed are the entries that the file has.
func hintFor(j *rundir.Judgement, run *judged, o Options, listed known.List) string {
	result := evidence.Deciding(j.Verdict, j.Results)
	if j.Status != rundir.StatusInvalid || result == nil {
		return ""
	}
	first := evidence.FirstFinding(run.Run, result)
	if hint := removalHint(first.Exit, run, o); hint != "" {
		return hint
	}
	entries := entriesFor(j, run, o.Registered)
	purpose := acceptancePurpose
	switch entry := entries[0]; {
	case entry.Kind == known.Crash && entry.Match == "":
		return "No line of the node's output reads like the reason for its exit. To accept this finding,\n" +
			"add an entry of the kind crash to the list known in the system file, and let its match select the reason."
	case entry.Validate() != nil:
		return ""
	case entry.Kind == evidence.AnswersEvent:
		purpose = "If this field may change, list it under ignore in its read in the system file, as in ignore: [NAME].\n" +
			"If the order of a list may change, set unordered: true there.\n" + purpose
	case entry.Kind == evidence.MachinesEvent &&
		len(evidence.Observations(run.History, evidence.MachinesEvent, evidence.MachinesDiverged)) > 0:
		purpose = "If this field differs between the nodes on purpose, add local-fields: [NAME] to the system file.\n" +
			purpose
	case len(entries) == 1 && entry.Kind == string(checkers.StaleRead) && isNothingLost(j.Results, run):
		// Every weaker consistency model would give up more than reads.
		purpose = "If the system does not promise linearizable reads, allow stale reads and nothing else.\nTo do so"
	}
	if first.Stall != nil && first.Stall.IsDuringFaults {
		purpose = stallHint(first.Stall, run) + "\n" + purpose
	}
	if len(listed) == 0 {
		return entries.Proposal(purpose+", add to the system file:\nknown:", nil)
	}
	return entries.Proposal(purpose+", add to the list known in the system file:", listed)
}

// maxProposedFindings is how many findings of each checker are examined for their kinds. A run can have thousands.
const maxProposedFindings = 20

// entriesFor returns the entries that accept an invalid run. The first is for its deciding finding, and is invalid if
// no pattern describes that finding. One bug usually fails several checkers, so their findings get entries too.
//
// No entry names the rule or a fault of the run, because the next search would reach the same bug in another way.
func entriesFor(j *rundir.Judgement, run *judged, added []checkers.Checker) known.List {
	first := evidence.FirstFinding(run.Run, evidence.Deciding(j.Verdict, j.Results))
	entries := formsOf(run.refine(first), added)
	if entries[0].Match != "" && entries[0].Kind != known.Outage {
		return entries // The pattern identifies the bug, so a finding without it may be another one.
	}
	for _, result := range j.Results {
		if result.EffectiveVerdict() != checkers.Invalid {
			continue
		}
		open := lists.Filter(result.Findings(), func(f checkers.Finding) bool { return f.Excuse == nil })
		for _, f := range open[:min(len(open), maxProposedFindings)] {
			for _, entry := range formsOf(run.refine(f), added) {
				if known.IsCrash(entry.Kind) { // An exit and its log line need only one entry.
					entry.Kind = known.Crash
				}
				if entry.Validate() == nil && !slices.Contains(entries, entry) {
					entries = append(entries, entry)
				}
			}
		}
	}
	return entries
}

// formsOf returns the entries for a finding and for its other forms.
func formsOf(f checkers.Finding, added []checkers.Checker) known.List {
	return entryFor(f, added).WithOtherForms(new(mask.Mask).Text(f.KnownText()))
}

// stallHint names the keys that allow a stall. A quorum without a leader may have waited for a node that never leads.
func stallHint(stall *checkers.Stall, run *judged) string {
	hint := "If a quorum may take longer, raise serve-within in the system file, or set it to none."
	if run.Traits.ManagesMembers == nil && len(run.Nodes)-len(stall.Nodes) > 1 {
		hint += "\nIf the system takes votes from nodes by itself, set manages-members to true."
	}
	isLeader := func(node string) bool { return run.timeline.StatusAt(node, (stall.From+stall.To)/2).Role == "leader" }
	neverLed := lists.Filter(run.Traits.MayLead(stall.Nodes), func(node string) bool {
		return !slices.ContainsFunc(run.timeline.Elections, func(e timeline.Election) bool { return e.Node == node })
	})
	if len(neverLed) == 0 || slices.ContainsFunc(stall.Nodes, isLeader) {
		return hint
	}
	return "If " + strings.Join(neverLed, " or ") + " never leads by design, as a witness does, list it in " +
		"never-lead in the system file.\n" + hint
}

// removalHint names members.exits for a node that has exited without a crash while it was no member; otherwise "".
func removalHint(end *checkers.ProcessEnd, run *judged, o Options) string {
	if end == nil || end.Exit == nil || !isOutsideCluster(run, end.Node, end.Time) {
		return ""
	}
	line, isCrash := crashes.Reason(end.Exit.Tail)
	if isCrash || end.Exit.Signal != "" {
		return ""
	}
	const purpose = "If a node may exit when it is no member, "
	pattern := known.Suggest(known.Crash, new(mask.Mask).Text(line), nil).Match
	quoted := "'" + strings.ReplaceAll(pattern, "'", "''") + "'"
	switch {
	case pattern == "":
		return purpose + "let it log a line for members.exits in the system file, or exit with status 0."
	case o.JoinErrors != nil:
		return purpose + "let members.exits in the system file also match " + quoted + "."
	}
	return purpose + "set members.exits in the system file, by adding to members:\n  exits: " + quoted
}

// isNothingLost reports whether the evidence shows that the first violation is only a late answer, and whether no other
// one shows a loss or a wrong state.
func isNothingLost(results []checkers.Result, run *judged) bool {
	violations := checkers.Conflicts(results...)
	showsLoss := func(v checkers.Violation) bool {
		return v.Anomaly == checkers.DivergedReplica || v.Finding().IsLoss()
	}
	isAboutNodes := func(r checkers.Result) bool {
		return r.Verdict == checkers.Invalid && len(checkers.Conflicts(r)) == 0
	}
	if len(violations) == 0 || slices.ContainsFunc(violations, showsLoss) || slices.ContainsFunc(results, isAboutNodes) {
		return false
	}
	write, found := run.timeline.DecisiveWrite(violations[0])
	return found && write.IsKept()
}

// isOutsideCluster reports whether a node was leaving or joining the cluster at a time.
func isOutsideCluster(r *judged, node string, at time.Duration) bool {
	return slices.ContainsFunc(r.timeline.Faults, func(fault timeline.Fault) bool {
		isActive := fault.Inject <= at && at <= fault.End(histories.Forever) && (fault.HasEffect || fault.Trouble == "")
		return r.Faults[fault.Kind].Rejoins && isActive && slices.Contains(fault.Nodes, node)
	})
}

// entryFor returns the entry for a finding. A checker that the user has added has only one kind, so the message must
// tell its findings apart.
func entryFor(f checkers.Finding, added []checkers.Checker) known.Entry {
	isAdded := slices.ContainsFunc(added, func(c checkers.Checker) bool { return c.Name() == f.Checker })
	lines := strings.Split(strings.TrimSpace(new(mask.Mask).Text(f.KnownText())), "\n")
	switch {
	case f.Exit != nil:
		return entryForExit(lines[0], lines[1:])
	case f.Line != nil:
		return suggestFrom(f.Kind, lines)
	case isAdded && f.Conflict == nil && f.Signature == "":
		return entryForMessage(f.Kind, lines[len(lines)-1])
	}
	return known.Entry{Kind: f.Kind, Match: regexp.QuoteMeta(f.Signature)}
}

// entryForMessage returns the entry for a line. It covers no longer line, if its pattern describes all of this one.
func entryForMessage(kind, line string) known.Entry {
	entry := known.Suggest(kind, line, nil)
	if entry.Match == "" {
		return entry
	}
	for _, format := range []string{"^%s$", "%s$", "^%s"} {
		anchored := known.Entry{Kind: kind, Match: fmt.Sprintf(format, entry.Match)}
		if anchored.Matches(kind, line) {
			return anchored
		}
	}
	return entry
}

var unindented = lazy.Compile(`^\S`)

// maxSuggestedLines is how many different lines an entry may describe.
const maxSuggestedLines = 4

// entryForExit returns the entry for an exit with the output of [checkers.ExitText]. If it is uncertain which line has
// the reason, the entry demands all of them, because one for a harmless line would hide other crashes. It has no
// pattern if they are too many.
func entryForExit(status string, output []string) known.Entry {
	entry := known.Entry{Kind: known.Crash}
	if len(output) == 0 { // it must not match an exit with output
		entry.Match = `\A` + regexp.QuoteMeta(status) + `\z`
		return entry
	}
	if crashes.IsFatal(output[0]) {
		return suggestFrom(known.Crash, output)
	}
	if _, isCrash := crashes.Reason(output); isCrash { // the program may have survived an exception
		messages := lists.Filter(output[1:], unindented.MatchString)
		output = slices.Concat(output[:1], messages[max(0, len(messages)-maxSuggestedLines+1):])
	}
	if failures := lists.Filter(output, crashes.IsError); len(output) > maxSuggestedLines && crashes.IsError(output[0]) {
		output = failures // The other lines only tell of the shutdown.
	}
	var patterns []string
	for _, line := range output {
		if pattern := known.Suggest(known.Crash, line, nil).Match; pattern != "" && !slices.Contains(patterns, pattern) {
			patterns = append(patterns, pattern)
		}
	}
	onlyRepeats := len(patterns) == 1 && len(output) > maxSuggestedLines // such lines may have displaced the reason
	if len(patterns) > 0 && len(patterns) <= maxSuggestedLines && !onlyRepeats {
		entry.Match = "(?s)" + regexp.QuoteMeta(status) + "$.*" + strings.Join(patterns, ".*")
	}
	return entry
}

// suggestFrom returns the entry for a crash. If its first line is a heading, the next one belongs to it.
func suggestFrom(kind string, lines []string) known.Entry {
	entry := known.Suggest(kind, lines[0], lines[1:])
	isHeading := strings.HasSuffix(lines[0], ":") || kind == "data-race"
	if next := min(len(lines)-1, 2); isHeading && next > 0 {
		if kind != "data-race" { // the function of a race follows the address
			next = 1
		}
		entry.Match = "(?s)" + entry.Match + ".*" + known.Suggest(kind, lines[next], nil).Match
	}
	return entry
}

// adviceWithoutFile words the needs whose usual advice names a key of the system file, for users who have none.
var adviceWithoutFile = map[checkers.Need]string{
	checkers.NeedTraces:    "traces of the protocol",
	checkers.NeedLeaders:   "leaders with their terms, from logs or from a status that reads both at once",
	checkers.NeedStates:    "the nodes' states",
	checkers.NeedRevisions: "revisions in the answers",
	checkers.NeedIndexes:   "the last index and the commit index in the status of each node",
	checkers.NeedErrors:    "the errors that the system documents",
}

// adviseWithoutFile words what checkers have lacked for the user of a Maelstrom program, a library or an adapter in Go.
func adviseWithoutFile(results []checkers.Result, o Options) {
	for i, result := range results {
		results[i].Advice = cmp.Or(o.Advice[result.Needs], adviceWithoutFile[result.Needs])
	}
}

// leaderNotes says how the user can reveal the leader, if faults took effect without a known one.
func leaderNotes(facts *rundir.Facts, results []checkers.Result, o Options) []string {
	if faults := checkers.MeasurementsOf(results...).Faults; !faults.LeaderUnknown || faults.Landed == 0 {
		return nil
	}
	source := cmp.Or(facts.StatusAdvice, "Status or LeaderLine in the adapter's Capabilities")
	if o.HasSystemFile {
		source = "a working `status` or `leader-line` in the system file"
	}
	return []string{"faults can aim at the leader only with " + source}
}
