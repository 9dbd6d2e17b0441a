package nemesis

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// outage limits the time without a working majority.
type outage struct {
	limit time.Duration
	nodes []string
	timer *time.Timer // nil while a majority works
}

// update takes the active steps. It calls expired when no majority has worked for the limit.
func (o *outage) update(active []Planned, expired func()) {
	if o.limit <= 0 {
		return
	}
	works := schedule.MajorityWorks(o.nodes, active)
	switch {
	case works && o.timer != nil:
		o.timer.Stop()
		o.timer = nil
	case !works && o.timer == nil:
		o.timer = time.AfterFunc(o.limit, expired)
	}
}

// errOutage: a fault was ended early, since no majority could work for too long.
var errOutage = errors.New("the outage limit of the schedule is reached")

// endOutage is called when no majority could work for the schedule's limit.
func (n *Nemesis) endOutage() {
	n.mu.Lock()
	ended := restoreMajority(n.config.Nodes, slices.Collect(maps.Values(n.active)))
	n.mu.Unlock()
	for _, planned := range ended {
		n.config.Say("%s: healed early, no majority could work for %s", titleOf(planned), n.outage.limit)
	}
}

// restoreMajority ends steps early, the newest first, until a majority can work again. It returns them.
func restoreMajority(nodes []string, active []activeStep) []Planned {
	slices.SortFunc(active, func(a, b activeStep) int { return b.since.Compare(a.since) })
	var ended []Planned
	for i, step := range active {
		left := lists.Map(active[i:], func(other activeStep) Planned { return other.planned })
		if schedule.MajorityWorks(nodes, left) {
			break
		}
		if step.end == nil || len(step.planned.Down) == 0 && len(step.planned.Pairs) == 0 {
			continue // it is being healed already, or takes no node away
		}
		step.end(errOutage)
		ended = append(ended, step.planned)
	}
	return ended
}
