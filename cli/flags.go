package cli

import (
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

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
		"key-distribution", "value-size", "deletes", "idle", "extra-clients"}},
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

// addJSONFlag adds --json, which [wantsJSON] reads.
func addJSONFlag(cmd *cobra.Command, usage string) { cmd.Flags().Bool("json", false, usage) }

func wantsJSON(cmd *cobra.Command) bool {
	wanted, _ := cmd.Flags().GetBool("json") // without the flag it is false
	return wanted
}

// textOutput returns where a command prints text for people. With --json, the standard output has only the result.
func textOutput(cmd *cobra.Command) io.Writer {
	if wantsJSON(cmd) {
		return cmd.ErrOrStderr()
	}
	return cmd.OutOrStdout()
}

func isQuiet(cmd *cobra.Command) bool {
	quiet, _ := cmd.Flags().GetBool("quiet") // without the flag it is false
	return quiet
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
