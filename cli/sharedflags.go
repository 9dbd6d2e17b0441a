package cli

import (
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// sharedHeading stands above the flags that the three searching commands have in common. It also annotates them.
const sharedHeading = "Flags of explore, simulate and nightly"

// sharedFlags has the values of those flags.
type sharedFlags struct {
	budget   time.Duration
	parallel int
	collect  bool
	workers  workerOptions
}

// addTo adds the flags to a command. Each command has its own default budget.
func (s *sharedFlags) addTo(cmd *cobra.Command, budget time.Duration) {
	f := cmd.Flags()
	f.DurationVar(&s.budget, "budget", budget, "real time for all tests")
	f.IntVar(&s.parallel, "parallel", 0, "number of concurrent tests; 0 chooses as many as suit the machine")
	f.BoolVar(&s.collect, "collect", false,
		"continue after a violation, and report each kind of failure; nightly always continues unless it has --workers")
	f.StringVar(&s.workers.shard, "shard", "",
		"run only one share of the tests, such as 3/10 on the third of ten machines with the same seed")
	addWorkerFlags(cmd, &s.workers)
	for _, name := range []string{"budget", "parallel", "collect", "shard", "workers", "worker-cpus", "dry-run", "cron"} {
		f.Lookup(name).Annotations = map[string][]string{sharedHeading: nil}
	}
}

func isShared(flag *pflag.Flag) bool {
	_, isAnnotated := flag.Annotations[sharedHeading]
	return isAnnotated
}
