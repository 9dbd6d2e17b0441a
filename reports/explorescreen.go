package reports

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// This file fits a search that has passed on a screen of 24 lines, together with its progress. A terminal wraps long
// lines, but replaces its line of progress. A log does neither.
const (
	screenColumns    = 80
	maxTerminalLines = 19
	maxLogLines      = 15

	maxAdviceShown = 3
	// A warning or a caveat is shortened to maxConcernLength characters, and further if there are many.
	maxConcernLength, minConcernLength = 400, 68
)

// screenLabels is the order of the items on the screen.
var screenLabels = []string{"tests", "rules", "faults", "code", "known", "unknown", "note", "add"}

// screen returns the text for a search that has passed. Whatever qualifies the verdict is always shown, and the other
// items are added as long as they fit.
func (e search) screen(colour bool) string {
	fits := func(items []Field, concernLength int) bool {
		text := e.screenWith(items, concernLength, false)
		return strings.Count(Wrap(text, screenColumns), "\n") <= maxTerminalLines &&
			strings.Count(Wrap(text, math.MaxInt), "\n") <= maxLogLines
	}
	items := e.essentialItems()
	concernLength := maxConcernLength
	for concernLength > minConcernLength && !fits(items, concernLength) {
		concernLength--
	}
	for _, item := range e.optionalItems() {
		if fits(append(items, item), concernLength) {
			items = append(items, item)
		}
	}
	return e.screenWith(items, concernLength, colour)
}

// testsItem counts the tests, and has their seed.
func (e search) testsItem() Field {
	tests := testCounts(e.Exploration) + "; "
	if e.Virtual > 0 {
		tests += duration(e.Virtual) + " of virtual time; "
	}
	return Field{"tests", tests + fmt.Sprint("seed ", e.Seed, " ", e.Shard)}
}

// essentialItems returns what was tested, and one item for all known findings.
func (e search) essentialItems() []Field {
	items := []Field{e.testsItem()}
	if len(e.Rules) > 0 {
		items = append(items, Field{"rules", e.Rules.String()})
	}
	if rows := knownRows(e.Exploration); len(rows) > 0 {
		texts := lists.Map(rows, func(row knownRow) string { return row.Text })
		items = append(items, Field{"known", firstOf(texts, 120)})
	}
	return items
}

// optionalItems returns the other items, the most useful first.
func (e search) optionalItems() []Field {
	var items []Field
	add := func(label string, texts ...string) { items = append(items, fieldsFor(label, texts)...) }
	advice := e.Advice[:min(len(e.Advice), maxAdviceShown)]
	first := min(len(advice), 1)
	add("faults", firstOf(lists.Map(namesByCount(e.Coverage.Faults), func(name string) string {
		return fmt.Sprint(name, " ", e.Coverage.Faults[name])
	}), 55))
	add("add", advice[:first]...)
	add("code", e.Coverage.CodeSummary())
	isNoCaveat := func(note string) bool { return !slices.Contains(e.Caveats, note) }
	add("note", lists.Filter(remarksOf(e.Exploration), isNoCaveat)...)
	add("unknown", firstOf(lists.Map(e.Undecided, func(u results.Undecided) string {
		return fmt.Sprintf("%s (%s)", plural(u.Tests, "test"), u.Reason)
	}), 55))
	add("add", advice[first:]...)
	return items
}

// firstOf joins as many texts as fit into a length, and counts the others.
func firstOf(texts []string, length int) string {
	shown := len(texts)
	for shown > 1 && len(strings.Join(texts[:shown], "; ")) > length {
		shown--
	}
	joined := short(strings.Join(texts[:shown], "; "), length)
	if shown < len(texts) {
		joined += fmt.Sprintf("; %d more", len(texts)-shown)
	}
	return joined
}

func (e search) screenWith(items []Field, concernLength int, colour bool) string {
	t := &terminal{colour: colour}
	for _, label := range screenLabels {
		t.items(lists.Filter(items, func(item Field) bool { return item.Key == label }))
	}
	t.line("")
	t.verdict(e.Verdict, e.Headline)
	t.items(e.qualifications())
	warnings := lists.Map(e.FirstWarnings, func(w rundir.Warning) string { return w.Text })
	if len(warnings) == 0 { // Earlier releases have not saved the kinds.
		warnings = e.Warnings
	}
	for _, warning := range warnings {
		t.warning(warning, concernLength)
	}
	caveats, caveatLength := oneOfEachForm(e.Caveats), concernLength
	if len(e.LostChecks) > 0 {
		// The reason for each lost hook stands at the end of its note, and the user needs it to repair the source.
		caveats, caveatLength = e.Caveats, maxLossLength
	}
	for _, caveat := range caveats {
		t.item("note", shortOutsidePasted(oneLine(caveat), caveatLength))
	}
	t.item("page", e.Page())
	return t.String()
}

// oneOfEachForm leaves out the texts that resemble an earlier one, and adds their number to it. A system with many
// fields that are not compared would otherwise fill the screen.
func oneOfEachForm(texts []string) (shown []string) {
	for len(texts) > 0 {
		first := texts[0]
		others := lists.Filter(texts, func(text string) bool { return !hasSameForm(first, text) })
		if similar := len(texts) - len(others) - 1; similar > 0 {
			first += fmt.Sprintf(" (and %d more like this)", similar)
		}
		shown = append(shown, first)
		texts = others
	}
	return shown
}

// hasSameForm reports whether two texts have a long beginning in common, or differ only in a few words.
func hasSameForm(a, b string) bool {
	const longBeginning = 70
	if short(a, longBeginning) == short(b, longBeginning) {
		return true
	}
	ours, theirs := strings.Fields(a), strings.Fields(b)
	different := lists.Filter(ours, func(word string) bool { return !slices.Contains(theirs, word) })
	return len(ours) == len(theirs) && 5*len(different) <= len(ours)
}

// maxLossLength limits a note that says why a hook is lost, which may quote a compiler and list all invariants.
const maxLossLength = 2000
