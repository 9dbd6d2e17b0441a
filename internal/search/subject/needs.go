package subject

import (
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/pairs"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// SupportOfRule says whether the script of a rule can run. If it cannot, the result says what is missing, and whether
// the system, the cluster or the machine lacks it.
func (s *Subject) SupportOfRule(rule rules.Rule) schedule.Support {
	if support := s.supportOfSize(rule, s.sizeFor(rule)); !support.Works {
		return support
	}
	if s.scriptWorkload() == "" {
		return schedule.Support{Lack: faultspec.SystemLacks, Why: "it needs a pair: " + pairs.WhatToAdd}
	}
	if rule.Reads && !s.Described.LatestReads {
		return schedule.Support{Lack: faultspec.SystemLacks, Why: "the system does not promise linearizable reads"}
	}
	// What the system lacks comes first, because another machine or cluster would not help then.
	first := schedule.Support{Works: true}
	for _, step := range rule.Faults() {
		fault, _ := schedule.Named(step.Fault)
		support := s.Support(fault, fault.About().WithDefaults(step.Params))
		switch {
		case support.Works:
		case support.Lack == faultspec.SystemLacks:
			return support
		case first.Works:
			first = support
			first.Why = fmt.Sprintf("it needs the fault %s: %s", s.lackingKind(fault, step.Params), support.Why)
		}
	}
	return first
}

// sizeFor returns the best size for the script of a rule that this search can have, or else the best of all.
func (s *Subject) sizeFor(rule rules.Rule) int {
	sizes := rule.Sizes()
	possible := slices.IndexFunc(sizes, func(size int) bool { return s.supportOfSize(rule, size).Works })
	return sizes[max(possible, 0)]
}

// supportOfSize says whether the search can start a cluster of a size for the script of a rule.
func (s *Subject) supportOfSize(rule rules.Rule, size int) schedule.Support {
	needs := "it needs " + rule.SizesText() + " nodes"
	switch {
	case s.Plan.Cluster == "ssh" && size > len(s.Plan.Hosts):
		return schedule.Support{Lack: faultspec.ClusterLacks, Why: fmt.Sprintf("it needs %d hosts", size)}
	case s.Set[plankey.Nodes] && size != s.Plan.Nodes:
		return schedule.Support{Lack: faultspec.ClusterLacks, Why: needs + ", so leave out --nodes"}
	case len(s.System.Sizes) > 0 && !slices.Contains(s.System.Sizes, size):
		return schedule.Support{
			Lack: faultspec.SystemLacks,
			Why:  needs + ", which the system's `cluster-sizes` do not include",
		}
	}
	return schedule.Support{Works: true}
}

// lackingKind names a fault that does not work with some parameters. If it works with others, the name has the
// parameter that makes the difference.
func (s *Subject) lackingKind(fault schedule.Fault, params map[string]string) string {
	about := fault.About()
	if !s.Works(fault, about.WithDefaults(nil)) {
		return about.Name
	}
	for _, name := range slices.Sorted(maps.Keys(params)) {
		if !s.Works(fault, about.WithDefaults(map[string]string{name: params[name]})) {
			return about.Name + " with " + name + "=" + params[name]
		}
	}
	return about.Name
}
