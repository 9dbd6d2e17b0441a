//go:build linux

package changes

import (
	"bytes"
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/results"
)

// original is the text of a.go before a script changes it. The tests refer to its lines by number: the constant is in
// line 3, and the calls are in lines 6 to 8.
const original = `package main

const limit = 1

func main() {
	first()
	second()
	third("a b")
}
`

// setupScript makes a repository whose module is in the directory m, and whose branch "work" is checked out. Its
// argument is the text of a.go. It also defines the commands that the scripts of the tests use.
const setupScript = `
# commit commits everything.
commit() {
	git add -A
	git -c user.name=a -c user.email=a@b commit -m a
}

# edit replaces a word by "other".
edit() {
	sed -i "s/$1/other/" *.go
}

# clone replaces the repository by a clone of itself. Its arguments are options of git clone.
clone() {
	cd ../..
	mv repo origin
	git clone "$@" "file://$PWD/origin" repo
	cd repo/m
}

mkdir -p repo/m
cd repo/m
git init -b main ..
echo module m > go.mod
printf %s "$1" > a.go
commit
git checkout -b work
`

// editInSubmodule makes the module a repository of its own inside another one, and changes a line in it.
const editInSubmodule = `
# The history moves into the module.
mv ../.git .
commit

# A new outer repository records the module as a submodule.
cd ..
git init -b main
commit

cd m
git checkout -B main
edit second
commit
`

// joinTwoLines divides a call into two lines on the main branch, and joins them again in the working tree.
const joinTwoLines = `
git checkout main
sed -i 's/third(/&\n/' a.go
commit
git checkout -B work
sed -i '/third/{N;s/\n//}' a.go
`

// isolateGit keeps the configuration and the environment of the developer or of CI from affecting Git during a test.
func isolateGit(t *testing.T) {
	t.Helper()
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if !strings.HasPrefix(name, "GIT_") {
			continue
		}
		// Setenv restores the value after the test. Git does not treat an empty GIT_DIR as unset.
		t.Setenv(name, "")
		if err := os.Unsetenv(name); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("GIT_CONFIG_NOSYSTEM", "1")
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("GITHUB_BASE_REF", "")
	t.Setenv("CI_MERGE_REQUEST_DIFF_BASE_SHA", "")
}

// changesAfter runs a script in the module, and reads the changes of a program that consists of the Go files directly
// in m. It returns "error: " and the error if Read fails, or else the problems if there are any, or else the listed
// places with their states.
func changesAfter(t *testing.T, script, base string, marks []byte) string {
	t.Helper()
	shell := exec.Command("sh", "-ec", setupScript+script, "sh", original)
	shell.Dir = t.TempDir()
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("the script failed with %v: %s", err, out)
	}
	paths, err := filepath.Glob(filepath.Join(shell.Dir, "repo/m/*.go"))
	if err != nil {
		t.Fatal(err)
	}
	var sources []statements.Source
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		sources = append(sources, statements.Source{Path: path, Text: string(text)})
	}
	set, err := Read(t.Context(), sources, base)
	if err != nil {
		return "error: " + err.Error()
	}
	coverage := results.Coverage{Marks: marks}
	set.Report(&coverage)
	return cmp.Or(strings.Join(coverage.Changed.Problems, "; "),
		lists.Join(coverage.Changed.Places, ", ", func(p results.ChangedPlace) string {
			return p.String() + " " + string(p.State)
		}))
}

func TestTheChangedLinesAreThoseOfTheBranchAndTheWorkingTree(t *testing.T) {
	testenv.Slow(t)
	isolateGit(t)
	// Only the case "pull request" creates this branch. In the others, Read must find the base without it.
	t.Setenv("GITHUB_BASE_REF", "target")
	// This is the result if only the call of second, in line 7 of original, has changed.
	const second = "m/a.go:7 never-ran"
	for name, c := range map[string]struct{ script, base, want string }{
		"nothing":           {script: "touch a.go"},
		"uncommitted":       {script: "edit second", want: second},
		"committed too":     {script: "edit second; commit; edit third", want: "m/a.go:7-8 never-ran"},
		"main has moved on": {script: "git checkout main; edit first; commit; git checkout work; edit second", want: second},
		"named commit":      {script: "edit first; commit; edit second; commit", base: "HEAD~", want: second},
		"clone of a branch": {script: "edit second; commit; clone", want: second},
		"not pushed":        {script: "git checkout main; clone; edit second; commit", want: second},
		"pull request": {
			script: "edit first; commit; git branch target; edit second; commit; clone; git checkout --detach",
			want:   second,
		},
		"submodule":           {script: editInSubmodule, want: "a.go:7 never-ran"},
		"renamed":             {script: "git mv a.go b.go; edit second; commit", want: "m/b.go:7 never-ran"},
		"renamed without Git": {script: `mv a.go 'ä "b".go'; edit second`, want: `m/ä "b".go:7 never-ran`},
		"untracked":           {script: `printf 'package main\nfunc f() {}' > b.go`, want: "m/b.go:2 never-ran"},
		"generic method": {
			script: `printf 'package main\nfunc (o outer) f[T any](T) {\n_ = outer{promoted: 1}\n}' > b.go`,
			want:   "m/b.go:2-3 never-ran",
		},
		"line ends":           {script: `sed -i 's/$/\r/' a.go; edit second`, want: second},
		"comments and spaces": {script: `sed -i 's|first()|  first( ) // Why.\n|' a.go`},
		"space in a string":   {script: `sed -i 's/a b/ab/' a.go`, want: "m/a.go:8 never-ran"},
		"removed":             {script: "sed -i /second/d a.go", want: "m/a.go:7 removed-unreached"},
		"commented out":       {script: "sed -i 's|third|//|' a.go", want: "m/a.go:9 removed-unreached"},
		"removed beside a change": {
			script: "edit first; sed -i /second/d a.go",
			want:   "m/a.go:6 never-ran, m/a.go:7 removed-unreached",
		},
		"joined lines": {script: joinTwoLines, want: "m/a.go:8 never-ran"},
		"constant":     {script: "edit 1", want: "m/a.go:3 declaration"},
		"generated": {
			script: "sed -i '1i // Code generated by x. DO NOT EDIT.' a.go; edit first",
			want:   "m/a.go:7 generated",
		},
		"not compiled":     {script: "mkdir p; cp a.go p", want: "m/p/a.go:3-8 not-compiled"},
		"not meant to run": {script: "mkdir p testdata; cp a.go p/a_test.go; cp a.go testdata; cp a.go .."},
	} {
		t.Run(name, func(t *testing.T) {
			if got := changesAfter(t, c.script, c.base, nil); got != c.want {
				t.Errorf("the changed lines are %q, want %q", got, c.want)
			}
		})
	}
}

func TestMarksClearALineButNotRemovedCode(t *testing.T) {
	isolateGit(t)
	// The file has fewer marks than bytes, so this sets all of them.
	allSet := bytes.Repeat([]byte{1}, len(original))
	got := changesAfter(t, "edit first; sed -i /third/d a.go", "", allSet)
	if want := "m/a.go:8 removed"; got != want {
		t.Errorf("with all marks set, the changed lines are %q, want %q", got, want)
	}
}

func TestAMissingHistoryIsNamedAndOnlyAWrongBaseIsAnError(t *testing.T) {
	testenv.Slow(t)
	isolateGit(t)
	for _, c := range []struct{ script, base, want string }{
		{script: "edit first; commit; clone --depth 1", want: "shallow"},
		{script: "git branch -D main", want: "no main branch"},
		{script: "rm -rf ../.git", want: "not in a Git repository"},
		{script: "git rm -r --cached .; echo m > ../.gitignore; commit", want: "not in a Git repository"},
		{script: "rm -rf ../.git; git init", want: "no commit"},
		{script: "rm -rf ../.git", base: "main", want: "not in a Git repository"},
		{base: "--all", want: `no commit "--all"`},
		{script: "rm a.go", base: "main", want: "a release has no changed lines"},
	} {
		t.Run(c.want, func(t *testing.T) {
			got := changesAfter(t, c.script, c.base, nil)
			if !strings.Contains(got, c.want) {
				t.Errorf("after %q: got %q, want %q in it", c.script, got, c.want)
			}
			// Every base in the table is unusable, so exactly the cases that name one must fail.
			if wantsError := c.base != ""; strings.HasPrefix(got, "error") != wantsError {
				t.Errorf("after %q: got %q, want an error: %t", c.script, got, wantsError)
			}
		})
	}
}

func FuzzNoLineOfAFileOutsideTheProgramHasRun(f *testing.F) {
	f.Add(original)
	f.Add("}\r\n`a\n\x00")
	f.Fuzz(func(t *testing.T, text string) {
		changed := file{Text: text, hunks: []workcopy.Hunk{{To: len(codeLines(text))}}}
		var result results.ChangedCode
		changed.addTo(&result, bytes.Repeat([]byte{1}, len(text)))
		if result.Ran > 0 {
			t.Errorf("%d lines of a file that was not compiled have run, want none", result.Ran)
		}
	})
}
