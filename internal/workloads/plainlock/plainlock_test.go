package plainlock

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/workloads"
)

type history []histories.Event

func (h *history) add(e histories.Event) histories.Event {
	e.Index = len(*h)
	*h = append(*h, e)
	return e
}

func (h *history) perform(at time.Duration, op workloads.Op, outcome histories.Type) histories.Operation {
	invoke := h.add(histories.Event{Time: at, Process: len(*h), F: op.F, Key: op.Key, Value: op.Value})
	done := invoke
	done.Type = outcome
	return histories.OperationOf(invoke, h.add(done))
}

// parse reads steps such as "500 acquire 2 ok", which begin with their milliseconds. A fault has no owner.
func parse(steps string) (h history) {
	for step := range strings.SplitSeq(steps, ",") {
		var at time.Duration
		var f, outcome string
		var owner int64
		_, err := fmt.Sscan(step, &at, &f, &owner, &outcome)
		at *= time.Millisecond
		if err != nil {
			h.add(histories.Event{Time: at, Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Name: f}})
			continue
		}
		done, _ := histories.ParseType(outcome)
		h.perform(at, workloads.Op{F: f, Key: "a", Value: histories.Int(owner)}, done)
	}
	return h
}

func TestASecondHolderAfterAFaultIsUnknownUntilTheLeaseIsStated(t *testing.T) {
	run := &checkers.Run{History: parse("0 acquire 1 ok,1 kill,50 acquire 2 ok")}
	result := judging.JudgeAll(t.Context(), run, []checkers.Checker{Holders{IsUnstated: true}})[0]
	if result.Verdict != checkers.Unknown || !strings.Contains(result.Summary, "`client.lock.lease`") {
		t.Errorf("%s: %s", result.Verdict, result.Summary)
	}
}

func TestTwoHoldersAreAViolationUnlessTheFirstCanHaveLostTheLock(t *testing.T) {
	leased, unstated := Holders{Lease: time.Second}, Holders{IsUnstated: true}
	for _, c := range []struct {
		holders Holders
		between string
		second  int
		isValid bool
	}{
		{Holders{}, "1 clock", 99000, false},
		{Holders{}, "1 release 1 ok", 2, true},
		{Holders{}, "1 release 1 info", 2, true},
		{Holders{}, "1 acquire 3 info", 2, false},
		{Holders{}, "1 steal 3 info", 2, true},
		{Holders{}, "1 steal 3 fail", 2, false},
		{leased, "1 kill", 999, false},
		{leased, "1 kill", 1000, true},
		{leased, "1 clock", 999, true},
		{leased, "900 renew 1 ok", 1800, false},
		{leased, "900 renew 1 info", 1800, true},
		{unstated, "1 acquire 3 fail", 50, false},
		{unstated, "1 acquire 3 fail", 500, true},
		{unstated, "1 kill", 500, true},
	} {
		steps := fmt.Sprintf("0 acquire 1 ok,%s,%d acquire 2 ok", c.between, c.second)
		result := c.holders.Check(t.Context(), &checkers.Run{History: parse(steps)})
		if result.Verdict == checkers.Unknown || (result.Verdict == checkers.Valid) != c.isValid {
			t.Errorf("%+v, %s: %s: %s", c.holders, steps, result.Verdict, result.Summary)
		}
	}
}

// serve runs the workload on a service in which every 50th answer is lost.
func serve(w Workload, bug string) (h history) {
	g := w.NewGenerator(1, 1)
	expires := make(map[string]time.Duration)
	for i := range 4000 {
		now := time.Duration(i) * 10 * time.Millisecond
		if bug == "forgets" && i%1000 == 0 {
			clear(expires)
		}
		op, _ := g.Next(workloads.Moment{Now: now}).Op()
		outcome := histories.OK
		switch {
		case op.F == declared.Release:
			delete(expires, op.Key)
		case op.F == declared.Acquire && now < expires[op.Key]:
			outcome = histories.Fail
		case op.F == declared.Acquire || bug != "ignores renewals":
			expires[op.Key] = now + cmp.Or(w.Lease, time.Hour)
		}
		if i%50 == 0 {
			outcome = histories.Info
		}
		g.Completed(h.perform(now, op, outcome))
	}
	return h
}

func TestTheWorkloadHoldsLocksLongEnoughToSeeThemLost(t *testing.T) {
	renewed := Workload{declared.Lock{Lease: time.Second, Renews: true}}
	for _, c := range []struct {
		workload Workload
		bug      string
	}{{Workload{}, ""}, {Workload{}, "forgets"}, {renewed, ""}, {renewed, "ignores renewals"}} {
		result := c.workload.Checkers(checkers.Limits{})[0].Check(t.Context(), &checkers.Run{History: serve(c.workload, c.bug)})
		var grants int
		_, _ = fmt.Sscan(result.Summary, &grants) // the summary of a violation has no count
		if c.bug == "" && grants < 500 || c.bug != "" && result.Verdict != checkers.Invalid {
			t.Errorf("%+v: %s: %s", c, result.Verdict, result.Summary)
		}
	}
}

func TestASecondHolderAfterAClockFaultIsExcusedByTheTableAndHidesNoOther(t *testing.T) {
	for steps, want := range map[string]checkers.Verdict{
		"0 acquire 1 ok,1 clock,2 acquire 2 ok":                checkers.Valid,
		"0 acquire 1 ok,1 acquire 2 ok,2 clock,3 acquire 3 ok": checkers.Invalid,
	} {
		run := &checkers.Run{History: parse(steps)}
		result := judging.JudgeAll(t.Context(), run, []checkers.Checker{Holders{Lease: time.Second}})[0]
		found := result.Findings()
		if result.Verdict != want || len(found) != 1 || found[0].IsExcusedBy(checkers.RuleEndedLease) != (want == checkers.Valid) {
			t.Errorf("%s: %s with %+v", steps, result.Verdict, found)
		}
	}
}
