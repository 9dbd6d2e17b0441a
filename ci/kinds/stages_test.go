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
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/script/stages"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// playScript plays a script in virtual time, and demands a valid run.
func playScript(t *testing.T, system string, rule rules.Rule, options []string, variant int) rules.Reach {
	return rule.ReachIn(historyOfScript(t, system, rule, options, rule.Sizes()[variant%2], uint64(variant+1)))
}

func historyOfScript(
	t *testing.T, system string, rule rules.Rule, options []string, nodes int, seed uint64,
) []histories.Event {
	plan := harness.DefaultPlan()
	plan.System = system
	plan.Cluster = plans.Virtual
	harness.ResolveSystem(&plan, "")
	plan.Seed = seed
	plan.Nodes = nodes
	plan.Settings = []string{"snapshot-entries=8", "keep-entries=3"}
	plan.Deletes = true
	plan.TimeLimit = 2 * time.Minute
	plan.MinOK = 1
	plan.Runs = t.TempDir()
	script := &schedule.Script{Rule: rule.Name, Election: 750 * time.Millisecond, Resets: true, May: options}
	result, err := harness.RunOptions{Session: session, Faults: &schedule.Schedule{Script: script}, OmitReports: true}.Run(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}
	if result.Judgement.Status != harness.StatusValid {
		t.Errorf("%s: %s", rule.Name, result.Judgement.Headline)
	}
	return result.Report.History
}

// The test plays each stage once and each interruption twice. The nightly search for false alarms plays all cells.
func TestInterruptedProceduresComeToTheirEndAndDoNotAccuseTheReferenceNode(t *testing.T) {
	testenv.Nightly(t)
	t.Cleanup(session.EndSimulators)
	const columns = 12
	observed := make(map[string]bool) // by procedure
	var unobserved []string
	for i, rule := range rules.Cells() {
		if row := i / columns; i%columns != row%columns {
			continue
		}
		options := lists.Map(rule.Cell.Options, func(o stages.Option) string { return o.Name })
		reach := playScript(t, "../../docs/examples/raftnode.yaml", rule, options, i)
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

func TestAnOptionAddsItsMoveAndDoesNotAccuseTheReferenceNode(t *testing.T) {
	testenv.Nightly(t)
	t.Cleanup(session.EndSimulators)
	for _, c := range []struct{ option, cell, move string }{
		{"overlapping-removal", "send-snapshot.sending.new-leader", "the removal of"},
		{"overlapping-demotion", "transfer.requested.new-leader", "the demotion of"},
		{"missed-demotion", "send-snapshot.installing.new-leader", "has to catch up"},
		{"overlapping-snapshot", "remove-member.committed.new-leader", "160 changes"},
		{"overlapping-transfer", "add-member.appended.new-leader", "a transfer of the leadership"},
		{"second-change", "remove-member.replicated.new-leader", "the leader is asked to remove"},
		{"bare-quorum", "take-snapshot.compacted.new-leader", "what the other links carry is lost"},
		{"slow-goroutines", "take-snapshot.compacted.new-leader", "falls behind"},
	} {
		rule, _ := rules.Named(c.cell)
		moves := func(options ...string) (count int) {
			for _, e := range historyOfScript(t, "../../docs/examples/raftnode.yaml", rule, options, 5, 1) {
				if e.F == "script" && strings.Contains(e.Error, c.move) {
					count++
				}
			}
			return count
		}
		if without, with := moves(), moves(c.option); with <= without {
			t.Errorf("%s has the move %q %d times with %s, and %d times without", c.cell, c.move, with, c.option, without)
		}
	}
}

// Such a script lists no fault that removes a node, and yet the simulation must know where the data is.
func TestAPromotionIsInterruptedInASystemThatCannotDemote(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(session.EndSimulators)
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
	t.Cleanup(session.EndSimulators)
	for _, name := range []string{"one-change-at-a-time", "new-leader-commits-first"} {
		rule, _ := rules.Named(name)
		if reach := playScript(t, "../../docs/examples/raftnode.yaml", rule, nil, 0); len(reach.Evidence) == 0 {
			t.Errorf("%s was not confirmed: %+v", name, reach)
		}
	}
}

// The nightly search for false alarms plays all examinations.
func TestAnExaminedNodeLeadsAndTheReferenceNodeIsNotAccused(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(session.EndSimulators)
	for name, options := range map[string][]string{
		"examine.install-snapshot.restart": {"transfers"}, "examine.truncate": nil, "examine.append.full-disk": {"transfers"},
	} {
		rule, _ := rules.Named(name)
		if reach := playScript(t, "../../docs/examples/raftnode.yaml", rule, options, 0); len(reach.Evidence) == 0 {
			t.Errorf("%s was not confirmed: %+v", name, reach)
		}
	}
}

func TestASingleDiskErrorIsConfirmedOnlyIfItOccursAndDoesNotAccuseTheReferenceNode(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(session.EndSimulators)
	occurs := map[string]bool{"disk-error.take-snapshot.create-1": true, "disk-error.append.fsync-24": false}
	for _, series := range rules.DiskErrors() {
		occurs["disk-error."+series.Procedure+".fsync-1"] = true
	}
	for name, want := range occurs {
		rule, _ := rules.Named(name)
		reach := playScript(t, "../../docs/examples/raftnode.yaml", rule, nil, 0)
		if reach.Why != "" || (len(reach.Evidence) > 0) != want {
			t.Errorf("%s: %+v", name, reach)
		}
	}
}
