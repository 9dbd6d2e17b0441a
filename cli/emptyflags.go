package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"github.com/spf13/viper"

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
// not set. The command would ignore such a flag, and test something else than the job has asked for.
func checkEmptyFlags(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(flag *pflag.Flag) {
		isEmpty := strings.Trim(flagText(flag), `", `) == ""
		if err != nil || !isEmpty || !slices.Contains(selectingFlags, flag.Name) {
			return
		}
		remedy := "give it one, or omit the flag"
		if flag.Name == plankey.Nemesis.Name {
			remedy = "name the faults, or write --nemesis none"
		} else if removesConfiguredValue(flags, flag.Name) {
			return
		}
		err = &harness.UsageError{
			Reason: fmt.Sprintf("--%s has an empty value, perhaps from a variable that is not set: %s", flag.Name, remedy),
		}
	})
	return err
}

// removesConfiguredValue reports whether an empty flag overrides what a variable or the configuration file gives its
// key. A saved plan always counts, so that one command line suits all of them.
func removesConfiguredValue(flags *pflag.FlagSet, name string) bool {
	if plankey.Named(name) == nil || flags.Lookup("config") == nil {
		return false
	}
	values := viper.New()
	file, err := readConfig(flags, values)
	if err != nil {
		return true // The command reports this error.
	}
	items, _ := parseList(values.Get(name)) // Only a value that is neither a text nor a list gives an error.
	isInFile := len(items) > 0
	return isInFile || os.Getenv(variableOf(name)) != "" || rundir.IsSavedPlan(file)
}
