package exclusion

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// LeaseChecker returns the checker of a lock that its owner loses when a lease has passed since the grant or
// its last renewal. The events must have their real times. A lease of 0 never ends.
func (l *Locks) LeaseChecker(lease time.Duration) checkers.Checker { return leases{l, lease} }

// leases finds two owners of which neither can have lost the lock before the other one was granted it.
type leases struct {
	*Locks
	lease time.Duration
}

// Name is "leases".
func (leases) Name() string { return "leases" }

// hold is the time for which an owner certainly kept a lock, if it had been granted.
type hold struct {
	grant   *histories.Operation
	renewal *histories.Operation // the last one in time; nil: none
	expires time.Duration        // the lease began when the grant was requested, at the earliest
	release int                  // the invocation of the first release that may have ended it; -1: none
}

// lastsBeyond reports whether the hold cannot have ended when another grant completed.
func (h *hold) lastsBeyond(grant *histories.Operation) bool {
	return grant.Return < h.expires && (h.release < 0 || grant.Returned < h.release)
}

// Check compares each grant with the holds that have not ended when it completes.
func (l leases) Check(_ context.Context, run *checkers.Run) checkers.Result {
	checked, lasting := "grants with a lease", fmt.Sprintf("had a lease of %s", l.lease)
	if l.lease == 0 {
		checked, lasting = "grants", "has no lease"
	}
	found := checkers.NewFindings(run, checked)
	holds, lateReleases := l.holds()
	found.Count(checked, len(holds))
	var overlaps []checkers.Finding
	current := make(map[string][]*hold) // by lock: at most one of each owner
	for _, h := range holds {
		op := h.grant
		others := slices.DeleteFunc(current[op.Key], func(other *hold) bool {
			return !other.lastsBeyond(op) || l.mayShareOwner(other.grant, op)
		})
		others = slices.DeleteFunc(others, func(other *hold) bool {
			if !h.lastsBeyond(other.grant) {
				return false
			}
			switch {
			case l.takeRelease(lateReleases, other.grant, op), l.takeRelease(lateReleases, op, other.grant):
			case l.mayBeStolen != nil && l.mayBeStolen(op.Key, min(other.grant.Call, op.Call), op.Return):
				found.Count(endedEarly, 1)
			default:
				renewed := ""
				if other.renewal != nil {
					renewed = ", was renewed at " + checkers.Clock(other.renewal.Call) + ","
				}
				text := fmt.Sprintf(
					"%s was granted %s %s after %s had asked for it, although that grant %s%s and was not released", l.nameOf(op),
					cmp.Or(op.Key, "the lock"), op.Return-other.grant.Call, l.nameOf(other.grant), lasting, renewed)
				core := []histories.Operation{*other.grant, *op}
				f := checkers.Violation{Kind: "lock overlap", Core: core, At: op.Return, Explanation: text}.Finding()
				f.Class = checkers.ClassSafety
				f.Assumes = l.premise
				overlaps = append(overlaps, f)
			}
			return true
		})
		current[op.Key] = append(others, h)
	}
	return judgeOverlaps(run, found, overlaps)
}

const endedEarly = "that may have ended early"

// judgeOverlaps asks the table of excuses about all overlaps before it lists any, because a result has room for only a
// few violations, and those that a fault explains must not displace another one.
func judgeOverlaps(run *checkers.Run, found *checkers.Findings, overlaps []checkers.Finding) checkers.Result {
	if len(overlaps) == 0 {
		return found.Result()
	}
	all := checkers.Result{Verdict: checkers.Invalid}.WithFindings(slices.Clone(overlaps)...)
	judged := excuses.ApplyExcuses(run, all).Findings()
	var undecided []checkers.Finding
	for i, f := range judged {
		switch {
		case f.IsExcusedBy(checkers.RuleEndedLease):
			found.Count(endedEarly, 1)
		case f.IsExcusedBy("possible-lease-end"):
			undecided = append(undecided, overlaps[i])
		default:
			found.AddOrder(f.Conflict.Kind, f.Conflict.Core, nil, f.Text)
		}
	}
	result := found.Result()
	if result.Verdict == checkers.Invalid {
		return result
	}
	const maxListed = 20
	if len(undecided) > 0 {
		overlap := checkers.Result{Verdict: checkers.Invalid, Summary: undecided[0].Text}
		return excuses.ApplyExcuses(run, overlap.WithFindings(undecided[:min(len(undecided), maxListed)]...))
	}
	return result.WithFindings(judged[:min(len(judged), maxListed)]...)
}

// holds returns the holds in the order of the completions of their grants, and the indeterminate releases by lock.
func (l leases) holds() (all []*hold, lateReleases map[string][]*histories.Operation) {
	lateReleases = make(map[string][]*histories.Operation)
	unreleased := make(map[holding][]*hold)
	lastRelease := make(map[holding]*histories.Operation)
	owners := make(map[string]bool)
	for i := range l.operations {
		op := &l.operations[i]
		own := holding{op.Key, l.ownerOf(op)}
		switch {
		case op.F == "acquire" && op.Type == histories.OK:
			h := &hold{grant: op, expires: op.Call + l.lease, release: -1}
			if l.lease == 0 {
				h.expires = histories.Forever
			}
			if r := lastRelease[own]; r != nil && r.Returned > op.Invoked {
				h.release = r.Invoked
			} else {
				unreleased[own] = append(unreleased[own], h)
			}
			owners[own.owner] = true
			all = append(all, h)
		case op.F == declared.Try:
			// It was granted the lock, and may have released that at once.
			all = append(all, &hold{grant: op, expires: histories.Forever, release: op.Invoked})
		case op.F == "renew" && op.Type == histories.OK:
			for _, h := range unreleased[own] {
				if op.Return < h.expires { // a later one may have acquired the lock again
					h.renewal = op
					h.expires = max(h.expires, op.Call+l.lease)
				}
			}
		case op.F == "release" && op.Type != histories.Fail:
			if op.Type == histories.Info {
				lateReleases[op.Key] = append(lateReleases[op.Key], op)
			} else {
				lastRelease[own] = op
			}
			release(unreleased, own, !owners[own.owner], op.Invoked)
		}
	}
	slices.SortFunc(all, func(a, b *hold) int { return cmp.Compare(a.grant.Returned, b.grant.Returned) })
	return all, lateReleases
}

// release ends the holds of an owner. A stranger may be any client that continues as another process.
func release(unreleased map[holding][]*hold, by holding, isStranger bool, invoked int) {
	end := func(of holding) {
		for _, h := range unreleased[of] {
			h.release = invoked
		}
		delete(unreleased, of)
	}
	if !isStranger {
		end(by)
		return
	}
	for of := range unreleased {
		if of.lock == by.lock {
			end(of)
		}
	}
}

// takeRelease uses up an indeterminate release that may have ended a grant late, before the next one completed.
func (l leases) takeRelease(releases map[string][]*histories.Operation, grant, next *histories.Operation) bool {
	at := slices.IndexFunc(releases[grant.Key], func(r *histories.Operation) bool {
		return r.Invoked < next.Returned && l.mayShareOwner(r, grant)
	})
	if at >= 0 {
		releases[grant.Key] = slices.Delete(releases[grant.Key], at, at+1)
	}
	return at >= 0
}
