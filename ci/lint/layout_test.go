// Package lint checks the layout of the project: which directory may import which,
// and how long a file and a function may be.
package lint

import (
	"bytes"
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// mayImport is the layout: a directory, and the directories below it that it may import.
// The longest matching prefix counts. A directory may import its own subdirectories. A name that ends with "/." is for
// one package, without its subdirectories.
var mayImport = map[string][]string{
	"mistakes":                      {},
	"cmd/checker":                   {"cli"},
	"capsizetest":                   {"internal/virtual", "harness", "reports", "checkers", "systems"},
	"cmd/raftnode":                  {"programs"},
	"cmd/agent":                     {"programs"},
	"cmd/maelstrom-bridge":          {"programs"},
	"programs":                      {"internal/nemesis/agent", "raftnode", "internal/systems/maelstrom/bridge"},
	"internal/nemesis/scheduler":    {"nemesis/schedule", "histories"},
	"internal/simulation/faults":    {"internal/nemesis/scheduler", "nemesis/builtin", "nemesis/schedule", "clusters", "histories"},
	"cli":                           {"harness", "internal/commands/bisect", "internal/commands/draft", "internal/commands/lab", "internal/deploy", "internal/virtual", "internal/search", "internal/reports/publish", "internal/run", "internal/script", "programs", "mistakes", "reports", "checkers", "workloads", "nemesis", "systems", "clusters", "histories"},
	"internal/lockstep":             {},
	"harness":                       {"internal/lockstep", "internal/commands/bisect", "internal/deploy", "internal/virtual", "internal/simulation/reference", "internal/search", "internal/foreign", "internal/reports/publish", "internal/run", "internal/script", "raftnode/kv", "mistakes", "reports", "programs", "checkers", "workloads", "nemesis", "systems", "clusters", "histories"},
	"internal/deploy":               {"internal/run", "programs", "reports", "checkers", "nemesis", "systems", "clusters", "histories"},
	"internal/commands/bisect":      {"harness", "internal/search", "internal/deploy", "internal/reports/publish", "internal/run", "reports", "internal/systems/command", "internal/clusters/scratch"},
	"internal/commands/lab":         {"internal/deploy/build", "internal/reports/publish", "internal/run/rundir", "internal/script", "internal/search/subtests", "internal/search/tally", "reports", "internal/clusters/scratch"},
	"internal/search/subtests":      {"internal/run/rundir", "internal/script/checklist", "internal/search/tally"},
	"internal/commands/draft":       {"internal/systems/command"},
	"internal/deploy/build":         {"systems", "clusters"},
	"internal/virtual":              {"internal/deploy/build", "internal/adapters", "internal/simulation/faults", "internal/simulation/network", "internal/run", "checkers", "workloads", "internal/nemesis/membership", "nemesis/schedule", "systems", "clusters", "histories"},
	"simulation":                    {"internal/search", "internal/reports/publish", "internal/run", "internal/script", "raftnode", "reports", "checkers", "workloads", "nemesis/builtin", "nemesis/schedule", "systems", "clusters", "histories"},
	"internal/simulation/reference": {"internal/simulation/faults", "internal/run", "internal/script", "internal/adapters", "raftnode", "checkers", "workloads", "nemesis/builtin", "nemesis/schedule", "systems", "clusters", "histories"},
	"internal/search/.":             {"harness", "internal/search", "internal/deploy", "internal/virtual", "internal/reports/publish", "internal/run", "internal/script", "mistakes", "reports", "checkers", "nemesis", "systems", "histories"},
	"internal/search/trial":         {"harness", "internal/search/tally", "internal/reports/publish", "internal/run", "reports", "checkers", "nemesis/schedule", "histories"},
	"internal/commands/repeat":      {"harness", "internal/search/tally", "internal/virtual", "internal/reports/publish", "internal/run", "reports"},
	"internal/search/subject":       {"harness", "internal/search/coverage", "internal/search/explore", "internal/search/trial", "internal/virtual", "internal/run", "internal/script", "reports", "checkers", "nemesis", "histories"},
	"internal/search/sources":       {"harness", "internal/search/explore", "internal/search/nearby", "internal/search/subject", "internal/search/trial", "internal/run", "internal/script", "reports", "nemesis/schedule", "histories"},
	"internal/search":               {"internal/run/aside", "internal/run/evidence", "internal/run/recurrence", "internal/run/rundir", "internal/run/timeline", "reports", "checkers", "nemesis/schedule", "clusters", "histories"},
	"internal/foreign":              {"internal/checks", "internal/run/verdict", "internal/run/rundir", "workloads", "checkers", "nemesis/schedule", "histories"},
	"reports":                       {"internal/script/checklist", "internal/run/causes", "internal/run/evidence", "internal/run/follow", "internal/run/recurrence", "internal/run/rundir", "internal/run/story", "internal/run/timeline", "internal/run/verdict", "checkers", "histories"},
	"internal/run":                  {"internal/script", "internal/checks", "internal/systems/listed", "workloads", "checkers", "nemesis/builtin", "internal/nemesis/maintenance", "internal/nemesis/membership", "nemesis/schedule", "systems", "clusters", "histories"},
	"internal/script":               {"internal/run/clientloop", "internal/run/clock", "internal/run/evidence", "internal/run/follow", "internal/run/marks", "workloads", "checkers", "nemesis/schedule", "histories"},
	"systems":                       {"internal/adapters", "raftnode/kv", "clusters", "mistakes", "histories"},
	"internal/adapters":             {"raftnode/kv", "mistakes", "histories"},
	"internal/systems/listed":       {"clusters"},
	"internal/reports/publish":      {"reports", "internal/run/rundir", "nemesis/schedule"},
	"checkers":                      {"histories"},
	"internal/checks":               {"checkers", "histories"},
	"workloads":                     {"internal/checks", "checkers", "histories"},
	"nemesis":                       {"internal/nemesis/scheduler", "clusters", "mistakes", "histories"},
	"internal/nemesis/network":      {"internal/nemesis/control", "nemesis/schedule", "internal/nemesis/agent", "clusters"},
	"internal/nemesis/membership":   {"internal/nemesis/catalog", "nemesis/schedule", "clusters", "histories"},
	"internal/nemesis/maintenance":  {"nemesis/schedule", "mistakes"},
	"internal/nemesis/processes":    {"internal/nemesis/control", "internal/nemesis/agent", "clusters"},
	"internal/nemesis/control":      {"internal/nemesis/agent", "clusters"},
	"internal/nemesis/catalog":      {"nemesis/schedule", "clusters", "histories"},
	"nemesis/builtin":               {"internal/nemesis/catalog"},
	"nemesis/schedule":              {"mistakes", "histories"},
	"internal/nemesis/agent":        {"internal/lockstep/guest", "clusters"},
	"clusters":                      {},
	"internal/clusters/local":       {"internal/lockstep/guest", "clusters"},
	"histories":                     {"mistakes"},
	"raftnode":                      {},
	"raftnode/raft":                 {},
	"raftnode/wal":                  {"raftnode/files"},
	"raftnode/kv":                   {},
	"raftnode/files":                {},
	"raftnode/snap":                 {"raftnode/files"},
	"raftnode/internal/varint":      {},
	"raftnode/disk":                 {"raftnode/files", "raftnode/internal/varint", "raftnode/raft", "raftnode/snap", "raftnode/wal"},
	"ci":                            {},
	"ci/internal/image":             {"internal/clusters/docker"},
	"ci/soak":                       {"harness", "reports"},
	"ci/habits":                     {"internal/programs/raftnode"},
	"ci/bench/linearizability":      {"ci/bench/internal", "checkers", "histories"},
	"ci/bench/explore":              {"ci/bench/internal", "reports"},
	"ci/bench/planted":              {"ci/bench/internal", "ci/internal/libraryedit", "internal/commands/bisect", "reports"},
	"ci/bench/simulate":             {"harness", "internal/virtual"},
	"ci/bench/report":               {"ci/bench/internal", "internal/base/browser", "histories"},
	"ci/bench/histories":            {"ci/bench/internal", "histories"},
	"ci/bench/internal":             {"histories"},
}

// lowestGroups lie below all other directories, which may therefore import them without an entry in mayImport. Each of
// them may import only those before it.
var lowestGroups = []string{"internal/base", "internal/faults", "internal/nodes", "internal/findings", "internal/instrument"}

const module = "github.com/capsize-raft/capsize/"

func TestImportsGoOnlyDownward(t *testing.T) {
	list := exec.Command("go", "list", "-json=ImportPath,Imports", "./...")
	list.Dir = "../.."
	out, err := list.Output()
	if err != nil {
		t.Fatalf("list packages: %v", err)
	}
	seen := 0 // imports of our own packages
	for decoder := json.NewDecoder(bytes.NewReader(out)); ; {
		var pkg struct {
			ImportPath string
			Imports    []string
		}
		if err := decoder.Decode(&pkg); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		from := strings.TrimPrefix(pkg.ImportPath, module)
		for _, path := range pkg.Imports {
			to, ours := strings.CutPrefix(path, module)
			if !ours {
				continue
			}
			seen++
			if !allowed(from, to) {
				t.Errorf("%s imports %s: the layout does not allow it", from, to)
			}
		}
	}
	if seen < 100 {
		t.Errorf("only %d imports of packages below %s", seen, module)
	}
}

// folderOf returns the top-level folder of a package. Each group in internal counts as a folder of its own.
func folderOf(dir string) string {
	aboveHarness := []string{"internal/commands/bisect", "internal/search/.", "internal/search/trial", "internal/commands/repeat", "internal/search/subject", "internal/search/sources"}
	if slices.Contains(aboveHarness, dir) { // These lie between harness.Run and the public names in internal/commands/hunt.
		return "harness"
	}
	if dir == "internal/nemesis/scheduler" { // it would be in nemesis/internal, if internal/simulation/faults could import it there
		return "nemesis"
	}
	if strings.HasPrefix(dir, "internal/script") { // it lies within a run: below its phases, and above its clock
		return "internal/run"
	}
	parts := strings.Split(dir, "/")
	if parts[0] == "internal" {
		return path.Join(parts[:2]...)
	}
	return parts[0]
}

// folderCycle returns top-level folders that a layout lets import each other, directly or through others.
func folderCycle(layout map[string][]string) []string {
	imports := make(map[string][]string)
	for from, below := range layout {
		for _, to := range below {
			if from, to := folderOf(from), folderOf(to); from != to {
				imports[from] = append(imports[from], to)
			}
		}
	}
	var visit func(trail []string) []string
	visit = func(trail []string) []string {
		for _, next := range imports[trail[len(trail)-1]] {
			if at := slices.Index(trail, next); at >= 0 {
				return append(trail[at:], next)
			}
			if cycle := visit(append(trail, next)); cycle != nil {
				return cycle
			}
		}
		delete(imports, trail[len(trail)-1]) // no cycle can be reached from it
		return nil
	}
	for folder := range imports {
		if cycle := visit([]string{folder}); cycle != nil {
			return cycle
		}
	}
	return nil
}

// TestImportsGoOnlyDownward keeps the code within the layout, so it is enough to check the layout.
func TestNoTopLevelFoldersImportEachOther(t *testing.T) {
	if cycle := folderCycle(mayImport); cycle != nil {
		t.Errorf("the layout allows %s", strings.Join(cycle, " to import "))
	}
	for from, to := range map[string]string{"simulation": "harness", "internal/nemesis/agent": "internal/programs/self", "histories": "internal/run/rundir"} {
		wrong := maps.Clone(mayImport)
		wrong[from] = []string{to}
		if folderCycle(wrong) == nil {
			t.Errorf("no cycle is found if %s imports %s", from, to)
		}
	}
}

func TestTheLayoutNamesDirectoriesThatExist(t *testing.T) {
	for from, below := range mayImport {
		for _, dir := range append(below, from) {
			if info, err := os.Stat(filepath.Join("../..", dir)); err != nil || !info.IsDir() {
				t.Errorf("%s: no directory %s", from, dir)
			}
		}
	}
}

// A comment that silences a linter must name one that ci/test runs, in the form that golangci-lint reads.
func TestNoCommentSilencesALinterThatDoesNotRun(t *testing.T) {
	search := exec.Command("git", "grep", "-nE", "(", "-e", "//no"+"lint", "-e", "//lint"+":ignore", ")",
		"--and", "--not", "-e", "lint:(errcheck|govet|ineffassign|staticcheck|unused) // ", "--", "*.go")
	search.Dir = "../.."
	if out, err := search.Output(); err == nil {
		t.Errorf("%s", out)
	}
}

func TestTheLayoutRefusesUpwardImports(t *testing.T) {
	for _, wrong := range [][2]string{{"checkers", "harness"}, {"internal/search/tally", "harness"}, {"histories", "checkers"}, {"raftnode/raft", "raftnode/wal"}, {"raftnode/server", "histories"}, {"nowhere", "histories"}} {
		if allowed(wrong[0], wrong[1]) {
			t.Errorf("%s may import %s", wrong[0], wrong[1])
		}
	}
}

func allowed(from, to string) bool {
	if at := slices.IndexFunc(lowestGroups, func(group string) bool { return within(to, group) }); at >= 0 {
		return !slices.ContainsFunc(lowestGroups[:at], func(group string) bool { return within(from, group) })
	}
	room := ""
	for candidate := range mayImport {
		if within(from+"/.", candidate) && len(candidate) > len(room) {
			room = candidate
		}
	}
	if room == "" {
		return false
	}
	return within(to, room) || slices.ContainsFunc(mayImport[room], func(below string) bool { return within(to, below) })
}

func within(path, dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") }

const (
	mostFileLines     = 650
	mostFunctionLines = 80
)

func TestFilesAndFunctionsAreShort(t *testing.T) {
	files := token.NewFileSet()
	err := filepath.WalkDir("../..", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && entry.Name() != ".." && strings.HasPrefix(entry.Name(), ".") {
			return fs.SkipDir
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		if lines := files.Position(file.FileEnd).Line; lines > mostFileLines {
			t.Errorf("%s has %d lines: split it by idea", path, lines)
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for _, line := range longLines(files, file, string(text)) {
			t.Errorf("%s:%d has more than %d characters", path, line, longestLine)
		}
		for _, declaration := range file.Decls {
			if function, ok := declaration.(*ast.FuncDecl); ok {
				if lines := files.Position(function.End()).Line - files.Position(function.Pos()).Line + 1; lines > mostFunctionLines {
					t.Errorf("%s: %s has %d lines", path, function.Name.Name, lines)
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// longLines returns the lines that are too long. Raw strings, and the samples in comments, cannot be wrapped.
func longLines(files *token.FileSet, file *ast.File, text string) (long []int) {
	raw := make(map[int]bool)
	ast.Inspect(file, func(node ast.Node) bool {
		if literal, ok := node.(*ast.BasicLit); ok && literal.Value[0] == '`' {
			for line := files.Position(literal.Pos()).Line; line <= files.Position(literal.End()).Line; line++ {
				raw[line] = true
			}
		}
		return true
	})
	for i, line := range strings.Split(text, "\n") {
		if utf8.RuneCountInString(line) > longestLine && !raw[i+1] && !strings.HasPrefix(line, "//\t") {
			long = append(long, i+1)
		}
	}
	return long
}

func TestALongLineIsFound(t *testing.T) {
	long := strings.Repeat("x", longestLine)
	text := "package p\n\n// " + long + "\nvar a = `\n" + long + long + "\n`\nvar b = \"" + long + "\"\n"
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "p.go", text, 0)
	if err != nil {
		t.Fatal(err)
	}
	if lines := longLines(files, file, text); !slices.Equal(lines, []int{3, 7}) {
		t.Errorf("lines %v", lines)
	}
}
