package command

import (
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// This file recognizes start scripts that take a missing data directory for the first start, which was the way to tell
// one before there was .Restart. Other scripts rely on the directory, so it is left out only if a script evidently
// handles its absence. Scripts in shell and Python are understood as far as common idioms go.

// maxScriptBytes is the size of the largest file that is read as a script.
const maxScriptBytes = 256 << 10

var (
	// pathTest matches a test for a path. Its groups are a negation before it, one inside it, and the path.
	pathTest = lazy.Compile(
		`((?:!|\bnot) +)?(?:(?:\btest|\[\[?) +(! +)?-[de] +|\bos\.path\.(?:exists|isdir)\()([^\s;&|)\]]+)`)
	// creation matches the creation of a directory. Its groups are the options, the path and further arguments.
	creation = lazy.Compile(`(?:\bmkdir +((?:-m +\d+ +|-\S+ +)*)|\bos\.(?:mkdir|makedirs)\()([^\s;&|),]+)([^\n;]*)`)
	// toleratesExisting matches the options and arguments with which a creation accepts an existing directory.
	toleratesExisting = lazy.Compile(`(^| )-[a-z]*p|--parents|exist_ok=True|\|\| *(true|:)`)
	assignment        = lazy.Compile(`(?m)(?:^|[\s;])(\w+) ?= ?([^\s;]+)`)
	comment           = lazy.Compile(`(?m)(^|\s)#.*`)
	givesUp           = lazy.Compile(`\b(exit\b[ (]*[^0\s;]|die\b|raise\b)`)
	otherwise         = lazy.Compile(`\|\||\belse\b`)
	endOfCondition    = lazy.Compile(`\bfi\b`)

	// These are replaced by variables, so that a path is one word.
	ownDirectory = lazy.Compile(`\{\{-? *\.Dir *-?\}\}|\$\([^\n]*?\)`)
	argument     = lazy.Compile(`sys\.argv\[(\d+)\]`)
	joinedPath   = lazy.Compile(`os\.path\.join\(([^(),]+), *([^(),]+)\)`)
	action       = lazy.Compile(`\{\{.*?\}\}`)
)

// needsMissingData reports whether the node's first start needs that the data directory does not exist.
func (s *Spec) needsMissingData() bool {
	if s.Data == "" {
		return false
	}
	line := simplifyScript(strings.Join(slices.Concat(s.Start, s.Args), " "))
	finder := dataFinder{data: path.Clean(s.Data), variables: make(map[string]bool)}
	for _, test := range pathTest.FindAllStringSubmatch(line, -1) {
		if finder.isData(test[3]) { // in the command line any test has always had this effect
			return true
		}
	}
	finder.learn(simplifyScript(strings.Join(s.Env, "\n")) + "\n" + line)
	scripts := s.scriptsCalledBy(line)
	words := strings.Fields(line)
	for at, word := range words {
		if _, isScript := scripts[path.Base(word)]; !isScript {
			continue
		}
		for i, argument := range words[at:] {
			finder.assign(fmt.Sprint(i), argument)
		}
	}
	texts := []string{line}
	for _, name := range slices.Sorted(maps.Keys(scripts)) {
		finder.learn(scripts[name])
		texts = append(texts, scripts[name])
	}
	return slices.ContainsFunc(texts, finder.expectsAbsence)
}

// scriptsCalledBy returns the simplified texts of the files that a command line names, or that these name, by name.
func (s *Spec) scriptsCalledBy(line string) map[string]string {
	var files []clusters.File
	for _, f := range s.Files {
		found, _ := f.find(s.Directory) // Check reports the error, unless the install command has yet to write the file
		files = append(files, found...)
	}
	scripts := make(map[string]string)
	for callers := []string{line}; len(callers) > 0; callers = callers[1:] {
		for _, file := range files {
			name := path.Base(file.Name)
			if _, isKnown := scripts[name]; isKnown || !strings.Contains(callers[0], name) {
				continue
			}
			scripts[name] = simplifyScript(readScript(file.Local))
			callers = append(callers, scripts[name])
		}
	}
	return scripts
}

// readScript returns the text of a file, or nothing if it is no script.
func readScript(file string) string {
	info, err := os.Stat(file)
	if err != nil || info.Size() > maxScriptBytes {
		return ""
	}
	text, err := os.ReadFile(file)
	if err != nil || slices.Contains(text, 0) {
		return ""
	}
	return string(text)
}

// simplifyScript removes comments and quotes, and writes each path as one word with variables like those of a shell.
func simplifyScript(text string) string {
	text = comment.ReplaceAllString(text, "")
	text = ownDirectory.ReplaceAllString(text, "$$PWD")
	text = action.ReplaceAllString(text, "_")
	text = argument.ReplaceAllString(text, "$$$1")
	text = joinedPath.ReplaceAllString(text, "$$$1/$2")
	return strings.NewReplacer(`"`, "", "'", "", "{", "", "}", "", "\r", "").Replace(text)
}

// dataFinder finds the data directory in simplified scripts.
type dataFinder struct {
	data      string
	variables map[string]bool // those that have its path
}

// isData reports whether a word is the path of the data directory.
func (f *dataFinder) isData(word string) bool {
	word, _, _ = strings.Cut(word, ":-") // the default of a variable
	word = path.Clean(word)
	if word == f.data || f.variables[strings.TrimPrefix(word, "$")] {
		return true
	}
	parent, rest, _ := strings.Cut(word, "/")
	return strings.HasPrefix(parent, "$") && rest == f.data && !f.variables[parent[1:]]
}

func (f *dataFinder) assign(variable, value string) {
	_, fallback, _ := strings.Cut(value, ":-")
	if f.isData(value) || f.isData(fallback) {
		f.variables[variable] = true
	}
}

// learn notes the variables to which a script assigns the path.
func (f *dataFinder) learn(script string) {
	for _, found := range assignment.FindAllStringSubmatch(script, -1) {
		f.assign(found[1], found[2])
	}
}

// expectsAbsence reports whether a script fails to create the directory if it exists, or has a branch for a missing
// directory that does not give up.
func (f *dataFinder) expectsAbsence(script string) bool {
	for _, found := range creation.FindAllStringSubmatch(script, -1) {
		if f.isData(found[2]) && !toleratesExisting.MatchString(found[1]+found[3]) {
			return true
		}
	}
	for _, at := range pathTest.FindAllStringSubmatchIndex(script, -1) {
		if !f.isData(script[at[6]:at[7]]) {
			continue
		}
		isNegated := at[2] >= 0 || at[4] >= 0
		branch := branchForAbsence(script[:at[0]], script[at[1]:], isNegated)
		if branch != "" && (!givesUp.MatchString(branch) || creation.MatchString(branch)) {
			return true
		}
	}
	return false
}

// branchForAbsence returns what a script does if a path is missing. before and after are the texts around its test.
func branchForAbsence(before, after string, isNegated bool) string {
	statement := before[strings.LastIndexAny(before, "\n;")+1:]
	first, rest, _ := strings.Cut(after, "\n")
	switch {
	case !strings.Contains(statement, "if "):
		after = first
	case strings.HasSuffix(strings.TrimSpace(first), ":"): // in Python, the next line must do
		after, _, _ = strings.Cut(rest, "\n")
	default:
		after = endOfCondition.Split(after, 2)[0]
	}
	if isNegated {
		return after
	}
	if at := otherwise.FindStringIndex(after); at != nil {
		return after[at[0]:]
	}
	return ""
}
