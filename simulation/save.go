//go:build !wasip1

package simulation

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/reports"
)

// save writes a run directory like that of a real run, with its report, and returns the path of the report.
func (o *outcome) save(plan *Plan, name, command string) (string, error) {
	now := time.Now()
	path, err := harness.NewTimeDirectory(filepath.Join(os.TempDir(), "capsize-runs"), name, now)
	if err != nil {
		return "", err
	}
	dir := harness.Directory(path)
	saved := harness.DefaultPlan()
	saved.Name, saved.System, saved.Cluster, saved.Workload = name, name, "virtual", plan.Workload.Name()
	saved.Seed, saved.Nodes, saved.TimeLimit, saved.Nemesis = o.Seed, plan.Nodes, plan.TimeLimit, plan.Nemesis
	saved.Concurrency, saved.Rate, saved.OpTimeout = plan.Concurrency, plan.Rate, plan.OpTimeout
	saved.RecoveryLimit, saved.MinOK, saved.Schedule = plan.RecoveryLimit, minOK, filepath.Base(dir.Schedule())
	if saved.ServeWithin = "none"; plan.ServeWithin > 0 {
		saved.ServeWithin = plan.ServeWithin.String()
	}
	facts := harness.Facts{
		ID: fmt.Sprintf("seed-%d", o.Seed), Started: now, Ended: now.Add(o.Virtual), Nodes: o.Nodes,
		Version: harness.Version(), Planned: len(o.Schedule.Steps), LeaderUnreported: !o.Reports, Command: command,
		Virtual: true, Job: reports.JobOf(os.Getenv, path),
		Notes: []string{"times count from the start of the seed"},
	}
	err = errors.Join(saved.Save(dir.Plan()), facts.Save(dir), o.Schedule.Save(dir.Schedule()), o.saveHistory(dir, now))
	for node, lines := range o.Logs {
		logs := filepath.Join(dir.Node(node), "node.log")
		text := []byte(strings.Join(lines, "\n") + "\n")
		err = errors.Join(err, os.MkdirAll(filepath.Dir(logs), 0o755), os.WriteFile(logs, text, 0o644))
	}
	if err != nil {
		return "", err
	}
	if _, _, err := harness.Judge(context.Background(), dir); err != nil {
		return "", fmt.Errorf("%w (history: %s)", err, dir.History())
	}
	return dir.Report(), nil
}

func (o *outcome) saveHistory(dir harness.Directory, started time.Time) error {
	file, err := os.Create(dir.History())
	if err != nil {
		return err
	}
	w, err := histories.NewWriter(file, histories.Header{Run: fmt.Sprintf("seed-%d", o.Seed), Started: started})
	for i := 0; i < len(o.History) && err == nil; i++ {
		err = w.Write(&o.History[i])
	}
	if err == nil {
		err = w.Flush()
	}
	return errors.Join(err, file.Close())
}

// report saves a seed that has failed, and returns what a person must know.
func (o *outcome) report(t *testing.T, plan *Plan, v verdict) string {
	repeat := repeatLine(t, plan, o.Seed)
	report, err := o.save(plan, strings.ReplaceAll(t.Name(), "/", "-"), repeat)
	if err != nil {
		report = "none: " + err.Error()
	}
	return fmt.Sprintf("%s\nreport: %s\nrepeat: %s", v, report, repeat)
}
