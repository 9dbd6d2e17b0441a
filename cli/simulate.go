package cli

import (
	"cmp"
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/progress"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/commands/jobs"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/reports"
)

// simulateFlags are the flags of simulate that are no keys of a plan.
type simulateFlags struct {
	seeds   uint64
	rule    string
	collect bool
	workers workerOptions

	// These are only for a program.
	budget, shrink time.Duration
	parallel       int
	debug          bool
	debugAt        time.Duration
	debugNode      string
	base           string
}

func newSimulate(pod *jobs.Worker, status *harness.Status) *cobra.Command {
	flags := simulateFlags{workers: workerOptions{pod: pod}}
	cmd := &cobra.Command{
		Use:   "simulate",
		Short: "Search in virtual time, where a seed repeats a failure",
		Long: `Run the search of checker explore in virtual time, where a seed repeats a
failure exactly. A Go program runs in one process, much faster than in real
time. Any other Linux program runs under a supervisor, one thread at a time.

--system names your system file or a built-in system, which runs unchanged.
Without --budget, the search first tries every rule of Raft, however long that
takes, or runs all of --seeds if you set that. Its page is
<runs>/explore/<time>/index.html. See docs/virtual-time.md.

Without --system, the command simulates Capsize's own reference node, once for
each of --seeds seeds, and takes neither --budget nor --parallel. See
docs/simulate.md.

Exit status: 0 valid, 1 invalid, 2 unknown, 3 harness failed, 64 wrong usage.
Several seeds are decided like any search, which docs/explore.md describes.`,
		Example: `  # Try the rules on your own program, and search it for about a minute
  checker simulate --system mine.yaml

  # Search a release of etcd
  checker simulate --system etcd --system-version v3.6.7

  # Simulate one cluster of reference nodes, and write its run directory
  checker simulate

  # Search 10,000 seeds for a violation
  checker simulate --seeds 10000`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			plan, from, err := configure(cmd)
			if err != nil {
				return err
			}
			warnOfOtherVersion(cmd, from.file)
			if namesProgram(cmd, &plan) && flags.rule != "" {
				return &harness.UsageError{Reason: "--rule is for the reference node: use checker rules --cluster virtual"}
			}
			if namesProgram(cmd, &plan) {
				return flags.simulateProgram(cmd, status)
			}
			return flags.simulateReference(cmd, status)
		},
	}
	cmd.Flags().Uint64Var(&flags.seeds, "seeds", 1,
		"number of tests, from --seed on; with --system, only --budget limits them unless you set this flag")
	cmd.Flags().StringVar(&flags.rule, "rule", "", "reference node: run only the script of this rule with each seed")
	addJSONFlag(cmd, "print the findings as JSON")
	addPlanFlags(cmd)
	addQuietFlag(cmd)
	hideFlags(cmd, plankey.Lacking(plankey.InProgram|plankey.InReference)...)
	flags.addForProgram(cmd)
	shared := sharedFlags{
		budget: &flags.budget, parallel: &flags.parallel, collect: &flags.collect, workers: &flags.workers,
	}
	shared.addTo(cmd, time.Minute)
	for key, value := range map[string]string{"rate": "100", "nemesis-interval": "2s", "nemesis-overlap": "1"} {
		_ = cmd.Flags().Lookup(key).Value.Set(value) // it is valid
	}
	hideSearchedDefaults(cmd)
	return cmd
}

// namesProgram reports whether the user has chosen another system than the reference node. A configuration file may
// have a system for real runs that cannot be simulated, which is no such choice.
func namesProgram(cmd *cobra.Command, plan *harness.Plan) bool {
	isOther := plan.System != harness.DefaultPlan().System && plan.HasGoSource()
	return plan.SystemFile != "" || isOther || cmd.Flags().Changed("system") || plan.Cluster == virtual.Cluster
}

// simulateReference simulates the reference node.
func (f *simulateFlags) simulateReference(cmd *cobra.Command, status *harness.Status) error {
	onlyForPrograms := []string{"budget", "shrink", "parallel", "debug", "debug-at", "debug-node", "base"}
	if err := rejectUnused(cmd, plankey.InReference, onlyForPrograms...); err != nil {
		return err
	}
	if f.seeds == 0 {
		return harness.InvalidValue("seeds", f.seeds, "1 or more")
	}
	plan, err := resolve(cmd)
	if err != nil {
		return err
	}
	isSet := func(key string) bool { return plan.Given()[plankey.Named(key)] }
	all := &harness.Sweep{Plan: plan, Seeds: f.seeds, Collect: f.collect, Rule: f.rule, IsSet: isSet, Cover: true}
	if f.seeds == 1 && !wantsJSON(cmd) && f.workers.count == 0 && f.workers.shard == "" {
		return simulateOne(cmd, all, status)
	}
	defer debug.SetGCPercent(debug.SetGCPercent(garbage))
	if wantsJSON(cmd) {
		return sweepJSON(cmd, all, &f.workers, status)
	}
	return sweep(cmd, all, &f.workers, status)
}

// rejectUnused returns an error if the user has passed one of these flags, or the flag of a key that does not apply to
// this kind of simulation.
func rejectUnused(cmd *cobra.Command, kind plankey.Trait, flags ...string) error {
	var tolerated []string
	if kind == plankey.InProgram {
		tolerated = append(tolerated, plankey.NodeBinary.Name) // the supervisor runs it
	}
	if hasWorkers(cmd) {
		tolerated = append(tolerated, clusterKeys...)
	}
	for _, name := range append(plankey.Names(plankey.Lacking(kind)...), flags...) {
		if cmd.Flags().Changed(name) && !slices.Contains(tolerated, name) {
			return &harness.UsageError{Reason: "--" + name + " has no effect in a simulation: omit it"}
		}
	}
	return nil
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
	return show(cmd, judgement, report)
}

// maxDirectories is the number of findings of a sweep with the same verdict for which a run directory is written.
const maxDirectories = 10

// garbage is the setting of the garbage collector for simulations, which allocate much and keep little.
const garbage = 400

// runSweep simulates the seeds of a shard here, or all seeds on workers, whose progress goes to out. With --dry-run it
// returns nil.
func runSweep(
	cmd *cobra.Command, s *harness.Sweep, workers *workerOptions, out io.Writer, show func(harness.SweepResult),
) (*harness.SweepResult, error) {
	shard, err := workers.part()
	if err != nil {
		return nil, err
	}
	if shard.Of > 1 && s.Plan.Seed == 0 && workers.pod == nil {
		return nil, &harness.UsageError{Reason: "--shard needs --seed, so that all parts divide the same seeds"}
	}
	s.Plan.Seed = cmp.Or(s.Plan.Seed, harness.NewSeed())
	if workers.count > 0 {
		if _, err := harness.NewSimulation(s.Plan); err != nil {
			return nil, err
		}
		plan := s.Plan
		plan.Cluster = "local" // capsize.yaml may have that of real runs
		return unlessInvalid(onWorkers(cmd, workers, division{
			unit: "seed", units: s.Seeds, seed: plan.Seed, collect: s.Collect, runs: plan.Runs, out: out,
			plans: []harness.Plan{plan},
		}, (*jobs.Results).Sweep))
	}
	s.Nth = func(n uint64) (uint64, bool) {
		offset := n*uint64(shard.Of) + uint64(shard.Nth-1)
		return offset, !workers.pod.Skips(s.Plan.Seed + offset)
	}
	var state jobs.Progress
	seen := 0 // findings, to which each seed adds at most one
	s.Progress = func(r harness.SweepResult) {
		state.Done++
		for _, f := range r.Findings[seen:] {
			if jobs.IsFinding(f) {
				state.Findings++
				state.Seed = min(f.Seed, cmp.Or(state.Seed, f.Seed))
			}
		}
		seen = len(r.Findings)
		workers.pod.Report(state)
		show(r)
	}
	result, err := s.Run(cmd.Context())
	return unlessInvalid(&result, err)
}

// unlessInvalid returns the error of a sweep, unless its result has a violation. The result then has the error.
func unlessInvalid(result *harness.SweepResult, err error) (*harness.SweepResult, error) {
	if err == nil {
		return result, nil
	}
	if result == nil || result.Status() != harness.StatusInvalid {
		return nil, err
	}
	result.Error = err.Error()
	return result, nil
}

// sweepJSON simulates many seeds, prints a [harness.SweepResult], and writes their page.
func sweepJSON(cmd *cobra.Command, s *harness.Sweep, workers *workerOptions, status *harness.Status) error {
	began := time.Now()
	result, err := runSweep(cmd, s, workers, cmd.ErrOrStderr(), func(harness.SweepResult) {})
	if err != nil || result == nil {
		return err
	}
	result.Interrupted = cmd.Context().Err() != nil
	*status = result.Status()
	if workers.pod == nil { // a worker's coverage goes to the page of the whole search
		spent := time.Since(began)
		findings, unwritten := showFindings(cmd, io.Discard, workers, s, result.Findings)
		if unwritten != nil { // a script needs only the JSON
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", unwritten)
		}
		showPage(cmd, progressTo(cmd, cmd.ErrOrStderr()), s.Plan.Runs, searchOf(s, result, findings, began, spent))
		result.Coverage = nil // the same seeds must give the same JSON, with any number of workers
	}
	return printJSON(cmd.OutOrStdout(), "the findings", result)
}

// sweep simulates many seeds, lists those that are not valid, and writes their page.
func sweep(cmd *cobra.Command, s *harness.Sweep, workers *workerOptions, status *harness.Status) error {
	out := cmd.OutOrStdout()
	line := progress.Line{Out: out, Terminal: isTerminal(progressTo(cmd, out))}
	began := time.Now()
	var shown time.Time
	result, err := runSweep(cmd, s, workers, out, func(r harness.SweepResult) {
		if line.Terminal && time.Since(shown) > line.Interval(0) {
			shown = time.Now()
			line.Show(describe(r, time.Since(began)))
		}
	})
	line.Erase()
	if err != nil || result == nil {
		return err
	}
	result.Interrupted = cmd.Context().Err() != nil
	*status = result.Status()
	for _, why := range result.Lost {
		fmt.Fprintln(out, why)
	}
	if result.Error != "" {
		fmt.Fprintln(out, mask.Lines(result.Error))
	}
	spent := time.Since(began)
	fmt.Fprintln(progressTo(cmd, out), describe(*result, spent))
	printLine(out, "%s  %s", strings.ToUpper(status.String()), result.Headline())
	for _, note := range result.Notes {
		printLine(progressTo(cmd, out), "note: %s", note)
	}
	findings, unwritten := showFindings(cmd, out, workers, s, result.Findings)
	fmt.Fprintln(progressTo(cmd, out))
	search := searchOf(s, result, findings, began, spent)
	if slices.Contains(search.Notes, onlyLowestSeed) {
		printLine(progressTo(cmd, out), "note: %s", onlyLowestSeed)
	}
	if showPage(cmd, out, s.Plan.Runs, search) {
		reportToGitHub(cmd, search)
	}
	return unwritten
}

// printLine prints a line of the result of a sweep, which may quote the system.
func printLine(out io.Writer, format string, args ...any) {
	_ = printResult(out, mask.Lines(fmt.Sprintf(format, args...))+"\n") // the verdict stands without it
}

// showPage saves a sweep and prints the path of its page. An error is only a warning, because the verdict stands.
func showPage(cmd *cobra.Command, out io.Writer, runs string, search *results.Exploration) (saved bool) {
	if err := publish.Exploration(runs, search); err != nil {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: the search has no page:", err)
		return false
	}
	fmt.Fprintln(out, "page:", search.Page())
	return true
}

// showFindings prints the seeds that are not valid. It writes run directories for the first of them, and for the first
// of each kind. The first violation of each kind is explained.
func showFindings(
	cmd *cobra.Command, out io.Writer, workers *workerOptions, s *harness.Sweep, findings []harness.Finding,
) (saved []savedFinding, unwritten error) {
	seen := make(map[harness.Status]int) // by status, so that undecided seeds leave a directory for a violation
	kinds := make(map[string]bool)
	for _, finding := range findings {
		f := savedFinding{Finding: finding, command: repeatCommand(cmd, workers, finding)}
		seen[f.Status]++
		isNew := !kinds[f.Kind+" "+f.Cause]
		many := seen[f.Status] > maxDirectories && !isNew
		kinds[f.Kind+" "+f.Cause] = true
		if !many || f.Status != harness.StatusUnknown || s.Collect { // the others are only counted
			showFinding(out, f)
		}
		if !many && cmd.Context().Err() == nil && unwritten == nil { // after an error the findings are still listed
			f.run, unwritten = saveSeed(cmd, out, s, f.Seed)
		}
		if isNew && f.Status == harness.StatusInvalid && f.run != nil {
			var cause strings.Builder
			_ = reports.WriteCause(&cause, f.run, coloured(out)) // a builder does not fail
			_ = printResult(progressTo(cmd, out), "\n"+cause.String())
		}
		saved = append(saved, f)
	}
	return saved, unwritten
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
	scripts := ""
	if r.Scripts > 0 {
		scripts = fmt.Sprintf("; %d also ran a script", r.Scripts)
	}
	return fmt.Sprintf("seeds: %s%s; %s of virtual time in %s", strings.Join(counts, ", "), scripts,
		words.Duration(r.Virtual), words.Duration(took))
}

// repeatCommand returns the command that simulates one seed of a sweep.
func repeatCommand(cmd *cobra.Command, workers *workerOptions, f harness.Finding) string {
	repeat := fmt.Sprintf("%s simulate --seed %d", self.Command(), f.Seed)
	if f.Rule != "" {
		repeat += " --rule=" + words.Shell(f.Rule)
	}
	ofSweep := append([]string{"rule", "seed", "seeds", "collect", "quiet", "json"}, workerKeys...)
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		ofWorker := flag.Name == "runs" && workers.pod != nil
		if !ofWorker && !slices.Contains(ofSweep, flag.Name) {
			repeat += " --" + flag.Name + "=" + words.Shell(flagText(flag))
		}
	})
	return repeat
}

// showFinding prints a seed that is not valid, with the command that repeats it.
func showFinding(out io.Writer, f savedFinding) {
	if f.Status == harness.StatusInvalid { // the title of another verdict lacks the reason
		f.Headline = f.Title
	}
	printLine(out, "\nseed %d: %s: %s", f.Seed, f.Status, f.Headline)
	fmt.Fprintf(out, "  repeat: %s\n", f.command)
}

// saveSeed simulates a seed again with a run directory, and prints the path of its report.
func saveSeed(cmd *cobra.Command, out io.Writer, s *harness.Sweep, seed uint64) (*reports.Run, error) {
	simulation, err := s.Simulation(cmd.Context(), seed)
	if err != nil {
		return nil, fmt.Errorf("repeat seed %d: %w", seed, err)
	}
	_, report, err := simulation.Run(cmd.Context())
	if err != nil {
		return nil, fmt.Errorf("save seed %d: %w", seed, err)
	}
	fmt.Fprintf(out, "  report: %s\n", harness.Directory(report.Dir).Report())
	return report, nil
}
