package reports

import (
	"io"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/results"
)

// maxMessageLine is the number of characters of the longest line in a chat.
const maxMessageLine = 500

// WriteMessage writes the result of a run as a few lines for a chat.
func WriteMessage(w io.Writer, r *Run) error {
	r = r.masked()
	lines := []string{sign(r.Verdict) + " " + strings.ToUpper(r.Verdict) + " " + r.Name, chatText(r.heading())}
	for line := range strings.Lines(proofOf(r.Results)) {
		lines = append(lines, chatText(line))
	}
	if explanation := r.explanation(); explanation != "" {
		lines = append(lines, chatText("Reason: "+explanation))
	}
	if cause := r.furtherCause(); cause != "" {
		lines = append(lines, chatText("Likely cause: "+cause))
	}
	if r.Dir != "" || r.Command != "" { // a run that could not start has neither
		lines = append(lines, "Report: "+whereIn(r.Job, r.reportFile()), "Reproduce: "+r.Command)
	}
	return writeMessage(w, lines)
}

// WriteNightMessage writes the result of a nightly run as a few lines for a chat.
func WriteNightMessage(w io.Writer, record *results.Night) error {
	const most = 5
	n := night{mask.Record(record)}
	lines := []string{sign(n.Verdict()) + " " + n.Headline()}
	failures := n.listed()
	for _, g := range failures[:min(most, len(failures))] {
		lines = append(lines, "• "+g.First.Title()+", "+g.Label()+": "+chatText(g.What()))
		if g.Failure != nil && g.IsNew() {
			for _, field := range g.causeAndCommit() {
				lines = append(lines, chatText(fieldLine(field)))
			}
			lines = append(lines, "Reproduce: "+rerunOf(g.First, n.Runs))
		}
	}
	if more := len(failures) - most; more > 0 {
		lines = append(lines, "and "+plural(more, "more group")+" of failures")
	}
	for _, notice := range n.uncompared() {
		lines = append(lines, chatText(notice.Text))
	}
	if to := n.Job.File("index.html"); to != "" {
		lines = append(lines, "Report: "+to)
	}
	return writeMessage(w, lines)
}

// chatLookalikes replace the characters that format text in Markdown, Slack and Discord. These have no escape in
// common: Slack shows a backslash.
var chatLookalikes = strings.NewReplacer("[", "⟦", "]", "⟧", "`", "ˋ", "*", "∗", "~", "∼", "|", "¦", "$", "＄")

var (
	// chatEmphasis matches underscores at the beginning of a word; inside a word they format nothing.
	chatEmphasis = lazy.Compile(`(^|[^\pL\pN])_+`)
	// chatTrigger matches what makes a mention, a heading or an entity of the next character, and the dot of a host name
	// and the colon of an address, which chats link even without markup.
	chatTrigger = lazy.Compile(`[@#&]|[\pL\pN]\.\pL|\pL:[^\s\x{200b}]`)
)

// chatText makes text of a system under test plain text in a chat. A space of no width keeps it readable.
func chatText(text string) string {
	text = chatLookalikes.Replace(safeLine(text, maxMessageLine))
	text = chatEmphasis.ReplaceAllString(text, "${1}＿")
	for range 2 { // two matches can share a letter
		text = chatTrigger.ReplaceAllStringFunc(text, func(found string) string {
			at := strings.IndexAny(found, "@#&.:") + 1
			return found[:at] + "\u200b" + found[at:]
		})
	}
	return noWidthSpaces.ReplaceAllString(text, "\u200b")
}

var noWidthSpaces = lazy.Compile(`\x{200b}+`)

// writeMessage replaces angle brackets, which begin mentions of people and links in Slack. It also breaks
// the words that notify a whole channel in Mattermost and Matrix. The link to the report and the command remain usable.
func writeMessage(w io.Writer, lines []string) error {
	for i, line := range lines {
		lines[i] = strings.NewReplacer("<", "‹", ">", "›").Replace(safeLine(line, 2*maxMessageLine))
		lines[i] = everyone.ReplaceAllString(lines[i], "@\u200b$1")
	}
	_, err := io.WriteString(w, strings.Join(lines, "\n")+"\n")
	return err
}

var everyone = lazy.Compile(`(?i)@(all|channel|everyone|here|room)\b`)
