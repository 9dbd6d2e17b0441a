package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// selectingFlags are the flags that choose what is tested or checked. Any other flag may be empty, so that a script can
// pass an optional one, such as --notify or --node-args.
var selectingFlags = []string{
	"config", "mapping", "only", plankey.System.Name, plankey.SystemFile.Name, plankey.SystemVersion.Name,
	plankey.NodeBinary.Name, plankey.UpgradeTo.Name, plankey.Workload.Name, plankey.Consistency.Name,
	plankey.Nemesis.Name, plankey.Schedule.Name, plankey.LogPattern.Name,
}

// checkEmptyFlags refuses a selecting flag with an empty value, which usually comes from a variable that a CI job has
// not set. The command would ignore such a flag, and test something else than the job has asked for. Only a flag for
// which mayBeEmpty is true is exempt, and --nemesis never is.
func checkEmptyFlags(flags *pflag.FlagSet, mayBeEmpty func(name string) bool) (err error) {
	flags.Visit(func(flag *pflag.Flag) {
		isEmpty := strings.Trim(flagText(flag), `", `) == ""
		if err != nil || !isEmpty || !slices.Contains(selectingFlags, flag.Name) {
			return
		}
		remedy := "give it one, or omit the flag"
		if flag.Name == plankey.Nemesis.Name {
			remedy = "name the faults, or write --nemesis none"
		} else if mayBeEmpty(flag.Name) {
			return
		}
		err = &harness.UsageError{
			Reason: fmt.Sprintf("--%s has an empty value, perhaps from a variable that is not set: %s", flag.Name, remedy),
		}
	})
	return err
}

// checkEmptyFlagsEarly applies [checkEmptyFlags] before a command runs. It leaves the keys of a plan to [configure],
// which knows whether they have a value to remove.
func checkEmptyFlagsEarly(flags *pflag.FlagSet) error {
	hasPlan := flags.Lookup("config") != nil
	return checkEmptyFlags(flags, func(name string) bool { return hasPlan && plankey.Named(name) != nil })
}

// isConfigured reports whether a variable or the configuration file gives a key a value, which an empty flag then
// removes. A saved plan always counts, so that one command line suits all of them.
func (s *sources) isConfigured(name string) bool {
	items, _ := parseList(s.inFile[name]) // Only a value that is neither a text nor a list gives an error.
	return len(items) > 0 || os.Getenv(variableOf(name)) != "" || rundir.IsSavedPlan(s.file)
}
