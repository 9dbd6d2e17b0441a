package compare

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports"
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
	var page, summary bytes.Buffer
	if err := reports.WriteComparisonHTML(&page, c); err != nil {
		return "", fmt.Errorf("render the comparison: %w", err)
	}
	if err := reports.WriteComparisonSummary(&summary, c); err != nil {
		return "", fmt.Errorf("render the comparison: %w", err)
	}
	const pageName = "comparison.html"
	contents := map[string][]byte{
		pageName:          page.Bytes(),
		"summary.md":      summary.Bytes(),
		reports.StyleFile: reports.PageStyle(),
	}
	for name, data := range contents {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o644); err != nil {
			return "", fmt.Errorf("save the comparison: %w", err)
		}
	}
	return filepath.Join(dir, pageName), nil
}
