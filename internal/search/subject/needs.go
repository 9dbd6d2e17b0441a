package subject

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// SupportOfRule says whether the script of a rule can run. If it cannot, the result says what is missing, and whether
// the system, the cluster or the machine lacks it. If several things are missing, it names only the first, in the order
// of the size, the workload, the reads and the faults.
func (s *Subject) SupportOfRule(rule rules.Rule) schedule.Support {
	if support := s.supportOfSize(rule, s.sizeFor(rule)); !support.Works {
		return support
	}
	// A script must be able to read back what it writes. In an application that takes a pair of a change and a read.
	if s.scriptWorkload() == declared.Application && !rule.NeedsOnlyStatus {
		return schedule.Support{Lack: faultspec.SystemLacks, Why: "it needs a pair: " + pairs.WhatToAdd}
	}
	if rule.Reads && !s.Described.LatestReads {
		return schedule.Support{Lack: faultspec.SystemLacks, Why: "the system does not promise linearizable reads"}
	}
	return s.supportOfFaults(rule)
}

// supportOfFaults says whether all faults in the script of a rule work. If several do not, it prefers to name one that
// the system lacks, because another machine or cluster would not help then.
func (s *Subject) supportOfFaults(rule rules.Rule) schedule.Support {
	// result keeps the first lack of the cluster or the machine, while the loop looks for a lack of the system.
	result := schedule.Support{Works: true}
	for _, step := range rule.Faults() {
		fault := builtIn(step.Fault)
		support := s.Support(fault, fault.About().WithDefaults(step.Params))
		switch {
		case support.Works:
			continue
		case support.Lack == faultspec.SystemLacks:
			return support
		case result.Works:
			result = support
			needed := s.describeUnsupported(fault, step.Params)
			result.Why = fmt.Sprintf("it needs the fault %s: %s", needed, support.Why)
		}
	}
	return result
}

// sizeFor returns the first of the rule's cluster sizes that this search can start. If it can start none, sizeFor
// returns the first size of the rule, for which [Subject.supportOfSize] then gives the reason.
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
		why := needs + ", which the system's `cluster-sizes` do not include"
		if !s.Plan.HasSystemFile() {
			why = needs + ", but the system has only clusters of " + lists.Join(s.System.Sizes, " or ", strconv.Itoa)
		}
		return schedule.Support{Lack: faultspec.SystemLacks, Why: why}
	}
	return schedule.Support{Works: true}
}

// describeUnsupported names a fault that does not work with the given parameters. If the fault works with its defaults,
// the description includes the parameter that it cannot take, in the form "FAULT with NAME=VALUE".
func (s *Subject) describeUnsupported(fault schedule.Fault, params map[string]string) string {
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
