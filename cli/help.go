package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
)

// maxHelpFlags is the number of flags that --help lists at most. A command with more lists only the commonFlags, and
// the flags of its examples.
const maxHelpFlags = 20

// commonFlags are those that most people need.
var commonFlags = []string{
	"system", "cluster", "nodes", "workload", "rate", "nemesis", "schedule", "time-limit", "seed", "config", "known",
	"budget", "parallel", "list", "json", "quiet", "help", helpAll,
}

const helpAll = "help-all"

// addHelpFlags gives all commands --help and --help-all. They share a variable, so that cobra shows the help for both.
func addHelpFlags(root *cobra.Command) {
	wanted := root.PersistentFlags().BoolP("help", "h", false, "show this help")
	root.PersistentFlags().BoolVar(wanted, helpAll, false, "show the help with all flags and commands")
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
	all := cmd.Flags().Changed(helpAll)
	section("Examples", cmd.Example)
	for _, group := range slices.Concat(cmd.Groups(), []*cobra.Group{{Title: "Commands"}}) {
		if group.ID == developGroup && !all {
			continue
		}
		var list strings.Builder
		for _, sub := range cmd.Commands() {
			isInTable := !all && !cmd.HasParent() && hasPurpose(sub.Name())
			if sub.GroupID == group.ID && !sub.Hidden && !isInTable {
				fmt.Fprintf(&list, "  %-*s %s\n", sub.NamePadding(), sub.Name(), sub.Short)
			}
		}
		section(group.Title, list.String())
	}
	flags := usedFlags(cmd)
	shown := flags
	if !all && len(flags) > maxHelpFlags {
		inExamples := strings.Fields(cmd.Example)
		shown = lists.Filter(flags, func(f *pflag.Flag) bool {
			return slices.Contains(commonFlags, f.Name) || slices.Contains(inExamples, "--"+f.Name)
		})
	}
	own, groups := groupFlags(cmd, slices.DeleteFunc(slices.Clone(shown), isShared))
	section("Flags", describeFlags(own, width))
	section(sharedHeading, describeFlags(lists.Filter(shown, isShared), width))
	for i, group := range groups {
		section(string(plankey.Groups[i]), describeFlags(group, width))
	}
	if more := len(flags) - len(shown); more > 0 {
		fmt.Fprintf(&text, "\n%s --%s lists %d more flags.\n", cmd.CommandPath(), helpAll, more)
	}
	return text.String()
}

// usedFlags returns the flags of a command, except those that it only accepts.
func usedFlags(cmd *cobra.Command) (used []*pflag.Flag) {
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden {
			used = append(used, flag)
		}
	})
	return used
}

// groupFlags divides flags into the command's own, and those of a plan for each of its groups. A few flags of a plan
// need no headings, and count as its own.
func groupFlags(cmd *cobra.Command, flags []*pflag.Flag) (own []*pflag.Flag, groups [][]*pflag.Flag) {
	const few = 12
	own = slices.Clone(flags)
	if cmd.Flags().Lookup("config") == nil || len(flags) <= few {
		return own, nil
	}
	for _, group := range plankey.Groups {
		names := plankey.Names(plankey.In(group)...)
		if group == plankey.RunGroup {
			names = append(names, "config")
		}
		var members []*pflag.Flag
		for _, key := range names {
			if i := slices.Index(own, cmd.Flags().Lookup(key)); i >= 0 {
				members = append(members, own[i])
				own = slices.Delete(own, i, i+1)
			}
		}
		groups = append(groups, members)
	}
	return own, groups
}

// describeFlags returns the lines of the help for some flags, in their order.
func describeFlags(flags []*pflag.Flag, width int) string {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	set.SortFlags = false
	for _, flag := range flags {
		shown := *flag
		if flag.Value.Type() == "bool" {
			// Without the method IsBoolFlag, the library does not append "[=true|false]" to the name of every switch.
			shown.Value = struct{ pflag.Value }{flag.Value}
		}
		set.AddFlag(&shown)
	}
	return set.FlagUsagesWrapped(width)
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
