package main

import (
	"errors"
	"log"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/capsize-raft/capsize/systems/library/store"

	"github.com/hashicorp/raft"
)

func TestASymptomIsLoggedOnlyIfItOccurs(t *testing.T) {
	var logged strings.Builder
	log.SetOutput(&logged)
	defer log.SetOutput(os.Stderr)
	terms := &watchedTerms{StableStore: raft.NewInmemStore()}
	storeTerm := func(term uint64) {
		if err := terms.SetUint64([]byte("CurrentTerm"), term); err != nil {
			t.Fatal(err)
		}
	}
	state := &machine{Store: store.New()}
	state.Store.Apply(7, []byte(`{}`))
	storeTerm(3)
	storeTerm(3)
	storeTerm(4)
	state.logRollback(7)
	if logged.Len() > 0 {
		t.Errorf("without a symptom: %s", &logged)
	}
	storeTerm(3)
	state.logRollback(8)
	if strings.Count(logged.String(), "\n") != 2 {
		t.Errorf("with two symptoms: %s", &logged)
	}
}

func TestASnapshotIsLoggedOnlyIfTheLogHasALaterConfiguration(t *testing.T) {
	defer log.SetOutput(os.Stderr)
	for kind, wantsLine := range map[raft.LogType]bool{raft.LogCommand: false, raft.LogConfiguration: true} {
		var logged strings.Builder
		log.SetOutput(&logged)
		var logs raft.LogStore = raft.NewInmemStore()
		if err := logs.StoreLogs([]*raft.Log{{Index: 7, Type: raft.LogConfiguration}, {Index: 8, Type: kind}}); err != nil {
			t.Fatal(err)
		}
		state := &machine{Store: store.New()}
		state.Store.Apply(7, []byte(`{}`))
		state.logs.Store(&logs)
		state.logLaterMembers()
		if hasLine := logged.Len() > 0; hasLine != wantsLine {
			t.Errorf("after an entry of the type %s: %q", kind, &logged)
		}
	}
}

func TestADeletionIsLoggedOnlyForAConflictBeforeTheSnapshot(t *testing.T) {
	defer log.SetOutput(os.Stderr)
	var restoredAt atomic.Uint64
	restoredAt.Store(20)
	for name, c := range map[string]struct {
		from, to  uint64
		next      raft.Log
		wantsLine bool
	}{
		"a conflict before the snapshot": {5, 22, raft.Log{Index: 5, Term: 2}, true},
		"a conflict after the snapshot":  {21, 22, raft.Log{Index: 21, Term: 2}, false},
		"no entry after the snapshot":    {5, 6, raft.Log{Index: 5, Term: 2}, false},
		"a deletion without a conflict":  {5, 22, raft.Log{Index: 5, Term: 1}, false},
		"a compaction":                   {5, 22, raft.Log{Index: 23, Term: 2}, false},
	} {
		var logged strings.Builder
		log.SetOutput(&logged)
		logs := &watchedLog{LogStore: raft.NewInmemStore(), restoredAt: &restoredAt}
		err := errors.Join(
			logs.StoreLogs([]*raft.Log{{Index: c.from, Term: 1}, {Index: c.to, Term: 1}}),
			logs.DeleteRange(c.from, c.to),
			logs.StoreLogs([]*raft.Log{&c.next}),
		)
		if hasLine := logged.Len() > 0; err != nil || hasLine != c.wantsLine {
			t.Errorf("%s: logged %q, with the error %v", name, &logged, err)
		}
	}
}
