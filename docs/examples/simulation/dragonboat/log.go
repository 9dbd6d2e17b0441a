package store

import (
	"bytes"
	"errors"
	"sync"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"github.com/capsize-raft/capsize/raftnode/wal"
	"github.com/capsize-raft/capsize/simulation"
)

// log is the log store of one replica on the simulated disk. It is its own factory. The library's stores need links
// and locks of files, which that disk does not have.
type log struct {
	raftio.ILogDB // nil: the other methods are for snapshots and for the removal of a replica
	node          *simulation.Node
	wal           *wal.WAL

	mu      sync.Mutex // guards the rest; not held during a write, where a paused node waits
	state   raftpb.State
	entries []raftpb.Entry // from index 1
}

func (l *log) Create(config.NodeHostConfig, config.LogDBCallback, []string, []string) (_ raftio.ILogDB, err error) {
	options := wal.Options{FS: l.node.Disk, Dir: "raft", Identity: wal.Identity{Node: l.node.ID}, AllocateBytes: 4 << 10}
	l.wal, _, err = wal.Open(options, l.replay)
	return l, err
}

// replay adds a record: the state and the entries of one update.
func (l *log) replay(_ uint64, record []byte) error {
	var u raftpb.Update
	if err := u.Unmarshal(bytes.Clone(record)); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !raftpb.IsEmptyState(u.State) {
		l.state = u.State
	}
	if len(u.EntriesToSave) > 0 {
		l.entries = append(l.entries[:u.EntriesToSave[0].Index-1], u.EntriesToSave...)
	}
	return nil
}

func (l *log) SaveRaftState(updates []raftpb.Update, _ uint64) error {
	for _, u := range updates {
		if raftpb.IsEmptyState(u.State) && len(u.EntriesToSave) == 0 {
			continue
		}
		for _, e := range u.EntriesToSave {
			l.node.Logged(e.Index, e.Term, e.Cmd)
		}
		record := raftpb.MustMarshalTo(&u, make([]byte, u.SizeUpperLimit()))
		if err := errors.Join(l.wal.Append(record), l.wal.Sync(), l.replay(0, record)); err != nil {
			return err
		}
	}
	return nil
}

func (l *log) ReadRaftState(_, _, _ uint64) (raftio.RaftState, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if raftpb.IsEmptyState(l.state) {
		return raftio.RaftState{}, raftio.ErrNoSavedLog
	}
	return raftio.RaftState{State: l.state, FirstIndex: 1, EntryCount: uint64(len(l.entries))}, nil
}

func (l *log) IterateEntries(to []raftpb.Entry, size, _, _, low, high, maxSize uint64) ([]raftpb.Entry, uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for index := low; index < high && index <= uint64(len(l.entries)) && size <= maxSize; index++ {
		to = append(to, l.entries[index-1])
		size += uint64(l.entries[index-1].SizeUpperLimit())
	}
	return to, size, nil
}

// The first members are the same at each start, so the store does not save them.

func (*log) SaveBootstrapInfo(_, _ uint64, _ raftpb.Bootstrap) error { return nil }
func (*log) GetBootstrapInfo(_, _ uint64) (raftpb.Bootstrap, error) {
	return raftpb.Bootstrap{}, raftio.ErrNoBootstrapInfo
}

func (*log) GetSnapshot(_, _ uint64) (raftpb.Snapshot, error) { return raftpb.Snapshot{}, nil }
func (*log) Name() string                                     { return "simulation" }
func (*log) BinaryFormat() uint32                             { return raftio.PlainLogDBBinVersion }
func (l *log) Close() error                                   { return l.wal.Close() }
