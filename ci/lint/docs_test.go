package lint

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/harness"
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

func TestTheDocsListEverySystem(t *testing.T) {
	page := docTexts(t)["docs/systems.md"]
	for _, name := range harness.Systems() {
		if !regexp.MustCompile("(?m)^\\|[^|]*`" + regexp.QuoteMeta(name) + "`[^|]*\\|").MatchString(page) {
			t.Errorf("no table of docs/systems.md has a row for %s", name)
		}
	}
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
		if strings.Contains(text, "\n<!-- generated: go test ./cli -run Reference -update -->\n") {
			continue // Each description has one line.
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
