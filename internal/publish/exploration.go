package publish

import (
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports"
)

// Exploration writes the files of a search to its directory, and points runs/latest to its latest run.
func Exploration(runs string, e *reports.Exploration) error {
	if e.Latest != "" {
		rundir.LinkLatest(runs, e.Latest)
	}
	if err := rundir.WriteJSON(filepath.Join(e.Dir, "explore.json"), e); err != nil {
		return err
	}
	if err := writeReport(filepath.Join(e.Dir, "junit.xml"), e.WriteJUnit); err != nil {
		return err
	}
	return writeReport(filepath.Join(e.Dir, "summary.md"), e.WriteSummary)
}
