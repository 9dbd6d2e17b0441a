package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func newFaults() *cobra.Command {
	var markdown bool
	cmd := &cobra.Command{
		Use:   "faults [NAME …]",
		Short: "List all faults and their parameters",
		Long: `List all faults and scenarios, or those with the given names or groups.
"checker doctor" tests which of them a cluster supports.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			if markdown {
				_, err := io.WriteString(cmd.OutOrStdout(), schedule.Reference())
				return err
			}
			var wanted []string
			for _, name := range names {
				in := schedule.FaultsIn(name)
				if len(in) == 0 {
					return harness.InvalidValue("NAME", name, "a group ("+strings.Join(schedule.Groups(), ", ")+"), a scenario ("+
						strings.Join(schedule.ScenarioNames(), ", ")+") or a fault ("+strings.Join(schedule.FaultNames(), ", ")+")")
				}
				wanted = append(wanted, in...)
			}
			var text strings.Builder
			for _, fault := range schedule.Faults() {
				if about := fault.About(); len(names) == 0 || slices.Contains(wanted, about.Name) {
					writeFault(&text, about)
				}
			}
			for _, s := range schedule.Scenarios() {
				if len(names) == 0 || slices.Contains(names, s.Name) {
					fmt.Fprintf(&text, "%s  (scenario)\n    %s\n    finds %s\n\n", s.Name, s.Meaning, s.Finds)
				}
			}
			return printWrapped(cmd.OutOrStdout(), text.String())
		},
	}
	cmd.Flags().BoolVar(&markdown, "markdown", false, "print docs/faults.md")
	return cmd
}

// writeFault describes one fault.
func writeFault(out io.Writer, about schedule.About) {
	random := ""
	if len(about.Cards) == 0 {
		random = ", never at random"
	}
	fmt.Fprintf(out, "%s  (group %s%s)\n    %s\n", about.Name, about.GroupName(), random, about.Meaning)
	for _, p := range about.Params {
		fmt.Fprintf(out, "    %s=%s  %s: %s\n", p.Name, p.Default, p.Values(), p.Meaning)
	}
	fmt.Fprintln(out)
}
