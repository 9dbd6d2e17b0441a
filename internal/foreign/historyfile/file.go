package historyfile

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/memory"
	"github.com/capsize-raft/capsize/internal/histories/files"
	"github.com/capsize-raft/capsize/internal/histories/reading"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// File is a file that was read. It has one history, unless it is the log of several tests.
type File struct {
	*History // the only one, or the one that has decided the verdict
	tests    []*History
}

// Open reads the history in a file, or in the directory of a test by Jepsen or etcd. The caller must close it.
func Open(ctx context.Context, path string, o Options) (*File, error) {
	if o.Workload != "" && !slices.Contains(o.Workloads, o.Workload) && !slices.Contains(imported, o.Workload) {
		return nil, invalid("workload", o.Workload, "one of "+o.workloads())
	}
	collector := memory.Begin(o.Limits.Memory) // so that garbage does not double what reading needs
	defer collector.End()
	return open(ctx, path, o, false)
}

// open reads a file. If sorted is set, its operations get the order of their indices or times, not of their lines.
func open(ctx context.Context, path string, o Options, sorted bool) (*File, error) {
	f := new(File)
	limit := newMemoryLimit(ctx, o.Limits.Memory)
	err := f.read(path, o, sorted, limit)
	if err == nil && len(f.tests) == 1 { // several are prepared one at a time, because that may load them
		err = f.prepare(limit)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// Close removes the temporary files.
func (f *File) Close() {
	for _, h := range f.tests {
		h.remove()
	}
}

// Tests returns the number of histories.
func (f *File) Tests() int { return len(f.tests) }

// Workload returns the workload. It is empty if the history has only the terms of nodes, or if several tests may each
// have their own.
func (f *File) Workload() string {
	if len(f.tests) > 1 {
		return f.options.Workload
	}
	return f.report.Workload
}

func (f *File) read(path string, o Options, sorted bool, limit *memoryLimit) error {
	var keep func(*histories.Event) error
	begin := func() {
		f.History, keep = newHistory(path, o)
		f.tests = append(f.tests, f.History)
	}
	reader := files.Reader{
		Mapping: o.Mapping, Sorted: sorted, MayBeCut: true, Initial: o.Initial, ReusesTransactions: true,
		Progress: limit.check, Verbatim: o.Model != nil,
	}
	reader.NextTest = func(ended reading.Report) error {
		if err := f.finish(ended); err != nil {
			return err
		}
		begin()
		return limit.check()
	}
	if o.hasInitialValue() {
		reader.Mapping.Outcomes = map[string]string{reading.ZeroRead: "ok"} // the user has said what 0 is
		maps.Copy(reader.Mapping.Outcomes, o.Mapping.Outcomes)
	}
	begin()
	report, err := reader.Scan(path, func(e *histories.Event) error { return keep(e) })
	if err == nil {
		err = f.finish(report)
	}
	switch {
	case err == nil:
		return f.checkMapping()
	case errors.Is(err, errTemporary) || limit.ctx.Err() != nil:
		return err
	}
	return &Refusal{Reason: fmt.Sprintf("%s: %v", path, err)}
}

// checkMapping refuses a mapping with an entry that had no effect, because the user expects one.
func (f *File) checkMapping() error {
	unmatched := f.options.Mapping.Unmatched(f.report.Mapping)
	for _, h := range f.tests {
		inTest := f.options.Mapping.Unmatched(h.report.Mapping)
		unmatched = slices.DeleteFunc(unmatched, func(name string) bool { return !slices.Contains(inTest, name) })
	}
	if len(unmatched) == 0 {
		return nil
	}
	if len(f.tests) == 1 && f.count == 0 && len(f.report.Operations) == 0 { // the mapping is not at fault
		return f.withoutClients()
	}
	return &Refusal{Reason: fmt.Sprintf("%s: nothing in the history matches %s of the mapping: correct or remove that",
		f.source, strings.Join(unmatched, ", "))}
}

// outcome is the result of one of several tests. The worst one is that of the file.
type outcome uint8

const (
	proven outcome = iota
	incomplete
	undecided
	refused
	violated // it counts even if another test cannot be judged
)

func (o outcome) String() string {
	return [...]string{"valid", "valid, but not proven", "unknown", "refused", "invalid"}[o]
}

func outcomeOf(j *rundir.Judgement) outcome {
	switch {
	case j == nil:
		return refused
	case j.Status == rundir.StatusInvalid:
		return violated
	case j.Status != rundir.StatusValid:
		return undecided
	case j.Incomplete:
		return incomplete
	}
	return proven
}

// Judge runs the checkers on each test by itself, and returns the judgement of the first one with the worst outcome. It
// returns a [Refusal] if the verdict turns out to depend on a guess. It must be called only once.
func (f *File) Judge(ctx context.Context) (*rundir.Judgement, error) {
	collector := memory.Begin(f.options.Limits.Memory) // some checkers have no limits of their own
	defer collector.End()
	j, err := f.judgeTests(ctx)
	if err != nil {
		return nil, err
	}
	if f.options.Model != nil {
		return withoutInventedTimes(j), nil
	}
	f.adviseOnEarlyRelease(j)
	f.noteQuotedNumbers(ctx, j)
	return withoutInventedTimes(f.withInitialAdvice(ctx, j)), nil
}

func (f *File) judgeTests(ctx context.Context) (*rundir.Judgement, error) {
	if len(f.tests) == 1 {
		return f.decide(ctx)
	}
	var worst *rundir.Judgement
	var refusal *Refusal
	var shown string
	var others []string
	for i, h := range f.tests {
		j, err := h.prepareAndDecide(ctx)
		why, isRefused := errors.AsType[*Refusal](err)
		if err != nil && !isRefused {
			return nil, err
		}
		name := fmt.Sprintf("test %d of %d (from line %d)", i+1, len(f.tests), h.report.Line)
		if outcomeOf(j) != proven {
			others = append(others, name+" is "+outcomeOf(j).String())
		}
		if i == 0 || outcomeOf(j) > outcomeOf(worst) {
			f.History, worst, refusal, shown = h, j, why, name
		} else {
			h.release()
		}
	}
	if refusal != nil {
		refusal.Reason += "; that concerns " + shown
		return nil, refusal
	}
	f.describeTests(worst, shown, others)
	return worst, nil
}

func (h *History) prepareAndDecide(ctx context.Context) (*rundir.Judgement, error) {
	if err := h.prepare(newMemoryLimit(ctx, h.options.Limits.Memory)); err != nil {
		return nil, err
	}
	return h.decide(ctx)
}

// release frees the events of a test that was judged.
func (h *History) release() {
	h.remove()
	h.events, h.checkers, h.statements = nil, nil, nil
}

// describeTests makes the judgement of one test that of the log. Others describes the tests that are not simply valid.
func (f *File) describeTests(j *rundir.Judgement, shown string, others []string) {
	const maxListed = 20
	notes := []string{fmt.Sprintf("the log has %d tests, each of which was judged by itself; the details are those of %s",
		len(f.tests), shown)}
	notes = append(notes, others[:min(len(others), maxListed)]...)
	if more := len(others) - maxListed; more > 0 {
		notes = append(notes, fmt.Sprintf("%d more tests are not proven valid", more))
	}
	j.Notes = append(notes, j.Notes...)
	if j.Status == rundir.StatusValid {
		j.Headline = fmt.Sprintf("No violation found in %d tests.", len(f.tests)) + failureRemark(j.Results)
	} else {
		j.Headline = "In " + shown + ": " + j.Headline
	}
}
