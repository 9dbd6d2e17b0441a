package conform

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// emergenciesOf returns the guarantees of the emergencies that a system describes. They are tested last, because the
// nodes may not serve afterwards.
func emergenciesOf(target *target) (all []guarantee) {
	can := systems.CapabilitiesOf(target.System)
	if can.Restore != nil {
		meaning := "a cluster that is restored from a backup serves, and has the last write"
		all = append(all, guarantee{name: "restore", meaning: meaning, test: survives("restore")})
	}
	if can.Rebuild != nil {
		meaning := "a cluster that is rebuilt from one survivor serves, has the last write, and lets the others join"
		all = append(all, guarantee{name: "rebuild", meaning: meaning, test: survives("rebuild")})
	}
	return all
}

// survives returns the test of the fault restore or rebuild.
func survives(fault string) func(context.Context, *bench) (Outcome, string) {
	return func(ctx context.Context, b *bench) (Outcome, string) {
		events, lack, err := b.Try(ctx, schedule.Step{Fault: fault}, nil)
		switch {
		case lack != "":
			return Untested, lack
		case err != nil:
			return result(Broken, "%v", err)
		}
		return judgeEmergency(events)
	}
}

// judgeEmergency reports the first failure among the events of one step.
func judgeEmergency(events []histories.Event) (Outcome, string) {
	failed := slices.IndexFunc(events, func(e histories.Event) bool { return e.Error != "" })
	if failed >= 0 {
		return Broken, events[failed].Error
	}
	isKept := func(e histories.Event) bool { return e.Key == histories.RestoreKept || e.Key == histories.RebuildKept }
	healed := slices.IndexFunc(events, func(e histories.Event) bool {
		return e.Fault != nil && e.Fault.Phase == histories.Healed
	})
	if healed < 0 || !slices.ContainsFunc(events, isKept) {
		return Broken, "no node answered the read of the last write afterwards"
	}
	return Kept, events[healed].Fault.Proof[0]
}
