package truth

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

const sourceRoot = "../.."

// wordingFiles match the files that word what a check elsewhere has established.
var wordingFiles = []string{
	"internal/judge/story/*.go", "internal/judge/causes/*.go", "internal/judge/timeline/*.go", "internal/judge/verdict/title.go",
	"internal/judge/verdict/blame.go", "internal/findings/demands/catalog.go", "checkers/violations.go",
	"internal/checkers/service/liveness.go", "reports/illustrate.go", "reports/origin.go", "reports/finding.go",
	"reports/grounds.go",
}

// premise is an entry of premises.yaml.
type premise struct {
	// Check is a directory and the name of a function in it, as in "internal/judge/timeline.IsIsolated".
	Check string
	// Shows says what that function establishes.
	Shows   string
	Phrases []string
}

func TestEachFixedSentenceHasACheckThatEstablishesItsPremise(t *testing.T) {
	var premises []premise
	text, err := os.ReadFile("premises.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(text, &premises); err != nil {
		t.Fatal(err)
	}
	phrases := make(map[string]bool)
	for _, pattern := range wordingFiles {
		for _, file := range parse(t, pattern) {
			collectPhrases(file, phrases)
		}
	}
	unlisted := maps.Clone(phrases)
	for _, p := range premises {
		dir, name, _ := strings.Cut(p.Check, ".")
		files := parse(t, dir+"/*.go")
		if !declares(files, name) || p.Shows == "" {
			t.Errorf("%s does not exist, or its entry does not say what it shows", p.Check)
		}
		own := make(map[string]bool)
		for _, file := range files {
			collectPhrases(file, own)
		}
		for _, phrase := range p.Phrases {
			if !phrases[phrase] && !own[phrase] {
				t.Errorf("no report says %q any more, so remove it from premises.yaml", phrase)
			}
			delete(unlisted, phrase)
		}
	}
	for _, phrase := range slices.Sorted(maps.Keys(unlisted)) {
		t.Errorf("add %q to premises.yaml under the check that establishes it, or say less", phrase)
	}
}

func TestAStatementIsAPhraseButAdviceIsNot(t *testing.T) {
	const source = `package causes
		func f() {
			c.LookAt = "whether it waits"
			c.saying(reported(node+" did not recover"), "n1")
		}`
	file, err := parser.ParseFile(token.NewFileSet(), "", source, 0)
	if err != nil {
		t.Fatal(err)
	}
	phrases := make(map[string]bool)
	collectPhrases(file, phrases)
	if want := map[string]bool{"did not recover": true}; !maps.Equal(phrases, want) {
		t.Errorf("the phrases are %v, want %v", phrases, want)
	}
}

// parse returns the files that match a pattern, without their tests.
func parse(t *testing.T, pattern string) (files []*ast.File) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(sourceRoot, pattern)) // A wrong pattern matches nothing.
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	if len(files) == 0 {
		t.Errorf("no file matches %s", pattern)
	}
	return files
}

func declares(files []*ast.File, function string) bool {
	for _, file := range files {
		for _, declaration := range file.Decls {
			if f, isFunction := declaration.(*ast.FuncDecl); isFunction && f.Name.Name == function {
				return true
			}
		}
	}
	return false
}

var (
	twoWords = regexp.MustCompile(`[a-zA-Z]{2} [a-z]|[a-z] [a-z]{2}|^leaderless$`)
	// noStatement matches the names under which the code has advice, patterns and the sentences of passed checks.
	noStatement = regexp.MustCompile(`^(Compile|[lL]ookAt|stateMachine|Met)$`)
)

// collectPhrases adds the strings of several words in a file, without the spaces and the punctuation around them.
func collectPhrases(file *ast.File, phrases map[string]bool) {
	ast.Inspect(file, func(node ast.Node) bool {
		if literal, isLiteral := node.(*ast.BasicLit); isLiteral && literal.Kind == token.STRING {
			text, _ := strconv.Unquote(literal.Value) // The parser has accepted it.
			if twoWords.MatchString(text) {
				phrases[strings.Trim(text, " ,.:;")] = true
			}
		}
		return !noStatement.MatchString(nameOf(node))
	})
}

// nameOf returns the name of the function that a node calls, or of what it gives a value.
func nameOf(node ast.Node) string {
	switch n := node.(type) {
	case *ast.CallExpr:
		return nameOf(n.Fun)
	case *ast.AssignStmt:
		return nameOf(n.Lhs[0])
	case *ast.ValueSpec:
		return n.Names[0].Name
	case *ast.KeyValueExpr:
		return nameOf(n.Key)
	case *ast.SelectorExpr:
		return n.Sel.Name
	case *ast.Ident:
		return n.Name
	}
	return ""
}
