package loglines

// This file reads the lines that Capsize's hooks write to the log of a node. They say that the node has met the
// cause of an open bug, or that a hook has failed.
//
// It is apart from the packages openbugs and edit, which insert the hooks, so that a simulator need not compile those.

import (
	"encoding/json"
	"strings"
)

// HookVariable names the environment variable that tells a node which causes the test treats as known. Its value is a
// list separated by commas.
const HookVariable = "_CAPSIZE_CAUSES"

// Sighting says that a node has met the cause of an open bug.
type Sighting struct {
	Cause string
	// EndsTest is true if the bug does lasting damage, so that the test cannot continue.
	EndsTest bool
}

// HookReader finds causes in the log of one node. The zero value is ready for use.
type HookReader struct {
	etcd etcdStore
}

// Read examines the next line of the log, and reports whether it shows the cause of an open bug.
func (r *HookReader) Read(line string) (s Sighting, found bool) {
	_, report, isOfHook := strings.Cut(line, "[capsize: the cause of the open bug ")
	if isOfHook {
		name, what, _ := strings.Cut(report, " ")
		return Sighting{Cause: name, EndsTest: strings.HasPrefix(what, "ends the test")}, true
	}
	if r.etcd.hasLostSnapshot(line) {
		return Sighting{Cause: LostSnapshot, EndsTest: true}, true
	}
	return Sighting{}, false
}

// LostSnapshot is the cause that etcd's own log shows.
const LostSnapshot = "etcd-snapshot-rename"

// etcdStore tracks the database of an etcd member through its log. That log shows the cause of the bug LostSnapshot, so
// no hook is needed.
type etcdStore struct {
	// revision is the revision that the member restored most recently.
	revision uint64
	// installedIndex and installedRevision describe the last snapshot that the member received from a leader.
	installedIndex, installedRevision uint64
	// startIndex is the index that the database claimed when the member started. It is reset once the revision has been
	// logged.
	startIndex uint64
}

// hasLostSnapshot reports whether a line shows that the member has started with a database which has the index of an
// installed snapshot, but an earlier revision. No healthy member does.
func (s *etcdStore) hasLostSnapshot(line string) bool {
	if !strings.Contains(line, `"consistent-index"`) && !strings.Contains(line, `"current-rev"`) {
		return false
	}
	var fields struct {
		Message  string `json:"msg"`
		Index    uint64 `json:"consistent-index"`
		Revision uint64 `json:"current-rev"`
	}
	_ = json.Unmarshal([]byte(line), &fields) // A line that is not JSON leaves Message empty.
	switch fields.Message {
	case "restored mvcc store":
		s.installedIndex = fields.Index
		s.installedRevision = s.revision
	case "Skipping snapshot backend":
		s.startIndex = fields.Index
	case "kvstore restored":
		claimsSnapshot := s.startIndex > 0 && s.startIndex == s.installedIndex
		s.startIndex = 0
		s.revision = fields.Revision
		return claimsSnapshot && s.revision < s.installedRevision
	}
	return false
}

// A node reports a failed hook in a line of its log, which has the check and the cause after these texts.
const (
	HookFailurePrefix    = "[capsize: the hook for "
	HookFailureSeparator = " has failed: "
)

// HookFailure says that a check is lost, because its hook has failed.
type HookFailure struct {
	Check, Note string
}

// ReadHookFailure returns the failure that a line of a node's log reports, if it does.
func ReadHookFailure(line string) (failure HookFailure, found bool) {
	_, report, found := strings.Cut(line, HookFailurePrefix)
	if !found {
		return failure, false
	}
	check, cause, found := strings.Cut(report, HookFailureSeparator)
	return HookFailure{Check: check, Note: strings.TrimSuffix(strings.TrimSpace(cause), "]")}, found
}
