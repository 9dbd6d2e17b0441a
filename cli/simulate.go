package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/spf13/viper"

	"github.com/capsize-raft/capsize/cli/internal/jobs"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/reports"
)

// realOnly are the keys of a plan that a simulation does not use. A configuration file may have them.
var realOnly = []string{
	"keep-data", "system", "system-version", "system-file", "node-binary", "node-args", "node-env", "cluster",
	"base-port", "image", "hosts",
	"ssh-key", "ssh-known-hosts", "probe-port", "agent-binary", "ready-limit", "stop-on-violation", "hold", "log-pattern",
	"log-ignore", "upgrade-to", "link-delay", "strict-names", "probe-each-node", "settings", "kube-context",
	"kube-namespace", "kube-privileges", "kube-storage-class",
}

func newSimulate(status *harness.Status) *cobra.Command {
	var seeds uint64
	var collect, asJSON bool
	cmd := &cobra.Command{
		Use:   "simulate",
		Short: "Test a Go program or the reference node in virtual time",
		Long: `Run a cluster of reference nodes in virtual time, with a simulated network and
simulated disks, and check the history like that of a real run. The same seed
gives the same history on every machine. Each seed is another test: it draws the
workload, the nodes, the load and the faults, except for those that you set. If
that test is undecided, the seed runs the test with the defaults instead.

With --seeds, simulate that many seeds on all processors. Stop at the first that
is invalid, and write its run directory. An undecided seed is counted, and the
search continues. With --json, write no run directory.

With --system FILE, build the Go package that the file names, and run it
unchanged as the nodes. The search is that of checker explore: it ends after
--budget or --seeds tests, and repeats and shrinks a failure. See
docs/virtual-time.md.

Exit status: 0 valid, 1 invalid, 2 unknown, 3 harness failed, 64 wrong usage; of
several seeds the worst, in the order 1, 3, 2, 0.`,
		Example: `  # Search your own Go program for a minute
  checker simulate --system mine.yaml

  # Simulate one cluster of reference nodes, and write its run directory
  checker simulate

  # Search 10,000 seeds for a violation
  checker simulate --seeds 10000`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if plan, from, err := configure(cmd); err == nil {
				warnOfOtherVersion(cmd, from.file)
				if plan.SystemFile != "" {
					return simulateProgram(cmd, status)
				}
			}
			for _, key := range slices.Concat(realOnly, []string{"budget", "shrink", "parallel", "debug"}) {
				if cmd.Flags().Changed(key) && !(hasWorkers(cmd) && slices.Contains(clusterKeys, key)) {
					return &harness.UsageError{Reason: "--" + key + " has no effect in a simulation: omit it"}
				}
			}
			if seeds == 0 {
				return harness.InvalidValue("seeds", seeds, "1 or more")
			}
			plan, err := resolve(cmd)
			if err != nil {
				return err
			}
			all := &harness.Sweep{Plan: plan, Seeds: seeds, Collect: collect, IsSet: userSet(cmd)}
			switch {
			case asJSON:
				return sweepJSON(cmd, all, status)
			case seeds == 1 && !hasWorkers(cmd) && !cmd.Flags().Changed("shard"):
				return simulateOne(cmd, all, status)
			default:
				return sweep(cmd, all, status)
			}
		},
	}
	cmd.Flags().Uint64Var(&seeds, "seeds", 1, "number of seeds to simulate, from --seed on")
	cmd.Flags().BoolVar(&collect, "collect", false, "simulate all seeds, also after one that is invalid")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the findings as JSON")
	cmd.Flags().String("shard", "", "simulate only a part of the seeds, such as 3/10 for every tenth from the third on")
	addPlanFlags(cmd)
	addQuietFlag(cmd)
	hideFlags(cmd, append([]string{"ssh-config"}, realOnly...)...)
	addProgramFlags(cmd)
	addWorkerFlags(cmd)
	for key, value := range map[string]string{"rate": "100", "nemesis-interval": "2s", "nemesis-overlap": "1"} {
		flag := cmd.Flags().Lookup(key)
		flag.DefValue = value
		_ = flag.Value.Set(value) // it is valid
	}
	return cmd
}

// simulateOne simulates the first seed, and shows its verdict.
func simulateOne(cmd *cobra.Command, s *harness.Sweep, status *harness.Status) error {
	simulation, err := s.Simulation(cmd.Context(), 0)
	if err != nil {
		return err
	}
	judgement, report, err := simulation.Run(cmd.Context())
	if err != nil {
		return err
	}
	*status = judgement.Status
	return show(cmd.OutOrStdout(), judgement, report, false)
}

// maxDirectories is the number of findings of a sweep with the same verdict for which a run directory is written.
const maxDirectories = 10

// garbage is the setting of the garbage collector for simulations, which allocate much and keep little.
const garbage = 400

// runSweep simulates the seeds of a shard here, or all seeds on workers, whose progress goes to out. With --dry-run it
// returns nil.
func runSweep(
	cmd *cobra.Command, s *harness.Sweep, out io.Writer, progress func(harness.SweepResult),
) (*harness.SweepResult, error) {
	shard, err := shardOf(cmd)
	if err != nil {
		return nil, err
	}
	if shard.Of > 1 && s.Plan.Seed == 0 && jobs.WorkerOf(cmd.Context()) == nil {
		return nil, &harness.UsageError{Reason: "--shard needs --seed, so that all parts divide the same seeds"}
	}
	if s.Plan.Seed = cmp.Or(s.Plan.Seed, harness.NewSeed()); hasWorkers(cmd) {
		if _, err := harness.NewSimulation(s.Plan); err != nil {
			return nil, err
		}
		plan := s.Plan
		plan.Cluster = "local" // capsize.yaml may have that of real runs
		return onWorkers(cmd, division{
			unit: "seed", units: s.Seeds, seed: plan.Seed, runs: plan.Runs, out: out, plans: []harness.Plan{plan},
		}, (*jobs.Results).Sweep)
	}
	worker := jobs.WorkerOf(cmd.Context())
	s.Nth = func(n uint64) (uint64, bool) {
		offset := n*uint64(shard.Of) + uint64(shard.Nth-1)
		return offset, !worker.Skips(s.Plan.Seed + offset)
	}
	var state jobs.Progress
	seen := 0 // findings, to which each seed adds at most one
	s.Progress = func(r harness.SweepResult) {
		for state.Done++; seen < len(r.Findings); seen++ {
			if f := r.Findings[seen]; jobs.IsFinding(f) {
				state.Findings, state.Seed = state.Findings+1, min(f.Seed, cmp.Or(state.Seed, f.Seed))
			}
		}
		worker.Report(state)
		progress(r)
	}
	result, err := s.Run(cmd.Context())
	return &result, err
}

// sweepJSON simulates many seeds, and prints a [harness.SweepResult].
func sweepJSON(cmd *cobra.Command, s *harness.Sweep, status *harness.Status) error {
	defer debug.SetGCPercent(debug.SetGCPercent(garbage))
	result, err := runSweep(cmd, s, cmd.ErrOrStderr(), func(harness.SweepResult) {})
	if err != nil || result == nil {
		return err
	}
	*status = result.Status()
	if cmd.Context().Err() != nil {
		*status = status.Worse(harness.StatusUnknown)
	}
	return printJSON(cmd.OutOrStdout(), "the findings", result)
}

// sweep simulates many seeds, lists those that are not valid, and writes run directories for the first of them.
func sweep(cmd *cobra.Command, s *harness.Sweep, status *harness.Status) error {
	out, began := cmd.OutOrStdout(), time.Now()
	defer debug.SetGCPercent(debug.SetGCPercent(garbage))
	var shown time.Time
	result, err := runSweep(cmd, s, out, func(r harness.SweepResult) {
		if progressTo(cmd, out) == out && isTerminal(out) && time.Since(shown) > time.Second/4 {
			shown = time.Now()
			fmt.Fprintf(out, "\r\033[K%.*s", columns()-1, describe(r, time.Since(began)))
		}
	})
	if err != nil || result == nil {
		return err
	}
	if isTerminal(out) {
		fmt.Fprint(out, "\r\033[K")
	}
	fmt.Fprintln(out, strings.Join(append(result.Lost, describe(*result, time.Since(began))), "\n"))
	if result.Replaced > 0 {
		fmt.Fprintf(out, "%s ran the test with the defaults, because the drawn test was undecided\n",
			reports.Plural(int(result.Replaced), "seed"))
	}
	*status = result.Status()
	if cmd.Context().Err() != nil {
		fmt.Fprintln(out, "interrupted before all seeds were simulated")
		*status = status.Worse(harness.StatusUnknown)
	}
	seen := make(map[harness.Status]int) // by status, so that undecided seeds leave a directory for a violation
	for _, finding := range result.Findings {
		seen[finding.Status]++
		many := seen[finding.Status] > maxDirectories
		if finding.Status == harness.StatusUnknown && !s.Collect && many {
			continue // they are counted above
		}
		write := !many && cmd.Context().Err() == nil
		if err := showFinding(cmd, out, s, finding, write); err != nil {
			return err
		}
	}
	return nil
}

// describe returns the number of seeds by verdict, and how long they lasted.
func describe(r harness.SweepResult, took time.Duration) string {
	var counts []string
	for _, status := range []harness.Status{harness.StatusValid, harness.StatusInvalid, harness.StatusUnknown,
		harness.StatusFailed} {
		if n := r.Judged[status]; n > 0 || status == harness.StatusValid {
			counts = append(counts, fmt.Sprintf("%d %s", n, status))
		}
	}
	return fmt.Sprintf("seeds: %s; %s of virtual time in %s", strings.Join(counts, ", "),
		r.Virtual.Round(time.Second), took.Round(time.Second/10))
}

// showFinding prints a seed that is not valid, with the command that repeats it.
func showFinding(cmd *cobra.Command, out io.Writer, s *harness.Sweep, finding harness.Finding, write bool) error {
	repeat := fmt.Sprintf("%s simulate --seed %d", reports.Program(), finding.Seed)
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		ofWorker := flag.Name == "runs" && jobs.WorkerOf(cmd.Context()) != nil
		if !ofWorker && !slices.Contains(append([]string{"seed", "seeds", "collect"}, workerKeys...), flag.Name) {
			repeat += " --" + flag.Name + "=" + reports.ShellWord(flagText(flag))
		}
	})
	if finding.Status == harness.StatusInvalid { // the title of another verdict lacks the reason
		finding.Headline = finding.Title
	}
	fmt.Fprintf(out, "\nseed %d: %s: %s\n  repeat: %s\n", finding.Seed, finding.Status, finding.Headline, repeat)
	if !write {
		return nil
	}
	simulation, err := s.Simulation(cmd.Context(), finding.Seed)
	if err != nil {
		return err
	}
	_, report, err := simulation.Run(cmd.Context())
	if err == nil {
		fmt.Fprintf(out, "  report: %s\n", harness.Directory(report.Dir).Report())
	}
	return err
}

// userSet returns whether the user has set a key of the plan by a flag, a variable or the configuration file. resolve
// has accepted all of them.
func userSet(cmd *cobra.Command) func(key string) bool {
	v, keys := viper.New(), make(map[string]bool)
	for _, field := range planFields(harness.DefaultPlan()) {
		keys[field.key] = true
	}
	_, _ = readConfig(cmd.Flags(), v, keys)
	for key := range keys {
		keys[key] = cmd.Flags().Changed(key) || os.Getenv(variableOf(key)) != "" || v.InConfig(key)
	}
	return func(key string) bool { return keys[key] }
}
