package publish

import (
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// Exploration writes the files of a search to its directory, and points runs/latest to its latest run. A search that
// has no directory yet gets a new one.
func Exploration(runs string, e *results.Exploration) (err error) {
	if e.Dir == "" {
		e.Dir, err = rundir.NewTimeDirectory(runs, rundir.SearchesName, e.Started)
		if err != nil {
			return err
		}
	}
	if e.Latest != "" {
		rundir.LinkLatest(runs, e.Latest)
	}
	if err := saveSearch(e); err != nil {
		return err
	}
	return Reports(e.Page(), e)
}

// SearchPage writes the record of a search, and the page that shows it. It needs no run of the search.
func SearchPage(e *results.Exploration) error {
	if err := saveSearch(e); err != nil {
		return err
	}
	return writePage(e.Page(), e)
}

func saveSearch(e *results.Exploration) error {
	e.Job = rundir.JobOf(os.Getenv, e.Dir)
	return rundir.WriteJSON(filepath.Join(e.Dir, rundir.SearchRecord), e)
}

// LoadSearch reads the record in the directory of a search.
func LoadSearch(dir string) (*results.Exploration, error) {
	e := new(results.Exploration)
	if err := rundir.ReadJSON(filepath.Join(dir, rundir.SearchRecord), e); err != nil {
		return nil, err
	}
	return e, nil
}
