package pattern

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// cell is the token that the text of a node has at some position.
type cell struct {
	token
	owner int
}

// fit returns the template for rows that correspond token by token. A single row always has one.
func fit(rows []row) (t Template, found bool) {
	if !lists.All(rows, func(r row) bool { return len(r.tokens) == len(rows[0].tokens) }) {
		return t, false
	}
	var text strings.Builder
	for i, first := range rows[0].tokens {
		column := lists.Map(rows, func(r row) cell { return cell{r.tokens[i], r.node} })
		isOwn := func(c cell) bool { return c.kind == first.kind && c.port == first.port && c.node == c.owner }
		switch {
		case first.refersToNode() && lists.All(column, isOwn):
			text.WriteString(first.action(""))
		case lists.All(column, func(c cell) bool { return c.token == first }):
			text.WriteString(first.constant())
			t.IsFixed = t.IsFixed || first.node > 0
		default:
			counter := counterFor(column)
			if counter == "" {
				return t, false
			}
			text.WriteString(counter)
		}
	}
	t.Text = text.String()
	return t, true
}

// action returns the action for a token that refers to a node. An empty subject means the node of the template.
func (t token) action(subject string) string {
	switch t.kind {
	case hostIP:
		return fmt.Sprintf("{{host (%s.Listen %q)}}", subject, t.port)
	case address:
		return fmt.Sprintf("{{%s.Dial %q}}", subject, t.port)
	case portNumber:
		return fmt.Sprintf("{{port (%s.Listen %q)}}", subject, t.port)
	default:
		return "{{" + subject + ".Node}}"
	}
}

// constant returns the template for a token that is the same for all nodes.
func (t token) constant() string {
	switch {
	case t.text == "{":
		return brace
	case !t.refersToNode(), t.kind == portNumber && t.node == 0: // All nodes get the ports of the first.
		return t.text
	default:
		return t.action(fmt.Sprintf("(index $.Peers %d)", t.node))
	}
}

// brace stands for a literal "{" until it is known what follows it.
const brace = "\x01"

// escapeBraces writes literal braces so that they begin no action.
func escapeBraces(text string) string {
	text = strings.NewReplacer(brace+brace, `{{"{{"}}`, brace+"{", `{{"{"}}{`).Replace(text)
	return strings.ReplaceAll(text, brace, "{")
}

// counterFor returns the template for numbers or last letters that rise with the index of the node, or else "".
func counterFor(column []cell) string {
	first := column[0]
	follows := func(format string, base int) bool {
		return lists.All(column, func(c cell) bool {
			return c.kind == literal && c.text == fmt.Sprintf(format, base+c.owner)
		})
	}
	if number, err := strconv.Atoi(first.text); err == nil {
		base := number - first.owner
		padded := fmt.Sprintf("%%0%dd", len(first.text))
		switch {
		case follows("%d", 0):
			return "{{.Index}}"
		case follows("%d", base):
			return fmt.Sprintf("{{add .Index %d}}", base)
		case follows(padded, base):
			return fmt.Sprintf("{{printf %q (add .Index %d)}}", padded, base)
		}
	}
	stem := first.text[:len(first.text)-1]
	base := int(first.text[len(stem)]) - first.owner
	if unicode.IsLetter(rune(base)) && follows(stem+"%c", base) {
		return fmt.Sprintf(`%s{{printf "%%c" (add .Index '%c')}}`, stem, base)
	}
	return ""
}
