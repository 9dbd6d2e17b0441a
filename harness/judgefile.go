package harness

import (
	"context"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/checkers/elements"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/rundir"
	"github.com/capsize-raft/capsize/internal/verdict"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
	"github.com/capsize-raft/capsize/workloads/bank"
	"github.com/capsize-raft/capsize/workloads/locks"
	"github.com/capsize-raft/capsize/workloads/register"
)

// FileOptions say what a history in a file does not.
type FileOptions struct {
	Workload    string // selects the checkers; empty: recognised by what the operations hold
	Consistency string // the model that was promised; empty: the strictest of the workload
	Initial     string // the value of each register at the beginning, an integer or a text; empty: none
	// NegativeBalances: the accounts of a bank may be overdrawn.
	NegativeBalances bool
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

const (
	maxInMemory   = 64 << 20 // bytes of a history.jsonl; in memory it takes ten times as many
	previewEvents = 100_000  // of a longer history, to infer its workload
)

func (o FileOptions) judge(ctx context.Context, path string, maxSize int64) (*Judgement, *reports.Run, error) {
	h, err := openHistory(path, o, maxSize)
	if err != nil {
		return nil, nil, err
	}
	defer h.close()
	j := &Judgement{Notes: []string{h.describe()}}
	all := h.checkers()
	if slices.ContainsFunc(h.events, reportsTerm) {
		all = append(all, &checkers.Leaders{}, &checkers.Invariants{})
	}
	if h.workload != "" {
		all = append(all, &checkers.Stats{MinimumOK: 1})
	}
	if h.foreign {
		all = slices.DeleteFunc(all, h.inapplicable)
	}
	if h.partial {
		var skipped []string
		if j.Results, skipped, err = judgeStream(ctx, h.path, all); err != nil {
			return nil, nil, err
		}
		if len(skipped) > 0 {
			j.Notes = append(j.Notes, fmt.Sprintf("skipped, since they need the whole history in memory: %s",
				strings.Join(skipped, ", ")))
		}
	} else {
		j.Results = checkers.JudgeAll(ctx, &checkers.Run{History: h.events, Faults: schedule.FaultEffects()}, all)
	}
	if !slices.ContainsFunc(h.events, func(e histories.Event) bool { return e.Final }) {
		// Tests of other tools may have no final reads. The other checkers then decide.
		undecided := func(r checkers.Result) bool { return r.Checker == elementsChecker && r.Verdict == checkers.Unknown }
		if slices.ContainsFunc(j.Results, undecided) {
			j.Results = slices.DeleteFunc(j.Results, undecided)
			j.Notes = append(j.Notes, "the history has no final reads, so the checker "+elementsChecker+" was skipped")
		}
	}
	if h.truncated != "" {
		j.Notes = append(j.Notes, "the file ends in the middle of a line, which was ignored: "+h.truncated)
	}
	verdict.Conclude(j)
	return j, &reports.Run{
		Name: filepath.Base(path), Command: o.command(path, h.workload),
		Verdict: j.Verdict, Headline: j.Headline, Notes: j.Notes, Results: j.Results, History: h.events,
		Faults: schedule.FaultEffects(), Harness: j.Problems,
	}, nil
}

// command returns the command that judges the file in the same way.
func (o FileOptions) command(path, workload string) string {
	command := fmt.Sprintf("%s check %s", reports.Program(), rundir.ShellPath(path))
	for _, flag := range []struct{ name, value string }{
		{"workload", workload}, {"consistency", o.Consistency}, {"initial", o.Initial},
	} {
		if flag.value != "" {
			command += " --" + flag.name + " " + reports.ShellWord(flag.value)
		}
	}
	if o.NegativeBalances {
		command += " --allow-negative-balances"
	}
	return command
}

// elementsChecker is the name of the checker that needs final reads.
var elementsChecker = new(elements.Checker).Name()

// judgeStream judges a history.jsonl with the checkers that read it from the file, and returns the names of
// the others.
func judgeStream(
	ctx context.Context, path string, all []checkers.Checker,
) (results []checkers.Result, skipped []string, err error) {
	for _, c := range all {
		reader, ok := c.(checkers.FileChecker)
		if !ok {
			skipped = append(skipped, c.Name())
			continue
		}
		streaming := &streamChecker{Checker: c, reader: reader, path: path}
		results = append(results, checkers.JudgeAll(ctx, &checkers.Run{}, []checkers.Checker{streaming})...)
		if streaming.err != nil {
			return nil, nil, streaming.err
		}
	}
	return results, skipped, nil
}

// streamChecker reads a file instead of the history of the run.
type streamChecker struct {
	checkers.Checker
	reader checkers.FileChecker
	path   string
	err    error
}

func (s *streamChecker) Check(ctx context.Context, run *checkers.Run) (result checkers.Result) {
	result, s.err = s.reader.CheckFile(ctx, run, s.path)
	return result
}

// fileHistory is a history without a run directory.
type fileHistory struct {
	path        string // of a history.jsonl with all events, if partial
	events      []histories.Event
	truncated   string // describes an incomplete last line
	partial     bool   // events has only the first ones
	foreign     bool   // it is of another tool
	revised     bool   // foreign: an event has a revision
	workload    string // empty: only nodes reported their terms
	newCheckers func(limits checkers.Limits) []checkers.Checker
	remove      func() // removes a temporary file; nil: there is none
}

// inapplicable reports whether a checker has nothing to judge in a history of another tool: revisions or fencing tokens
// without any, and sessions, since the versions of other systems count the changes of one key, not of the store.
func (h *fileHistory) inapplicable(c checkers.Checker) bool {
	_, sessions := c.(*checkers.Sessions)
	_, revisions := c.(*checkers.Revisions)
	return sessions || (revisions || c.Name() == "fencing") && !h.revised
}

func (h *fileHistory) describe() string {
	if h.workload == "" {
		return "checked the terms that nodes reported; the history has no operations of clients"
	}
	return fmt.Sprintf("checked as a history of the workload %s; nodes, faults and traces are unknown", h.workload)
}

// reportsTerm reports whether an event has the current term of a node, which must not decrease.
func reportsTerm(e histories.Event) bool {
	return e.Status != nil && e.Status.Term > 0 && !e.Status.AppliedTerm
}

func (h *fileHistory) close() {
	if h.remove != nil {
		h.remove()
	}
}

func (h *fileHistory) checkers() []checkers.Checker {
	plan := DefaultPlan()
	return h.newCheckers(limitsOf(&plan, ""))
}

// Workloads of other tools. Capsize's own lock and bank record more.
const (
	mutex    = "mutex"
	accounts = "accounts" // a bank with unknown initial balances
	texts    = "texts"    // registers of strings, to which clients append
	// multiRegister has transactions that write a value again.
	multiRegister = "multi-register"
)

// imported are the workloads of other tools.
var imported = []string{mutex, accounts, texts, multiRegister}

// openHistory reads a file and selects its checkers. Of a history that is longer than maxSize it keeps only the
// beginning in memory, if all its checkers can read from a file. The caller must close it.
func openHistory(path string, options FileOptions, maxSize int64) (h *fileHistory, err error) {
	if options.Workload != "" {
		if err := oneOf("workload", options.Workload, append(Workloads(), imported...)); err != nil {
			return nil, err
		}
	}
	if h, err = readHistory(path, options, maxSize); err != nil {
		return nil, err
	}
	known := recognise(h.events)
	if h.workload = options.Workload; h.workload == "" {
		if h.workload, err = known.named(path); err != nil {
			h.close()
			return nil, err
		}
	}
	known.rename(h.workload, h.events)
	if h.newCheckers, err = options.checkersOf(h.workload, h.events); err != nil {
		h.close()
		return nil, err
	}
	if h.partial && !h.foreign && !slices.ContainsFunc(h.checkers(), checksRegisters) {
		h.close()
		return openHistory(path, options, math.MaxInt64)
	}
	markFinal(h.events)
	return h, nil
}

// checkersOf returns the constructor of a workload's checkers, at the promised consistency.
func (o FileOptions) checkersOf(
	workload string, events []histories.Event,
) (func(checkers.Limits) []checkers.Checker, error) {
	switch workload {
	case "":
		return func(checkers.Limits) []checkers.Checker { return nil }, nil
	case mutex:
		return locks.MutexCheckers, promise(nil, workload, o.Consistency)
	case texts:
		return register.TextCheckers, promise(nil, workload, o.Consistency)
	case multiRegister:
		if o.Consistency == "" || o.Consistency == string(consistency.StrictSerializable) {
			return register.TransactionCheckers, nil
		}
		workload = "register-transactions" // whose checker knows weaker models, but may not know who wrote a value
	case accounts:
		transfers := &bank.Imported{Events: events, Overdrafts: o.NegativeBalances}
		return transfers.Checkers, promise(transfers, workload, o.Consistency)
	}
	plan := DefaultPlan()
	plan.Workload, plan.Consistency = workload, o.Consistency
	w, err := plan.makeWorkload()
	if err != nil {
		return nil, err
	}
	return w.Checkers, nil
}

// streams reports whether a history that begins with these events can be judged from a history.jsonl.
func (o FileOptions) streams(events []histories.Event) bool {
	workload := o.Workload
	if workload == "" {
		workload, _ = recognise(events).named("")
	}
	if workload == "" {
		return false
	}
	if workload == "list-transactions" { // with registers, only the whole history shows whether a value is written again
		return !slices.ContainsFunc(events, func(e histories.Event) bool { return e.Fault != nil || e.Status != nil })
	}
	newCheckers, err := o.checkersOf(workload, events)
	return err == nil && slices.ContainsFunc(newCheckers(checkers.Limits{}), checksRegisters)
}

// checksRegisters reports whether a checker decides the linearizability of registers, which it can do from the
// file.
func checksRegisters(c checkers.Checker) bool {
	l, ok := c.(*linearizability.Checker)
	return ok && l.Object == linearizability.Register && l.Keys == nil
}
