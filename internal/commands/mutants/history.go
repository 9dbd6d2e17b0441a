package mutants

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports"
)

const (
	historyDir = "power" // below the directory of the runs
	tableFile  = "power.json"
	pageFile   = "index.html"
)

// maxHistory is the number of earlier tables that a page shows.
const maxHistory = 60

// Save writes power.json, and a page with the table and its history, to a new directory below runs/power. It returns
// the path of the page.
func Save(runs string, table *reports.Power) (string, error) {
	earlier, err := history(runs)
	if err != nil {
		return "", err
	}
	dir, err := rundir.NewTimeDirectory(runs, historyDir, time.Now())
	if err != nil {
		return "", err
	}
	data, err := json.MarshalIndent(table, "", "  ")
	if err != nil {
		return "", fmt.Errorf("save the table: %w", err)
	}
	var page bytes.Buffer
	if err := reports.WritePowerHTML(&page, table, earlier); err != nil {
		return "", fmt.Errorf("render the table: %w", err)
	}
	if err := files.WriteFile(filepath.Join(dir, tableFile), append(data, '\n')); err != nil {
		return "", err
	}
	path := filepath.Join(dir, pageFile)
	return path, files.WriteFile(path, page.Bytes())
}

// history returns the latest tables, the oldest first.
func history(runs string) ([]*reports.Power, error) {
	paths, err := filepath.Glob(filepath.Join(runs, historyDir, "*", tableFile)) // their names begin with the time
	if err != nil {
		return nil, fmt.Errorf("find the earlier tables: %w", err)
	}
	var tables []*reports.Power
	for _, path := range paths[max(0, len(paths)-maxHistory):] {
		table := new(reports.Power)
		data, err := os.ReadFile(path)
		if err == nil {
			err = json.Unmarshal(data, table)
		}
		if err != nil {
			return nil, fmt.Errorf("read the earlier table %s: %w", path, err)
		}
		tables = append(tables, table)
	}
	return tables, nil
}
