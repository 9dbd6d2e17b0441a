package reports

import (
	"io"
	"regexp"
	"strings"
)

// WriteMessage writes the result of a run as a few lines for a chat.
func WriteMessage(w io.Writer, r *Run) error {
	lines := []string{sign(r.Verdict) + " " + strings.ToUpper(r.Verdict) + " " + r.Name, r.Headline}
	if cause := r.furtherCause(); cause != "" {
		lines = append(lines, "Likely cause: "+cause)
	}
	return writeMessage(w, append(lines, "Report: "+r.Job.where(r.reportFile()), "Reproduce: "+r.Command))
}

// WriteNightMessage writes the result of a nightly run as a few lines for a chat.
func WriteNightMessage(w io.Writer, n *Night) error {
	const most = 5
	lines := []string{sign(n.Verdict()) + " " + n.Headline()}
	failures := n.failures()
	for _, g := range failures[:min(most, len(failures))] {
		lines = append(lines, "• "+g.First.Title()+": "+g.First.what())
	}
	if more := len(failures) - most; more > 0 {
		lines = append(lines, "and "+plural(more, "more group")+" of failures")
	}
	if to := n.Job.File("index.html"); to != "" {
		lines = append(lines, "Report: "+to)
	}
	return writeMessage(w, lines)
}

// writeMessage replaces angle brackets, which begin mentions of people and links in Slack. It also breaks
// the words that notify a whole channel in Mattermost and Matrix.
func writeMessage(w io.Writer, lines []string) error {
	for i, line := range lines {
		lines[i] = strings.NewReplacer("<", "‹", ">", "›").Replace(safeLine(line, 500))
		lines[i] = everyone.ReplaceAllString(lines[i], "@\u200b$1")
	}
	_, err := io.WriteString(w, strings.Join(lines, "\n")+"\n")
	return err
}

var everyone = regexp.MustCompile(`(?i)@(all|channel|everyone|here|room)\b`)
