package results

import (
	"fmt"
	"path"

	"github.com/capsize-raft/capsize/internal/base/words"
)

// PackageCoverage says how much of a Go package has run in the tests of a search in virtual time.
type PackageCoverage struct {
	Path       string           `json:"path"`
	Statements int              `json:"statements"`
	Ran        int              `json:"ran"`
	NeverRan   []UnusedFunction `json:"neverRan,omitempty"`
}

// UnusedFunction is a function that no test has called.
type UnusedFunction struct {
	Name       string `json:"name"`
	File       string `json:"file"` // in the directory of its package
	Line       int    `json:"line"`
	Statements int    `json:"statements"`
}

// Percent returns the share of the statements that have run. It is 100 only if all have.
func (p PackageCoverage) Percent() int { return 100 * p.Ran / max(1, p.Statements) }

// AllCode returns the sum of all packages. The names of its functions begin with those of their packages.
func (c Coverage) AllCode() (all PackageCoverage) {
	for _, p := range c.Code {
		all.Statements += p.Statements
		all.Ran += p.Ran
		for _, f := range p.NeverRan {
			f.Name = path.Base(p.Path) + "." + f.Name
			all.NeverRan = append(all.NeverRan, f)
		}
	}
	return all
}

// CodeSummary says how much of a Go program has run; "" if that is unknown.
func (c Coverage) CodeSummary() string {
	if len(c.Code) == 0 {
		return ""
	}
	all := c.AllCode()
	return fmt.Sprintf("%d %% of %s in %s ran, and %s never did", all.Percent(),
		words.GroupedPlural(all.Statements, "statement"), words.Plural(len(c.Code), "package"),
		words.GroupedPlural(len(all.NeverRan), "function"))
}
