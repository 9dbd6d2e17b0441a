package rewrite

import (
	"fmt"
	"go/ast"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
)

// With [Options].Cover, the files that the user can edit also get the marks of a [statements.Layout], from which a
// search learns which changed lines have run. All lines get them, so a build does not depend on the history in Git.
// They are numbered apart from the blocks, because the number of a block decides its delay in a saved test.

// markFormats has the code for each form of a mark. The comparison gives an untyped value, which fits any boolean type.
var markFormats = map[statements.Form]string{
	statements.AsStatement:   "_capsizeCover.Marks[%d] = 1; ",
	statements.BeforeOperand: "_capsizeCover.Mark(%d) == 0 && ",
	statements.BeforeElseIf:  "{ _capsizeCover.Marks[%d] = 1; ",
	statements.AsElse:        " else { _capsizeCover.Marks[%d] = 1 }",
}

// marksFormat declares what the marks use.
const marksFormat = "\nvar Marks [%d]byte\n\nfunc Mark(number int) int { Marks[number] = 1; return 0 }\n"

// isEditable reports whether a package comes from a directory of the user. The alternatives are a release, and the
// node that Capsize has for a library.
func (pkg *listed) isEditable() bool {
	switch module := pkg.Module; {
	case module == nil:
		return !pkg.Standard
	case strings.HasPrefix(module.Path, self.Module+"/systems/"):
		return false
	default:
		return module.Version == "" || module.Replace.Path != "" && module.Replace.Version == ""
	}
}

// mark adds the marks to a file, after those of its blocks, because a node can be killed during a delay.
func (c *covering) mark(s *source) {
	c.sources = append(c.sources, statements.Source{Path: s.path, Text: string(s.text), FirstMark: c.marks})
	var braces []edit
	for _, mark := range statements.LayoutOf(s.file).Marks {
		s.edits = append(s.edits, edit{mark.At, mark.At, fmt.Sprintf(markFormats[mark.Form], c.marks)})
		if mark.Form == statements.BeforeElseIf {
			braces = append(braces, edit{mark.End, mark.End, " }"})
		}
		c.marks++
	}
	// A brace must follow the else that was added at the same place.
	s.edits = append(s.edits, braces...)
}

// marksIn returns the marks in the function literals of the initial value of a variable.
func (s *source) marksIn(value ast.Expr) []edit {
	return lists.Filter(s.edits, func(e edit) bool { return value.Pos() <= e.from && e.to <= value.End() })
}

// importCover lets a file use its marks, if it has any. It must be called before the file gets other edits.
func (s *source) importCover() {
	if end := s.file.Name.End(); len(s.edits) > 0 {
		s.edits = append(s.edits, edit{end, end, fmt.Sprintf("; import _capsizeCover %q", protocol.CopyPrefix+coverPackage)})
	}
}
