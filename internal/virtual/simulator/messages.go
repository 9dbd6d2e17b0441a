//go:build linux

package simulator

import (
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/virtual/kernel"
	"github.com/capsize-raft/capsize/internal/virtual/librarytrace"
	"github.com/capsize-raft/capsize/internal/virtual/observed"
)

// observeMessages begins to record the messages of the Raft libraries, unless the nodes have several groups.
func (t *test) observeMessages() {
	if max(t.system.Can.Groups, len(t.described.Groups.Names)) <= 1 {
		observed.BeginMessages()
	}
}

// saveMessages saves them beside the history. No verdict depends on them.
func (t *test) saveMessages() {
	messages, areAll := observed.EndMessages()
	if len(messages) == 0 {
		return
	}
	origin, hasBegun := t.history.Origin()
	if !hasBegun {
		origin = 0
	}
	log := librarytrace.MessageLog(messages, t.origin.Add(origin).UnixNano(), nodeOf)
	if log == nil {
		return
	}
	if !areAll {
		t.note("%s has only the first %d messages", loglines.PeerFile, len(messages))
	}
	if err := files.WriteFile(filepath.Join(filepath.Dir(t.History), loglines.PeerFile), log); err != nil {
		t.note("%v", err)
	}
}

func nodeOf(process any) string {
	if p, isProcess := process.(*kernel.Process); isProcess {
		return p.Node()
	}
	return "unknown"
}
