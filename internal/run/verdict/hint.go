package verdict

import (
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/known"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// hintFor says what to add to the system file so that the finding of an invalid run is none any more. Its lines of YAML
// can be pasted as they are.
func hintFor(j *rundir.Judgement, o Options) string {
	result := evidence.Deciding(j.Verdict, j.Results)
	if j.Status != rundir.StatusInvalid || result == nil {
		return ""
	}
	entry := entryFor(*result, entryKind(j.Kind))
	purpose := "To go past this finding"
	if entry.Kind == string(checkers.StaleRead) { // every weaker consistency model would give up more than reads
		purpose = "If the system does not promise linearizable reads, allow stale reads and nothing else. To do so"
	}
	switch {
	case entry.Kind == known.Crash && entry.Match == "":
		return "No line of the node's output reads like the reason for its exit. To go past this finding, add an entry " +
			"of the kind crash to the list known in the system file, with a match for the line that is."
	case entry.Validate() != nil:
		return ""
	case len(o.Known) == 0:
		return purpose + ", add to the system file:\nknown:\n  - " + entry.String()
	}
	return purpose + ", add to the list known in the system file:\n  - " + entry.String()
}

// entryFor returns the entry for the first finding of a result that counts. kind is that of the run.
func entryFor(result checkers.Result, kind string) known.Entry {
	at := slices.IndexFunc(result.Findings(), func(f checkers.Finding) bool { return f.Excuse == nil })
	if at < 0 {
		return known.Entry{Kind: kind}
	}
	f := result.Findings()[at]
	lines := strings.Split(strings.TrimSpace(new(mask.Mask).Text(f.KnownText())), "\n")
	switch result.Evidence.(type) {
	case *checkers.ExitsEvidence:
		return entryForExit(lines[0], lines[1:])
	case *checkers.LogsEvidence:
		return suggestFrom(kind, lines)
	}
	if violations := evidence.Violations([]checkers.Result{result}); len(violations) > 0 {
		kind = kindOfConflict(kind, violations[0])
	}
	return known.Entry{Kind: kind, Match: regexp.QuoteMeta(f.Signature)}
}

// lastWords matches the line with which a program ends on purpose. Its stack may follow, or older lines that it had
// buffered, as C does with its standard output.
var lastWords = lazy.Compile(`(?i)fatal|panic|^F\d{4} |^\S+\.(c|cc|cpp|h):\d+\W+err`)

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
	if checkers.EndsProcess(output[0]) || lastWords.MatchString(output[0]) {
		return suggestFrom(known.Crash, output)
	}
	if _, isCrash := checkers.CauseOf(output); isCrash { // the program may have survived an exception
		messages := lists.Filter(output[1:], unindented.MatchString)
		output = slices.Concat(output[:1], messages[max(0, len(messages)-maxSuggestedLines+1):])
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
