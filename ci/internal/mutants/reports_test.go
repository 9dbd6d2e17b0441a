package mutants

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/reports"
)

// faultyNode is the only node that runs a mutant, so the others are innocent whatever a report concludes.
const faultyNode = "n2"

// eventOfMutant has a pattern for the event that each mutant in testdata/reports needs. It follows from the patch.
var eventOfMutant = map[string]string{
	"install-freezes-commit-index":    installation,
	"install-keeps-old-reader":        installation,
	"failed-snapshot-blocks-writes":   `error with a snapshot|sending the snapshot`,
	"restored-node-ignores-snapshots": restart,
	"restarted-node-cannot-lead":      restart,
	"repaired-log-closes-peers":       `power failure|torn write|repaired the log`,
	"handover-crashes-former-leader":  transfer,
	"successor-commits-alone":         transfer,
	"lost-quorum-confirms-reads":      lostQuorum,
	"lost-quorum-stops-replication":   lostQuorum,
	"removal-breaks-next-snapshot":    `was (removed|replaced|asked to leave)|` + memberChange,
	"former-learner-drops-reads":      `was (demoted|added|asked to stop voting)|` + memberChange,
}

// The events of several mutants.
const (
	installation = `installed a snapshot|received the snapshot`
	restart      = `restarted`
	lostQuorum   = `lost its quorum`
	transfer     = `a transfer began|asked to (take|hand) over`
	memberChange = `change of the members`
)

// accusedNode matches a title that names a single node as the place or the cause of its failure.
var accusedNode = regexp.MustCompile(`(?:on|caused by) (n\d)(?:$| after| took)`)

// A report is right if its title, its cause or its shared events name the faulty node and the event, and if it blames
// no other node. The story does not count, because it has most events of a short test. CAPSIZE_MUTANT_RUNS may name a
// directory that keeps the runs.
func TestReportsNameTheNodeAndTheEventOfEachMutant(t *testing.T) {
	testenv.Nightly(t)
	dir := cmp.Or(os.Getenv("CAPSIZE_MUTANT_RUNS"), t.TempDir())
	plan := harness.DefaultPlan()
	plan.System = "command"
	plan.SystemFile = writeBlackBox(t, filepath.Join("testdata", "reports"), dir)
	plan.Cluster = "virtual"
	plan.Seed = 1
	all, right, rightAlone := 0, 0, 0
	for _, name := range sortedKeys(eventOfMutant) {
		t.Run(name, func(t *testing.T) {
			all++
			plan.Runs = filepath.Join(dir, "runs", name)
			plan.Settings = []string{"mutant=" + name}
			search, err := search.Run(t.Context(), harness.Runner{}, search.Options{Plan: plan, Budget: 2 * time.Minute, Shrink: 30 * time.Second})
			if err != nil {
				t.Fatal(err)
			}
			if len(search.Failures) == 0 {
				t.Skip("not found, which counts as a wrong report: " + search.Headline)
			}
			report := reports.RunOf(search.Failures[0].Run)
			if isRight(t, report, eventOfMutant[name]) {
				right++
			}
			report.Shared = nil
			report.Title, _ = reports.TitleOf(report)
			if isRight(t, report, eventOfMutant[name]) {
				rightAlone++
			}
		})
	}
	t.Logf("%d of %d reports are right, and %d without the comparison of failed and passed tests", right, all, rightAlone)
	if all == 0 || 4*right < 3*all {
		t.Error("want at least three quarters")
	}
}

func isRight(t *testing.T, report *reports.Run, event string) bool {
	cause := report.Cause()
	text := report.Title + "\n" + cause.Text
	for _, e := range report.Shared {
		text += fmt.Sprintf("\n%s: %s %s", e.Node, e, e.Line)
	}
	accused := accusedNode.FindStringSubmatch(report.Title)
	if accused != nil && accused[1] != faultyNode || cmp.Or(cause.Node, faultyNode) != faultyNode {
		t.Errorf("an innocent node is blamed:\n%s", text)
		return false
	}
	// A list of nodes, such as a quorum, singles out none.
	namesNode := strings.Contains(listOfNodes.ReplaceAllString(text, ""), faultyNode)
	namesEvent := regexp.MustCompile(event).MatchString(text)
	t.Logf("node: %t, event: %t\n%s", namesNode, namesEvent, text)
	return namesNode && namesEvent
}

var listOfNodes = regexp.MustCompile(`\(n\d[^)]*\)|n\d((,| and| or| \|)? n\d)+`)

// writeBlackBox writes the source with all mutants of a directory, and returns its system file. The setting mutant
// selects the mutant of [faultyNode].
func writeBlackBox(t *testing.T, mutants, dir string) (systemFile string) {
	corpus, err := Load(mutants, nil)
	if err != nil {
		t.Fatal(err)
	}
	dir = filepath.Join(dir, "source")
	if err := WriteSource(t.Context(), append(corpus, Mutant{Name: "correct"}), dir); err != nil {
		t.Fatal(err)
	}
	text := fmt.Appendf(bytes.Replace(BlackBox, []byte("vary:\n"), []byte("vary:\n  mutant: [correct]\n"), 1),
		"package: ./cmd/raftnode\nenv: {%s: '{{if eq .Node %q}}{{.Setting \"mutant\"}}{{else}}correct{{end}}'}\n",
		Selector, faultyNode)
	systemFile = filepath.Join(dir, "raftnode.yaml")
	if err := os.WriteFile(systemFile, text, 0o644); err != nil {
		t.Fatal(err)
	}
	return systemFile
}
