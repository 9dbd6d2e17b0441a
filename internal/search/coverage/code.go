package coverage

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/results"
)

// packagesOf returns the coverage of each package of a program, sorted by path. It leaves out the functions that are
// meant for tests. If one of them has run, however, it keeps all of them in that file, because they are evidently a
// part of the program. The functions of each package must be adjacent in the profile.
func packagesOf(profile *statements.Profile) (packages []results.PackageCoverage) {
	type file struct{ pkg, name string }
	hasRunTestCode := make(map[file]bool)
	profile.Each(func(f statements.Function, _, ran int) {
		if f.ForTests && ran > 0 {
			hasRunTestCode[file{f.Package, f.File}] = true
		}
	})
	profile.Each(func(f statements.Function, total, ran int) {
		if f.ForTests && !hasRunTestCode[file{f.Package, f.File}] {
			return
		}
		if len(packages) == 0 || packages[len(packages)-1].Path != f.Package {
			packages = append(packages, results.PackageCoverage{Path: f.Package})
		}
		p := &packages[len(packages)-1]
		p.Statements += total
		p.Ran += ran
		if ran == 0 {
			unused := results.UnusedFunction{Name: f.Name, File: f.File, Line: f.Line, Statements: total}
			p.NeverRan = append(p.NeverRan, unused)
		}
	})
	slices.SortFunc(packages, byPath)
	return packages
}

// byPath orders packages by their import paths.
func byPath(a, b results.PackageCoverage) int { return strings.Compare(a.Path, b.Path) }

// mergeCode combines the coverage of one program from two parts of a search. A function counts as unused only if
// neither part has run it. The parts may have run the same statements, so each package gets the higher of the two
// counts, which is a lower bound. a must be sorted by path, and so is the result.
func mergeCode(a, b []results.PackageCoverage) []results.PackageCoverage {
	merged := slices.Clone(a)
	for _, other := range b {
		at, found := slices.BinarySearchFunc(merged, other, byPath)
		if !found {
			merged = slices.Insert(merged, at, other)
			continue
		}
		p := &merged[at]
		unused := lists.Set(other.NeverRan)
		p.Statements = max(p.Statements, other.Statements)
		p.Ran = max(p.Ran, other.Ran)
		p.NeverRan = lists.Filter(p.NeverRan, func(f results.UnusedFunction) bool { return unused[f] })
	}
	return merged
}
