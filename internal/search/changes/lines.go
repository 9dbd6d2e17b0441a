package changes

import (
	"cmp"
	"go/scanner"
	"go/token"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// codeLine is a line of a Go file that has more than comments and spaces. Its positions are valid for the first file of
// a [token.FileSet].
type codeLine struct {
	// number is the number of the line in the file, from 1.
	number int
	// text has the tokens in a fixed format, so that comments, alignment and line ends make no difference.
	text string
	// positions has the positions of the tokens other than punctuation.
	positions []token.Pos
	// end is the position after the last token.
	end token.Pos
}

// punctuation has the tokens that do nothing by themselves.
var punctuation = lists.Set([]token.Token{
	token.LBRACE, token.RBRACE, token.LPAREN, token.RPAREN, token.LBRACK, token.RBRACK, token.COMMA, token.COLON,
	token.SEMICOLON, token.ELSE,
})

// codeLines returns the lines of a file that have code. The file need not be valid Go. A string literal that spans
// several lines belongs to the line on which it begins.
func codeLines(text string) (lines []codeLine) {
	tokenFile := token.NewFileSet().AddFile("", -1, len(text))
	var tokens scanner.Scanner
	tokens.Init(tokenFile, []byte(text), nil, 0)
	var spelled strings.Builder
	depth := 0
	for {
		at, kind, literal := tokens.Scan()
		switch {
		case kind == token.EOF:
			return lines
		case kind == token.SEMICOLON && literal == "\n":
			// The scanner has inserted this semicolon at the end of a line.
			continue
		case kind == token.RBRACE:
			depth = max(0, depth-1)
		}
		number := tokenFile.PositionFor(at, false).Line
		beginsLine := len(lines) == 0 || lines[len(lines)-1].number != number
		if beginsLine {
			lines = append(lines, codeLine{number: number})
			spelled.Reset()
			// Git uses the indentation to choose among diffs of the same size.
			spelled.WriteString(strings.Repeat("\t", depth))
		}
		word := cmp.Or(literal, kind.String())
		// The line breaks in a raw string are replaced, so that text stays a single line.
		spelled.WriteString(strings.ReplaceAll(word, "\n", "\x00") + " ")
		line := &lines[len(lines)-1]
		line.text = spelled.String()
		line.end = at + token.Pos(len(word))
		if !punctuation[kind] {
			line.positions = append(line.positions, at)
		}
		if kind == token.LBRACE {
			depth++
		}
	}
}

// joinLines returns the normalized text of a file, which is what the diff compares.
func joinLines(lines []codeLine) string {
	return lists.Join(lines, "", func(line codeLine) string { return line.text + "\n" })
}
