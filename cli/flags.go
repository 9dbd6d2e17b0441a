package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/mistakes"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems/maelstrom"
)

// flagGroups are the headings of the help, with their flags. All other flags are below "Other
// flags".
var flagGroups = []struct {
	heading string
	keys    []string
}{
	{"Run", []string{"time-limit", "seed", "name", "runs", "keep-data", "config"}},
	{"System under test", []string{"system", "system-version", "system-file", "node-binary", "node-args", "node-env"}},
	{
		"Cluster", []string{
			"cluster", "nodes", "base-port", "image", "hosts", "ssh-key", "ssh-known-hosts", "ssh-config", "probe-port",
			"agent-binary", "ready-limit", "link-delay",
		},
	},
	{"Clients", []string{"workload", "concurrency", "rate", "load", "keys", "ops-per-key", "op-timeout", "consistency"}},
	{"Faults", []string{"nemesis", "nemesis-interval", "nemesis-overlap", "swarm", "outage-limit", "schedule",
		"upgrade-to", "strict-names"}},
	{
		"Checks", []string{
			"stop-on-violation", "hold", "recovery-limit", "serve-within", "min-ok", "log-pattern", "log-ignore",
			"check-timeout", "check-memory",
		},
	},
}

// values returns the values that a flag accepts; nil if they cannot be listed.
func values(key string) []string {
	switch key {
	case "system":
		return harness.Systems()
	case "workload":
		return harness.Workloads()
	case "cluster":
		return harness.Clusters()
	case "load":
		return harness.Loads()
	case "consistency":
		return consistency.Names()
	case "nemesis":
		return slices.Concat(schedule.Groups(), schedule.ScenarioNames(), []string{"none"})
	}
	return nil
}

// showGroups groups the flags of a plan in the help of a command, and completes their values.
func showGroups(cmd *cobra.Command) {
	cmd.SetUsageFunc(func(cmd *cobra.Command) error {
		_, err := io.WriteString(cmd.OutOrStderr(), usageText(cmd, columns()))
		return err
	})
	for _, field := range planFields(harness.DefaultPlan()) {
		if words := values(field.key); words != nil {
			// It only fails for an unknown flag.
			_ = cmd.RegisterFlagCompletionFunc(field.key, completeWords(words, field.value))
		}
	}
}

func usageText(cmd *cobra.Command, width int) string {
	var text strings.Builder
	fmt.Fprintf(&text, "Usage:\n  %s\n", cmd.UseLine())
	if cmd.HasExample() {
		fmt.Fprintf(&text, "\nExamples:\n%s\n", cmd.Example)
	}
	grouped := make(map[string]bool)
	for _, group := range flagGroups {
		flags := pflag.NewFlagSet(group.heading, pflag.ContinueOnError)
		flags.SortFlags = false
		for _, key := range group.keys {
			grouped[key] = true
			if flag := cmd.Flags().Lookup(key); flag != nil {
				flags.AddFlag(flag)
			}
		}
		if flags.HasFlags() {
			fmt.Fprintf(&text, "\n%s:\n%s", group.heading, flags.FlagUsagesWrapped(width))
		}
	}
	rest := pflag.NewFlagSet("rest", pflag.ContinueOnError)
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		if !grouped[flag.Name] {
			rest.AddFlag(flag)
		}
	})
	fmt.Fprintf(&text, "\nOther flags:\n%s", rest.FlagUsagesWrapped(width))
	return text.String()
}

const (
	minWidth = 60
	maxWidth = 120
)

// columns returns the width of the help.
func columns() int {
	width, _, err := term.GetSize(int(os.Stdout.Fd()))
	if err != nil {
		return maxWidth
	}
	return min(max(width, minWidth), maxWidth)
}

// completeWords completes a flag with words. A flag with a list accepts more of them after a comma.
func completeWords(words []string, value any) cobra.CompletionFunc {
	_, several := value.([]string)
	return func(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
		before := ""
		if comma := strings.LastIndexByte(typed, ','); several && comma >= 0 {
			before = typed[:comma+1]
		}
		var fitting []string
		for _, word := range words {
			if strings.HasPrefix(before+word, typed) {
				fitting = append(fitting, before+word)
			}
		}
		return fitting, cobra.ShellCompDirectiveNoFileComp
	}
}

// suggest returns the end of an error message for an unknown name, the first of those typed.
func suggest(typed, names []string) string {
	if len(typed) == 0 {
		return ""
	}
	name, found := mistakes.Nearest(typed[0], names)
	if !found {
		return ""
	}
	return "; did you mean " + name + "?"
}

// suggestFlag does the same for pflag's error about an unknown flag.
func suggestFlag(cmd *cobra.Command, err error) string {
	unknown := new(pflag.NotExistError)
	if !errors.As(err, &unknown) {
		return ""
	}
	if answer := maelstrom.Instead(unknown.GetSpecifiedName()); answer != "" {
		return ": " + answer
	}
	var names []string
	cmd.Flags().VisitAll(func(flag *pflag.Flag) { names = append(names, "--"+flag.Name) })
	return suggest([]string{"--" + unknown.GetSpecifiedName()}, names)
}
