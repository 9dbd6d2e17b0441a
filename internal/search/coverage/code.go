package coverage

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/statements"
	"github.com/capsize-raft/capsize/reports"
)

// packagesOf returns the coverage of each package of a program, sorted by path.
func packagesOf(profile *statements.Profile) (packages []reports.PackageCoverage) {
	profile.Each(func(f statements.Function, statements, ran int) {
		if len(packages) == 0 || packages[len(packages)-1].Path != f.Package {
			packages = append(packages, reports.PackageCoverage{Path: f.Package})
		}
		p := &packages[len(packages)-1]
		p.Statements += statements
		p.Ran += ran
		if ran == 0 {
			unused := reports.UnusedFunction{Name: f.Name, File: f.File, Line: f.Line, Statements: statements}
			p.NeverRan = append(p.NeverRan, unused)
		}
	})
	slices.SortFunc(packages, func(a, b reports.PackageCoverage) int { return strings.Compare(a.Path, b.Path) })
	return packages
}

// mergeCode returns the coverage of one program in two parts of a search. A function has never run if it has not in
// either, and a package has the statements of the part that ran more of them.
func mergeCode(a, b []reports.PackageCoverage) []reports.PackageCoverage {
	if len(a) == 0 {
		return b
	}
	merged := slices.Clone(a)
	for i := range min(len(a), len(b)) {
		unused := lists.Set(b[i].NeverRan)
		merged[i].Ran = max(a[i].Ran, b[i].Ran)
		merged[i].NeverRan = lists.Filter(a[i].NeverRan, func(f reports.UnusedFunction) bool { return unused[f] })
	}
	return merged
}
