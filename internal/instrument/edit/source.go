package edit

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// source is a file that is added to a library. Only the declarations that the remaining hooks need are compiled, so an
// error in one of them costs only the hooks that use it.
type source struct {
	path         string
	lines        []string
	imports      []*declaration
	declarations []*declaration
}

// declaration is a range of lines of a source.
type declaration struct {
	in *source
	// names are those whose use needs the declaration. A method of an added type has the name of that type, because an
	// interface may need it.
	names       []string
	first, last int
}

func (d *declaration) hasLine(line int) bool { return d.first <= line && line <= d.last }

func parseSource(name, text string) *source {
	s := &source{path: filepath.ToSlash(name), lines: strings.Split(text, "\n")}
	files := token.NewFileSet()
	// Tests compile the sources, so they have no errors.
	file, _ := parser.ParseFile(files, name, text, parser.SkipObjectResolution)
	describe := func(n ast.Node, names ...string) *declaration {
		return &declaration{s, names, files.Position(n.Pos()).Line, files.Position(n.End()).Line}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ImportSpec:
			importPath, _ := strconv.Unquote(n.Path.Value)
			name := path.Base(importPath)
			if n.Name != nil {
				name = n.Name.Name
			}
			s.imports = append(s.imports, describe(n, name))
		case *ast.TypeSpec:
			s.declarations = append(s.declarations, describe(n, n.Name.Name))
		case *ast.FuncDecl:
			d := describe(n, n.Name.Name)
			if n.Recv != nil {
				d.names = addedName.FindAllString(text[n.Recv.Pos()-file.FileStart:n.Name.End()-file.FileStart], -1)
			}
			s.declarations = append(s.declarations, d)
			return false
		}
		return true
	})
	return s
}

// addedName matches the names that the sources declare.
var addedName = lazy.Compile(`\b[cC]apsize\w+`)

// addNeeded adds the declarations that some code needs, and those that they need in turn.
func addNeeded(needed []*declaration, code string, sources []*source) []*declaration {
	for _, name := range addedName.FindAllString(code, -1) {
		for _, s := range sources {
			for _, d := range s.declarations {
				if slices.Contains(d.names, name) && !slices.Contains(needed, d) {
					needed = addNeeded(append(needed, d), d.code(), sources)
				}
			}
		}
	}
	return needed
}

var lineComment = lazy.Compile(`(?m)(^|\s)//.*$`)

// code returns the text of the declaration without its comments.
func (d *declaration) code() string {
	return lineComment.ReplaceAllString(strings.Join(d.in.lines[d.first-1:d.last], "\n"), "")
}

// text returns the file with only some of its declarations, or "" if it has none of them. Its lines keep their numbers.
func (s *source) text(needed []*declaration) string {
	lines := slices.Clone(s.lines)
	var kept strings.Builder
	for _, d := range s.declarations {
		if slices.Contains(needed, d) {
			kept.WriteString(d.code() + "\n")
		} else {
			clear(lines[d.first-1 : d.last])
		}
	}
	if kept.String() == "" {
		return ""
	}
	for _, d := range s.imports {
		if !qualifies(kept.String(), d.names[0]) {
			clear(lines[d.first-1 : d.last])
		}
	}
	return strings.Join(lines, "\n")
}

var qualifier = lazy.Compile(`(?:^|[^.\w]|\.\.\.)(\w+)\.[A-Z]`)

// qualifies reports whether code uses a package.
func qualifies(code, name string) bool {
	uses := qualifier.FindAllStringSubmatch(code, -1)
	return slices.ContainsFunc(uses, func(use []string) bool { return use[1] == name })
}
