package checkers

import (
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// BrokenAssumption is a fault that violates an assumption of Raft: a node has lost persisted data, or reads data that
// was never written. From then on a correct system may violate its guarantees.
type BrokenAssumption struct {
	Node     string
	At       time.Duration // the earliest time at which the faults can have taken effect
	Faults   string        // their names in a schedule: "amnesia", "disk fsyncgate and power-failure"
	Why      string        // the violated assumption
	Corrupts bool          // the node may read data that was never written: it may cause any violation
	// Detectable: checksums detect the damage, so a system that has them may refuse to work, but must not be wrong.
	Detectable bool
}

// Breach is the former name of [BrokenAssumption].
//
// Deprecated: use [BrokenAssumption].
type Breach = BrokenAssumption

// String names the faults and the node.
func (b BrokenAssumption) String() string { return b.Faults + " on " + b.Node }

func (b BrokenAssumption) dataLoss() string { return b.String() + " may have removed persisted data" }

// byFaults combines the damage by the same faults on several nodes.
func byFaults(damage []BrokenAssumption) []BrokenAssumption {
	var joined []BrokenAssumption
	for _, b := range damage {
		isAlike := func(j BrokenAssumption) bool { return j.Faults == b.Faults && j.Detectable == b.Detectable }
		at := slices.IndexFunc(joined, isAlike)
		if at < 0 {
			joined = append(joined, b)
		} else if !slices.Contains(strings.Split(joined[at].Node, ", "), b.Node) {
			joined[at].Node += ", " + b.Node
		}
	}
	return joined
}

// damageScope is the damage that can lead a correct system to a finding.
type damageScope int

const (
	anyDamage           damageScope = iota // a node that lost votes or entries may lead others to it
	ownLossOrCorruption                    // the node itself lost data, or any node read what was never written
	anyCorruption                          // some node read what was never written
	ownDamage                              // the node itself did either
	ownCorruption                          // the node itself read what was never written
	noDamage
)

// damageScopes has the invariants that a node cannot violate because another node lost data.
var damageScopes = map[invariants.Invariant]damageScope{
	invariants.OneVote:           ownLossOrCorruption,
	invariants.TermMonotone:      ownLossOrCorruption,
	invariants.Durability:        ownLossOrCorruption,
	invariants.VoteQuorum:        anyCorruption,
	invariants.LeaderAppendOnly:  anyCorruption,
	invariants.CommitRule:        anyCorruption,
	invariants.PersistBeforeSend: anyCorruption,
	invariants.LinearizableReads: anyCorruption,
}

// damage covers what can follow from a fault that breaks an assumption of Raft.
//
// A node that forgets its vote by itself looks like one that had amnesia. So the damage explains nothing that came
// before it, and nothing that its scope excludes, such as the second vote of another node.
func (x *excuser) damage(f *Finding) string { return x.afterDamage(f, x.spreadsTo) }

// detectedDamage covers the crashes and timeouts with which a system refuses flipped bits.
//
// A system that misses the flipped bit and returns a wrong value has broken its promise, so no wrong answer is covered.
func (x *excuser) detectedDamage(f *Finding) string { return x.afterDamage(f, x.isRefusedIn) }

func (x *excuser) afterDamage(f *Finding, explains func(BrokenAssumption, *Finding) bool) string {
	if !slices.ContainsFunc(x.run.Breaches, func(b BrokenAssumption) bool { return explains(b, f) }) {
		return ""
	}
	return "a correct system may not survive " + x.nameDamage(*f)
}

// nameDamage names the faults that explain any of some findings.
func (x *excuser) nameDamage(findings ...Finding) string {
	explaining := lists.Filter(x.run.Breaches, func(b BrokenAssumption) bool {
		return slices.ContainsFunc(findings, func(f Finding) bool { return x.spreadsTo(b, &f) || x.isRefusedIn(b, &f) })
	})
	return lists.Join(byFaults(explaining), " and ", BrokenAssumption.String)
}

func (x *excuser) mustDetect(b BrokenAssumption) bool { return x.run.Checksums && b.Detectable }

// spreadsTo reports whether damage that the system cannot detect may have caused a finding. Replication carries such
// damage to other nodes, and healing does not undo it.
func (x *excuser) spreadsTo(b BrokenAssumption, f *Finding) bool {
	if x.mustDetect(b) || f.To < b.At || x.hasOutlived(b, f) || x.breaksPromise(b, f) {
		return false
	}
	switch f.damage {
	case ownLossOrCorruption:
		return f.isOn(b.Node) || b.Corrupts
	case anyCorruption:
		return b.Corrupts
	case ownDamage:
		return f.isOn(b.Node)
	case ownCorruption:
		return f.isOn(b.Node) && b.Corrupts
	}
	return f.damage == anyDamage
}

// isRefusedIn reports whether a finding may be the refusal of damage that checksums have detected. A damaged file
// remains, whereas a damaged packet is gone once it was refused.
func (x *excuser) isRefusedIn(b BrokenAssumption, f *Finding) bool {
	if !x.mustDetect(b) || f.To < b.At || f.Class == ClassSafety {
		return false
	}
	if garbling := x.garblingSteps(b); len(garbling) > 0 {
		span := f.span()
		if f.Class == ClassLiveness { // the system had until its end to recover
			span.from = span.to
		}
		return slices.ContainsFunc(garbling, func(w stepWindow) bool { return w.delayed().overlaps(span) })
	}
	return f.Class == ClassLiveness || f.isOn(b.Node) || crashes.NamesDamage(f.stop.output)
}

// garblingSteps returns all steps like the one that has done some damage, if it acts on packets.
func (x *excuser) garblingSteps(b BrokenAssumption) []stepWindow {
	return lists.Filter(x.steps, func(w stepWindow) bool {
		name := w.fault.Name + " " + w.fault.Params["kind"]
		return w.node == b.Node && x.run.Faults.Of(w.fault.Name).Links && name == b.Faults
	})
}

// hasOutlived reports whether a finding is a bug such as a nil dereference, on a node that has served since the packets
// of another one were last garbled. Wrong data may still make that node fail an assertion.
func (x *excuser) hasOutlived(b BrokenAssumption, f *Finding) bool {
	if f.Class != ClassCrash || len(f.Nodes) != 1 || f.isOn(b.Node) || !f.stop.cause().Is(crashes.ProgramError) {
		return false
	}
	healed := -1
	for _, w := range x.garblingSteps(b) {
		if w.delayed().overlaps(f.span()) {
			return false
		}
		if w.to.at < f.From {
			healed = max(healed, w.to.position)
		}
	}
	return healed >= 0 && healed < f.position && servesIn(x.run.History[healed:f.position], f.Nodes[0])
}
