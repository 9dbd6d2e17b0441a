package reference

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/faults/diskrules"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/raftnode/disk"
	"github.com/capsize-raft/capsize/raftnode/files/crashfs"
	"github.com/capsize-raft/capsize/raftnode/persist"
	"github.com/capsize-raft/capsize/raftnode/raft"
)

// recoveries tests crashes on copies of the disks. A fault of the schedule seldom falls between two operations on
// files, and a copy can be crashed before any sync without changing the run.
type recoveries struct {
	random  *rand.Rand
	seen    map[crashPoint]int
	budget  int64 // bytes that may still be copied
	reserve int64 // the part of the budget that is kept for the crash points that occur late
}

// crashPoint is a sync with the operations before it, which tell what the node is doing.
type crashPoint struct {
	operations [4]fileOperation // the latest is last
	installs   bool             // a snapshot replaces the log
}

type fileOperation struct{ on, extension string }

const (
	// A walk gets more of the time, because its disks are small and its states unusual.
	recoveryBudget, walkRecoveryBudget = 1 << 20, 4 << 20
	fileCost                           = 16 << 10 // opening a file takes as long as reading this many bytes
	// recoveryOperations is about how many operations a recovery has in which a further crash can happen.
	recoveryOperations = 8
)

func newRecoveries(seed uint64, budget int64) recoveries {
	random := rand.New(rand.NewPCG(seed, 2))
	return recoveries{random: random, seen: make(map[crashPoint]int), budget: budget, reserve: budget / 2}
}

// beforeOperation tests a crash before some syncs of a host. Each kind of crash point is tested when it first occurs,
// and then less and less often.
func (h *host) beforeOperation(o diskrules.Operation) {
	if o.On == faultspec.OnRead {
		return
	}
	point := &h.point
	copy(point.operations[:], point.operations[1:])
	point.operations[len(point.operations)-1] = fileOperation{o.On, filepath.Ext(o.File)}
	r := &h.cluster.recoveries
	if o.On != faultspec.OnFsync || r.budget <= 0 || h.disk.corrupted || h.cluster.refuted {
		return
	}
	point.installs = h.process != nil && h.process.isInstalling()
	r.seen[*point]++
	seen := r.seen[*point]
	isSpared := seen > 1 && r.budget < r.reserve
	if isSpared || r.random.IntN(seen) != 0 {
		return
	}
	sizes, _ := h.written("") // there are none if the machine is crashing
	for _, size := range sizes {
		r.budget -= size + fileCost
	}
	if r.budget < 0 {
		return
	}
	if err := h.testRecovery(h.disk.Clone()); err != nil {
		h.cluster.recordProbe(crashSurvived, h.name, max(h.cluster.now, 0),
			fmt.Errorf("on a copy of its disk from before a sync of %s, %w", filepath.ToSlash(o.File), err))
	}
}

// testRecovery crashes a copy of the host's disk twice, possibly during the first recovery. Each recovery must succeed,
// and must find what the node has taken for durable.
func (h *host) testRecovery(image *crashfs.FS) error {
	random := h.cluster.recoveries.random
	story := "after a crash of the process"
	if random.IntN(4) > 0 {
		story = "after a power failure"
		image.Restart()
	}
	if random.IntN(2) == 0 {
		image.CrashAt(1 + random.IntN(recoveryOperations))
	}
	promised := h.opened
	recovered, err := h.recoverFrom(image, promised)
	switch {
	case image.Crashed():
		story += " and a power failure during the recovery"
	case err != nil:
		return fmt.Errorf("%s, %w", story, err)
	default:
		story += ", a start, a write and a power failure"
		promised = recovered
		if err := writeEntry(recovered); err != nil && !image.Crashed() {
			return fmt.Errorf("after a crash and a start, it cannot write: %w", err)
		}
	}
	image.Restart()
	if _, err := h.recoverFrom(image, promised); err != nil {
		return fmt.Errorf("%s, %w", story, err)
	}
	return nil
}

// writeEntry makes an entry of a new term durable, and then adds it to the storage as a replica does.
func writeEntry(d *disk.Disk) error {
	storage := d.Storage()
	hard, _, _ := storage.InitialState() // a storage in memory does not fail
	hard = raft.HardState{Term: hard.Term + 1, Commit: hard.Commit}
	entries := []raft.Entry{{Index: lastEntry(storage).Index + 1, Term: hard.Term}}
	if err := errors.Join(d.Append(hard, nil, entries), d.Sync()); err != nil {
		return err
	}
	storage.SetHardState(hard)
	return storage.Append(entries)
}

// recoverFrom opens a copy of the host's disk, and compares it with an earlier state, which may be nil.
func (h *host) recoverFrom(image *crashfs.FS, promised *disk.Disk) (recovered *disk.Disk, err error) {
	defer func() {
		if problem := recover(); problem != nil {
			err = fmt.Errorf("it panics: %v", problem)
		}
	}()
	recovered, groups, err := persist.OpenGroups(h.diskOptions(image), h.replicaConfig())
	if err != nil {
		return nil, fmt.Errorf("it does not start: %w", err)
	}
	for group := 0; promised != nil && group < groups.Len(); group++ {
		if err := checkKept(promised.Group(group).Storage(), recovered.Group(group).Storage()); err != nil {
			return nil, err
		}
	}
	return recovered, nil
}

// checkKept returns an error if a recovered state lacks a part of a durable one. It may have later writes, which can
// replace entries. Only the leaders of several terms can make a log a prefix of what it was.
func checkKept(durable, recovered *raft.MemoryStorage) error {
	before, _, _ := durable.InitialState() // a storage in memory does not fail
	after, _, _ := recovered.InitialState()
	had, has := lastEntry(durable), lastEntry(recovered)
	termThere, err := durable.Term(has.Index)
	isPrefix := err != nil || termThere == has.Term
	switch {
	case after.Term > before.Term:
	case after.Term < before.Term:
		return fmt.Errorf("its term is %d, although %d was durable", after.Term, before.Term)
	case before.Vote != raft.None && after.Vote != before.Vote:
		return fmt.Errorf("it has lost its durable vote of term %d", before.Term)
	case has.Index < had.Index && isPrefix:
		return fmt.Errorf("its log ends at %d, although entry %d was durable", has.Index, had.Index)
	}
	return nil
}

// lastEntry returns the index and the term at which a log ends.
func lastEntry(storage *raft.MemoryStorage) raft.Entry {
	index, _ := storage.LastIndex() // a storage in memory does not fail
	term, _ := storage.Term(index)
	return raft.Entry{Index: index, Term: term}
}
