package lab

import (
	"bytes"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/modfile"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/usertext"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
)

// places are where the package of the Raft may be, from the directory that the user names. It is raft1 since 2025.
var places = []string{".", "raft1", "raft", "src/raft1", "src/raft"}

var makeFunction = lazy.Compile(`(?m)^func Make\(`)

// Find returns the directory of the package with the Raft of a course, or "" if dir has none. dir may be that package,
// the course's tree, or a directory that has one such tree.
func Find(dir string) string {
	dir = workcopy.Locate("", dir)
	if found := findIn(dir); found != "" {
		return found
	}
	entries, _ := os.ReadDir(dir) // A directory that cannot be read has no lab.
	var below []string
	for _, entry := range entries {
		if found := findIn(filepath.Join(dir, entry.Name())); IsInCourse(found) {
			below = append(below, found)
		}
	}
	if len(below) != 1 {
		return ""
	}
	return below[0]
}

func findIn(dir string) string {
	declaresMake := func(file string) bool {
		text, _ := os.ReadFile(file) // The build reports a file that it cannot read.
		return makeFunction.MatchString(string(text))
	}
	for _, place := range places {
		if path := filepath.Join(dir, place); slices.ContainsFunc(goFiles(path), declaresMake) {
			return path
		}
	}
	return ""
}

// IsInCourse reports whether the course's package labrpc lies beside a package that [Find] has returned.
func IsInCourse(dir string) bool {
	return dir != "" && files.Exists(filepath.Join(dir, "..", "labrpc"))
}

func goFiles(dir string) (paths []string) {
	entries, _ := os.ReadDir(dir) // A missing directory has no files.
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) == ".go" && !entry.IsDir() {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	return paths
}

// tree is the source of a lab.
type tree struct {
	// root is the directory of go.mod. Without that file, it is the directory that has the packages.
	root  string
	goMod []byte
	// goRoot is Go's installation, whose packages take precedence over those of the tree.
	goRoot string
}

// missingGoMod stands in for the go.mod that the course has had only since 2021. Go gives the same version of the
// language to any code outside of a module.
const missingGoMod = "module course\n\ngo 1.21\n"

// treeOf returns the tree of a package. goMod is the path of its go.mod, and need not exist.
func treeOf(dir, goMod, goRoot string) tree {
	text, _ := os.ReadFile(goMod) // Without a module, the go command names the null device or nothing.
	if len(text) == 0 {
		return tree{root: filepath.Dir(dir), goMod: []byte(missingGoMod), goRoot: goRoot}
	}
	return tree{root: filepath.Dir(goMod), goMod: text, goRoot: goRoot}
}

// importPath returns the import path of a directory in the tree.
func (t tree) importPath(dir string) string {
	rest, _ := files.RestBelow(dir, t.root)
	return path.Join(modfile.ModulePath(t.goMod), filepath.ToSlash(rest))
}

// courseModule matches the beginning of the import paths in the trees since 2021.
var courseModule = lazy.Compile(`^6\.\d+/`)

// resolve returns the directory that a file in dir means by an import, or "" if that is not in the tree. The course
// has written "labrpc" until 2018, "../labrpc" in 2020, and the name of its module since then.
func (t tree) resolve(dir, imported string) string {
	var found string
	switch rest, isOwn := strings.CutPrefix(imported, modfile.ModulePath(t.goMod)+"/"); {
	case strings.HasPrefix(imported, "."):
		found = filepath.Join(dir, imported)
	case isOwn:
		found = filepath.Join(t.root, rest)
	case !files.Exists(filepath.Join(t.goRoot, "src", imported)):
		found = filepath.Join(t.root, courseModule.ReplaceAllString(imported, ""))
	}
	if found == "" || !files.IsBelow(found, t.root) || len(goFiles(found)) == 0 {
		return ""
	}
	return found
}

// asModule returns a package, its tests and the packages of the tree that they import, as the files of a module by
// their relative paths. isChanged is false if the tree already is such a module.
func (t tree) asModule(dir string) (texts map[string][]byte, isChanged bool, err error) {
	texts = map[string][]byte{"go.mod": t.goMod}
	if sums, err := os.ReadFile(filepath.Join(t.root, "go.sum")); err == nil {
		texts["go.sum"] = sums
	}
	isChanged = !files.Exists(filepath.Join(t.root, "go.mod"))
	needed := []string{dir}
	for i := 0; i < len(needed); i++ {
		for _, file := range goFiles(needed[i]) {
			if i > 0 && strings.HasSuffix(file, "_test.go") {
				continue
			}
			text, err := usertext.ReadFile(file)
			if err != nil {
				return nil, false, err
			}
			rewritten, imported := t.rewriteImports(file, string(text))
			for _, other := range imported {
				needed = lists.AppendNew(needed, other)
			}
			isChanged = isChanged || rewritten != string(text)
			name, _ := files.RestBelow(file, t.root)
			// With this comment, the messages of the compiler and the stacks name the student's own file.
			texts[name] = fmt.Appendf(nil, "//line %s:1:1\n%s", file, rewritten)
		}
	}
	return texts, isChanged, nil
}

// rewriteImports returns the text of a file with the import paths of a module, and the directories that it imports.
func (t tree) rewriteImports(file, text string) (rewritten string, dirs []string) {
	positions := token.NewFileSet()
	parsed, _ := parser.ParseFile(positions, file, text, parser.ImportsOnly) // The build reports an error.
	for _, spec := range slices.Backward(parsed.Imports) {
		imported, _ := strconv.Unquote(spec.Path.Value) // A malformed path is in no tree.
		dir := t.resolve(filepath.Dir(file), imported)
		if dir == "" {
			continue
		}
		dirs = append(dirs, dir)
		if imported != t.importPath(dir) {
			at := positions.Position(spec.Path.Pos()).Offset
			text = text[:at] + strconv.Quote(t.importPath(dir)) + text[at+len(spec.Path.Value):]
		}
	}
	return text, dirs
}

// writeModule replaces a directory with some files.
func writeModule(dir string, texts map[string][]byte) error {
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	for name, text := range texts {
		if err := files.Create(filepath.Join(dir, name), 0o644, bytes.NewReader(text)); err != nil {
			return err
		}
	}
	return nil
}

// packageName returns the name of the package in a directory.
func packageName(dir string) string {
	for _, file := range goFiles(dir) {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.PackageClauseOnly)
		if err == nil && parsed.Name.Name != "main" {
			return strings.TrimSuffix(parsed.Name.Name, "_test")
		}
	}
	return "raft" // The build reports what is wrong with the files.
}
