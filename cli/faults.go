package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// These are the two kinds of virtual time, which have different faults.
var (
	withPackage     = schedule.Place{Name: "virtual time, with package", Works: protocol.Simulates}
	underSupervisor = schedule.Place{
		Name:  "virtual time, without package",
		Works: func(f schedule.Fault, params schedule.Params) bool { return whyNotSupervised(f.About(), params) == "" },
	}
)

func newFaults() *cobra.Command {
	var markdown bool
	cmd := &cobra.Command{
		Use:   "faults [NAME …]",
		Short: "List the faults, or describe some",
		Long: `List the faults and scenarios, and say which of them --nemesis accepts. With
names or groups, describe these faults and their parameters. checker doctor
tests which of them a cluster supports.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			if markdown {
				return writeReference(cmd.OutOrStdout(), faultsTemplates, "faults.md", newFaultsPage())
			}
			if len(names) == 0 {
				return printWrapped(cmd.OutOrStdout(), faultList())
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
				if slices.Contains(wanted, fault.About().Name) {
					writeFault(&text, fault)
				}
			}
			for _, s := range schedule.Scenarios() {
				if slices.Contains(names, s.Name) {
					fmt.Fprintf(&text, "%s  (scenario)\n    %s\n    finds %s\n\n", s.Name, s.Meaning, s.Finds)
				}
			}
			return printWrapped(cmd.OutOrStdout(), text.String())
		},
	}
	cmd.Flags().BoolVar(&markdown, "markdown", false, "print docs/faults.md")
	return cmd
}

// These labels begin the lines with the faults for which --nemesis is not enough.
const (
	onlyScheduled   = "Only as a step of --schedule: "
	onlyWithRelease = "Only with --upgrade-to: "
)

// faultList returns the names of all faults by group, and of the scenarios.
func faultList() string {
	namesIf := func(holds func(schedule.Fault, schedule.About) bool) string {
		faults := lists.Filter(schedule.Faults(), func(f schedule.Fault) bool { return holds(f, f.About()) })
		return lists.Join(faults, ", ", func(f schedule.Fault) string { return f.About().Name })
	}
	// A group in which every fault needs a schedule is no name for --nemesis, so its row has none.
	drawn := schedule.Groups()
	groupOf := func(about schedule.About) string {
		if slices.Contains(drawn, about.Group) {
			return about.Group
		}
		return noGroup
	}
	groups := append(schedule.Without(drawn, []string{schedule.AllGroups}), noGroup)
	table := twoColumns("GROUP", "FAULTS", groups, func(group string) string {
		return namesIf(func(_ schedule.Fault, about schedule.About) bool { return groupOf(about) == group })
	})
	return table + "\n" + strings.Join([]string{
		"Scenarios: " + strings.Join(schedule.ScenarioNames(), ", "),
		onlyScheduled + namesIf(func(_ schedule.Fault, about schedule.About) bool { return len(about.Cards) == 0 }),
		onlyWithRelease + namesIf(func(_ schedule.Fault, about schedule.About) bool { return about.Upgrades() }),
		"--nemesis accepts each of the other names, if the cluster and the system support it.",
		"A Go program in virtual time has: " + namesIf(func(f schedule.Fault, about schedule.About) bool {
			return protocol.Simulates(f, about.WithDefaults(nil))
		}),
		"A system file without package has the faults of a local cluster there, except: " +
			namesIf(func(f schedule.Fault, about schedule.About) bool {
				return !underSupervisor.Works(f, about.WithDefaults(nil))
			}),
		"checker faults NAME says what a fault does and where it works.\n",
	}, "\n\n")
}

// noGroup stands in the list for the groups that --nemesis does not accept.
const noGroup = "–"

// writeFault describes one fault.
func writeFault(out io.Writer, fault schedule.Fault) {
	about := fault.About()
	random := ""
	if len(about.Cards) == 0 {
		random = ", never at random"
	}
	fmt.Fprintf(out, "%s  (group %s%s)\n    %s\n", about.Name, about.Group, random, about.Meaning)
	fmt.Fprintf(out, "    default target: %s\n", about.Target(about.WithDefaults(nil)))
	for _, p := range about.Params {
		writeParam(out, p)
	}
	for _, breach := range schedule.Breaches() {
		if breach.Fault == about.Name {
			fmt.Fprintf(out, "    %s: breaks the assumption that %s\n", strings.ReplaceAll(breach.Faults, "`", ""), breach.Why)
		}
	}
	for _, where := range schedule.Where(fault, withPackage, underSupervisor) {
		how := strings.ReplaceAll(where.How, "`", "")
		if why := whyNotSupervised(about, about.WithDefaults(nil)); why != "" && where.Place == underSupervisor.Name {
			how += ", because " + why
		}
		fmt.Fprintf(out, "    %s: %s\n", where.Place, how)
	}
	fmt.Fprintln(out)
}

// whyNotSupervised returns why a fault of a local cluster does not work under the supervisor; "" if it does.
func whyNotSupervised(about schedule.About, params schedule.Params) string {
	if about.Needs == nil {
		return ""
	}
	for _, ability := range about.Needs(params) {
		if why := deploy.UnsupervisedAbilities[ability]; why != "" {
			return why
		}
	}
	return ""
}

// writeParam describes one parameter of a fault, with a line for each choice that its meaning explains.
func writeParam(out io.Writer, p schedule.Param) {
	const newLine = "\n        "
	meaning := p.Meaning
	for _, choice := range p.Allowed {
		meaning = strings.ReplaceAll(meaning, "; "+choice+": ", newLine+choice+": ")
	}
	fmt.Fprintf(out, "    %s=%s  %s%s%s\n", p.Name, p.Default, p.Values(), newLine, meaning)
}
