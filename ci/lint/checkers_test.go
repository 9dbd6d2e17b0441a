package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/judge/verdict"
)

func TestEveryCheckerHasADescription(t *testing.T) {
	isDescribed := make(map[string]bool)
	for _, topic := range verdict.CheckerTopics {
		for _, checker := range topic.Items {
			isDescribed[checker.Name] = true
		}
	}
	for _, name := range slices.Concat(checkerNames(t), verdict.CheckerKinds()) {
		if !isDescribed[name] {
			t.Errorf("verdict.CheckerTopics does not describe the checker %s", name)
		}
	}
}

// checkerNames returns the names that results in a verdict can have: what the method Name of each type returns that
// also has a method Check.
func checkerNames(t *testing.T) []string {
	t.Helper()
	checks, named := make(map[string]bool), make(map[string]string) // by directory and type
	for _, dir := range []string{
		"checkers", "internal/checkers", "workloads", "harness", "internal/run", "internal/judge", "internal/workloads",
		"internal/foreign", "internal/script",
	} {
		err := filepath.WalkDir(filepath.Join("../..", dir), func(path string, entry fs.DirEntry, err error) error {
			isForTests := strings.HasSuffix(path, "_test.go") || filepath.Base(filepath.Dir(path)) == "checktest"
			if err != nil || !strings.HasSuffix(path, ".go") || isForTests {
				return err
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			for _, declaration := range file.Decls {
				method, ok := declaration.(*ast.FuncDecl)
				if !ok || method.Recv == nil {
					continue
				}
				key := filepath.Dir(path) + "." + receiver(method)
				switch method.Name.Name {
				case "Check":
					checks[key] = true
				case "Name":
					named[key] = literal(method.Body)
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	var names []string
	for key := range checks {
		if name := named[key]; name != "" {
			names = append(names, name)
		}
	}
	if len(names) < 15 {
		t.Errorf("only %d checkers found: %v", len(names), names)
	}
	slices.Sort(names)
	return names
}

// literal returns the string that a function of one line returns.
func literal(body *ast.BlockStmt) string {
	if len(body.List) != 1 {
		return ""
	}
	if result, ok := body.List[0].(*ast.ReturnStmt); ok && len(result.Results) == 1 {
		if text, ok := result.Results[0].(*ast.BasicLit); ok {
			value, _ := strconv.Unquote(text.Value)
			return value
		}
	}
	return ""
}
