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
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/internal/base/files"
)

// mayImport is the layout: a directory, and the directories below it that it may import. A folder in internal counts as
// part of the public folder with the same name, so the names here lack that prefix.
//
// The longest matching prefix counts. A directory may import its own subdirectories. A name that ends with "/." is for
// one package, without its subdirectories.
var mayImport = map[string][]string{
	"cmd":         {"programs", "systems/maelstrom/bridge"},
	"cmd/checker": {"cli"},
	"capsizetest": {"plans", "harness", "search", "reports"},
	"cli":         {"plans", "commands", "search", "harness", "virtual", "deploy", "reports", "results", "judge", "run", "script", "record", "programs", "checkers", "workloads", "nemesis", "systems", "clusters", "histories"},
	"commands":    {"plans", "search", "harness", "virtual", "deploy", "reports", "results", "judge", "run", "script", "record", "programs", "checkers", "systems", "clusters", "histories"},

	"commands/conform": {"harness", "deploy", "judge", "run", "script", "workloads", "record", "checkers", "nemesis", "systems", "clusters", "histories"},
	// These decide, so they keep their state in results, and leave its presentation to others.
	"commands/nightly": {"plans", "commands", "search", "harness", "virtual", "reports/publish", "results", "judge", "record", "checkers", "clusters"},
	"commands/bisect":  {"plans", "search", "harness", "deploy", "reports/publish", "results", "judge", "run/clock", "record", "systems", "clusters"},
	"commands/suite":   {"harness", "results", "clusters/scratch"},
	"commands/regress": {"commands/suite", "plans", "search", "harness", "reports/publish", "results", "judge", "record", "systems"},
	"search/tally":     {"results", "judge/recurrence", "record", "checkers"},

	"harness": {"lockstep", "deploy", "virtual", "search/explore", "search/trial", "foreign", "reports", "results", "judge", "run", "script", "workloads", "record", "plans", "raftnode/kv", "programs", "checkers", "nemesis", "systems", "clusters", "histories"},
	// A search runs its tests only through a trial.Runner.
	"search":         {"reports", "results", "judge", "run", "script", "workloads", "record", "plans", "checkers", "nemesis/schedule", "systems", "clusters", "histories"},
	"search/trial":   {"search/explore", "search/tally", "reports/publish", "results", "judge", "record", "plans", "checkers", "nemesis/schedule", "histories"},
	"search/sources": {"search/explore", "search/subject", "search/trial", "results", "judge", "run", "script", "workloads", "record", "plans", "nemesis/schedule", "histories"},

	"deploy":            {"lockstep/guest", "judge/verdict", "run", "workloads", "record", "plans", "programs", "checkers", "nemesis", "systems", "clusters", "histories"},
	"deploy/build":      {"systems", "clusters"},
	"virtual":           {"deploy/build", "simulation/faults", "simulation/network", "judge/timeline", "run", "workloads", "record", "plans", "checkers", "nemesis/membership", "nemesis/schedule", "systems", "clusters", "histories"},
	"simulation":        {"search", "reports", "results", "judge", "run", "script", "workloads", "record", "plans", "raftnode", "checkers", "nemesis/catalog", "nemesis/schedule", "systems", "clusters", "histories"},
	"simulation/faults": {"nemesis/scheduler", "nemesis/catalog", "nemesis/schedule", "clusters", "histories"},
	"lockstep":          {},
	"programs":          {"nemesis/agent", "raftnode", "systems/maelstrom/bridge"},

	"foreign":         {"judge/verdict", "workloads", "record/rundir", "checkers", "nemesis/schedule", "histories"},
	"reports":         {"results", "judge", "record", "checkers", "histories"},
	"reports/publish": {"reports", "results", "record/rundir", "plans", "nemesis/schedule"},
	"results":         {"judge/recurrence", "script/rules", "record", "checkers", "histories"},

	// The judge reads what a run has recorded. Of the run itself it knows only the checks whose events it judges.
	"judge":  {"run/checks/machines", "run/checks/statuses", "script/rules", "workloads", "record", "checkers", "nemesis/catalog", "nemesis/schedule", "systems/command", "histories"},
	"run":    {"lockstep/guest", "script", "workloads", "record", "plans", "checkers", "nemesis/catalog", "nemesis/maintenance", "nemesis/membership", "nemesis/schedule", "systems", "clusters", "histories"},
	"script": {"run/clientloop", "run/clock", "run/marks", "workloads", "record", "checkers", "nemesis/schedule", "histories"},

	"workloads":      {"record/aside", "record/evidence", "checkers", "histories"},
	"workloads/load": {"workloads", "plans", "systems/.", "histories"},
	"record":         {"plans", "checkers", "nemesis/schedule", "systems/.", "histories"},
	"plans":          {"nemesis/schedule"},

	"systems":   {"lockstep/guest", "raftnode/kv", "clusters", "histories"},
	"checkers":  {"histories"},
	"histories": {},

	"nemesis":             {"lockstep/guest", "clusters", "histories"},
	"nemesis/scheduler":   {"nemesis/schedule", "histories"},
	"nemesis/network":     {"nemesis/control", "nemesis/schedule", "nemesis/agent", "clusters"},
	"nemesis/membership":  {"nemesis/catalog", "nemesis/schedule", "clusters", "histories"},
	"nemesis/maintenance": {"nemesis/schedule"},
	"nemesis/processes":   {"nemesis/control", "nemesis/agent", "clusters"},
	"nemesis/control":     {"nemesis/agent", "clusters"},
	"nemesis/catalog":     {"nemesis/schedule", "clusters", "histories"},
	"nemesis/schedule":    {"histories"},
	"nemesis/agent":       {"lockstep/guest", "clusters"},
	"clusters":            {},
	"clusters/local":      {"lockstep/guest", "clusters"},

	"raftnode":                 {},
	"raftnode/raft":            {},
	"raftnode/wal":             {"raftnode/files"},
	"raftnode/kv":              {},
	"raftnode/files":           {},
	"raftnode/snap":            {"raftnode/files"},
	"raftnode/internal/varint": {},
	"raftnode/disk":            {"raftnode/files", "raftnode/internal/varint", "raftnode/raft", "raftnode/snap", "raftnode/wal"},

	"ci":                       {},
	"ci/internal/image":        {"clusters/docker"},
	"ci/internal/mutants":      {"plans", "harness", "search", "virtual", "commands/regress", "deploy/build", "clusters/scratch"},
	"ci/internal/measure":      {"commands/suite", "harness", "reports", "results"},
	"ci/power":                 {"ci/internal/measure", "plans", "ci/internal/mutants", "harness", "search", "virtual", "deploy/build", "results"},
	"ci/soak":                  {"plans", "harness", "commands/nightly", "deploy/build", "results", "record/rundir"},
	"ci/suites":                {"lockstep"},
	"ci/pairs":                 {"programs/raftnode"},
	"ci/bench/linearizability": {"ci/bench/internal", "checkers", "histories"},
	"ci/bench/planted":         {"ci/bench/internal", "ci/internal/libraryedit", "ci/internal/measure", "commands/bisect", "commands/suite", "harness", "record/rundir", "reports", "results"},
	"ci/bench/realbugs":        {"ci/bench/internal", "ci/internal/measure", "results", "plans", "commands/regress", "harness", "search", "virtual"},
	"ci/bench/speed":           {"ci/bench/internal", "commands/suite", "results"},
	"ci/bench/report":          {"ci/bench/internal", "histories"},
	"ci/bench/histories":       {"ci/bench/internal", "histories"},
	"ci/bench/internal":        {"histories"},
}

// lowestGroups lie below all other directories, which may therefore import them without an entry in mayImport. Each of
// them may import only those before it.
var lowestGroups = []string{"base", "faults", "nodes", "findings", "instrument"}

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

// folderOf returns the top-level folder of a directory in mayImport.
func folderOf(dir string) string {
	folder, _, _ := strings.Cut(dir, "/")
	if folder == "script" { // It lies within a run: below its phases, and above its clock.
		return "run"
	}
	return folder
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
	for from, to := range map[string]string{"simulation": "harness", "nemesis/agent": "programs/agent", "histories": "record/rundir"} {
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
			if !files.Exists(filepath.Join("../..", dir)) && !files.Exists(filepath.Join("../../internal", dir)) {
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

func TestEachJobOfARunIsALayerOfItsOwn(t *testing.T) {
	fromTheTop := []string{"commands/conform", "judge/verdict", "run/phases", "workloads/load", "record/rundir", "plans"}
	for i, upper := range fromTheTop {
		for _, lower := range fromTheTop[i+1:] {
			if allowed("internal/"+lower, "internal/"+upper) {
				t.Errorf("%s may import %s", lower, upper)
			}
		}
	}
}

func TestWhatDecidesCannotImportReports(t *testing.T) {
	for _, dir := range []string{"results", "search/tally", "search/trial", "search/sources/cells", "commands/nightly", "commands/bisect", "commands/regress"} {
		if allowed("internal/"+dir, "reports") || !allowed("internal/"+dir, "internal/results") {
			t.Errorf("%s must be allowed to import results, and not reports", dir)
		}
	}
}

func allowed(from, to string) bool {
	from = strings.TrimPrefix(from, "internal/")
	to = strings.TrimPrefix(to, "internal/")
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
	return within(to, room) || slices.ContainsFunc(mayImport[room], func(below string) bool { return within(to+"/.", below) })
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
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution|parser.ParseComments)
		if err != nil || ast.IsGenerated(file) {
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
