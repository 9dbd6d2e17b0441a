package historyfile

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/exclusion"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/workloads/locks"
)

// UnknownLease is the lease of a lock whose grants may end at any time, so that only its tokens can be checked.
const UnknownLease = "unknown"

const fencingName = "fencing"

// Leases are mentioned by such words. An error counts by its name, or if its text says that a lease has ended, since a
// system may speak of leases that the test keeps alive.
var (
	leaseInName = lazy.Compile(`(?i:(^|[^a-z])(lease|ttl|expir))|[a-z](Lease|TTL|Ttl|Expir)`)
	endedLease  = lazy.Compile(`(?i)(^|[^a-z])(lease|ttl|lock|session).{0,20}(expir|lapse|lost)`)
)

func mentionsLease(reason string) bool {
	name, _, _ := strings.Cut(reason, " ")
	return leaseInName.MatchString(name) || endedLease.MatchString(reason)
}

// leaseMention returns a name or an error in the history that mentions a lease, or nothing.
func (h *History) leaseMention() string {
	for _, s := range h.report.Sections() {
		for _, name := range slices.Sorted(maps.Keys(s.Meanings)) {
			if leaseInName.MatchString(name) {
				return name
			}
		}
	}
	for i := range h.events {
		if e := &h.events[i]; e.Process >= 0 && e.Error != "" && mentionsLease(e.Error) {
			return e.Error
		}
	}
	return ""
}

// lockCheckers returns the checkers of the workloads mutex and reentrant-mutex.
func (h *History) lockCheckers() ([]checkers.Checker, error) {
	all := exclusion.LocksOf(h.events)
	switch lease := h.options.Lease; {
	case lease == UnknownLease && !h.content.revised:
		return []checkers.Checker{undecidable{
			name: "tokens", why: "without the length of its lease, only the tokens of a lock can be checked, and no grant " +
				"has one; a --mapping can name the field",
		}}, nil
	case lease == UnknownLease:
		h.note("a lease may end at any time, so only the fencing tokens are checked, and not whether holders overlap")
		return append(all.OwnerCheckers(), all.FencingChecker()), nil
	case lease != "":
		length, err := time.ParseDuration(lease)
		if err != nil || length <= 0 {
			return nil, invalid("--lease", lease, "a duration with a unit, such as 2s, or "+UnknownLease)
		}
		holders := all.LeaseChecker(length)
		if !h.hasTimes() {
			holders = undecidable{name: holders.Name(), why: "the file does not have the times of its operations, so a " +
				"lease cannot be checked; --lease " + UnknownLease + " checks only that the tokens rise"}
		}
		return append(all.OwnerCheckers(), holders, all.FencingChecker()), nil
	case h.report.Workload == reentrantMutex:
		return append(h.reentrantCheckers(), all.FencingChecker()), nil
	}
	return slices.Concat(locks.MutexCheckers(h.options.Limits), all.OwnerCheckers(),
		[]checkers.Checker{all.FencingChecker()}), nil
}

// doubtOverlaps records a doubt about each second holder if the lock may have a lease that the user has not stated.
func (h *History) doubtOverlaps(results []checkers.Result) {
	evidence := checkers.Find[*checkers.LinearizabilityEvidence](results...)
	if evidence == nil || !isLock(h.report.Workload) {
		return
	}
	const advice = "pass its length, as in --lease 2s, or --lease " + UnknownLease + " to check only that the tokens rise"
	mention := h.leaseMention()
	for _, v := range evidence.Violations {
		switch {
		case v.Method == string(linearizability.ByRevisions): // tokens must rise with any lease
		case mention == "":
			h.note("the lock is taken to be held until it is released; if it has a lease, " + advice)
		default:
			h.doubts = append(h.doubts, grounds.Doubt{
				Rule: grounds.UnstatedLease, Checkers: []string{new(linearizability.Checker).Name()}, From: v.At, To: v.At,
				Nodes:  lists.Map(v.Core, func(op histories.Operation) string { return op.Node }),
				Reason: fmt.Sprintf("the operations mention a lease (%.60q), so %s", mention, advice),
			})
		}
	}
}

func isLock(workload string) bool { return workload == mutex || workload == reentrantMutex }

// reentrantCheckers returns the checkers of a reentrant lock. It removes the identifiers of the requests, because an
// operation with an argument would have to have a fencing token of its own.
func (h *History) reentrantCheckers() []checkers.Checker {
	arguments := make(map[int]histories.Value) // by process
	for i := range h.events {
		e := &h.events[i]
		if e.Type == histories.Invoke {
			arguments[e.Process] = e.Value
		}
		if e.Value.Equal(arguments[e.Process]) {
			e.Value = histories.Nil
		}
	}
	return exclusion.LocksOf(h.events).ReentrantCheckers(h.options.Limits)
}

// judgeIfReentrant is for a history with a violation. If an owner acquires its lock again, the file does not say
// whether it may. The result is then a violation that a reentrant lock would have too, or else a refusal.
func (h *History) judgeIfReentrant(ctx context.Context, strict *rundir.Judgement) (*rundir.Judgement, error) {
	if h.report.Workload != mutex || h.options.Workload != "" || h.options.Lease != "" {
		return strict, nil
	}
	reentry := exclusion.LocksOf(h.events).Reentry()
	if reentry == "" {
		return strict, nil
	}
	h.report.Workload = reentrantMutex
	var err error
	if h.checkers, err = h.lockCheckers(); err != nil {
		return nil, err
	}
	j, err := h.judge(ctx)
	if err != nil || j.Status == rundir.StatusInvalid {
		return j, err
	}
	return nil, &Refusal{Reason: fmt.Sprintf("%s: %s; pass --workload %s if it may do that, or else --workload %s",
		h.source, reentry, reentrantMutex, mutex)}
}
