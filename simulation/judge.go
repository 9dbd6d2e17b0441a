package simulation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/run/recurrence"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/run/verdict"
	"github.com/capsize-raft/capsize/internal/search/tally"
)

const (
	checkTimeout = 20 * time.Second // real time of a checker for one seed
	checkMemory  = 1 << 30
)

// judge judges a seed. It is called after the bubble has ended, because the timeouts of the checkers are in real time.
func (o *outcome) judge(ctx context.Context, plan *Plan) decision {
	if len(o.Problems) > 0 {
		return decision{Why: "the simulation cannot run: " + strings.Join(o.Problems, "; "), Failed: true}
	}
	plan = plan.of(o.Seed)
	return decisionOf(verdict.Judge(ctx, o.record("", rundir.Facts{Started: time.Now()}), plan.judgeOptions("")))
}

// record returns the run of a seed. facts has what depends on where and when it ran.
func (o *outcome) record(dir rundir.Directory, facts rundir.Facts) *rundir.Run {
	facts.Nodes, facts.Ended, facts.Planned = o.Nodes, facts.Started.Add(o.Virtual), len(o.Schedule.Steps)
	facts.Virtual, facts.LeaderUnreported = true, !o.Reports
	facts.StatusAdvice = statusAdvice
	facts.GoTest = &rundir.GoTest{
		Stuck: o.Stuck, StopTimeout: stopLimit, Goroutines: excerpt(o.Remain), Deadlocked: o.Deadlocked,
	}
	header := histories.Header{Run: facts.ID, Started: facts.Started}
	return &rundir.Run{
		Dir: dir, Facts: facts, Schedule: o.Schedule, History: &histories.History{Header: header, Events: o.History},
	}
}

// judgeOptions returns what the plan promises. The checkers write their pictures to dir.
func (p *Plan) judgeOptions(dir rundir.Directory) verdict.Options {
	return verdict.Options{
		Workload:     p.Workload.Checkers(checkLimits(dir)),
		QuorumServes: &service.QuorumServes{Bound: max(0, p.ServeWithin)}, RecoveryLimit: p.RecoveryLimit, MinOK: p.minOK(),
		Advice: needsOfTests,
	}
}

func checkLimits(dir rundir.Directory) checkers.Limits {
	return checkers.Limits{Timeout: checkTimeout, Memory: checkMemory, Dir: string(dir)}
}

// decision is the verdict of a seed, with the result that decides it.
type decision struct {
	Verdict      checkers.Verdict // empty: the simulation cannot run
	Checker, Why string
	Identity     recurrence.Identity // of the failure
	Failed       bool
	Unchecked    string            // names the checkers that had no input
	Test         *tally.Test       // nil if the simulation cannot run
	judgement    *rundir.Judgement // nil if the simulation cannot run, or in another process than the one that judged
}

func decisionOf(j *rundir.Judgement) decision {
	overall := checkers.Verdict(j.Verdict)
	test := tally.Classify(j)
	if j.Status == rundir.StatusFailed {
		return decision{Verdict: overall, Why: j.Headline, Failed: true, Test: &test, judgement: j}
	}
	decides := func(r checkers.Result) bool { return r.EffectiveVerdict() == overall }
	first := j.Results[slices.IndexFunc(j.Results, decides)]
	return decision{
		Verdict: overall, Checker: first.Checker, Why: first.Summary, Failed: overall == checkers.Invalid,
		Identity:  recurrence.IdentityOf(j.Kind, j.Results),
		Unchecked: verdict.UncheckedNote(j.Results), Test: &test, judgement: j,
	}
}

// needsOfTests says how a Go test, which has neither flags nor a system file, gives a checker what it lacks.
var needsOfTests = map[checkers.Need]string{
	checkers.NeedLeaders:      "a method Status of the server (see simulation.Reporter)",
	checkers.NeedStates:       "a method State of the server (see simulation.Stater)",
	checkers.NeedRevisions:    "revisions in the server's replies",
	checkers.NeedServeLimit:   "a time limit (Plan.ServeWithin)",
	checkers.NeedMoreClients:  "a client for each node (Plan.Concurrency)",
	checkers.NeedLongerFaults: "faults or pauses between them that last longer than Plan.ServeWithin",
	checkers.NeedMoreWrites:   "more writes (Plan.Rate, Plan.TimeLimit)",
	checkers.NeedTraces:       needProgram,
	checkers.NeedErrors:       needProgram,
}

const needProgram = "a whole program (checker simulate --system)"

func (v decision) String() string {
	if v.Checker == "" {
		return v.Why
	}
	return fmt.Sprintf("%s: %s: %s", strings.ToUpper(string(v.Verdict)), v.Checker, v.Why)
}

// stacks returns the stacks that explain a decision, after a line break; nothing if it is not about liveness.
func (o *outcome) stacks(v decision) string {
	aboutLiveness := v.Checker == new(service.Liveness).Name() || v.Checker == new(service.QuorumServes).Name()
	if !aboutLiveness {
		return ""
	}
	if roles := o.rolesWithoutLeader(); roles != "" && o.Deadlocked == "" { // the stacks would only show idle nodes
		return "\nthe nodes answer but elect no leader: " + roles
	}
	if o.Blocked == "" {
		return ""
	}
	return "\n\n" + excerpt(o.Blocked) + "\n"
}

// rolesWithoutLeader describes the last status of each node, if all have one and none has ever led.
func (o *outcome) rolesWithoutLeader() string {
	last := make(map[string]*histories.Status)
	for _, e := range o.History {
		if e.Status == nil {
			continue
		}
		if e.Status.Role == "leader" {
			return ""
		}
		last[e.Node] = e.Status
	}
	var roles []string
	for _, node := range o.Nodes {
		status := last[node]
		if status == nil || status.Role == "" {
			return ""
		}
		roles = append(roles, node+" is a "+status.Role+histories.InTerm(" in term %d", status.Term))
	}
	return strings.Join(roles, ", ")
}
