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
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/systems/maelstrom"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// values returns the values that a flag accepts; nil if they cannot be listed.
func values(key *plankey.Key) []string {
	switch key {
	case plankey.System:
		return harness.Systems()
	case plankey.Workload:
		return harness.Workloads()
	case plankey.Cluster:
		return append(harness.Clusters(), plans.Virtual)
	case plankey.Load:
		return harness.Loads()
	case plankey.Consistency:
		return consistency.Names()
	case plankey.ProbeFaults:
		return faultspec.ProbeFaults()
	case plankey.Nemesis:
		return slices.Concat(schedule.Groups(), schedule.ScenarioNames(), []string{"none"})
	}
	return nil
}

// completeValues lets a shell complete the values of the flags of a plan.
func completeValues(cmd *cobra.Command) {
	for key, field := range plankey.Values(new(harness.DefaultPlan())) {
		words := values(key)
		if words == nil {
			continue
		}
		directive := cobra.ShellCompDirectiveNoFileComp
		if key == plankey.System {
			directive = cobra.ShellCompDirectiveDefault // files, if no name fits
		}
		// It only fails for an unknown flag.
		_ = cmd.RegisterFlagCompletionFunc(key.Name, completeWords(words, field.Interface(), directive))
	}
}

// showOnly hides the flags of a plan except --config and these.
func showOnly(cmd *cobra.Command, shown ...*plankey.Key) {
	for _, key := range plankey.All {
		cmd.Flags().Lookup(key.Name).Hidden = !slices.Contains(shown, key)
	}
}

// hideFlags omits flags from the help of a command, which still accepts them.
func hideFlags(cmd *cobra.Command, keys ...*plankey.Key) {
	for _, key := range keys {
		cmd.Flags().Lookup(key.Name).Hidden = true
	}
}

// hideSearchedDefaults removes the defaults that a search does not use from the help of a command.
func hideSearchedDefaults(cmd *cobra.Command) {
	// The help omits a default that is the zero value of its type.
	zeroValues := map[string]string{"duration": "0", "int": "0", "float64": "0", "string": "", "stringSlice": "[]"}
	for _, key := range plankey.All {
		if key.Is(plankey.Searched) {
			flag := cmd.Flags().Lookup(key.Name)
			flag.DefValue = zeroValues[flag.Value.Type()]
			flag.Usage += " (default: the search chooses)"
		}
	}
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

// suggest returns the end of an error message for an unknown name.
func suggest(typed string, names []string) string {
	if name, found := mistakes.Nearest(typed, names); found {
		return "; did you mean " + name + "?"
	}
	return ""
}

// suggestFlag does the same for pflag's error about an unknown flag.
func suggestFlag(cmd *cobra.Command, err error) string {
	unknown, isUnknown := errors.AsType[*pflag.NotExistError](err)
	if !isUnknown {
		return ""
	}
	if answer := maelstrom.Instead(unknown.GetSpecifiedName()); answer != "" {
		return ": " + answer
	}
	var names []string
	cmd.Flags().VisitAll(func(flag *pflag.Flag) { names = append(names, "--"+flag.Name) })
	return suggest("--"+unknown.GetSpecifiedName(), names)
}
