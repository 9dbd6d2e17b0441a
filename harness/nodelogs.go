package harness

import (
	"context"
	"os"
	"path/filepath"
	"regexp"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// linesToKeep selects the lines that the checkers and the triggers of the schedule need from a log that is cut.
func (d *deployment) linesToKeep() (rules []clusters.LogRule) {
	compile := func(text string) *regexp.Regexp {
		if pattern, err := regexp.Compile(text); err == nil && text != "" { // a valid plan has no other patterns
			return pattern
		}
		return nil
	}
	logs := checkers.Logs{Pattern: compile(d.run.plan.LogPattern), Ignore: compile(d.run.plan.LogIgnore)}
	for _, pattern := range logs.Patterns() {
		rules = append(rules, clusters.LogRule(pattern))
	}
	for _, line := range []*regexp.Regexp{d.can.LeaderLine, d.can.RoleLine, d.can.VoteLine, d.can.ApplyLine} {
		if line != nil {
			rules = append(rules, clusters.LogRule{Pattern: line.String()})
		}
	}
	seen := make(map[string]bool)
	for _, step := range d.schedule.Steps {
		for _, trigger := range []*schedule.Trigger{step.When, step.Until} {
			if trigger != nil && trigger.Log != "" && !seen[trigger.Log] {
				seen[trigger.Log] = true
				rules = append(rules, clusters.LogRule{Pattern: trigger.Log})
			}
		}
	}
	return rules
}

// noteCutLog tells the reader if the agent has cut the log of a node that has stopped.
func (d *deployment) noteCutLog(ctx context.Context, node string) {
	cut, err := control.Call(ctx, d.controller, node, agent.LogCut{Process: d.process(node).Name})
	if err != nil || cut.Bytes == 0 { // the loss of an agent is reported elsewhere
		return
	}
	kept := "every line that a checker or a trigger looks for"
	if cut.Matches {
		kept = "only some of the lines that a checker or a trigger looks for, because there were too many"
	}
	d.run.note("%.1f MiB were cut from the log of %s; it keeps its first %d MiB, the last lines before each exit, and %s",
		float64(cut.Bytes)/(1<<20), node, cut.Head>>20, kept)
}

// linkLog gives the log of a node on this machine a second name, so that it is stored once. It reports whether that was
// possible.
func linkLog(host clusters.Host, log, name string) bool {
	if _, remote := host.(clusters.Remote); remote || os.MkdirAll(filepath.Dir(name), 0o755) != nil {
		return false
	}
	_ = os.Remove(name) // there is an older copy only if the node was slow to start
	return os.Link(log, name) == nil
}
