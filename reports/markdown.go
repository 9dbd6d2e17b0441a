package reports

import (
	"cmp"
	"io"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// WriteSummary writes a result in Markdown, for a pull request or the page of a CI job.
func WriteSummary[R Result](w io.Writer, result R) error {
	m := new(markdownText)
	documentOf(result).summary(m)
	_, err := io.WriteString(w, m.String())
	return err
}

// markdownText gathers a summary.
type markdownText struct{ strings.Builder }

// maxMarkdown bounds the characters of a text in a summary, because the page of a job is limited to a megabyte.
const maxMarkdown = 1000

func inMarkdown(text string) string { return markdown(text, maxMarkdown) }

// printf writes Markdown. A text among its arguments remains plain text, unless it begins a line.
func (m *markdownText) printf(format string, args ...any) { writeEscaped(m, inMarkdown, format, args) }

// paragraphs writes a paragraph for each text that is not empty.
func (m *markdownText) paragraphs(format string, texts ...string) {
	for _, text := range texts {
		if text != "" {
			m.printf("\n"+format+"\n", text)
		}
	}
}

// heading begins the summary of a run or a search.
func (m *markdownText) heading(verdict, name, headline string) {
	m.printf("## %s %s: %s\n", sign(verdict), strings.ToUpper(verdict), name)
	m.paragraphs("**%s**", cmp.Or(safeLine(headline, maxMarkdown), "No reason is recorded."))
}

// list writes an item for each field with a value, of which it shows at most so many characters.
func (m *markdownText) list(fields []Field, most int) {
	for _, field := range lists.Filter(fields, hasValue) {
		value := markup(markdown(field.Value, most))
		if field.Key == "rerun" {
			value = codeSpan(field.Value)
		}
		m.printf("- %s: %s\n", field.Key, value)
	}
}

// table begins a table.
func (m *markdownText) table(columns ...string) {
	m.row(columns...)
	m.WriteString(strings.Repeat("|---", len(columns)) + "|\n")
}

func (m *markdownText) row(cells ...string) {
	m.WriteString("| " + lists.Join(cells, " | ", inMarkdown) + " |\n")
}

// code writes a block of code, unless it is empty. It has a fence, because indented lines would continue a list.
func (m *markdownText) code(language, text string) {
	if text != "" {
		fence := fenceFor(text, "```")
		m.WriteString("\n" + fence + language + "\n" + strings.TrimRight(printable(text), "\n") + "\n" + fence + "\n")
	}
}

// report writes the sentences that name a report and the commit.
func (m *markdownText) report(j rundir.Job, path string) {
	m.printf(" Report: %s.", whereInMarkdown(j, path))
	if j.Commit != "" {
		m.printf(" Commit: %s.", codeSpan(j.Commit))
	}
}

// whereInMarkdown is [whereIn] for Markdown.
func whereInMarkdown(j rundir.Job, path string) markup {
	switch {
	case j.Files != "":
		return markdownLink(whereIn(j, path))
	case j.Link != "":
		return codeSpan(path) + " in the artifacts of " + markdownLink(j.Link)
	}
	return codeSpan(path)
}

// markdownLink links to a job or an issue, whose address the user has given.
func markdownLink(to string) markup {
	if words.IsPlainLink(to) {
		return markup("<" + to + ">")
	}
	return markup(inMarkdown(to))
}

// codeSpan puts s between more backticks than it has in a row, so that none of its own ends the span.
func codeSpan(s string) markup {
	s = printable(oneLine(s))
	if s == "" {
		return "–"
	}
	fence := fenceFor(s, "`")
	return markup(fence + " " + s + " " + fence)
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

func fenceFor(s, fence string) string {
	for strings.Contains(s, fence) {
		fence += "`"
	}
	return fence
}
