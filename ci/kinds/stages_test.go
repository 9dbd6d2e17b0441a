package kinds

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// playScript plays a script in virtual time, and demands a valid run.
func playScript(t *testing.T, system string, rule rules.Rule, options []string, variant int) rules.Reach {
	plan := harness.DefaultPlan()
	plan.System = system
	plan.Cluster = virtual.Cluster
	plan.ResolveSystem("")
	plan.Seed = uint64(variant + 1)
	plan.Nodes = rule.Sizes()[variant%2]
	plan.Settings = []string{"snapshot-entries=8", "keep-entries=3"}
	plan.Deletes = true
	plan.TimeLimit = 2 * time.Minute
	plan.MinOK = 1
	plan.Runs = t.TempDir()
	script := &schedule.Script{Rule: rule.Name, Election: 750 * time.Millisecond, Resets: true, May: options}
	result, err := harness.RunOptions{Faults: &schedule.Schedule{Script: script}, OmitReports: true}.Run(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}
	if result.Judgement.Status != harness.StatusValid {
		t.Errorf("%s: %s", rule.Name, result.Judgement.Headline)
	}
	return rule.ReachIn(result.Report.History)
}

// The test plays each stage once and each interruption twice. The nightly search for false alarms plays all cells.
func TestInterruptedProceduresComeToTheirEndAndDoNotAccuseTheReferenceNode(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(virtual.EndSimulators)
	const columns = 12
	observed := make(map[string]bool) // by procedure
	var unobserved []string
	for i, rule := range rules.Cells() {
		if row := i / columns; i%columns != row%columns {
			continue
		}
		reach := playScript(t, "../../docs/examples/raftnode.yaml", rule, rule.Options(), i)
		observed[rule.Cell.Procedure] = observed[rule.Cell.Procedure] || len(reach.Evidence) > 0
		if len(reach.Evidence) == 0 {
			unobserved = append(unobserved, rule.Name+": "+reach.Why+reach.Unobserved)
		}
	}
	const mostUnobserved = 4 // some stages last only a moment, and each has a single attempt
	if len(unobserved) > mostUnobserved || slices.Contains(slices.Collect(maps.Values(observed)), false) {
		t.Errorf("these scripts did not observe their stages:\n%s", strings.Join(unobserved, "\n"))
	}
}

// Such a script lists no fault that removes a node, and yet the simulation must know where the data is.
func TestAPromotionIsInterruptedInASystemThatCannotDemote(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(virtual.EndSimulators)
	examples, err := filepath.Abs("../../docs/examples")
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(examples, "raftnode.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	text = regexp.MustCompile(`(?m)^  demote: .*\n`).ReplaceAll(text, nil)
	system := filepath.Join(t.TempDir(), "system.yaml")
	if err := os.WriteFile(system, fmt.Appendf(text, "directory: %q\n", examples), 0o644); err != nil {
		t.Fatal(err)
	}
	rule, _ := rules.Named("promote-member.appended.new-leader")
	if reach := playScript(t, system, rule, nil, 0); len(reach.Evidence) == 0 {
		t.Errorf("the stage was not observed: %+v", reach)
	}
}

func TestOverlappingChangesDoNotAccuseTheReferenceNode(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(virtual.EndSimulators)
	for _, name := range []string{"one-change-at-a-time", "new-leader-commits-first"} {
		rule, _ := rules.Named(name)
		if reach := playScript(t, "../../docs/examples/raftnode.yaml", rule, nil, 0); len(reach.Evidence) == 0 {
			t.Errorf("%s was not confirmed: %+v", name, reach)
		}
	}
}
