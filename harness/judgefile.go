package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/foreign/historyfile"
	"github.com/capsize-raft/capsize/internal/histories/files"
	"github.com/capsize-raft/capsize/internal/histories/reading"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// FileOptions say what a history in a file does not.
type FileOptions struct {
	Workload    string // selects the checkers; empty: recognised by what the operations hold
	Consistency string // the model that was promised; empty: the strictest of the workload
	Initial     string // the value of each register or counter at the beginning, or "nil"; empty: not stated
	// NegativeBalances: the accounts of a bank may be overdrawn.
	NegativeBalances bool
	Total            string // the sum of a bank's balances, an integer; empty: that of its first read
	// Lease is how long a lock is granted for, such as "2s". With "unknown", only its fencing tokens are checked.
	Lease string
	// Model is the path of a model in Starlark, which replaces the checkers of the workload. It may be empty.
	Model   string
	Mapping string // the path of a [reading.Mapping] in YAML; empty: none
	// The limits of the checkers, as in a [Plan]; 0: the default. The history itself must fit into CheckMemory, too.
	CheckTimeout time.Duration
	CheckMemory  Bytes
	// RequireComplete and AllowIncomplete stand for the values true and false of RequireComplete in a [Plan]. If both are
	// set, RequireComplete wins.
	RequireComplete, AllowIncomplete bool

	// isOfRun is true if the file is the history of a run directory.
	isOfRun bool
}

// JudgeFile judges a history in a file, as [FileOptions.Judge] does, with a workload or without.
func JudgeFile(ctx context.Context, path, workload string) (*Judgement, *reports.Run, error) {
	return FileOptions{Workload: workload}.Judge(ctx, path)
}

// Judge judges a history in a file, or in the directory of a Jepsen test: see package files for the formats. It writes
// nothing but a temporary file for a long history.
func (o FileOptions) Judge(ctx context.Context, path string) (*Judgement, *reports.Run, error) {
	return o.judge(ctx, path, maxInMemory)
}

// maxInMemory is the number of events beyond which a history is checked from a file. In memory, each takes 1 KB.
const maxInMemory = 100_000

func (o FileOptions) judge(ctx context.Context, path string, maxEvents int) (*Judgement, *reports.Run, error) {
	h, err := o.open(ctx, path, maxEvents)
	if err != nil {
		return nil, nil, err
	}
	defer h.Close()
	j, err := h.Judge(ctx)
	if err != nil {
		return nil, nil, asUsageError(err)
	}
	return j, &reports.Run{
		Name: filepath.Base(path), Command: o.command(path, h.Workload()),
		Verdict: j.Verdict, Headline: j.Headline, Notes: j.Notes, Results: j.Results, History: h.Events(),
		Faults: schedule.FaultEffects(), Harness: j.Problems, Title: j.Title, Kind: j.Kind, Timing: j.Reading.Timing,
	}, nil
}

// JudgeRun is [Judge] with the limits of the options instead of those of the run's plan. The plan decides the rest, so
// other options are an error. With a model, only that judges the history, and the run keeps its saved verdict.
func (o FileOptions) JudgeRun(ctx context.Context, dir Directory) (*Judgement, *reports.Run, error) {
	if o.Model != "" {
		if _, err := rundir.PlanOf(dir); err != nil {
			return nil, nil, err
		}
		o.isOfRun = true
		return o.Judge(ctx, dir.History())
	}
	onlyLimits := FileOptions{
		CheckTimeout: o.CheckTimeout, CheckMemory: o.CheckMemory,
		RequireComplete: o.RequireComplete, AllowIncomplete: o.AllowIncomplete,
	}
	if o != onlyLimits {
		return nil, nil, InvalidValue("DIR", dir, "a history FILE with these flags; a run directory has its plan")
	}
	run, err := loadRun(dir)
	if err != nil {
		return nil, nil, err
	}
	plan := *run.plan
	if err := o.withLimits(&plan.Plan); err != nil {
		return nil, nil, err
	}
	return run.recheck(ctx, &plan)
}

// withLimits sets the limits of a plan that the options have.
func (o FileOptions) withLimits(plan *Plan) error {
	plan.CheckTimeout = cmp.Or(o.CheckTimeout, plan.CheckTimeout)
	plan.CheckMemory = cmp.Or(o.CheckMemory, plan.CheckMemory)
	if o.RequireComplete || o.AllowIncomplete {
		plan.RequireComplete = new(o.RequireComplete)
	}
	return validateChecks(plan)
}

// open validates the options and reads the history. The caller must close it.
func (o FileOptions) open(ctx context.Context, path string, maxEvents int) (*historyfile.File, error) {
	plan := DefaultPlan()
	if err := o.withLimits(&plan); err != nil {
		return nil, err
	}
	options := historyfile.Options{
		Workload: o.Workload, Consistency: o.Consistency, Initial: o.Initial, NegativeBalances: o.NegativeBalances,
		Lease: o.Lease, Limits: limitsOf(&plan, ""), MaxEvents: maxEvents, Workloads: Workloads(),
		Promise: func(workload any, name string) error { return promise(workload, name, o.Consistency) },
		Checkers: func(workload string) ([]checkers.Checker, error) {
			plan.Workload, plan.Consistency = workload, o.Consistency
			resolved, err := resolve(plan)
			if err != nil {
				return nil, err
			}
			w, err := resolved.makeWorkload()
			if err != nil {
				return nil, err
			}
			return w.Checkers(limitsOf(&plan, "")), nil
		},
	}
	if o.Total != "" {
		total, err := strconv.ParseInt(o.Total, 10, 64)
		if err != nil {
			return nil, InvalidValue("--total", o.Total, "an integer")
		}
		options.Total = &total
	}
	var err error
	if options.Mapping, err = readMapping(o.Mapping); err != nil {
		return nil, invalid("--mapping", o.Mapping, err.Error())
	}
	if options.Model, err = o.compileModel(); err != nil {
		return nil, err
	}
	options.IsOfRun = o.isOfRun
	h, err := historyfile.Open(ctx, path, options)
	return h, asUsageError(err)
}

// asUsageError turns the refusal of a file into a [UsageError], and returns any other error as it is.
func asUsageError(err error) error {
	if refusal, is := errors.AsType[*historyfile.Refusal](err); is {
		return invalid(refusal.Key, refusal.Value, refusal.Reason)
	}
	return err
}

func readMapping(path string) (reading.Mapping, error) {
	if path == "" {
		return reading.Mapping{}, nil
	}
	file, err := os.Open(path)
	if err != nil {
		return reading.Mapping{}, err
	}
	defer func() { _ = file.Close() }() // only read
	return reading.ParseMapping(file)
}

// command returns the command that judges the file in the same way.
func (o FileOptions) command(path, workload string) string {
	var command strings.Builder
	fmt.Fprintf(&command, "%s check %s", self.Command(), rundir.ShellPath(path))
	for _, flag := range []struct{ name, value string }{
		{"workload", workload}, {"consistency", o.Consistency}, {"initial", o.Initial}, {"total", o.Total},
		{"lease", o.Lease}, {"mapping", o.Mapping}, {"model", o.Model},
	} {
		if flag.value != "" && flag.value != declared.Model {
			command.WriteString(" --" + flag.name + " " + words.Shell(flag.value))
		}
	}
	if o.NegativeBalances {
		command.WriteString(" --allow-negative-balances")
	}
	if o.RequireComplete {
		command.WriteString(" --require-complete")
	} else if o.AllowIncomplete {
		command.WriteString(" --require-complete=false")
	}
	if o.CheckTimeout != 0 {
		command.WriteString(" --check-timeout " + o.CheckTimeout.String())
	}
	if o.CheckMemory != 0 {
		command.WriteString(" --check-memory " + o.CheckMemory.String())
	}
	return command.String()
}

// RemoveTemporary removes the temporary files of [FileOptions.Judge], for a program that exits before it returns.
func RemoveTemporary() { historyfile.RemoveTemporary() }

// WriteOrders writes a linearization of each key as a line of JSON: see [checkers.Order]. The history is that of a run
// directory or a file. The file to must not exist.
func (o FileOptions) WriteOrders(ctx context.Context, path, to string) (err error) {
	all, run, err := o.evidence(ctx, path)
	if err != nil {
		return err
	}
	var orderers []checkers.Orderer
	for _, checker := range all {
		if orderer, ok := checker.(checkers.Orderer); ok {
			orderers = append(orderers, orderer)
		}
	}
	if len(orderers) == 0 {
		return InvalidValue("--orders", to, "a workload with a linearizability checker")
	}
	return historyfile.ExportOrders(ctx, orderers, run, to)
}

// evidence returns the checkers for a run directory or a history file, and their input.
func (o FileOptions) evidence(ctx context.Context, path string) ([]checkers.Checker, *checkers.Run, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() && !files.IsStore(path) {
		run, err := loadRun(Directory(path))
		if err != nil {
			return nil, nil, err
		}
		all := verdict.Checkers(run.Run, run.options)
		return all, &checkers.Run{Nodes: run.Facts.Nodes, History: run.History.Events}, nil
	}
	h, err := o.open(ctx, path, math.MaxInt)
	if err != nil {
		return nil, nil, err
	}
	defer h.Close()
	if h.Tests() > 1 {
		return nil, nil, InvalidValue("FILE", path, "the log of a single test with --orders")
	}
	return h.Checkers(), &checkers.Run{History: h.Events()}, nil
}

// Export writes the history of a run to a new file: as Porcupine's events if its name ends in .json, otherwise
// in Jepsen's format. If the name ends in a slash, it is a new directory with a file for each key: Jepsen's checkers
// know keys only within a test, not in a file.
func Export(dir Directory, to string) (err error) { return historyfile.Export(dir.History(), to) }
