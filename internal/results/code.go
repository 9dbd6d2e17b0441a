package results

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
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

// allCode returns the sum of all packages. The names of its functions begin with those of their packages.
func (c Coverage) allCode() (all PackageCoverage) {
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
	all := c.allCode()
	return fmt.Sprintf("%d %% of %s in %s ran, and %s never did", all.Percent(),
		words.GroupedPlural(all.Statements, "statement"), words.Plural(len(c.Code), "package"),
		words.GroupedPlural(len(all.NeverRan), "function"))
}

// protocolName matches the names of functions that probably belong to Raft, whose absence weakens a search most.
var protocolName = lazy.Compile(`(?i)(snapshot|vote|elect|append|commit|truncat|compact|member|transfer|recover|` +
	`restore)[^.]*$`)

// maxUnusedShown is the number of functions that a terminal names.
const maxUnusedShown = 5

// codeFields returns the summary with a few functions: the largest, and first those of the protocol.
func (c Coverage) codeFields() []Field {
	text := c.CodeSummary()
	if text == "" {
		return nil
	}
	unused := c.allCode().NeverRan
	isOfProtocol := make(map[string]bool)
	for _, f := range unused {
		isOfProtocol[f.Name] = protocolName.MatchString(f.Name)
	}
	slices.SortStableFunc(unused, func(a, b UnusedFunction) int {
		return cmp.Or(lists.TrueFirst(isOfProtocol[a.Name], isOfProtocol[b.Name]), b.Statements-a.Statements)
	})
	shown := unused[:min(len(unused), maxUnusedShown)]
	if len(shown) > 0 {
		text += ": " + lists.Join(shown, ", ", func(f UnusedFunction) string { return f.Name })
	}
	if len(shown) < len(unused) {
		text += " and others, which the page and " + rundir.SearchRecord + " list"
	}
	return []Field{{"code", text}}
}
