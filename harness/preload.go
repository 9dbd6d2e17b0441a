package harness

import (
	"cmp"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

const (
	maxPreload     = 8 << 30
	maxPreloadKeys = 2 << 20 // with these two, the raised limits stay below an hour
	// preloadValueSize is large enough to load a gigabyte in minutes, and far below the usual limits of a request.
	preloadValueSize = 32 << 10
	// smallEntrySize is what a key with an integer counts for.
	smallEntrySize = 32

	// loadFactor is the time for all writes, as a multiple of the limit for a node to start with them.
	loadFactor = 5
)

// preload returns the keys that make up the amount of the plan.
func (p *resolvedPlan) preload() probe.Preload {
	size := p.preloadEntrySize()
	if p.Preload == 0 || size == 0 {
		return probe.Preload{}
	}
	preload := probe.Preload{Keys: p.PreloadKeys(size), Limit: loadFactor * p.ReadyLimit}
	if size > smallEntrySize {
		preload.ValueSize = int(size)
	}
	return preload
}

// preloadEntrySize returns the bytes of each preloaded key; 0 if the system cannot look up such keys.
func (p *resolvedPlan) preloadEntrySize() int64 {
	own := marks.In(p.system.file.MainWorkload(), p.system.file.Queues())
	switch {
	case !own.CanFind() || own.SharesKey() || p.system.isExercise:
		return 0
	case !own.InRegisters():
		return smallEntrySize
	}
	return min(max(p.system.maxValueSize, p.system.maxPutSize, smallEntrySize), preloadValueSize)
}

func (p *resolvedPlan) validatePreload() error {
	switch most := Bytes(min(maxPreload, maxPreloadKeys*p.preloadEntrySize())); {
	case p.Preload > 0 && most == 0:
		return InvalidValue("preload", p.Preload, "none: the clients of "+p.system.title+" cannot write and read new keys")
	case p.Preload > most:
		return InvalidValue("preload", p.Preload, fmt.Sprintf("at most %s for %s, whose keys have %s each", most,
			p.system.title, Bytes(p.preloadEntrySize())))
	}
	return nil
}

// allowForPreload raises the limits that still have their defaults, which are meant for a cluster with little data.
func (p *resolvedPlan) allowForPreload() {
	allowance := p.PreloadAllowance(p.preloadEntrySize())
	if allowance == 0 {
		return
	}
	usual := DefaultPlan()
	if p.ReadyLimit == cmp.Or(p.system.file.ReadyLimit, usual.ReadyLimit) {
		p.ReadyLimit += allowance
	}
	if p.RecoveryLimit == usual.RecoveryLimit {
		p.RecoveryLimit += allowance
	}
	if p.ServeWithin == "" && p.system.promises.ServeWithin > 0 {
		p.ServeWithin = min(p.system.promises.ServeWithin+allowance, time.Hour).String()
		system := *p.system
		system.promises = p.override(system.promises)
		p.system = &system
	}
}
