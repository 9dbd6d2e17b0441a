package cli

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
)

func TestTheTableHasOneRowForEachFieldOfThePlan(t *testing.T) {
	fields := 0
	for key, field := range plankey.Values(new(harness.DefaultPlan())) {
		fields++
		if key == nil || key.Help == "" {
			t.Errorf("the field with the default %v has the row %+v", field, key)
		}
	}
	if fields != len(plankey.All) {
		t.Errorf("the plan has %d fields, and the table %d rows", fields, len(plankey.All))
	}
}

func TestTheFullHelpOfASearchHasEveryFlagThatWorks(t *testing.T) {
	status := new(harness.Status)
	explore, simulate := newExplore(nil, status), newSimulate(nil, status)
	for _, key := range plankey.All {
		if explore.Flags().Lookup(key.Name).Hidden {
			t.Errorf("explore hides --%s", key.Name)
		}
		works := key.Is(plankey.InProgram) || slices.Contains(clusterKeys, key.Name)
		if simulate.Flags().Lookup(key.Name).Hidden == works {
			t.Errorf("--%s works for simulate: %t, but its help says the opposite", key.Name, works)
		}
	}
}

func TestTheHelpHasGroupsExamplesAndValues(t *testing.T) {
	cmd := newRun(new(harness.Status))
	text := usageText(cmd, 100)
	for _, want := range []string{"\nFaults:\n      --nemesis ", "\nExamples:\n  # Test five", "checker systems", "checker workloads", "\nFlags:\n      --json "} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	for line := range strings.Lines(text) {
		if len(line) > 101 {
			t.Errorf("a line of %d characters: %s", len(line), line)
		}
	}
}

func TestTheHelpOfEveryCommandFitsATerminal(t *testing.T) {
	for _, cmd := range newRoot(new(harness.Status)).Commands() {
		for line := range strings.Lines(cmd.Long + "\n" + cmd.Example) {
			if length := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); length > 80 && cmd.Name() != "completion" {
				t.Errorf("checker %s --help: a line of %d characters: %s", cmd.Name(), length, line)
			}
		}
	}
}

func TestFlagsAreCompletedByTheirValues(t *testing.T) {
	for typed, want := range map[string][]string{"pau": {"pause"}, "kill,pa": {"kill,packet", "kill,partition", "kill,pause"}, "x": nil} {
		got, directive := completeWords([]string{"kill", "packet", "partition", "pause"}, []string(nil), cobra.ShellCompDirectiveNoFileComp)(nil, nil, typed)
		if !slices.Equal(got, want) || directive != cobra.ShellCompDirectiveNoFileComp {
			t.Errorf("%s is completed by %q", typed, got)
		}
	}
	if got, _ := completeWords([]string{"local"}, "", 0)(nil, nil, "docker,l"); got != nil {
		t.Errorf("a flag of one word is completed by %q", got)
	}
}

func TestTheNearestNameIsSuggested(t *testing.T) {
	for line, want := range map[string]string{
		"run --time-limt=5s":  `did you mean --time-limit?`,
		"run --zzzzzzzz":      "",
		"rn":                  "did you mean run?",
		"rnu --system x.yaml": "did you mean run?",
		"help chekc":          "did you mean check",
		"test":                "did you mean run",
		"run --workload bnk":  "did you mean bank?",
		"zzzzzzzz":            "",
		"run runs":            "",
	} {
		root := newRoot(new(harness.Status))
		root.SetArgs(strings.Fields(line))
		err := root.Execute()
		if err == nil || !strings.Contains(err.Error(), want) || want == "" && strings.Contains(err.Error(), "mean") {
			t.Errorf("checker %s: %v, want %q", line, err, want)
		}
	}
}

func TestAnErrorNamesTheOriginOfTheValue(t *testing.T) {
	for want, c := range map[string]struct {
		file string
		env  map[string]string
		args []string
	}{
		`invalid value "0" for --keys: `:                      {args: []string{"--keys=0"}, file: "keys: -1"},
		`invalid value "0" for CAPSIZE_KEYS: `:                {env: map[string]string{"CAPSIZE_KEYS": "0"}, file: "keys: -1"},
		`invalid value "-1" for keys in capsize.yaml: `:       {file: "keys: -1"},
		`invalid value "30" for time-limit in capsize.yaml: `: {file: "time-limit: 30"},
		`invalid value "-5" for --keys: `:                     {args: []string{"--keys=-5"}},
	} {
		t.Run(want, func(t *testing.T) {
			if _, err := resolved(t, c.file, c.env, c.args...); err == nil || !strings.HasPrefix(err.Error(), want) {
				t.Errorf("%v, want %q first", err, want)
			}
		})
	}
}
