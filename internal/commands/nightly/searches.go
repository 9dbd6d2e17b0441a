package nightly

import (
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
)

// isSearch reports whether a path of a record has the form explore/<time>.
func isSearch(dir string) bool {
	_, err := rundir.DirectoryTime(path.Base(dir))
	return err == nil && dir == rundir.SearchesName+"/"+path.Base(dir)
}

// copySearches writes the pages of the part's searches to the merged store, after its runs have been copied. A page
// that cannot be written is only a note, because the verdict does not depend on it.
func (p *part) copySearches(runs string) {
	for i := range p.Tests {
		t := &p.Tests[i]
		copies := make(map[string]string)
		for _, search := range t.SearchDirs() {
			copies[search] = search
			if !isSearch(search) || files.Same(p.store, runs) {
				continue
			}
			copied, err := p.copySearch(runs, search)
			if err != nil {
				p.Notes = append(p.Notes, fmt.Sprintf("The search %s has no page: %v.", t.Title(), err))
			}
			copies[search] = copied
		}
		t.Search = copies[t.Search]
		t.OtherSearch = copies[t.OtherSearch]
		for i := range t.Searches {
			t.Searches[i].Dir = copies[t.Searches[i].Dir]
		}
	}
}

// copySearch returns the new directory of a search, whose page names the copies of its runs.
func (p *part) copySearch(runs, search string) (string, error) {
	e, err := publish.LoadSearch(filepath.Join(p.store, filepath.FromSlash(search)))
	if err != nil {
		return "", err
	}
	dir, err := rundir.NewTimeDirectory(runs, rundir.SearchesName, e.Started)
	if err != nil {
		return "", err
	}
	oldStore := filepath.Dir(filepath.Dir(e.Dir))
	newStore := filepath.Dir(filepath.Dir(dir))
	const slash = string(filepath.Separator) // the name of one run may be the beginning of another's
	var pairs []string
	for from, to := range p.paths {
		pairs = append(pairs, filepath.Join(oldStore, from)+slash, filepath.Join(newStore, to)+slash)
	}
	moved := strings.NewReplacer(pairs...).Replace
	e = secrets.Rewrite(e, moved)
	e.Dir = dir
	e.Latest = strings.TrimSuffix(moved(e.Latest+slash), slash)
	if err := publish.SearchPage(e); err != nil {
		return "", err
	}
	return rundir.SearchesName + "/" + filepath.Base(dir), nil
}
