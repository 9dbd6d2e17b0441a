package harness

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/tracefile"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/histories/messages"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
	"github.com/capsize-raft/capsize/workloads"
)

// Status is the result of a run or a command, with its exit status as the value.
type Status int

const (
	StatusValid   Status = 0  // all checkers returned valid
	StatusInvalid Status = 1  // a checker found a violation
	StatusUnknown Status = 2  // a checker could not decide, or planned faults did not take effect
	StatusFailed  Status = 3  // the harness failed
	StatusUsage   Status = 64 // invalid command line or configuration
)

// String returns the verdict in words.
func (s Status) String() string {
	switch s {
	case StatusValid:
		return string(checkers.Valid)
	case StatusInvalid:
		return string(checkers.Invalid)
	case StatusUnknown:
		return string(checkers.Unknown)
	case StatusFailed:
		return "harness failed"
	default:
		return fmt.Sprintf("status %d", int(s))
	}
}

// Worse returns the status of a set of two runs: invalid outranks a failed harness, which outranks
// unknown, which outranks valid.
func (s Status) Worse(t Status) Status {
	rank := map[Status]int{StatusValid: 0, StatusUnknown: 1, StatusFailed: 2, StatusInvalid: 3}
	if rank[t] > rank[s] {
		return t
	}
	return s
}

// Judgement is verdict.json.
type Judgement struct {
	Verdict  string            `json:"verdict"` // Status in words
	Status   Status            `json:"status"`
	Headline string            `json:"headline"`
	Problems []string          `json:"problems,omitempty"` // of the harness
	Notes    []string          `json:"notes,omitempty"`
	Results  []checkers.Result `json:"results"`
}

// Judge runs all checkers on a run directory, and writes verdict.json and the reports. It needs no
// cluster. The verdict depends only on the directory.
func Judge(ctx context.Context, dir Directory) (*Judgement, *reports.Run, error) {
	run, err := loadRun(dir)
	if err != nil {
		return nil, nil, err
	}
	judgement := run.judge(ctx)
	data, err := json.MarshalIndent(judgement, "", "  ")
	if err != nil {
		return nil, nil, fmt.Errorf("write %s: %w", dir.Verdict(), err)
	}
	if err := WriteFile(dir.Verdict(), append(data, '\n')); err != nil {
		return nil, nil, err
	}
	return run.writeResults(judgement)
}

// Redraw writes the reports of a run directory again, from its verdict.json.
func Redraw(dir Directory) (*Judgement, *reports.Run, error) {
	run, err := loadRun(dir)
	if err != nil {
		return nil, nil, err
	}
	judgement, err := loadJudgement(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, fmt.Errorf("%s has no verdict.json: run %s check %s first", dir, reports.Program(), dir)
	}
	if err != nil {
		return nil, nil, err
	}
	return run.writeResults(judgement)
}

// loadJudgement reads verdict.json.
func loadJudgement(dir Directory) (*Judgement, error) {
	data, err := os.ReadFile(dir.Verdict())
	if err != nil {
		return nil, err
	}
	judgement := new(Judgement)
	if err := json.Unmarshal(data, judgement); err != nil {
		return nil, fmt.Errorf("read %s: %w", dir.Verdict(), err)
	}
	return judgement, nil
}

// writeResults writes the digest and the reports of a judged run.
func (r *recorded) writeResults(j *Judgement) (*Judgement, *reports.Run, error) {
	if err := saveDigest(r.dir, digestOf(&r.plan, &r.facts).Judged(j.Verdict, j.Headline, j.Results)); err != nil {
		return nil, nil, err
	}
	report := r.report(j)
	return j, report, writeReports(r.dir, report)
}

// recorded is the content of a run directory.
type recorded struct {
	dir      Directory
	plan     Plan
	facts    Facts
	history  *histories.History
	traces   map[string]string
	logs     map[string]string
	messages map[string]string
	asserted map[string][]string // see [checkers.Run].Assertions
	workload workloads.Workload
	demands  []checkers.Demand
	// invariants is the evidence of a simulation without traces; otherwise nil.
	invariants *checkers.InvariantsEvidence
}

func loadRun(dir Directory) (*recorded, error) {
	r := &recorded{
		dir: dir, traces: make(map[string]string), logs: make(map[string]string), messages: make(map[string]string),
	}
	var err error
	if r.facts, err = LoadFacts(dir); err != nil {
		return nil, err
	}
	if r.plan, err = planOf(dir); err != nil {
		return nil, err
	}
	if r.workload, err = r.plan.makeWorkload(); err != nil {
		return nil, fmt.Errorf("%s: %w", dir.Plan(), err)
	}
	if r.history, err = historyOf(dir, &r.facts); err != nil {
		return nil, err
	}
	if r.demands, err = demandsOf(dir); err != nil {
		return nil, err
	}
	r.asserted = assertionFiles(dir, r.facts.Nodes)
	for _, node := range r.facts.Nodes {
		if trace := tracefile.Find(dir.Node(node)); trace != "" {
			r.traces[node] = trace
		}
		if logs, err := filepath.Glob(filepath.Join(dir.Node(node), "*.log")); err == nil && len(logs) > 0 {
			r.logs[node] = logs[0]
		}
		record := filepath.Join(dir.Node(node), messages.File)
		if _, err := os.Stat(record); err == nil {
			r.messages[node] = record
		}
	}
	return r, nil
}

// historyOf reads the history of a run. The file is empty if the checker was killed before the
// clients started.
func historyOf(dir Directory, facts *Facts) (*histories.History, error) {
	if info, err := os.Stat(dir.History()); err == nil && info.Size() == 0 && facts.Ended.IsZero() {
		return &histories.History{Header: histories.Header{Run: facts.ID, Started: facts.Started}}, nil
	}
	return histories.ReadFile(dir.History())
}

// planOf reads the plan of a run, and lets it name the copy of the system file.
func planOf(dir Directory) (Plan, error) {
	plan, err := LoadPlan(dir.Plan())
	if plan.SystemFile != "" {
		plan.SystemFile = dir.System()
	}
	return plan, err
}

// run returns the input of the checkers.
func (r *recorded) run() *checkers.Run {
	return withFaults(&checkers.Run{
		Nodes: r.facts.Nodes, History: r.history.Events, Traces: r.traces, Logs: r.logs, Messages: r.messages,
		Assertions: r.asserted, Started: r.history.Header.Started, Unfinished: r.facts.Ended.IsZero(),
	})
}

// withFaults adds what the faults in the history of a run can do to a correct system.
func withFaults(run *checkers.Run) *checkers.Run {
	run.Faults = schedule.FaultEffects()
	for _, breach := range schedule.Breaches(run.History) {
		run.Breaches = append(run.Breaches, checkers.Breach(breach))
	}
	return run
}

func (r *recorded) judge(ctx context.Context) *Judgement {
	results := checkers.JudgeAll(ctx, r.run(), r.checkers())
	losses := withConditions(checkers.Losses(r.history.Events), r.facts.Problems)
	j := &Judgement{Problems: problemsWith(losses, r.facts.Problems), Notes: r.facts.Notes, Results: results}
	if r.facts.Virtual {
		j.Notes = append(j.Notes, "the nodes, their network and their disks were simulated in virtual time")
	}
	if r.facts.Ended.IsZero() {
		j.Problems = append(j.Problems,
			"the checker was killed during the run: the verdict covers what was recorded until then")
	}
	if r.history.Truncated != "" {
		j.Notes = append(j.Notes, "history.jsonl ends in the middle of a line, which was ignored: "+r.history.Truncated)
	}
	j.Notes = append(j.Notes, modelNotes(results)...)
	for _, result := range results {
		if coverage := checkers.Find[*checkers.CoverageEvidence](result); coverage != nil {
			for _, beyond := range coverage.Beyond {
				j.Notes = append(j.Notes, "faults of this run that a correct system may not survive: "+beyond)
			}
		}
	}
	if alarm := r.facts.Alarm; alarm != nil && !confirmed(results, alarm) && len(losses) == 0 && !r.breachAfter(alarm) {
		j.Problems = append(j.Problems,
			fmt.Sprintf("the live check of %s reported a violation that the check of the complete history does not confirm, "+
				"which is a bug in the checker: %s", alarm.Checker, alarm.Why))
	}
	j.Status = statusOf(checkers.Overall(results), len(j.Problems) > 0)
	j.Verdict = j.Status.String()
	j.Headline = reports.Headline(j.Verdict, results)
	if r.facts.Interrupted && j.Status == StatusUnknown {
		j.Headline = "Stopped early: " + j.Headline
	}
	switch {
	case j.Status == StatusFailed && len(losses) > 0:
		j.Headline = "The harness lost " + joinLosses(losses) + ", so there is no verdict on the system"
	case j.Status == StatusFailed:
		j.Headline = failedHeadline(j.Problems[0])
	case j.Status == StatusInvalid && len(losses) == 0:
		own, notes := withoutConsequences(j.Problems, r.history.Events)
		j.Problems, j.Notes = own, append(j.Notes, notes...)
	}
	return j
}

// modelNotes names the consistency models that a history has and lacks, if it is not linearizable.
func modelNotes(results []checkers.Result) (notes []string) {
	for _, result := range results {
		if e := checkers.Find[*checkers.LinearizabilityEvidence](result); e != nil && len(e.Violated) > 0 &&
			len(e.Satisfied) > 0 {
			notes = append(notes, fmt.Sprintf("the history is %s, but not %s", strings.Join(e.Satisfied, " and "),
				strings.Join(e.Violated, " or ")))
		}
	}
	return notes
}

// withConditions adds the state of a lost host to the reason of its loss, for example that its
// container is paused.
func withConditions(losses []checkers.Loss, problems []string) []checkers.Loss {
	for i, loss := range losses {
		for _, problem := range problems {
			if why, of := strings.CutPrefix(problem, loss.Node+": "); of && strings.HasPrefix(why, loss.Why) {
				losses[i].Why = why
			}
		}
	}
	return losses
}

// problemsWith lists the losses before the other problems, which may be their consequences.
func problemsWith(losses []checkers.Loss, problems []string) []string {
	var first []string
	for _, loss := range losses {
		first = append(first, "the harness lost "+loss.String())
	}
	for _, problem := range problems {
		same := func(l checkers.Loss) bool {
			return strings.Contains(problem, l.Node) && strings.Contains(problem, l.Why)
		}
		if !slices.ContainsFunc(losses, same) {
			first = append(first, problem)
		}
	}
	return first
}

func joinLosses(losses []checkers.Loss) string {
	names := make([]string, len(losses))
	for i, loss := range losses {
		names[i] = loss.String()
	}
	return strings.Join(names, ", ")
}

// confirmed reports whether the checker that raised the alarm has also found a violation in the
// complete history.
func confirmed(results []checkers.Result, alarm *checkers.Alarm) bool {
	return slices.ContainsFunc(results, func(r checkers.Result) bool {
		return r.Checker == alarm.Checker && r.Verdict == checkers.Invalid
	})
}

// breachAfter reports whether a fault that a correct system may not survive began between a violation and the end of
// the run: the check of the complete history then takes the fault into account.
func (r *recorded) breachAfter(alarm *checkers.Alarm) bool {
	after := func(b schedule.Breach) bool { return b.At >= alarm.At }
	return slices.ContainsFunc(schedule.Breaches(r.history.Events), after)
}

// statusOf combines the verdict of the checkers with a failure of the harness. A violation counts
// in spite of a failure; every other verdict does not.
func statusOf(verdict checkers.Verdict, harnessFailed bool) Status {
	switch {
	case verdict == checkers.Invalid:
		return StatusInvalid
	case harnessFailed:
		return StatusFailed
	case verdict == checkers.Unknown:
		return StatusUnknown
	default:
		return StatusValid
	}
}

func limitsOf(plan *Plan, dir Directory) checkers.Limits {
	return checkers.Limits{Timeout: plan.CheckTimeout, Memory: uint64(plan.CheckMemory), Dir: string(dir)}
}

// checkers returns all checkers for the run, including registered ones.
func (r *recorded) checkers() []checkers.Checker {
	return slices.Concat(r.workload.Checkers(limitsOf(&r.plan, r.dir)), []checkers.Checker{
		&checkers.Leaders{LogLine: expression(r.facts.LeaderLine), NotReported: r.facts.LeaderUnreported},
		&checkers.Invariants{
			AppliedTerms: r.plan.appliedTerms(), OneClock: r.facts.Virtual, Evidence: r.invariants,
			SharedClock: r.facts.SharedClock && !r.facts.Ended.IsZero(),
		},
		&checkers.Agreement{Promised: r.facts.States},
		&checkers.Exits{NoSetup: r.facts.Virtual},
		&checkers.Errors{Documented: r.plan.documentedErrors()},
		&checkers.Logs{Pattern: expression(r.plan.LogPattern), Ignore: expression(r.plan.LogIgnore)},
		&checkers.Liveness{Bound: r.plan.RecoveryLimit},
		r.plan.quorumServes(),
		&checkers.Availability{},
		&checkers.Clocks{},
		&checkers.Faults{Planned: r.facts.Planned, Stopped: r.facts.Alarm != nil, Unlinked: r.facts.LinksUnused},
		&checkers.Coverage{Demands: r.demands},
		&checkers.Stats{MinimumOK: r.plan.MinOK},
	}, r.fsyncChecker(), r.messageChecker(), r.assertionChecker(), registeredCheckers(&r.plan))
}

// messageChecker returns no checker if no node has a record of its messages.
func (r *recorded) messageChecker() []checkers.Checker {
	if len(r.messages) == 0 {
		return nil
	}
	return []checkers.Checker{checkers.Messages{}}
}

// expression compiles a regular expression of a plan or of run.json. It returns nil for an empty
// one, and for one that Validate would reject.
func expression(text string) *regexp.Regexp {
	if text == "" {
		return nil
	}
	compiled, err := regexp.Compile(text)
	if err != nil {
		return nil
	}
	return compiled
}

func (r *recorded) report(j *Judgement) *reports.Run {
	command := "run"
	if r.facts.Virtual {
		command = "simulate"
	}
	report := &reports.Run{
		ID: r.facts.ID, Name: r.plan.Name, Started: r.history.Header.Started, Ended: r.facts.Ended, Dir: string(r.dir),
		Command: cmp.Or(r.facts.Command, repetition(command, r.dir.Plan())),
		Plan:    r.plan.fields(), Virtual: r.facts.Virtual,
		System: r.plan.systemName(), Release: r.facts.Release, Version: r.facts.Version,
		Job:         r.facts.Job,
		Environment: r.facts.Environment.fields(),
		Nodes:       r.facts.Nodes, Seed: r.plan.Seed,
		Verdict: j.Verdict, Headline: j.Headline, Harness: j.Problems, Notes: j.Notes,
		Results: j.Results, Limits: limitsOf(&r.plan, r.dir), History: r.history.Events, Faults: schedule.FaultEffects(),
		Traces: r.traces, Logs: r.logs, Messages: r.messages,
	}
	r.addInputs(report)
	if j.Status == StatusInvalid {
		report.Past = pastOf(r.dir, r.plan.Name, r.facts.Started)
	}
	return report
}

// shellWord returns the absolute path of a file, quoted for a shell, so that the command works in
// every directory.
func shellWord(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	return reports.ShellWord(path)
}

func writeReports(dir Directory, report *reports.Run) error {
	for _, file := range []struct {
		path  string
		write func(*reports.Run) ([]byte, error)
	}{
		{dir.Report(), render(reports.WriteHTML)},
		{dir.Style(), func(*reports.Run) ([]byte, error) { return reports.PageStyle(), nil }},
		{dir.JUnit(), render(reports.WriteJUnit)},
		{dir.Summary(), render(reports.WriteSummary)},
	} {
		data, err := file.write(report)
		if err != nil {
			return fmt.Errorf("write %s: %w", file.path, err)
		}
		if err := WriteFile(file.path, data); err != nil {
			return err
		}
	}
	return writePictures(dir, report)
}

func writePictures(dir Directory, report *reports.Run) error {
	files, err := reports.Pictures(report)
	if err != nil || len(files) == 0 {
		return err
	}
	if err := os.MkdirAll(dir.Pictures(), 0o755); err != nil {
		return fmt.Errorf("make %s: %w", dir.Pictures(), err)
	}
	for _, file := range files {
		if err := WriteFile(filepath.Join(dir.Pictures(), file.Name), file.Data); err != nil {
			return err
		}
	}
	return nil
}

// render adapts a writer of package reports.
func render(write func(io.Writer, *reports.Run) error) func(*reports.Run) ([]byte, error) {
	return func(r *reports.Run) ([]byte, error) {
		var b bytes.Buffer
		err := write(&b, r)
		return b.Bytes(), err
	}
}
