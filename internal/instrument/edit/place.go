package edit

import (
	"cmp"
	"fmt"
	"go/build"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/instrument/follow"
)

// placedHook is a hook with its places in the source at hand.
type placedHook struct {
	Hook
	library *Library
	number  int
	// cause says why the hook is lost. It is nil otherwise.
	cause        error
	insertions   []insertion
	declarations []*declaration
}

// fileName is the file that the compiler and stack traces show for the inserted code of the hook.
func (h *placedHook) fileName() string { return fmt.Sprintf("capsize.hook%d.go", h.number) }

// insertion is code for one position of a package.
type insertion struct {
	in   *sourcePackage
	at   follow.Position
	code string
	// rank orders the insertions at one position.
	rank int
	// isShared is true for a declaration that several hooks may need.
	isShared bool
}

// sourcePackage is one package of a library.
type sourcePackage struct {
	dir   string
	texts map[string]string
	// comparisons has the comparison with the release, if there is one, and then that with the source itself. The second
	// one finds the places in a copy that is far from the release.
	comparisons []*follow.Comparison
	// release returns the comparison of the release with itself. It is nil if there is no release.
	release func() *follow.Comparison
}

// add places the hooks of a library.
func (p *plan) add(l Library) {
	packages := make(map[string]*sourcePackage)
	var sources []*source
	for _, h := range l.Hooks {
		for _, e := range h.Edits {
			if dir := path.Dir(e.query.File); packages[dir] == nil {
				var added []*source
				packages[dir], added = l.read(dir)
				sources = append(sources, added...)
			}
		}
	}
	p.sources = append(p.sources, sources...)
	for _, h := range l.Hooks {
		placed := &placedHook{Hook: h, library: &l, number: len(p.hooks) + 1}
		for _, e := range h.Edits {
			placed.cause = cmp.Or(placed.cause, placed.add(e, packages[path.Dir(e.query.File)]))
		}
		for _, i := range placed.insertions {
			placed.declarations = addNeeded(placed.declarations, i.code, sources)
		}
		p.hooks = append(p.hooks, placed)
	}
}

// read returns the package in a directory of the library, and the files that are added to it.
func (l Library) read(dir string) (*sourcePackage, []*source) {
	pkg := &sourcePackage{dir: filepath.Join(l.Dir, dir)}
	pkg.texts = readPackage(pkg.dir)
	changed := follow.Parse(pkg.texts, nil)
	added := map[string]string{guardFile: guardSource}
	for name, text := range l.Sources {
		if path.Dir(name) == dir {
			added[path.Base(name)] = text
		}
	}
	for name, text := range added {
		added[name] = strings.Replace(text, "package hooks\n", "package "+changed.Name()+"\n", 1)
	}
	if l.Release != "" {
		release := follow.Parse(readPackage(filepath.Join(l.Release, dir)), added)
		pkg.release = sync.OnceValue(func() *follow.Comparison { return follow.Compare(release, release) })
		c := follow.Compare(release, changed)
		pkg.comparisons = append(pkg.comparisons, c)
		for name := range added {
			added[name] = c.TranslateFile(name)
		}
	}
	pkg.comparisons = append(pkg.comparisons, follow.Compare(changed, changed))
	var sources []*source
	for _, name := range slices.Sorted(maps.Keys(added)) {
		sources = append(sources, parseSource(filepath.Join(pkg.dir, name), added[name]))
	}
	return pkg, sources
}

// readPackage returns the files of a package by their names. If one cannot be read, its places are not found.
func readPackage(dir string) map[string]string {
	texts := make(map[string]string)
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		name := entry.Name()
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			continue
		}
		if isBuilt, _ := build.Default.MatchFile(dir, name); isBuilt {
			text, _ := os.ReadFile(filepath.Join(dir, name))
			texts[name] = string(text)
		}
	}
	return texts
}

// add finds the places of an edit, and adds its code for them.
func (h *placedHook) add(e Edit, pkg *sourcePackage) (firstErr error) {
	e.query.File = path.Base(e.query.File)
	e.query.IsExact = h.IsExact
	for _, c := range pkg.comparisons {
		places, err := c.Find(e.query)
		if err != nil {
			firstErr = cmp.Or(firstErr, err)
			continue
		}
		if firstErr != nil && h.IsExact && len(places) < pkg.placesInRelease(e.query) {
			break
		}
		for _, place := range places {
			h.insertions = append(h.insertions, h.insertionsAt(place, e, pkg)...)
		}
		return nil
	}
	return firstErr
}

// placesInRelease returns how many places a query names in the release, which must exist.
func (pkg *sourcePackage) placesInRelease(q follow.Query) int {
	places, _ := pkg.release().Find(q) // A release that lacks the text has no place.
	return len(places)
}

// prologueRank puts a prologue before all other code at the beginning of its function.
const prologueRank = -1 << 30

func (h *placedHook) insertionsAt(place follow.Place, e Edit, pkg *sourcePackage) (all []insertion) {
	if place.Prologue != "" {
		all = append(all, insertion{pkg, place.Entry, place.Prologue + "; ", prologueRank, true})
	}
	statement := place.Code
	// The seed of a test selects the goroutines to delay by their names, so a saved test needs these to stay the same.
	if !e.isUnguarded && !place.NamesGoroutines {
		statement = fmt.Sprintf("func() { defer capsizeRecover(%q, %s); %s }()", h.Check, cmp.Or(h.OnPanic, "nil"), statement)
	}
	if e.query.IsDeferred {
		statement = "defer " + statement
	}
	next := insertion{in: pkg, at: place.At, code: statement + "; ", rank: -h.number}
	switch e.query.Side {
	case follow.Before:
		next.rank = h.number
	case follow.After:
		next.code = "; " + statement
	case follow.Around:
		all = append(all, insertion{in: pkg, at: place.End, code: ")", rank: prologueRank})
		next.code = place.Code + "("
		next.rank = -prologueRank
	case follow.Field:
		next.code = place.Code + "; "
		next.isShared = true
	case follow.Entry:
	}
	return append(all, next)
}
