package harness

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/workloads"
)

func TestAnIncompleteCheckOfAFileIsUnknownUnlessTheUserAcceptsIt(t *testing.T) {
	for name, c := range map[string]struct{ consistency, history string }{
		"only the totals of a bank": {"serializable", ednOf(
			"read nil => {0 7, 1 3}", "transfer {:from 0, :to 1, :amount 2}", "read nil => {0 1, 1 9}")},
		"a message that was never polled": {"", ednOf(
			"send [[:send 4 1]] => [[:send 4 [0 1]]]", "poll [[:poll]] => [[:poll {4 [[0 1]]}]]",
			"send [[:send 4 2]] => [[:send 4 [1 2]]]")},
		"a view that is not monotonic": {"monotonic-atomic-view", ednOf(
			"txn [[:w 1 5] [:w 2 5]]", "txn [[:r 1 nil] [:r 2 nil]] => [[:r 1 5] [:r 2 nil]]")},
	} {
		for options, want := range map[FileOptions]Status{
			{}: StatusUnknown, {RequireComplete: true}: StatusUnknown, {AllowIncomplete: true}: StatusValid,
		} {
			options.Consistency = c.consistency
			j, report, err := options.Judge(t.Context(), fileWith(t, c.history))
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if j.Status != want || !j.Incomplete || !strings.Contains(strings.Join(j.Notes, "\n"), "require-complete") {
				t.Errorf("%s, %+v: %s: %s %q", name, options, j.Verdict, j.Headline, j.Notes)
			}
			if strings.Contains(report.Command, "--require-complete=false") != options.AllowIncomplete {
				t.Errorf("%s, %+v: the command is %s", name, options, report.Command)
			}
		}
	}
}

func TestALinearizableBankSatisfiesAWeakerModel(t *testing.T) {
	history := ednOf("read nil => {0 7, 1 3}", "transfer {:from 0, :to 1, :amount 2}", "read nil => %")
	checkStatuses(t, FileOptions{Consistency: "snapshot-isolation"}, history,
		statuses{"{0 5, 1 5}": StatusValid, "{0 7, 1 3}": StatusUnknown, "{0 5, 1 3}": StatusInvalid})
}

// saveRun writes the directory of a finished run with a single node.
func (r *recording) saveRun(t *testing.T, plan Plan, alarm *checkers.Alarm) Directory {
	t.Helper()
	dir := Directory(t.TempDir())
	plan.Name, plan.Nodes, plan.MinOK, plan.Nemesis = "small", 1, 1, []string{"none"}
	now := time.Now()
	facts := rundir.Facts{ID: "x", Nodes: plan.NodeNames(), Started: now, Ended: now, LeaderUnreported: true, Alarm: alarm}
	var b bytes.Buffer
	w, err := histories.NewWriter(&b, histories.Header{Run: "x", Started: now})
	for i := range r.events {
		err = errors.Join(err, w.Write(&r.events[i]))
	}
	err = errors.Join(err, w.Flush(), os.WriteFile(dir.History(), b.Bytes(), 0o644), SavePlan(&plan, dir.Plan()), facts.Save(dir))
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// perform records a successful operation with a single step on the key k.
func (r *recording) perform(op workloads.Op, step string, input, output histories.Value) {
	e := histories.Event{Process: r.next, F: op.F, Node: "n1", Final: op.Final}
	r.next++
	e.Value = histories.Micros(histories.Micro{F: step, Key: "k", Value: input})
	r.at(float64(r.next), e)
	e.Type, e.Value = histories.OK, histories.Micros(histories.Micro{F: step, Key: "k", Value: output})
	r.at(float64(r.next)+0.01, e)
}

func TestAStoredRunKeepsItsSettingForIncompleteChecks(t *testing.T) {
	r := new(recording)
	r.perform(workloads.Op{F: "send"}, "send", histories.Int(1), histories.Ints(0, 1))
	r.perform(workloads.Op{F: "send"}, "send", histories.Int(2), histories.Ints(1, 2))
	r.perform(workloads.Op{F: "poll", Final: true}, "poll", histories.Int(0), histories.Ints(0, 1))
	plan := DefaultPlan()
	plan.Workload = "kafka"
	for name, c := range map[string]struct {
		line    string
		options FileOptions
		want    Status
	}{
		"the default":           {line: "require-complete: null\n", want: StatusUnknown},
		"the former default":    {line: "require-complete: false\n", want: StatusValid},
		"a release without it":  {want: StatusValid},
		"required by the plan":  {line: "require-complete: true\n", want: StatusUnknown},
		"required by the flag":  {"require-complete: false\n", FileOptions{RequireComplete: true}, StatusUnknown},
		"accepted by the flag":  {"require-complete: null\n", FileOptions{AllowIncomplete: true}, StatusValid},
		"kept by another limit": {"require-complete: false\n", FileOptions{CheckTimeout: time.Hour}, StatusValid},
	} {
		dir := r.saveRun(t, plan, nil)
		saved, err := os.ReadFile(dir.Plan())
		before, after, found := strings.Cut(string(saved), "require-complete: null\n")
		if err != nil || !found {
			t.Fatalf("the plan does not state the default: %v\n%s", err, saved)
		}
		if err := os.WriteFile(dir.Plan(), []byte(before+c.line+after), 0o644); err != nil {
			t.Fatal(err)
		}
		j, _, err := c.options.JudgeRun(t.Context(), dir)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if j.Status != c.want || !j.Incomplete {
			t.Errorf("%s: %s: %s", name, j.Verdict, j.Headline)
		}
	}
}

func TestOnlyAFinishedCheckContradictsTheLiveCheck(t *testing.T) {
	r := new(recording)
	for value := range int64(5000) {
		r.perform(workloads.Op{F: "txn"}, "w", histories.Int(value), histories.Int(value))
	}
	r.perform(workloads.Op{F: "txn", Final: true}, "r", histories.Nil, histories.Int(4999))
	for timeout, want := range map[time.Duration]Status{time.Nanosecond: StatusUnknown, time.Hour: StatusFailed} {
		plan := DefaultPlan()
		plan.Workload, plan.CheckTimeout = "register-transactions", timeout
		run, err := loadRun(r.saveRun(t, plan, &checkers.Alarm{Checker: "transactions", Why: "a cycle"}))
		if err != nil {
			t.Fatal(err)
		}
		if j := run.judge(t.Context()); j.Status != want || j.Unfinished() != (want == StatusUnknown) {
			t.Errorf("within %s: %s: %s", timeout, j.Verdict, j.Headline)
		}
	}
}
