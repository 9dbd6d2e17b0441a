package cli

import (
	"flag"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
	"github.com/capsize-raft/capsize/internal/commands/schema"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

var update = flag.Bool("update", false, "write the reference pages in docs anew")

// TestTheReferenceIsWhatTheTablesSay also fails for an entry without a description.
func TestTheReferenceIsWhatTheTablesSay(t *testing.T) {
	for page, data := range map[string]any{
		"command-line.md": commandLinePage(),
		"keys.md":         keysPage(),
		"faults.md":       newFaultsPage(),
		"rules.md":        rulesPage(),
		"checkers.md":     checkersPage(t),
	} {
		var want strings.Builder
		if err := writeReference(&want, os.DirFS("."), page, data); err != nil {
			t.Error(err)
			continue
		}
		if page == "faults.md" && printed(t, "faults --markdown") != want.String() {
			t.Error("checker faults --markdown prints another page")
		}
		path := filepath.Join("..", "docs", page)
		if *update {
			if err := os.WriteFile(path, []byte(want.String()), 0o644); err != nil {
				t.Error(err)
			}
		}
		if got, err := os.ReadFile(path); err != nil || string(got) != want.String() {
			t.Errorf("docs/%s is not up to date (%v): go test ./cli -run Reference -update", page, err)
		}
	}
}

func TestTheReferenceRefusesAnEntryWithoutADescription(t *testing.T) {
	const name = "undescribed"
	items := []verdict.Description{{Name: name}}
	topics := []verdict.Topic{{Title: "New", Items: items}}
	faults := newFaultsPage()
	faults.Groups[0].Faults[0].About = schedule.About{Name: name}
	with := func(page map[string]any, field string, value any) map[string]any {
		page[field] = value
		return page
	}
	for _, c := range []struct {
		page string
		data any
	}{
		{"command-line.md", with(commandLinePage(), "RunFlags", topics)},
		{"keys.md", with(keysPage(), "System", []*schema.Section{{Keys: []schema.Key{{Name: name}}}})},
		{"faults.md", faults},
		{"rules.md", with(rulesPage(), "Topics", [][]rules.Rule{{{Name: name}}})},
		{"checkers.md", with(checkersPage(t), "Workloads", []workloadEntry{{Name: name}})},
		{"checkers.md", with(checkersPage(t), "Kinds", topics)},
	} {
		err := writeReference(io.Discard, os.DirFS("."), c.page, c.data)
		if err == nil || !strings.Contains(err.Error(), name+" has no description") {
			t.Errorf("%s: %v", c.page, err)
		}
	}
}

// These names are defined outside of the tables from which the pages are written.
func TestTheReferenceDescribesEveryKindRoleAndState(t *testing.T) {
	kinds := verdict.CheckerKinds()
	for _, topic := range verdict.KindTopics {
		kinds = append(kinds, lists.Map(topic.Items, func(d verdict.Description) string { return d.Name })...)
	}
	if lacking := schedule.Without(verdict.Kinds(), kinds); len(lacking) > 0 {
		t.Errorf("verdict.KindTopics does not describe %v", lacking)
	}
	page := printed(t, "faults --markdown")
	_, format, _ := strings.Cut(page, "\n## A schedule\n")
	for _, name := range slices.Concat(schedule.Roles, schedule.States, []string{schedule.Acknowledged}) {
		if !strings.Contains(format, inCodeFont(name)) {
			t.Errorf("the format of a schedule lacks %s", name)
		}
	}
}

func keysPage() map[string]any {
	run, _, _ := newRoot(new(harness.Status)).Find([]string{"run"})
	var withoutFlag []verdict.Description
	for _, key := range plankey.All {
		if run.Flags().Lookup(key.Name) == nil {
			withoutFlag = append(withoutFlag, verdict.Description{Name: key.Name, Meaning: key.Help})
		}
	}
	return map[string]any{
		"System": fileSchema("system").Sections(), "Matrix": fileSchema("matrix").Sections("plan"), "Plan": withoutFlag,
		"NodeNames": command.NodeNames, "RequestNames": command.RequestNames, "FunctionNames": command.FunctionNames,
	}
}

func rulesPage() map[string]any {
	variations := lists.Map(moves.Variations, func(v moves.Variation) string { return v.Name })
	return map[string]any{"Count": len(rules.All), "Topics": byTopic(rules.All), "Variations": variations}
}

type workloadEntry struct {
	Name, Meaning string
	Checkers      []string
}

func checkersPage(t *testing.T) map[string]any {
	t.Helper()
	var workloads []workloadEntry
	for _, name := range harness.Workloads() {
		if name == "model" { // It cannot be made without a model.
			workloads = append(workloads, workloadEntry{name, aboutWorkloads[name], []string{name}})
			continue
		}
		workload, err := load.Workloads[name](load.Options{Nodes: []string{"n1"}, Keys: 5, OpsPerKey: 120})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		names := lists.Map(workload.Checkers(checkers.Limits{}), checkers.Checker.Name)
		workloads = append(workloads, workloadEntry{name, aboutWorkloads[name], names})
	}
	all := excuses.Descriptions()
	return map[string]any{
		"Workloads": workloads, "Models": consistency.Names(), "Checkers": verdict.CheckerTopics, "Needs": verdict.Needs(),
		"Excuses": lists.Filter(all, func(e excuses.Description) bool { return e.Ground.Suffices() }),
		"Guesses": lists.Filter(all, func(e excuses.Description) bool { return !e.Ground.Suffices() }),
		"Kinds":   verdict.KindTopics, "CheckerKinds": verdict.CheckerKinds(),
	}
}
