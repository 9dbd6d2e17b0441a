package verdict

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// nameDelays adds to each finding that counts which goroutines of its nodes the test had delayed. A correct program may
// notice such a delay, for example with a watchdog, and only its author can tell that from a bug.
func nameDelays(results []checkers.Result, t *timeline.Timeline) {
	for i := range results {
		result := &results[i]
		findings := result.Findings()
		first := slices.IndexFunc(findings, func(f checkers.Finding) bool { return f.Excuse == nil })
		if first < 0 {
			continue
		}
		if delays := delaysBefore(findings[first], t); len(delays) > 0 {
			line, _, _ := strings.Cut(result.Summary, "\n")
			result.Summary = line + " [" + strings.Join(delays, "; ") + "]" + result.Summary[len(line):]
		}
	}
}

// delaysBefore quotes what the simulator has recorded of the delays that began before a finding, on its nodes.
func delaysBefore(f checkers.Finding, t *timeline.Timeline) (delays []string) {
	for _, fault := range t.Faults {
		heal := fault.Course.First(histories.Heal)
		step := schedule.Step{Fault: fault.Kind, Params: fault.Params}
		if !step.DelaysGoroutines() || fault.Inject > f.To || !heal.Happened() {
			continue
		}
		for _, line := range heal.Fault.Proof {
			node, text, _ := strings.Cut(line, ": ")
			if len(f.Nodes) == 0 || slices.Contains(f.Nodes, node) {
				delays = append(delays, node+" had "+text)
			}
		}
	}
	return delays
}
