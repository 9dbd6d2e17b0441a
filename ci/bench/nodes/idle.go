package main

import (
	"context"
	"time"
)

// idleUse is what an idle node uses.
type idleUse struct {
	system  string
	memory  memory  // of the largest node
	cpu     float64 // average share of one core, per node
	packets float64 // that a reference node sends in a second, on average
}

// measureIdle lets new clusters idle, so that garbage of their start can be collected, and then measures
// their nodes.
func measureIdle(ctx context.Context, clusters []*cluster, wait time.Duration) ([]idleUse, error) {
	before := make([]time.Duration, len(clusters))
	for i, c := range clusters {
		var err error
		if before[i], err = c.cpu(); err != nil {
			return nil, err
		}
	}
	begin := time.Now()
	if err := waitUntil(ctx, begin.Add(wait)); err != nil {
		return nil, err
	}
	passed := time.Since(begin)
	var all []idleUse
	for i, c := range clusters {
		after, err := c.cpu()
		if err != nil {
			return nil, err
		}
		found := idleUse{system: c.name(), cpu: float64(after-before[i]) / float64(passed) / nodes}
		for _, p := range c.processes {
			m, err := memoryOf(p.cmd.Process.Pid)
			if err != nil {
				return nil, err
			}
			if m.residentBytes > found.memory.residentBytes {
				found.memory = m
			}
		}
		all = append(all, found)
	}
	return all, nil
}

// cpu returns the CPU time that all nodes have used.
func (c *cluster) cpu() (sum time.Duration, err error) {
	for _, p := range c.processes {
		t, err := cpuTime(p.cmd.Process.Pid)
		if err != nil {
			return 0, err
		}
		sum += t
	}
	return sum, nil
}
