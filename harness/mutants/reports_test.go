package mutants

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports/causes"
)

// rightReport is what the report of a bug must name.
type rightReport struct {
	// nodes returns those that may have gone wrong. Their names differ from run to run, so they follow from their parts.
	nodes func(*rundir.Run, *rundir.Judgement) []string
	event string // a pattern for the title, the cause or the story
}

// The events.
const (
	installation = `install\w* a snapshot`
	anySnapshot  = `(took|takes|sent|sends|install\w*) a snapshot`
	restart      = `restart|A crash ends`
	powerFailure = `power`
	tornWrite    = `torn`
	memberChange = `(is|was) (added|removed|promoted|demoted|replaced)|(add|remove|promote|demote|replace|churn) fault`
	cut          = `cut off|partition|cannot reach|reach only`
	election     = `elected|both n\d and n\d`
	clockChange  = `clock`
	stall        = `did not serve|No operation succeeds`
	denial       = `definite failure`
	earlierTerm  = `earlier term`
	removal      = `remove[sd] (it|the write)`
	ownTail      = `uncommitted`
	noMajority   = `(no|without a) majority`
	replacement  = `replaced`
)

// rightReports was written from the patches, before any of their reports was read; only the node of
// commit-not-capped was corrected later. The mutants of the server in Rust are not in this repository, so they count only if CAPSIZE_MUTANT_RUNS has their runs.
var rightReports = map[string]rightReport{
	"campaign-during-snapshot-crashes":    {exited, installation},
	"delivered-snapshot-not-repeated":     {stalled, restart + "|" + installation},
	"dropped-change-reported-as-done":     {anyNode, memberChange},
	"duplicate-snapshot-stops-follower":   {exited, installation},
	"forwarded-replies-out-of-step":       {proving, cut},
	"future-watch-crashes-restored-node":  {exited, installation + "|" + restart},
	"joining-node-removes-itself":         {changedMember, memberChange},
	"large-entry-never-sent":              {anyNode, stall},
	"lease-outlasts-transfer":             {reader, election},
	"log-behind-snapshot-blocks-start":    {exited, restart},
	"lost-read-answer-crashes":            {exited, cut},
	"pre-candidate-forgets-vote":          {anyNode, election},
	"read-during-snapshot-is-stale":       {reader, installation},
	"removed-address-stays-closed":        {changedMember, memberChange},
	"repeated-compaction-crashes":         {exited, anySnapshot},
	"replaced-entry-reported-as-failure":  {denier, denial},
	"replaced-snapshot-stops-leader":      {exited, anySnapshot},
	"snapshot-has-previous-configuration": {anyNode, installation + "|" + restart},
	"snapshot-keeps-stale-term":           {stalled, installation},
	"watch-misses-event-at-boundary":      {proving, anySnapshot},

	"read-no-quorum":     {reader, cut},
	"read-check-quorum":  {reader, cut},
	"read-before-noop":   {reader, election},
	"wall-clock-lease":   {reader, clockChange},
	"vote-not-persisted": {anyNode, restart},
	"term-not-persisted": {restarted, restart},
	"vote-by-length":     {reader, election},
	"stale-vote-reply":   {reader, election},
	"figure-8":           {proving, earlierTerm},
	"always-truncate":    {reader, removal},
	"commit-not-capped":  {writer, ownTail},
	"stale-append-reply": {writer, noMajority},
	"next-index-stuck":   {stalled, stall},
	"answer-by-index":    {writer, replacement},
	"ack-before-fsync":   {restarted, powerFailure},
	"snapshot-no-fsync":  {restarted, powerFailure},
	"stale-snapshot":     {reader, installation},
	"torn-tail-panic":    {exited, tornWrite + "|" + powerFailure},
}

func anyNode(run *rundir.Run, _ *rundir.Judgement) []string { return run.Facts.Nodes }

func exited(_ *rundir.Run, j *rundir.Judgement) []string { return nodesOfFinding(j) }

func stalled(_ *rundir.Run, j *rundir.Judgement) []string { return nodesOfFinding(j) }

// nodesOfFinding returns the nodes of the finding that decides a run.
func nodesOfFinding(j *rundir.Judgement) []string {
	for _, f := range evidence.Deciding(j.Verdict, j.Results).Findings() {
		if f.Excuse == nil {
			return f.Nodes
		}
	}
	return nil
}

// inProof returns the nodes of those operations of the first proof that match. A bug that a trace reveals first has the
// nodes of that finding.
func inProof(j *rundir.Judgement, matches func(checkers.Violation, histories.Operation) bool) []string {
	all := evidence.Violations(j.Results)
	if len(all) == 0 {
		return nodesOfFinding(j)
	}
	return evidence.NodesOf(lists.Filter(all[0].Core, func(op histories.Operation) bool {
		return op.Node != "" && matches(all[0], op)
	}))
}

func proving(_ *rundir.Run, j *rundir.Judgement) []string {
	return inProof(j, func(checkers.Violation, histories.Operation) bool { return true })
}

func reader(_ *rundir.Run, j *rundir.Judgement) []string {
	return inProof(j, func(v checkers.Violation, op histories.Operation) bool { return op.Return == v.At })
}

func writer(_ *rundir.Run, j *rundir.Judgement) []string {
	return inProof(j, func(_ checkers.Violation, op histories.Operation) bool { return histories.IsUpdate(op.F, op.Input) })
}

func denier(run *rundir.Run, j *rundir.Judgement) (nodes []string) {
	for _, v := range evidence.Violations(j.Results) {
		write, _ := causes.HiddenWrite(v, run.History.Events)
		return []string{write.Node}
	}
	return nil
}

func targetsOf(run *rundir.Run, matches func(histories.FaultEffect) bool) (nodes []string) {
	for _, e := range run.History.Events {
		if e.Fault != nil && matches(schedule.FaultEffects()[e.Fault.Name]) {
			nodes = lists.Union(nodes, e.Fault.Nodes)
		}
	}
	return nodes
}

func restarted(run *rundir.Run, _ *rundir.Judgement) []string {
	return targetsOf(run, func(e histories.FaultEffect) bool { return e.Process == histories.ProcessEnded })
}

func changedMember(run *rundir.Run, _ *rundir.Judgement) []string {
	return targetsOf(run, func(e histories.FaultEffect) bool { return e.Rejoins })
}

var (
	nodeName    = regexp.MustCompile(`\bn\d\b`)
	accusedNode = regexp.MustCompile(`(?:on|because of) (n\d)\b`)
	// explanation matches the lines of a summary with the cause, without its advice, and with the story.
	explanation = regexp.MustCompile(`(?m)^Likely cause: .*?(Look at|$)|^\d+\. At .*`)
)

// score reads a report as it was saved, so the runs of any release can be scored.
func (want rightReport) score(t *testing.T, dir rundir.Directory) (title string, isRight, blamesInnocent bool) {
	run, runErr := rundir.Load(dir)
	j, judgementErr := rundir.LoadJudgement(dir)
	summary, summaryErr := os.ReadFile(dir.Summary())
	if err := cmp.Or(runErr, judgementErr, summaryErr); err != nil {
		t.Fatal(err)
	}
	guilty := want.nodes(run, j)
	isGuilty := func(node string) bool { return slices.Contains(guilty, node) }
	accused := accusedNode.FindStringSubmatch(j.Title)
	blamesInnocent = accused != nil && !isGuilty(accused[1])
	text := j.Title + strings.Join(explanation.FindAllString(string(summary), -1), "\n")
	namesNode := slices.ContainsFunc(nodeName.FindAllString(j.Title, -1), isGuilty)
	return j.Title, namesNode && !blamesInnocent && regexp.MustCompile(want.event).MatchString(text), blamesInnocent
}

// CAPSIZE_MUTANT_RUNS may name a directory that has a failed run for each of some mutants, under its name. Otherwise the
// test simulates those of the reference node.
func TestReportsNameTheNodeAndTheEventOfEachMutant(t *testing.T) {
	testenv.Nightly(t)
	runs := make(map[string]string)
	leastPercent := 75
	if saved := os.Getenv("CAPSIZE_MUTANT_RUNS"); saved == "" {
		runs = simulateFieldMutants(t)
		leastPercent = 40 // a trace often reveals the bug first, and the title then names its invariant instead of an event
	} else {
		for name := range rightReports {
			runs[name] = filepath.Join(saved, name)
		}
	}
	all, right := 0, 0
	for _, name := range slices.Sorted(maps.Keys(runs)) {
		if _, err := os.Stat(runs[name]); err != nil {
			continue
		}
		title, isRight, blamesInnocent := rightReports[name].score(t, rundir.Directory(runs[name]))
		t.Logf("%s: right: %t: %s", name, isRight, title)
		if blamesInnocent {
			t.Errorf("%s: the title blames an innocent node: %s", name, title)
		}
		all++
		if isRight {
			right++
		}
	}
	t.Logf("%d of %d reports are right", right, all)
	if all == 0 || 100*right < leastPercent*all {
		t.Errorf("want at least %d %%", leastPercent)
	}
}

// buildFieldMutants builds the mutants that were written from public bug reports.
func buildFieldMutants(t *testing.T) ([]Mutant, *builds) {
	root, err := harness.SourceRoot()
	if err != nil {
		t.Fatal(err)
	}
	corpus, err := Load(filepath.Join(root, "ci", "mutants", "field"), nil)
	if err != nil {
		t.Fatal(err)
	}
	built, err := buildAll(t.Context(), corpus, root, t.TempDir(), false)
	if err != nil {
		t.Fatal(err)
	}
	return corpus, built
}

// simulateFieldMutants returns the first failed run of each mutant that a simulation finds.
func simulateFieldMutants(t *testing.T) map[string]string {
	corpus, built := buildFieldMutants(t)
	runs := make(map[string]string)
	for _, m := range corpus {
		if m.realOnly() {
			continue
		}
		dir := t.TempDir()
		saveFailures(t, built, &m, 1, dir)
		if found, _ := filepath.Glob(filepath.Join(dir, "0", "[0-9]*")); len(found) > 0 { // the pattern is valid
			runs[m.Name] = found[0]
		}
	}
	return runs
}
