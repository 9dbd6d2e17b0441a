package compare

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
)

// Save writes comparison.json, comparison.html and summary.md to a new directory, and returns the path of the page.
func Save(runs string, c *results.Comparison) (string, error) {
	dir, err := rundir.NewTimeDirectory(runs, "comparison", time.Now())
	if err != nil {
		return "", err
	}
	if err := rundir.WriteJSON(filepath.Join(dir, "comparison.json"), c); err != nil {
		return "", fmt.Errorf("save the comparison: %w", err)
	}
	page := filepath.Join(dir, "comparison.html")
	return page, publish.PageAndSummary(page, c)
}
