package reports

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Wrap lays out a text such as that of [WriteText] for a person. A line that would be a paragraph gets a line for each
// sentence, also in a log, whose width is [math.MaxInt]. Lines are then broken at spaces to fit the width. What follows
// a break is aligned with the last column. Whatever a reader copies stays on one line, and the output of a node stays
// as it was written.
func Wrap(text string, width int) string {
	var lines []string
	for line := range strings.SplitSeq(text, "\n") {
		if isVerbatim(colours.ReplaceAllString(line, "")) {
			lines = append(lines, line)
			continue
		}
		for _, sentence := range splitParagraph(line, width) {
			lines = append(lines, wrapLine(sentence, width))
		}
	}
	return strings.Join(lines, "\n")
}

const (
	minParagraph = 160 // characters of a line; it exceeds maxLine with a label before it
	minIndent    = 4   // of the further lines of a paragraph
)

var (
	colours     = lazy.Compile("\x1b\\[[0-9;]*m")
	lead        = lazy.Compile(`^.{0,44}  `) // all before the last column
	sentenceEnd = lazy.Compile(`\. |\S\n`)
	// copyable matches a line that is copied whole: a command or a path after its label, the path of a page, which may
	// have spaces, and YAML for the system file, which may be a comment.
	copyable = lazy.Compile(`^(  ((rerun|real|debug|report|page|repeat|next|exits):? |- \{)|# | +\S*/.*\.html$)`)
)

func isVerbatim(line string) bool {
	return copyable.MatchString(line) || strings.HasPrefix(line, outputMargin) || strings.HasPrefix(line, frameMargin)
}

// splitParagraph returns the sentences of a long line, or else the line.
func splitParagraph(line string, width int) []string {
	plain := colours.ReplaceAllString(line, "")
	label := lead.FindString(plain)
	paintedLabel, isPlain := strings.CutSuffix(line, plain[len(label):])
	if utf8.RuneCountInString(plain) < minParagraph || !isPlain {
		return []string{line}
	}
	split := breakLines
	if width < maxLine {
		// A break within a sentence would leave a ragged line, because the sentence is wrapped anyway.
		split = splitSentences
	}
	lines := split(plain[len(label):])
	margin := paintedLabel
	for i := range lines {
		lines[i] = margin + lines[i]
		margin = strings.Repeat(" ", max(minIndent, utf8.RuneCountInString(label)))
	}
	return lines
}

func splitSentences(text string) []string {
	sentences := strings.SplitAfter(fixSpaces(strings.TrimSpace(text)), ". ")
	return lists.Map(sentences, func(sentence string) string { return releaseSpaces(strings.TrimSpace(sentence)) })
}

// breakLines begins a line at each sentence. It breaks one that is longer than maxLine after a clause, or else a word.
func breakLines(text string) (lines []string) {
	for text = fixSpaces(strings.TrimSpace(text)); text != ""; text = strings.TrimSpace(text) {
		end := lineEnd(text)
		lines = append(lines, releaseSpaces(strings.TrimSpace(text[:end])))
		text = text[end:]
	}
	return lines
}

// lineEnd returns the length in bytes of the first line of a text. It is never within a word, which may be a path.
func lineEnd(text string) int {
	head := fmt.Sprintf("%.*s", maxLine, text)
	if first := sentenceEnd.FindStringIndex(head); first != nil {
		return first[1]
	}
	if head == text {
		return len(text)
	}
	for _, separator := range []string{"; ", ": ", ", ", " "} {
		if at := strings.LastIndex(head, separator); at > len(head)/3 { // else the line would be short
			return at + 1
		}
	}
	if at := strings.IndexAny(text[len(head):], " \n"); at >= 0 {
		return len(head) + at
	}
	return len(text)
}

func wrapLine(line string, width int) string {
	plain := colours.ReplaceAllString(line, "")
	if utf8.RuneCountInString(plain) <= width {
		return line
	}
	indent := utf8.RuneCountInString(lead.FindString(plain))
	if indent > width/2 {
		indent = 0
	}
	var wrapped strings.Builder
	at := 0
	for i, word := range strings.Split(fixSpaces(line), " ") {
		long := utf8.RuneCountInString(colours.ReplaceAllString(word, ""))
		switch {
		case i == 0:
		case at+1+long > width && at > indent && long > 0:
			wrapped.WriteString("\n" + strings.Repeat(" ", indent))
			at = indent
		default:
			wrapped.WriteByte(' ')
			at++
		}
		wrapped.WriteString(word)
		at += long
	}
	return releaseSpaces(wrapped.String())
}
