package moves

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Kind is an ordinary fault with the parameters that scripts give it.
type Kind struct {
	fault  string
	params schedule.Params
	// begins and ends are the sentences that describe the fault in the story, which is the list of moves in a report.
	// Each has a formatting verb for the nodes. If one is empty, the move writes its own sentence.
	begins, ends string
	requested    string // requested is the sentence for [Members.Request].
}

// These are the faults that a script can list among its needs. It runs only on systems that have all that it lists. A
// script injects most of them itself, and the comments of the others name the move that depends on them.
var (
	Partition = Kind{fault: "partition", params: schedule.Params{"kind": "links"}}
	// Reset is what [Links.ConnectAndReset] needs.
	Reset = Partition.With("connections", "reset")
	Delay = Kind{fault: "packet", params: schedule.Params{"kind": "delay"}, ends: "the delay between %s ends"}
	// BreakConnections resets a connection at a share of its packets. With a lower share, a short transfer would often
	// get through unharmed, and with a higher one few connections would carry any data before they break.
	BreakConnections = Kind{
		fault:  "packet",
		params: schedule.Params{"kind": "reset", "share": "0.6", "direction": "in"},
		begins: "connections to %s break in the middle of their data",
		ends:   "the connections to %s work again",
	}
	LimitRate = Kind{
		fault:  "packet",
		params: schedule.Params{"kind": "rate", "direction": "in"},
		begins: "the links to %s carry little data",
		ends:   "the links to %s are fast again",
	}
	// LosePackets loses a share of the packets. A much higher share would stall a connection instead of delaying some
	// of its data.
	LosePackets = Kind{
		fault:  "packet",
		params: schedule.Params{"kind": "loss", "share": "0.2", "direction": "in"},
		begins: "some packets to %s are lost, and are sent again later",
		ends:   "the late packets to %s arrive",
	}
	Pause     = Kind{fault: "pause", begins: "%s is paused", ends: "%s continues"}
	Kill      = Kind{fault: "kill", begins: "a crash ends %s", ends: "a restart of %s begins"}
	Stop      = Kind{fault: "term", begins: "%s is asked to stop, and exits", ends: Kill.ends}
	PowerLoss = Kind{fault: "power-failure", begins: "the power of %s fails", ends: "the power of %s returns"}
	TornWrite = Kind{
		fault:  "disk",
		params: schedule.Params{"kind": "torn-last"},
		begins: "a write of %s fails after a part of it has reached the disk",
	}
	PowerLossAtSync = Kind{
		fault:  "kill-at",
		params: schedule.Params{"lost": faultspec.PowerPrefix},
		begins: "the power of %s fails at an fsync",
		ends:   "the power of %s returns",
	}
	CrashAtWrite = Kind{
		fault:  "kill-at",
		params: schedule.Params{"fsyncs": "0", "lost": "none"},
		begins: "a crash ends %s between two of its writes",
		ends:   Kill.ends,
	}
	FailedSync = Kind{
		fault:  "disk",
		params: schedule.Params{"kind": "error", "on": "fsync"},
		begins: "the fsyncs of %s fail",
		ends:   "the disk of %s works again",
	}
	// FullDisk leaves a node running when it ends, unless that has exited.
	FullDisk = Kind{
		fault:  "disk",
		params: schedule.Params{"kind": "full", faultspec.Restart: faultspec.RestartExited},
		begins: "the disk of %s is full",
		ends:   FailedSync.ends,
	}
	SlowSync = Kind{
		fault:  "disk",
		params: schedule.Params{"kind": "slow", "on": "fsync"},
		begins: "the fsyncs of %s become slow",
		ends:   "the disk of %s is fast again",
	}
	ClockBack = Kind{
		fault:  "clock",
		params: schedule.Params{"kind": "jump", "clock": "realtime", "by": "-1m"},
		begins: "the wall clock of %s is set back by a minute",
		ends:   "the clock of %s is right again",
	}
	// Remove may leave as few as two voters. By default the nemesis keeps three, and so removes none of three nodes.
	Remove = Kind{
		fault:     "remove",
		params:    schedule.Params{"voters": "2"},
		begins:    "%s is removed from the cluster",
		ends:      "the return of %s without data is requested",
		requested: "the removal of %s is requested",
	}
	RemoveRunning = Kind{
		fault:     "remove-running",
		begins:    "%s is removed from the cluster, and keeps running",
		ends:      Remove.ends,
		requested: Remove.requested,
	}
	AddVoter = Kind{
		fault:     "add",
		params:    schedule.Params{"as": "voter"},
		begins:    "%s joins again without data, as a voter",
		requested: "the addition of %s as a voter is requested",
	}
	AddLearner = Kind{
		fault:     "add",
		params:    schedule.Params{"as": "learner"},
		begins:    "%s joins again without data, as a learner",
		ends:      Promote.requested,
		requested: "the addition of %s as a learner is requested",
	}
	Demote = Kind{
		fault:     "demote",
		begins:    "%s becomes a learner",
		ends:      Promote.requested,
		requested: "the demotion of %s is requested",
	}
	// Promote makes a learner a voter. A system has this fault if it has any way to make a learner, so a script also
	// lists it in order to use [Members.MakeLearners].
	Promote = Kind{fault: "promote", begins: "%s is promoted", requested: "the promotion of %s is requested"}
	// Transfer is never injected. A script lists it in order to use [Leaders.Transfer], which sends its own request,
	// because a transfer is allowed to fail.
	Transfer    = Kind{fault: "transfer"}
	StalledSync = Kind{
		fault:  "disk",
		params: schedule.Params{"kind": "stall", "on": faultspec.OnFsync},
		begins: "an fsync of %s stalls",
		ends:   FailedSync.ends,
	}
	StalledCreation = Kind{
		fault:  "disk",
		params: schedule.Params{"kind": "stall", "on": faultspec.OnCreate},
		begins: "%s is held as it creates a file",
		ends:   "%s can create its file",
	}
	// Restore must have all nodes as its target.
	Restore = Kind{fault: "restore", begins: "%s are killed after a backup", ends: "%s are restored from the backup"}
	// Wipe is what [Disks.Wipe] needs.
	Wipe = Kind{
		fault:  "amnesia",
		params: schedule.Params{faultspec.Rejoin: faultspec.RejoinRequired},
		begins: "%s starts again without its data",
	}
)

// DelayGoroutines is what [Faults.DelayGoroutines] needs. That move replaces the delay with its own.
var DelayGoroutines = Kind{
	fault:  "cpu",
	params: schedule.Params{"delay": "1s"},
	begins: "one kind of goroutine falls behind on each of %s",
	ends:   "the goroutines of %s are no longer delayed",
}

// maintain lets a node repeat its own maintenance, such as a compaction.
var maintain = Kind{fault: "maintain", begins: "the maintenance of %s begins", ends: "the maintenance of %s ends"}

// removeForLearner is like [Remove], but adds no sentence to the story when it ends, because
// [Members.RejoinAsLearner] has already added the node again by then.
var removeForLearner = Kind{fault: Remove.fault, params: Remove.params, begins: Remove.begins}

// FailedOperation returns the fault that lets a single disk operation fail. on is the kind of operation, such as
// [faultspec.OnFsync], and number says which of the following ones fails, counting from 1.
func FailedOperation(on string, number int) Kind {
	return Kind{
		fault:  "disk",
		params: schedule.Params{"kind": "error", "on": on, "after": fmt.Sprint(number - 1), "count": "1"},
		begins: fmt.Sprintf("%s number %d of %%s fails", on, number),
	}
}

// FailedWrite is like [FailedOperation] for a write, but leaves the node running when it ends, unless that has exited.
func FailedWrite(number int) Kind {
	return FailedOperation(faultspec.OnWrite, number).With(faultspec.Restart, faultspec.RestartExited)
}

// Step returns a step of this kind that lasts until a script ends it.
func (k Kind) Step(nodes ...string) schedule.Step {
	const longerThanAnyRun = 24 * time.Hour
	return schedule.Step{Fault: k.fault, Params: k.params, Target: strings.Join(nodes, ","), Duration: longerThanAnyRun}
}

// Is reports whether two kinds are the same fault with the same parameters.
func (k Kind) Is(other Kind) bool {
	return k.fault == other.fault && maps.Equal(k.params, other.params)
}

// stopsNode reports whether the fault does nothing but keep a node down or paused.
func (k Kind) stopsNode() bool {
	return slices.ContainsFunc([]Kind{Kill, Stop, PowerLoss, Pause}, k.Is)
}

// ChangesMembers reports whether the fault adds or removes a member, or changes its vote.
func (k Kind) ChangesMembers() bool {
	faults := []string{Remove.fault, RemoveRunning.fault, AddVoter.fault, Demote.fault, Promote.fault}
	return slices.Contains(faults, k.fault)
}

// With returns a copy of the kind in which a parameter has the given value.
func (k Kind) With(name string, value any) Kind {
	params := make(schedule.Params)
	maps.Copy(params, k.params)
	params[name] = fmt.Sprint(value)
	k.params = params
	return k
}
