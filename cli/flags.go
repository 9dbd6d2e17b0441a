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
	"github.com/capsize-raft/capsize/internal/base/faultspec"
	"github.com/capsize-raft/capsize/mistakes"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems/maelstrom"
)

// The headings of the flags of a plan.
const (
	runFlags     = "Run"
	systemFlags  = "System under test"
	clusterFlags = "Cluster"
	clientFlags  = "Clients"
	faultFlags   = "Faults"
	checkFlags   = "Checks"
)

// flagGroups are the headings of the help, with their flags.
var flagGroups = []struct {
	heading string
	keys    []string
}{
	{runFlags, []string{"time-limit", "overtime", "seed", "name", "runs", "keep-data", "config"}},
	{systemFlags, []string{"system", "system-version", "system-file", "settings", "node-binary", "node-args", "node-env",
		"groups"}},
	{
		clusterFlags, []string{
			"cluster", "nodes", "base-port", "image", "hosts", "ssh-key", "ssh-known-hosts", "ssh-config", "probe-port",
			"kube-context", "kube-namespace", "kube-privileges", "kube-storage-class", "agent-binary", "ready-limit",
			"link-delay",
		},
	},
	{clientFlags, []string{"workload", "concurrency", "rate", "load", "keys", "ops-per-key", "op-timeout", "consistency",
		"key-distribution", "value-size", "deletes", "idle"}},
	{faultFlags, []string{"nemesis", "nemesis-interval", "nemesis-overlap", "swarm", "outage-limit", "schedule",
		"optional-faults", "upgrade-to", "strict-names"}},
	{
		checkFlags, []string{
			"stop-on-violation", "hold", "recovery-limit", "serve-within", "min-ok", "log-pattern", "log-ignore",
			"probe-each-node", "probe-faults", "check-timeout", "check-memory", "require-complete",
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
	case "probe-faults":
		return faultspec.ProbeFaults()
	case "nemesis":
		return slices.Concat(schedule.Groups(), schedule.ScenarioNames(), []string{"none"})
	}
	return nil
}

// completeValues lets a shell complete the values of the flags of a plan.
func completeValues(cmd *cobra.Command) {
	for _, field := range planFields(harness.DefaultPlan()) {
		words := values(field.key)
		if words == nil {
			continue
		}
		directive := cobra.ShellCompDirectiveNoFileComp
		if field.key == "system" {
			directive = cobra.ShellCompDirectiveDefault // files, if no name fits
		}
		// It only fails for an unknown flag.
		_ = cmd.RegisterFlagCompletionFunc(field.key, completeWords(words, field.value, directive))
	}
}

// showOnly hides the flags of a plan except --config and the named ones. A heading stands for its flags.
func showOnly(cmd *cobra.Command, names ...string) {
	shown := keysOf(names)
	for _, field := range planFields(harness.DefaultPlan()) {
		cmd.Flags().Lookup(field.key).Hidden = !slices.Contains(shown, field.key)
	}
}

// hideFlags hides the named flags, which the command still accepts. A heading stands for its flags.
func hideFlags(cmd *cobra.Command, names ...string) {
	for _, key := range keysOf(names) {
		cmd.Flags().Lookup(key).Hidden = true
	}
}

// keysOf replaces each heading among names by its flags.
func keysOf(names []string) []string {
	keys := slices.Clone(names)
	for _, group := range flagGroups {
		if i := slices.Index(keys, group.heading); i >= 0 {
			keys = slices.Replace(keys, i, i+1, group.keys...)
		}
	}
	return keys
}

// addQuietFlag shows --quiet in the help of a command that prints its progress through [progressTo].
func addQuietFlag(cmd *cobra.Command) {
	cmd.Flags().BoolP("quiet", "q", false, "print only the result, where its details are, and how to repeat it")
}

// progressTo returns out, or a writer that discards the progress if the command line has --quiet.
func progressTo(cmd *cobra.Command, out io.Writer) io.Writer {
	if isQuiet(cmd) {
		return io.Discard
	}
	return out
}

func isQuiet(cmd *cobra.Command) bool {
	quiet, _ := cmd.Flags().GetBool("quiet") // without the flag it is false
	return quiet
}

// usageText returns the help of a command after its description.
func usageText(cmd *cobra.Command, width int) string {
	var text strings.Builder
	text.WriteString("Usage:\n")
	if cmd.HasParent() && cmd.Runnable() {
		fmt.Fprintf(&text, "  %s\n", cmd.UseLine())
	}
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&text, "  %s [command]\n", cmd.CommandPath())
	}
	section := func(heading, body string) {
		if body != "" {
			fmt.Fprintf(&text, "\n%s:\n%s\n", heading, strings.TrimRight(body, "\n"))
		}
	}
	section("Examples", cmd.Example)
	for _, group := range slices.Concat(cmd.Groups(), []*cobra.Group{{Title: "Commands"}}) {
		var list strings.Builder
		for _, sub := range cmd.Commands() {
			if sub.GroupID == group.ID && !sub.Hidden {
				fmt.Fprintf(&list, "  %-*s %s\n", sub.NamePadding(), sub.Name(), sub.Short)
			}
		}
		section(group.Title, list.String())
	}
	own, groups := shownFlags(cmd)
	section("Flags", own.FlagUsagesWrapped(width))
	for i, group := range groups {
		section(flagGroups[i].heading, group.FlagUsagesWrapped(width))
	}
	return text.String()
}

// shownFlags returns the flags in the help of a command: its own, and those of a plan for each of flagGroups. A few
// flags of a plan need no headings, and count as its own.
func shownFlags(cmd *cobra.Command) (own *pflag.FlagSet, groups []*pflag.FlagSet) {
	const few = 12
	var shown []*pflag.Flag
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden {
			shown = append(shown, flag)
		}
	})
	newSet := func() *pflag.FlagSet {
		set := pflag.NewFlagSet("", pflag.ContinueOnError)
		set.SortFlags = false
		return set
	}
	if cmd.Flags().Lookup("config") != nil && len(shown) > few {
		for _, group := range flagGroups {
			set := newSet()
			for _, key := range group.keys {
				if i := slices.Index(shown, cmd.Flags().Lookup(key)); i >= 0 {
					set.AddFlag(shown[i])
					shown = slices.Delete(shown, i, i+1)
				}
			}
			groups = append(groups, set)
		}
	}
	own = newSet()
	for _, flag := range shown {
		own.AddFlag(flag)
	}
	return own, groups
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
func completeWords(words []string, value any, directive cobra.ShellCompDirective) cobra.CompletionFunc {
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
		return fitting, directive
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
