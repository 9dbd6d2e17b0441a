package regress

// This file reads a directory that has one file for each case, such as the known bugs.

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/harness"
)

// LoadCorpus reads every file of dir with that extension, and returns the cases with the given names, or all of them. A
// case has the name of its file. Errors refer to dir as what.
func LoadCorpus[T any](what, dir, extension string, names []string, read func(path string) (T, error)) ([]T, error) {
	paths, _ := filepath.Glob(filepath.Join(dir, "*"+extension)) // a malformed pattern matches nothing
	if len(paths) == 0 {
		return nil, harness.InvalidValue(what, dir, "a directory with *"+extension+" files")
	}
	if misnamed, _ := filepath.Glob(filepath.Join(dir, "*.yml")); extension == ".yaml" && len(misnamed) > 0 {
		return nil, &harness.UsageError{Reason: misnamed[0] + " would be skipped: give it the extension .yaml"}
	}
	var cases []T
	known := make([]string, len(paths))
	for i, path := range paths {
		one, err := read(path)
		if err != nil {
			return nil, &harness.UsageError{Reason: err.Error()} // like every other file with a mistake
		}
		known[i] = strings.TrimSuffix(filepath.Base(path), extension)
		if len(names) == 0 || slices.Contains(names, known[i]) {
			cases = append(cases, one)
		}
	}
	if i := slices.IndexFunc(names, func(name string) bool { return !slices.Contains(known, name) }); i >= 0 {
		return nil, harness.InvalidValue("NAME", names[i], "one of "+strings.Join(known, ", "))
	}
	return cases, nil
}
