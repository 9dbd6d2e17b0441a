package reports

import (
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
)

// knownRow says how often the tests of a search have met a known finding.
type knownRow struct {
	Text   string
	Report string // of the run that was kept; empty: none was
}

func (e *Exploration) knownFields() []Field {
	return lists.Map(e.knownRows(), func(row knownRow) Field {
		return Field{"known", strings.TrimSuffix(row.Text+"\n"+row.Report, "\n")}
	})
}

func (e *Exploration) knownRows() (rows []knownRow) {
	for _, c := range e.Known {
		if c.Count == 0 && shipped.Has(c.Entry) {
			continue
		}
		text := fmt.Sprintf("%s in %s", oneLine(c.Title()), plural(c.Count, "test"))
		if c.Count == 0 && c.Name == "" {
			text = c.Entry.String() + " never matched: correct it, or remove it if the bug is fixed"
		}
		if c.Note != "" {
			text += " (" + oneLine(c.Note) + ")"
		}
		rows = append(rows, knownRow{text, c.Report})
	}
	return rows
}

// hint writes how to go past a finding. Its lines are not indented, so that those in YAML can be pasted.
func (t *terminal) hint(text string) {
	if text != "" {
		t.line("\n%s\n", printable(text))
	}
}

// writeHint does the same in Markdown. The block has a fence, because indented lines would continue a list before it.
func writeHint(b *strings.Builder, text string) {
	if text != "" {
		b.WriteString("\n" + codeBlock("text", printable(text)))
	}
}
