package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/internal/run/plankey"
)

// addSearchFlags adds the flags of a run to plan, and shares with nightly those that it does not have yet. The command
// nightly has its own --seed and --runs, for example, which have other defaults.
func addSearchFlags(nightly, plan *cobra.Command) {
	addPlanFlags(plan)
	plan.Flags().VisitAll(func(flag *pflag.Flag) {
		if nightly.Flags().Lookup(flag.Name) == nil {
			flag.Hidden = true
			nightly.Flags().AddFlag(flag)
		}
	})
}

// changedSearchFlags returns the shared flags that the command line has.
func changedSearchFlags(nightly, plan *cobra.Command) (changed []*pflag.Flag) {
	nightly.Flags().Visit(func(flag *pflag.Flag) {
		if plan.Flags().Lookup(flag.Name) == flag {
			changed = append(changed, flag)
		}
	})
	return changed
}

// chooseMatrix returns the searches that --search asks for, the matrix of the argument, or one for the system.
func chooseMatrix(cmd *cobra.Command, args []string, flags nightFlags) (*nightly.Matrix, error) {
	if !flags.search {
		if changed := changedSearchFlags(cmd, flags.plan); len(changed) > 0 {
			return nil, &harness.UsageError{
				Reason: "--" + changed[0].Name + " needs --search; a matrix has such options under its key plan",
			}
		}
		if err := checkEmptyFlags(cmd.Flags(), func(string) bool { return false }); err != nil {
			return nil, err
		}
		if len(args) == 0 {
			return matrixOfSystem(flags.system)
		}
		if flags.system != "" {
			return nil, harness.InvalidValue("--system", flags.system,
				"either a system or a MATRIX, which names its own systems")
		}
		return nightly.Load(args[0])
	}
	if len(args) > 0 {
		return nil, &harness.UsageError{Reason: "--search replaces a MATRIX, in which the key explore asks for a search"}
	}
	for _, name := range plankey.Names(
		plankey.System, plankey.SystemFile, plankey.Image, plankey.KubeContext, plankey.KubeNamespace,
	) {
		if own := cmd.Flags().Lookup(name); own.Changed {
			_ = flags.plan.Flags().Set(name, own.Value.String()) // any text is valid
		}
	}
	plan, from, err := configure(flags.plan)
	if err != nil {
		return nil, err
	}
	if err := checkEmptyFlags(cmd.Flags(), from.isConfigured); err != nil {
		return nil, err
	}
	if err := harness.Validate(&plan); err != nil {
		return nil, from.withOrigin(err)
	}
	printWarnings(cmd, &plan)
	return nightly.Searches(plan), nil
}

// searchArguments returns the words that a command line needs to repeat the searches of a night. They appear in all
// its results, so they have references in place of obvious secrets.
func searchArguments(nightly, plan *cobra.Command) []string {
	words := lists.Map(changedSearchFlags(nightly, plan), func(flag *pflag.Flag) string {
		value := flag.Value.String()
		if list, isList := flag.Value.(pflag.SliceValue); isList {
			value = strings.Join(mask.ReferInWords(list.GetSlice()), ",")
		}
		return "--" + flag.Name + "=" + words.Shell(value)
	})
	if budget := nightly.Flag("budget"); budget.Changed {
		words = append(words, "--budget="+budget.Value.String())
	}
	return append(words, "--search")
}
