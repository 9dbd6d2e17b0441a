package verdict

import (
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/internal/base/known"
	"github.com/capsize-raft/capsize/internal/base/lazy"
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
	var lines []string
	if model := weakerModel(result); model != "" && j.Kind == string(checkers.StaleRead) {
		lines = append(lines, "If the system does not promise linearizable reads, write in its file:", "consistency: "+model)
	}
	entry := entryFor(entryKind(j.Kind), result)
	switch {
	case entry.Validate() != nil:
	case len(o.Known) == 0:
		lines = append(lines, "To go past this finding, add to the system file:", "known:", "  - "+entry.String())
	default:
		lines = append(lines, "To go past this finding, add to the list known in the system file:", "  - "+entry.String())
	}
	return strings.Join(lines, "\n")
}

// weakerModel returns the weakest model that the history of a result is not known to violate; "" if there is none. A
// stronger one may only hold in this run.
func weakerModel(result *checkers.Result) string {
	e, ofObjects := result.Evidence.(*checkers.LinearizabilityEvidence)
	if !ofObjects {
		return ""
	}
	for _, model := range []consistency.Model{consistency.Eventual, consistency.Sequential} {
		if !slices.Contains(e.Violated, string(model)) {
			return string(model)
		}
	}
	return ""
}

// lastWords matches the line with which a program ends on purpose, and after which it may print its stack.
var lastWords = lazy.Compile(`(?i)fatal|panic|^F\d{4} `)

// entryFor returns the entry for the first finding of a result.
func entryFor(kind string, result *checkers.Result) known.Entry {
	masked := func(text string) []string { return strings.Split(strings.TrimSpace(new(mask.Mask).Text(text)), "\n") }
	switch e := result.Evidence.(type) {
	case *checkers.ExitsEvidence:
		at := slices.IndexFunc(e.Ends, func(end checkers.ProcessEnd) bool { return end.Excused == "" })
		if at < 0 || e.Ends[at].Exit == nil {
			break
		}
		lines := masked(checkers.ExitText(e.Ends[at].Exit))
		if len(lines) == 1 { // its status, which must not match that of an exit with output
			return known.Entry{Kind: kind, Match: `\A` + regexp.QuoteMeta(lines[0]) + `\z`}
		}
		if _, isCrash := checkers.CauseOf(lines[1:]); !isCrash && !lastWords.MatchString(lines[1]) {
			return known.Suggest(kind, lines[len(lines)-1], nil) // an earlier error may be harmless
		}
		return suggestFrom(kind, lines[1:])
	case *checkers.LogsEvidence:
		if at := slices.IndexFunc(e.Found, func(line checkers.LogLine) bool { return line.Excused == "" }); at >= 0 {
			_, text := e.Found[at].Finding()
			return suggestFrom(kind, masked(text))
		}
	}
	return known.Entry{Kind: kind}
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
