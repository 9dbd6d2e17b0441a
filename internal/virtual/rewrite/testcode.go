package rewrite

import (
	"go/ast"
	"go/types"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Libraries have mocks and helpers outside of their test files, so that the tests of their users can import them.
var (
	testPackage = lazy.Compile(`^(test(s|ing|utils?|helpers?)?|mocks?|fakes?)$|(raft|store|http|net|fs)test$|mocks?$`)
	testFile    = lazy.Compile(`(^|_)(test(ing|utils?|helpers?)?|mocks?|fakes?|inmem)[_.]`)
	testName    = lazy.Compile(`^([nN]ew)?([mM]ock|[fF]ake)([A-Z]|$)|ForTest(s|ing)?$`)
	testComment = lazy.Compile(`(?i)\b(only (used |suitable )?(for|in|by) (unit )?test(s|ing)|` +
		`(for|in) (unit )?test(s|ing) (only|purposes?)|used (for|in) (unit )?test(s|ing))\b`)
)

// testCode tells which functions of a file seem to exist only for tests.
type testCode struct {
	isAll bool
	types []string // whose methods do
}

func testCodeOf(path string, file *ast.File) testCode {
	code := testCode{isAll: testPackage.MatchString(file.Name.Name) || testFile.MatchString(filepath.Base(path))}
	for _, declaration := range file.Decls {
		group, isGroup := declaration.(*ast.GenDecl)
		if !isGroup {
			continue
		}
		for _, spec := range group.Specs {
			declared, isType := spec.(*ast.TypeSpec)
			if isType && (isForTests(declared.Name, declared.Doc) || isForTests(declared.Name, group.Doc)) {
				code.types = append(code.types, declared.Name.Name)
			}
		}
	}
	return code
}

// has reports whether a function is a method or the constructor of a type for tests, or is for tests itself.
func (c testCode) has(f *ast.FuncDecl) bool {
	owner, _, _ := strings.Cut(functionName(f), ".")
	isOfTesting := func(parameter *ast.Field) bool {
		return strings.HasPrefix(strings.TrimPrefix(types.ExprString(parameter.Type), "*"), "testing.")
	}
	return c.isAll || slices.Contains(c.types, strings.TrimPrefix(owner, "New")) || isForTests(f.Name, f.Doc) ||
		slices.ContainsFunc(f.Type.Params.List, isOfTesting)
}

func isForTests(name *ast.Ident, doc *ast.CommentGroup) bool {
	return testName.MatchString(name.Name) || testComment.MatchString(strings.Join(strings.Fields(doc.Text()), " "))
}
