package reports

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// incident is a violation, or another event of the whole cluster that helps to read the timeline.
type incident struct {
	At       time.Duration
	Violates bool
	Text     string // a few words
}

// incidentsOf returns all violations in order of time, and the number of those without a known time.
func incidentsOf(r *Run, claims map[string]leaderClaims) (list []incident, timeless int) {
	for _, v := range checkers.Conflicts(r.Results...) {
		text := "violation at " + clock(v.At)
		if v.Key != "" {
			text = "key " + short(v.Key, 16) + ": " + text
		}
		list = append(list, incident{v.At, true, text})
	}
	for _, result := range r.Results {
		switch result.Evidence.(type) {
		case *checkers.ExitsEvidence, *checkers.LivenessEvidence, *checkers.ServingEvidence, *checkers.AgreementEvidence:
			if result.Verdict == checkers.Invalid {
				failure := r.accusation(&result)
				list = append(list, incident{failure.At, true, failure.Text})
			}
		}
	}
	wall := r.checked().WallClock()
	for _, v := range brokenInvariants(r.Results) {
		at := wall.OfViolation(v)
		switch {
		// added below, with names
		case v.Invariant == invariants.ElectionSafety && len(v.Events) > 0 &&
			len(claims[v.Group][termKey{term: v.Events[0].Term}]) > 1:
		case at != histories.Forever:
			text := fmt.Sprintf("%s, %s%s: %s", v.Invariant, v.Name, ofGroup(v.Group), clock(at))
			list = append(list, incident{at, true, text})
		default:
			timeless++
		}
	}
	for group, terms := range claims {
		for term, all := range terms {
			if len(all) < 2 {
				continue
			}
			if all[0].at == unknownTime {
				timeless++
				continue
			}
			text := fmt.Sprintf("%d leaders in term %d%s: %s", len(all), term.term, ofGroup(group), namesOf(all))
			if all[1].at == unknownTime {
				text += ", at some earlier time"
			}
			list = append(list, incident{min(all[1].at, r.end()), true, text})
		}
	}
	slices.SortStableFunc(list, func(a, b incident) int {
		return cmp.Or(cmp.Compare(a.At, b.At), strings.Compare(a.Text, b.Text))
	})
	return list, timeless
}

// leaderClaims are the leaders of each term, in order of their first known leadership.
type leaderClaims map[termKey][]leaderClaim

// termKey identifies a term, since terms may start again in each generation of the cluster. Traces end with the first.
type termKey struct{ generation, term uint64 }

type leaderClaim struct {
	node string
	at   time.Duration
}

const unknownTime = time.Duration(math.MaxInt64)

// claimsOf gathers the leaders from the nodes' status, and where a term had two also from traces and logs. The key is
// the Raft group, which is "" if there is only one.
func claimsOf(r *Run) map[string]leaderClaims {
	claims := make(map[string]leaderClaims)
	add := func(group string, term termKey, node string, at time.Duration) {
		if claims[group] == nil {
			claims[group] = make(leaderClaims)
		}
		claims[group].add(term, node, at)
	}
	for i := range r.History {
		if e := &r.History[i]; e.Status != nil {
			for _, s := range append(slices.Clip(e.Status.EachGroup()), histories.GroupStatus{Status: *e.Status}) {
				if s.Up && s.Role == "leader" && !s.Loose {
					add(s.Group, termKey{e.Status.Generation, s.Term}, e.Node, e.Time)
				}
			}
		}
	}
	wall := r.checked().WallClock()
	for _, v := range brokenInvariants(r.Results) {
		for j := range v.Events {
			if e := &v.Events[j]; v.Invariant == invariants.ElectionSafety && e.Kind == invariants.Leader && e.Time != 0 {
				if at, known := wall.At(e.NodeName(), time.Unix(0, e.Time)); known {
					add(v.Group, termKey{term: e.Term}, e.NodeName(), at)
				}
			}
		}
	}
	if leaders := checkers.Find[*checkers.LeadersEvidence](r.Results...); leaders != nil {
		for _, conflict := range leaders.Conflicts {
			for _, claim := range conflict.Claims {
				add(conflict.Group, termKey{conflict.Generation, conflict.Term}, claim.Node, unknownTime)
			}
		}
	}
	return claims
}

// brokenInvariants returns the violations of Raft's invariants.
func brokenInvariants(results []checkers.Result) (all []invariants.Violation) {
	for _, result := range results {
		if e, is := result.Evidence.(*checkers.InvariantsEvidence); is {
			all = append(all, e.Report.Violations...)
		}
	}
	return all
}

func (c leaderClaims) add(term termKey, node string, at time.Duration) {
	all := c[term]
	i := slices.IndexFunc(all, func(claim leaderClaim) bool { return claim.node == node })
	if i < 0 {
		i, all = len(all), append(all, leaderClaim{node, at})
	}
	all[i].at = min(all[i].at, at)
	slices.SortStableFunc(all, func(a, b leaderClaim) int { return cmp.Compare(a.at, b.at) })
	c[term] = all
}

func namesOf(claims []leaderClaim) string {
	return lists.Join(claims, " and ", func(claim leaderClaim) string { return short(claim.node, 20) })
}

// turnsOf returns when everything was healed, and when the final reads began.
func turnsOf(results []checkers.Result, operations []histories.Operation) []incident {
	var list []incident
	if at := slices.IndexFunc(operations, func(op histories.Operation) bool { return op.Final }); at >= 0 {
		list = append(list, incident{At: operations[at].Call, Text: "final reads"})
	}
	// In a run without faults, the time of healing is that of the first final read.
	e := checkers.Find[*checkers.LivenessEvidence](results...)
	if e != nil && e.HealedAt > 0 && (len(list) == 0 || list[0].At != e.HealedAt) {
		list = slices.Insert(list, 0, incident{At: e.HealedAt, Text: "all healed"})
	}
	return list
}
