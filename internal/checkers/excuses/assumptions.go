package excuses

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/windows"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// ByFaults combines the damage by the same faults on several nodes.
func ByFaults(damage []checkers.BrokenAssumption) []checkers.BrokenAssumption {
	var joined []checkers.BrokenAssumption
	for _, b := range damage {
		isAlike := func(j checkers.BrokenAssumption) bool { return j.Faults == b.Faults && j.Detectable == b.Detectable }
		at := slices.IndexFunc(joined, isAlike)
		if at < 0 {
			joined = append(joined, b)
		} else if !slices.Contains(strings.Split(joined[at].Node, ", "), b.Node) {
			joined[at].Node += ", " + b.Node
		}
	}
	return joined
}

// damage covers what can follow from a fault that breaks an assumption of Raft.
//
// A node that forgets its vote by itself looks like one that had amnesia. So the damage explains nothing that came
// before it, and nothing that its scope excludes, such as the second vote of another node.
func (x *Excuser) damage(f *checkers.Finding) string { return x.afterDamage(f, x.spreadsTo) }

// detectedDamage covers the crashes and timeouts with which a system refuses flipped bits.
//
// A system that misses the flipped bit and returns a wrong value has broken its promise, so no wrong answer is covered.
func (x *Excuser) detectedDamage(f *checkers.Finding) string { return x.afterDamage(f, x.isRefusedIn) }

func (x *Excuser) afterDamage(
	f *checkers.Finding, explains func(checkers.BrokenAssumption, *checkers.Finding) bool,
) string {
	if !slices.ContainsFunc(x.Run.Breaches, func(b checkers.BrokenAssumption) bool { return explains(b, f) }) {
		return ""
	}
	return "a correct system may not survive " + x.nameDamage(*f)
}

// nameDamage names the faults that explain any of some findings.
func (x *Excuser) nameDamage(findings ...checkers.Finding) string {
	explaining := lists.Filter(x.Run.Breaches, func(b checkers.BrokenAssumption) bool {
		return slices.ContainsFunc(findings, func(f checkers.Finding) bool {
			return x.spreadsTo(b, &f) || x.isRefusedIn(b, &f)
		})
	})
	return lists.Join(ByFaults(explaining), " and ", checkers.BrokenAssumption.String)
}

func (x *Excuser) mustDetect(b checkers.BrokenAssumption) bool {
	return x.Run.Checksums && b.Detectable
}

// spreadsTo reports whether damage that the system cannot detect may have caused a finding. Replication carries such
// damage to other nodes, and healing does not undo it.
func (x *Excuser) spreadsTo(b checkers.BrokenAssumption, f *checkers.Finding) bool {
	if x.mustDetect(b) || f.To < b.At || x.hasOutlived(b, f) || x.breaksPromise(b, f) {
		return false
	}
	switch f.Damage {
	case checkers.OwnLossOrCorruption:
		return f.IsOn(b.Node) || b.Corrupts
	case checkers.AnyCorruption:
		return b.Corrupts
	case checkers.OwnDamage:
		return f.IsOn(b.Node)
	case checkers.OwnCorruption:
		return f.IsOn(b.Node) && b.Corrupts
	}
	return f.Damage == checkers.AnyDamage
}

// isRefusedIn reports whether a finding may be the refusal of damage that checksums have detected. A damaged file
// remains, whereas a damaged packet is gone once it was refused.
func (x *Excuser) isRefusedIn(b checkers.BrokenAssumption, f *checkers.Finding) bool {
	if !x.mustDetect(b) || f.To < b.At || f.Class == checkers.ClassSafety {
		return false
	}
	if garbling := x.garblingSteps(b); len(garbling) > 0 {
		span := windows.Of(f)
		if f.Class == checkers.ClassLiveness { // The system had until its end to recover.
			span.From = span.To
		}
		return slices.ContainsFunc(garbling, func(w windows.Step) bool { return w.Delayed().Overlaps(span) })
	}
	return f.Class == checkers.ClassLiveness || f.IsOn(b.Node) || crashes.NamesDamage(f.Stop.Output)
}

// garblingSteps returns all steps like the one that has done some damage, if it acts on packets.
func (x *Excuser) garblingSteps(b checkers.BrokenAssumption) []windows.Step {
	return lists.Filter(x.steps, func(w windows.Step) bool {
		name := w.Fault.Name + " " + w.Fault.Params["kind"]
		return w.Node == b.Node && x.Run.Faults.Of(w.Fault.Name).Links && name == b.Faults
	})
}

// hasOutlived reports whether a finding is a bug such as a nil dereference, on a node that has served since the packets
// of another one were last garbled. Wrong data may still make that node fail an assertion.
func (x *Excuser) hasOutlived(b checkers.BrokenAssumption, f *checkers.Finding) bool {
	if f.Class != checkers.ClassCrash || len(f.Nodes) != 1 || f.IsOn(b.Node) || !f.Stop.Cause().Is(crashes.ProgramError) {
		return false
	}
	healed := -1
	for _, w := range x.garblingSteps(b) {
		if w.Delayed().Overlaps(windows.Of(f)) {
			return false
		}
		if w.To.At < f.From {
			healed = max(healed, w.To.Position)
		}
	}
	return healed >= 0 && healed < f.Position && servesIn(x.Run.History[healed:f.Position], f.Nodes[0])
}
