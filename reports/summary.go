package reports

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// WriteSummary writes a short Markdown text for a pull request or a job's page: the verdict, its reason, the
// faults, the command that repeats the run, and warnings.
func WriteSummary(w io.Writer, r *Run) error {
	r = r.masked()
	var b strings.Builder
	writeHeading(&b, r.Verdict, r.Name, r.heading())
	if proof := r.proof(); proof != "" {
		b.WriteString("\n" + codeBlock("text", proof))
	}
	if explanation := r.explanationBelowProof(); explanation != "" {
		fmt.Fprintf(&b, "\nReason: %s\n", markdown(explanation, 1000))
	}
	writeWarnings(&b, r.Warnings)
	for _, quote := range r.logQuotes() {
		fmt.Fprintf(&b, "\n%s\n", markdown(quote.String(), 500))
	}
	if r.Origin != "" {
		fmt.Fprintf(&b, "\n**Introduced by:** %s.\n", markdown(r.Origin, 1000))
	}
	for _, place := range r.Changed {
		fmt.Fprintf(&b, "\nChanged line: %s.\n", markdown(place, 500))
	}
	if cause := r.furtherCause(); cause != "" {
		fmt.Fprintf(&b, "\nLikely cause: %s\n", markdown(cause, 1000))
	}
	writeShared(&b, r.Shared)
	if conditions := r.conditions(); len(conditions) > 0 {
		b.WriteString("\n")
		writeList(&b, conditions, 500)
	}
	for i, step := range r.failureStory().Steps {
		if i == 0 {
			b.WriteString("\nWhat happened:\n\n")
		}
		fmt.Fprintf(&b, "%d. At %s: %s\n", i+1, clock(step.At), markdown(step.Text, 2000))
	}
	if since := failingSince(r.Past); since != "" {
		fmt.Fprintf(&b, "\nThe test is %s.\n", since)
	}
	if len(r.Harness)+len(r.Notes) > 0 {
		b.WriteString("\n")
	}
	writeList(&b, lists.Map(r.Harness, func(problem string) Field { return Field{"harness", problem} }), 500)
	writeList(&b, lists.Map(r.furtherNotes(), func(note string) Field { return Field{"note", note} }), 500)
	if r.wall(0) != "" {
		fmt.Fprintf(&b, "\nTimes begin at %s.\n", codeSpan(r.zero().Format("2006-01-02 ")+r.wall(0)))
	}
	fmt.Fprintf(&b, "\n%s\n\nReproduce:\n\n%s", faultsInWords(r), codeBlock("sh", printable(oneLine(r.Command))))
	writeHint(&b, r.Hint)
	summaryTable(&b, r)
	fmt.Fprintf(&b, "\nSystem: %s, %s, seed %d.", markdown(cmp.Or(r.System, "unknown"), 60), plural(len(r.Nodes), "node"),
		r.Seed)
	if r.Virtual {
		b.WriteString(" It ran in virtual time.")
	}
	if r.Dir != "" {
		b.WriteString(reportSentence(r.Job, r.reportFile()))
	}
	b.WriteString("\n")
	_, err := io.WriteString(w, b.String())
	return err
}

// writeHeading begins the summary of a run or a search.
func writeHeading(b *strings.Builder, verdict, name, reason string) {
	fmt.Fprintf(b, "## %s %s: %s\n\n**%s**\n", sign(verdict), markdown(strings.ToUpper(verdict), 40), markdown(name, 100),
		markdown(cmp.Or(safeLine(reason, 1000), "No reason is recorded."), 1000))
}

// writeList writes an item for each field, with at most so many characters of its value.
func writeList(b *strings.Builder, fields []Field, most int) {
	for _, field := range fields {
		fmt.Fprintf(b, "- %s: %s\n", field.Key, markdown(field.Value, most))
	}
}

// faultsInWords lists the faults that took effect, and when.
func faultsInWords(r *Run) string {
	const most = 8
	var list []string
	views := slices.DeleteFunc(r.faultViews(), func(f faultView) bool { return !f.HasEffect })
	for _, f := range views[:min(len(views), most)] {
		period := "from " + clock(f.TookEffect) + ", not shown to be healed"
		if f.HasEnded {
			period = clock(f.TookEffect) + " to " + clock(f.Healed)
		}
		list = append(list, fmt.Sprintf("%s (%s)", markdown(f.inWords(), 60), period))
	}
	switch more := len(views) - most; {
	case len(views) == 0:
		return "No fault of the nemesis took effect."
	case more > 0:
		list = append(list, fmt.Sprintf("%d more", more))
	}
	return "Faults of the run: " + strings.Join(list, "; ") + "."
}

// summaryTable lists the results that are not valid, then those with figures. It only names the others.
func summaryTable(b *strings.Builder, r *Run) {
	name := func(result checkers.Result) string { return markdown(result.Checker, 60) }
	for i, result := range slices.Concat(r.shown(asViolated, asUndecided), r.shown(asFigures)) {
		if i == 0 {
			b.WriteString("\n| verdict | checker | finding |\n|---|---|---|\n")
		}
		fmt.Fprintf(b, "| %s %s | %s | %s |\n", sign(result.Verdict), markdown(string(result.Verdict), 40), name(result),
			markdown(r.summaryOf(result), 400))
	}
	if passed := r.shown(asPassed); len(passed) > 0 {
		fmt.Fprintf(b, "\n✓ No violation found by %s.\n", lists.Join(passed, ", ", name))
	}
	if skipped := r.shown(asSkipped); len(skipped) > 0 {
		fmt.Fprintf(b, "\nSkipped, since the run has no input for them: %s.\n", lists.Join(skipped, ", ", name))
	}
}

// autolinkPatterns match plain text that GitHub replaces: mentions, which notify people, references to issues, URLs,
// and names of emojis. Two emoji names may share a colon, so their pattern is applied twice.
var autolinkPatterns = []*lazy.Regexp{
	lazy.Compile(`([@#])([\w-])`),
	lazy.Compile(`(?i)(g)(h-\d)`),
	lazy.Compile(`(:)(//)`),
	lazy.Compile(`(?i)(w)(ww\.)`),
	lazy.Compile(`(:)([\w+-]+:)`),
	lazy.Compile(`(:)([\w+-]+:)`),
}

// escapeAutolinks inserts a zero-width space into each match of autolinkPatterns, so that GitHub leaves it as text.
func escapeAutolinks(s string) string {
	for _, what := range autolinkPatterns {
		s = what.ReplaceAllString(s, "$1\u200b$2")
	}
	return s
}

// markdown escapes a text for Markdown, on one line of at most that number of characters. It must not be at the
// beginning of a line, where digits make a list.
func markdown(s string, most int) string {
	var b strings.Builder
	for _, c := range escapeAutolinks(safeLine(s, most)) {
		switch {
		case c == '<':
			b.WriteString("&lt;")
		case c == '>':
			b.WriteString("&gt;")
		case c == '&':
			b.WriteString("&amp;")
		case c == '$': // as GitHub documents it: a dollar sign begins a formula
			b.WriteString("<span>$</span>")
		case strings.ContainsRune("\\`*_[]#|~", c):
			b.WriteRune('\\')
			b.WriteRune(c)
		default:
			b.WriteRune(c)
		}
	}
	return b.String()
}

// codeSpan makes s a code span: between more backticks than s has in a row, so that none
// of its own ends it (CommonMark, code spans).
func codeSpan(s string) string {
	s = printable(oneLine(s))
	if s == "" {
		return "–"
	}
	fence := fenceFor(s, "`")
	return fence + " " + s + " " + fence
}

// codeBlock makes s a block of code, fenced likewise.
func codeBlock(language, s string) string {
	fence := fenceFor(s, "```")
	return fence + language + "\n" + strings.TrimRight(s, "\n") + "\n" + fence + "\n"
}

func fenceFor(s, fence string) string {
	for strings.Contains(s, fence) {
		fence += "`"
	}
	return fence
}

func writeWarnings(b *strings.Builder, warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintf(b, "\n**Warning:** %s\n", markdown(warning, 500))
	}
}
