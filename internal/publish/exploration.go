package publish

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports"
)

// Exploration writes the files of a search to its directory, and points runs/latest to its latest run.
func Exploration(runs string, e *reports.Exploration) error {
	if e.Latest != "" {
		rundir.LinkLatest(runs, e.Latest)
	}
	for name, write := range map[string]func(io.Writer) error{
		"junit.xml": e.WriteJUnit, "summary.md": e.WriteSummary,
		"explore.json": func(w io.Writer) error { return json.NewEncoder(w).Encode(e) },
	} {
		var text bytes.Buffer
		if err := errors.Join(write(&text), rundir.WriteFile(filepath.Join(e.Dir, name), text.Bytes())); err != nil {
			return err
		}
	}
	return nil
}
