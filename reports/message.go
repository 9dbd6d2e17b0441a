package reports

import (
	"io"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// maxMessageLine is the number of characters of the longest line in a chat.
const maxMessageLine = 500

// WriteMessage writes a result as a few lines for a chat. It replaces angle brackets, which begin mentions of people
// and links in Slack, and breaks the words that notify a whole channel in Mattermost and Matrix. The link to the report
// and the command remain usable.
func WriteMessage[R Tested](w io.Writer, result R) error {
	text := lists.Join(testedDocumentOf(result).message(), "\n", func(line string) string {
		line = strings.NewReplacer("<", "‹", ">", "›").Replace(safeLine(line, 2*maxMessageLine))
		return everyone.ReplaceAllString(line, "@\u200b$1")
	})
	_, err := io.WriteString(w, text+"\n")
	return err
}

// chatFields returns a line for each field with a value.
func chatFields(fields []Field) []string {
	return lists.Map(lists.Filter(fields, hasValue), func(f Field) string { return chatText(fieldLine(f)) })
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

var everyone = lazy.Compile(`(?i)@(all|channel|everyone|here|room)\b`)
