package verdict

import (
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// minNotedOutage is the shortest outage under a stalled disk that gets a note. A shorter one may be an election.
const minNotedOutage = 5 * time.Second

// stalledLeaderNotes describes each stall of a leader's disk during which the cluster has refused all updates. Raft
// allows that, so it is a violation only for a system that promises otherwise, which gets no note.
func (t *trial) stalledLeaderNotes() (notes []string) {
	if t.options.Traits.Promises(declared.StalledDisk) {
		return nil
	}
	effects := schedule.FaultEffects()
	for i := range t.events {
		began := &t.events[i]
		f := began.Fault
		if !effects.StallsDisk(f) || !slices.Contains(f.Nodes, f.Leader) {
			continue
		}
		if outage := t.outageDuring(f.ID, i); outage >= minNotedOutage {
			notes = append(notes, fmt.Sprintf("no update succeeded for %s from %s on, while the disk of the leader %s was "+
				"stalled; Raft allows that, so add `survives: [%s]` to the system file if another node should take over",
				words.Duration(outage), checkers.Clock(began.Time), f.Leader, declared.StalledDisk))
		}
	}
	return notes
}

// outageDuring returns how long a fault lasted after the event at an index. It returns 0 if an update has begun and
// succeeded meanwhile, or if the clients have sent none.
func (t *trial) outageDuring(faultID, index int) time.Duration {
	from := t.events[index].Time
	to := t.events[len(t.events)-1].Time
	endsFault := func(e histories.Event) bool { return e.Fault != nil && e.Fault.ID == faultID }
	if end := slices.IndexFunc(t.events[index+1:], endsFault); end >= 0 {
		to = t.events[index+1+end].Time
	}
	var outage time.Duration
	for _, op := range t.operations {
		if op.Call < from || op.Call >= to || !histories.IsUpdate(op.F, op.Input) {
			continue
		}
		if op.Type == histories.OK && op.Return < to {
			return 0
		}
		outage = to - from
	}
	return outage
}
