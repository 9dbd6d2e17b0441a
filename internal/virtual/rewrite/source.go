package rewrite

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"go/version"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/usertext"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
)

// source is a file that is being rewritten. Edits replace bytes within a line, so that lines keep their numbers.
type source struct {
	*copier
	info *types.Info
	path string
	text []byte
	file *ast.File

	edits []edit
	added bytes.Buffer // functions after the end of the file
	// needsRuntime is true once the file has a call of runtime.CapsizeVar.
	needsRuntime bool
}

type edit struct {
	from, to token.Pos
	text     string
}

func (s *source) contains(n ast.Node) bool {
	return s.file.FileStart <= n.Pos() && n.Pos() < s.file.FileEnd
}

// variables returns the declarations of the file's package variables, each with the comments that belong to it.
func (s *source) variables(yield func(*ast.ValueSpec, *ast.CommentGroup) bool) {
	after := s.file.Name.End()
	for _, declaration := range s.file.Decls {
		if group, ok := declaration.(*ast.GenDecl); ok && group.Tok == token.VAR {
			for _, spec := range group.Specs {
				before := new(ast.CommentGroup) // a directive may be followed by empty lines
				for _, comments := range s.file.Comments {
					if after <= comments.Pos() && comments.End() <= spec.Pos() {
						before.List = append(before.List, comments.List...)
					}
				}
				after = spec.End()
				if !yield(spec.(*ast.ValueSpec), before) {
					return
				}
			}
		}
		after = declaration.End()
	}
}

// embedded returns the variables with a go:embed directive.
func (s *source) embedded() (names []string) {
	for spec, comments := range s.variables {
		if slices.ContainsFunc(comments.List, func(c *ast.Comment) bool { return strings.HasPrefix(c.Text, "//go:embed") }) {
			names = append(names, spec.Names[0].Name)
		}
	}
	return names
}

// own returns the expression for the process's own variable, given an expression that names it; "" if all processes
// have the same.
func (s *source) own(v types.Object, name string) string {
	if number, separate := s.numbers[v]; separate {
		s.needsRuntime = true
		return fmt.Sprintf("(*_capsize.CapsizeVar(&%s, %d))", name, number)
	}
	if v != nil && v.Pkg() != nil && v.Parent() == v.Pkg().Scope() &&
		slices.Contains(s.Standard, v.Pkg().Path()+"."+v.Name()) {
		return fmt.Sprintf("(*%sCapsize%s())", strings.TrimSuffix(name, v.Name()), v.Name())
	}
	return ""
}

// uses returns the edits for the uses of package variables below a node.
func (s *source) uses(root ast.Node) (edits []edit) {
	ast.Inspect(root, func(n ast.Node) bool {
		if e, ok := n.(ast.Expr); ok && s.info.Types[e].Value != nil {
			return false // such as the length of an array, which must stay a constant
		}
		var own string
		switch n := n.(type) {
		case *ast.Ident:
			own = cmp.Or(s.own(s.info.Uses[n], n.Name), simulatedCall(s.info.Uses[n]))
		case *ast.SelectorExpr:
			if pkg, ok := n.X.(*ast.Ident); ok {
				own = s.own(s.info.Uses[n.Sel], pkg.Name+"."+n.Sel.Name)
			}
		}
		if own != "" {
			edits = append(edits, edit{n.Pos(), n.End(), own})
		}
		return own == ""
	})
	return edits
}

// edited returns a part of the file with edits that lie within it.
func (s *source) edited(from, to token.Pos, edits []edit) []byte {
	slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Compare(a.from, b.from) })
	var out []byte
	for _, e := range edits {
		out = append(append(out, s.text[from-s.file.FileStart:e.from-s.file.FileStart]...), e.text...)
		from = e.to
	}
	return append(out, s.text[from-s.file.FileStart:to-s.file.FileStart]...)
}

// addInitializer adds a function that assigns the initial values to the process's own variables.
func (s *source) addInitializer(name string, initializer *types.Initializer) {
	targets := lists.Map(initializer.Lhs, func(v *types.Var) string { return cmp.Or(s.own(v, v.Name()), v.Name()) })
	left := strings.Join(targets, ", ")
	value := initializer.Rhs
	if left == "_" { // the value may need the declared type, as nil does
		for spec := range s.variables {
			if spec.Type != nil && slices.Contains(spec.Values, value) {
				left = "var _ " + string(s.edited(spec.Type.Pos(), spec.Type.End(), nil))
			}
		}
	}
	fmt.Fprintf(&s.added, "\n//line %s:%d\nfunc %s() { %s = %s }\n", s.path, s.files.PositionFor(value.Pos(), false).Line,
		name, left, s.edited(value.Pos(), value.End(), append(s.marksIn(value), s.uses(value)...)))
}

// renameInits turns the init functions of the package's file with that number into ordinary ones, and returns them.
func (s *source) renameInits(number int) (names []string) {
	for _, declaration := range s.file.Decls {
		if f, ok := declaration.(*ast.FuncDecl); ok && f.Recv == nil && f.Name.Name == "init" {
			names = append(names, fmt.Sprintf("_capsizeInit%d_%d", number, len(names)))
			s.edits = append(s.edits, edit{f.Name.Pos(), f.Name.End(), names[len(names)-1]})
		}
	}
	return names
}

// write writes the copy of the file.
func (s *source) write(path string, pkg *listed) error {
	for _, declaration := range s.file.Decls {
		if f, ok := declaration.(*ast.FuncDecl); ok && f.Body != nil {
			s.edits = append(s.edits, s.uses(f.Body)...)
			if pkg.Name == "main" && f.Recv == nil && f.Name.Name == "main" {
				s.edits = append(s.edits, edit{f.Name.Pos(), f.Name.End(), protocol.RenamedMain})
			}
		}
	}
	for _, spec := range s.file.Imports {
		path, _ := strconv.Unquote(spec.Path.Value) // it was parsed
		if _, copied := s.inits[path]; copied {
			s.edits = append(s.edits, edit{spec.Path.Pos(), spec.Path.End(), strconv.Quote(s.prefix() + path)})
		}
	}
	for _, comments := range s.file.Comments {
		for _, c := range comments.List {
			// go list has chosen the files and read the settings.
			if c.End() < s.file.Package && slices.ContainsFunc([]string{"//go:build", "// +build", "//go:debug"},
				func(directive string) bool { return strings.HasPrefix(c.Text, directive) }) {
				s.edits = append(s.edits, edit{c.Pos(), c.End(), "//"})
			}
			if link := simulatedLink(c.Text); link != "" {
				s.edits = append(s.edits, edit{c.Pos(), c.End(), link})
			}
		}
	}
	if name := s.nameOf(pkg); name != pkg.Name {
		s.edits = append(s.edits, edit{s.file.Name.Pos(), s.file.Name.End(), name})
	}
	if s.needsRuntime {
		s.edits = append(s.edits, edit{s.file.Name.End(), s.file.Name.End(), `; import _capsize "runtime"`})
	}
	// The version of the language decides whether the iterations of a loop share a variable. No file can have one before
	// Go 1.21.
	language := s.file.GoVersion
	if language == "" && pkg.Module != nil {
		language = version.Lang("go" + pkg.Module.GoVersion)
	}
	if version.Compare(language, "go1.21") < 0 {
		language = "go1.21"
	}
	edited := s.edited(s.file.FileStart, s.file.FileEnd, s.edits)
	body, err := usertext.Decode(edited)
	if err != nil {
		return err
	}
	head := fmt.Sprintf("//go:build %s\n\n//line %s:1\n", language, s.path)
	s.copies[s.path] = s.copyAt(path, len(head)+len(body)-len(edited))
	return writeFile(path, fmt.Appendf(nil, "%s%s\n%s", head, body, &s.added))
}
