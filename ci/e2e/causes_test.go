package e2e

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/ci/internal/libraryedit"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/instrument/edit"
	"github.com/capsize-raft/capsize/internal/instrument/openbugs"
)

// buildWithHooks builds a program inside a release of a module, which gets the hooks for its open bugs.
func buildWithHooks(t *testing.T, module, version, source string) (program string) {
	t.Helper()
	dir := t.TempDir()
	if err := libraryedit.CopyRelease(t.Context(), dir, module, version); err != nil {
		t.Fatal(err)
	}
	packages := openbugs.Packages()
	p := packages[slices.IndexFunc(packages, func(p openbugs.Package) bool { return p.Module == module })]
	library, _ := p.Library(filepath.Join(dir, p.Dir), version)
	losses, err := edit.Build([]edit.Library{library}, func(patch edit.Patch) error {
		problems := []error{os.WriteFile(filepath.Join(dir, "program.go"), []byte(source), 0o644)}
		for path, f := range patch.Files {
			problems = append(problems, os.WriteFile(path, f.Patched(), 0o644))
		}
		return errors.Join(problems...)
	})
	if err != nil || len(losses) > 0 {
		t.Fatal(losses, err)
	}
	for _, args := range [][]string{
		// The modules of etcd replace these by directories that a release does not have.
		{"mod", "edit", "-dropreplace=go.etcd.io/etcd/api/v3", "-dropreplace=go.etcd.io/etcd/client/pkg/v3",
			"-dropreplace=go.etcd.io/etcd/client/v3", "-dropreplace=go.etcd.io/etcd/pkg/v3"},
		{"build", "-mod=mod", "-trimpath", "program.go"},
	} {
		command := exec.Command("go", args...)
		command.Dir = dir
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	return filepath.Join(dir, "program")
}

// meetsCause runs a program, and reports whether a hook has logged a cause.
func meetsCause(t *testing.T, cause, program string, args ...string) bool {
	t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return strings.Contains(string(out), "the open bug "+cause+" ")
}

// etcdRaftVoter is one of the voters 1 to 3, in term 5 and with 10 entries. It is asked for its vote by the candidate,
// in the term and with the last index that its arguments name.
const etcdRaftVoter = `//go:build ignore

package main

import (
	"fmt"
	"os"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

func main() {
	var from, term, index uint64
	fmt.Sscan(os.Args[1], &from, &term, &index)
	storage := raft.NewMemoryStorage()
	storage.ApplySnapshot(&pb.Snapshot{Metadata: &pb.SnapshotMetadata{
		Index: new(uint64(10)), Term: new(uint64(1)), ConfState: &pb.ConfState{Voters: []uint64{1, 2, 3}},
	}})
	storage.SetHardState(&pb.HardState{Term: new(uint64(5)), Commit: new(uint64(10))})
	node, _ := raft.NewRawNode(&raft.Config{ID: 2, ElectionTick: 10, HeartbeatTick: 1, MaxInflightMsgs: 1, Storage: storage})
	node.Step(&pb.Message{Type: pb.MsgVote.Enum(), From: &from, Term: &term, Index: &index, LogTerm: new(uint64(1))})
}
`

func TestOnlyAnIgnoredNewVoterWithANewerLogIsTheOpenBugOfEtcdRaft(t *testing.T) {
	testenv.Nightly(t)
	program := buildWithHooks(t, "go.etcd.io/raft/v3", "v3.7.0", etcdRaftVoter)
	for request, isBug := range map[string]bool{"4 3 11": true, "3 3 11": false, "4 6 11": false, "4 3 10": false} {
		if meetsCause(t, "etcd-raft-new-voter", program, request) != isBug {
			t.Errorf("candidate, term and index %s: the hook does not say %t", request, isBug)
		}
	}
}

// etcdLogReader saves six entries, replaces them from the second one up to the index in its argument, and reads the log
// from a snapshot at index 4.
const etcdLogReader = `//go:build ignore

package main

import (
	"fmt"
	"os"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	pb "go.etcd.io/raft/v3/raftpb"
)

func main() {
	var last uint64
	fmt.Sscan(os.Args[2], &last)
	w, _ := wal.Create(nil, os.Args[1], nil)
	save := func(from, to, term uint64) {
		for index := from; index <= to; index++ {
			w.Save(&pb.HardState{Term: &term}, []*pb.Entry{{Index: &index, Term: &term}})
		}
	}
	save(1, 6, 1)
	save(2, last, 2)
	snapshot := &walpb.Snapshot{Index: new(uint64(4)), Term: new(uint64(2)), ConfState: new(pb.ConfState)}
	w.SaveSnapshot(snapshot)
	w.Close()
	w, _ = wal.Open(nil, os.Args[1], snapshot)
	if _, _, _, err := w.ReadAll(); err != nil {
		panic(err)
	}
}
`

func TestOnlyAReplacedEntryThatReturnsIsTheOpenBugOfEtcd(t *testing.T) {
	testenv.Nightly(t)
	program := buildWithHooks(t, "go.etcd.io/etcd/server/v3", "v3.7.5", etcdLogReader)
	for last, isBug := range map[string]bool{"4": true, "5": false, "0": false} {
		if meetsCause(t, "etcd-22442", program, filepath.Join(t.TempDir(), "wal"), last) != isBug {
			t.Errorf("entries replaced up to %s: the hook does not say %t", last, isBug)
		}
	}
}
