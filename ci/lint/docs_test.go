package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

// docTexts returns the text of each page for people, by its path in the repository.
func docTexts(t *testing.T) map[string]string {
	t.Helper()
	texts := make(map[string]string)
	for _, pattern := range []string{"*.md", "docs/*.md", "raftnode/README.md", "ci/*/README.md"} {
		paths, err := filepath.Glob(filepath.Join("../..", pattern))
		if err != nil || len(paths) == 0 {
			t.Fatalf("no pages %s: %v", pattern, err)
		}
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			texts[strings.TrimPrefix(filepath.ToSlash(path), "../../")] = string(text)
		}
	}
	return texts
}

func TestTheDocsListEverySystemWorkloadAndChecker(t *testing.T) {
	texts := docTexts(t)
	for page, names := range map[string][]string{
		"docs/systems.md":   harness.Systems(),
		"docs/workloads.md": harness.Workloads(),
		"docs/checkers.md":  checkerNames(t),
	} {
		for _, name := range names {
			if !regexp.MustCompile("(?m)^\\|[^|]*`" + regexp.QuoteMeta(name) + "`[^|]*\\|").MatchString(texts[page]) {
				t.Errorf("no table of %s has a row for %s", page, name)
			}
		}
	}
}

func TestTheDocsExplainEveryKeyOfAFile(t *testing.T) {
	texts := docTexts(t)
	for _, linked := range []string{"administration", "application", "client-programs", "groups", "workloads"} { // inner keys
		texts["docs/system-file.md"] += texts["docs/"+linked+".md"]
	}
	for page, file := range map[string]reflect.Type{
		"docs/system-file.md": reflect.TypeFor[command.Spec](),
		"docs/nightly.md":     reflect.TypeFor[nightly.Matrix](),
	} {
		for _, key := range yamlKeys(file) {
			if !regexp.MustCompile("[`.]" + key + "`|\\b" + key + ":").MatchString(texts[page]) {
				t.Errorf("%s does not mention the key %s", page, key)
			}
		}
	}
}

// yamlKeys returns the keys of a struct and of those in it. outer are the structs around it, which it may contain again.
func yamlKeys(of reflect.Type, outer ...reflect.Type) []string {
	if slices.Contains(outer, of) {
		return nil
	}
	switch of.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		return yamlKeys(of.Elem(), outer...)
	case reflect.Struct:
		var keys []string
		for field := range of.Fields() {
			key, inline, tagged := strings.Cut(field.Tag.Get("yaml"), ",")
			if key != "" && key != "-" {
				keys = append(keys, key)
			}
			if key != "" || tagged && inline == "inline" {
				keys = append(keys, yamlKeys(field.Type, append(outer, of)...)...)
			}
		}
		return keys
	}
	return nil
}

func TestTheArchitecturePageDescribesEveryFolder(t *testing.T) {
	page, err := os.ReadFile("../../ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	public, internal, _ := strings.Cut(string(page), "\ninternal/\n")
	for _, level := range []struct{ dir, tree, indent string }{{"../..", public, ""}, {"../../internal", internal, "  "}} {
		list := exec.Command("git", "ls-tree", "-d", "--name-only", "HEAD")
		list.Dir = level.dir
		folders, err := list.Output()
		if err != nil || len(folders) == 0 {
			t.Fatalf("list the folders of %s: %v", level.dir, err)
		}
		for folder := range strings.FieldsSeq(string(folders)) {
			if folder[0] != '.' && folder != "internal" && !strings.Contains("\n"+level.tree, "\n"+level.indent+folder+"/ ") {
				t.Errorf("the tree in ARCHITECTURE.md has no line for %s", folder)
			}
		}
	}
}

// checkerNames returns the names that results in a verdict can have: what the method Name of each type returns that
// also has a method Check.
func checkerNames(t *testing.T) []string {
	t.Helper()
	checks, named := make(map[string]bool), make(map[string]string) // by directory and type
	for _, dir := range []string{"checkers", "internal/checkers", "workloads", "harness"} {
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

var (
	docBlock   = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	docLink    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	docHeading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	noWord     = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

func TestLinksBetweenPagesLeadSomewhere(t *testing.T) {
	texts := docTexts(t)
	seen := 0
	for page, text := range texts {
		for _, found := range docLink.FindAllStringSubmatch(docBlock.ReplaceAllString(text, ""), -1) {
			path, anchor, _ := strings.Cut(found[1], "#")
			if strings.Contains(path, "://") {
				continue
			}
			seen++
			target := page
			if path != "" {
				target = filepath.ToSlash(filepath.Join(filepath.Dir(page), path))
			}
			if _, err := os.Stat(filepath.Join("../..", target)); err != nil {
				t.Errorf("%s: %s is not there", page, found[1])
			} else if anchor != "" && !slices.Contains(anchors(texts[target]), anchor) {
				t.Errorf("%s: %s has no heading #%s", page, target, anchor)
			}
		}
	}
	if seen < 50 {
		t.Errorf("only %d links found", seen)
	}
}

// TestPagesThatTheProjectNamesExist looks for docs/….md in messages, comments and scripts.
func TestPagesThatTheProjectNamesExist(t *testing.T) {
	list := exec.Command("git", "grep", "-hoE", `docs/[a-z-]+\.md`, "--", "*.go", "*.yaml", "*.yml", "*.tmpl", "ci")
	list.Dir = "../.."
	out, err := list.Output()
	if err != nil {
		t.Fatalf("list the pages: %v", err)
	}
	texts := docTexts(t)
	for _, page := range slices.Compact(slices.Sorted(strings.SplitSeq(strings.TrimSpace(string(out)), "\n"))) {
		if texts[page] == "" {
			t.Errorf("%s is named, and is not there", page)
		}
	}
}

// anchors are the names that GitHub gives the headings of a page.
func anchors(text string) []string {
	var names []string
	for _, found := range docHeading.FindAllStringSubmatch(docBlock.ReplaceAllString(text, ""), -1) {
		names = append(names, strings.ReplaceAll(noWord.ReplaceAllString(strings.ToLower(found[1]), ""), " ", "-"))
	}
	return names
}

// longestLine is that of prose and of code. It does not bind tables, links and blocks, which cannot be wrapped.
const longestLine = 120

func TestPagesHaveShortLinesAndFencedBlocks(t *testing.T) {
	for page, text := range docTexts(t) {
		if page == "docs/faults.md" {
			continue // generated, a line a paragraph
		}
		for line := range strings.Lines(docBlock.ReplaceAllString(text, "")) {
			line = strings.TrimSuffix(line, "\n")
			if utf8.RuneCountInString(line) > longestLine && !strings.HasPrefix(line, "|") && strings.Contains(line[:longestLine], " ") {
				t.Errorf("%s: more than %d characters: %s", page, longestLine, line)
			}
			if regexp.MustCompile(`^    +(\./)?(checker|go|ci/|git|docker)\b`).MatchString(line) {
				t.Errorf("%s: a command outside a fenced sh block, which CI does not run: %s", page, line)
			}
		}
	}
}
