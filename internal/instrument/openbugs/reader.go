package openbugs

import (
	"encoding/json"
	"strings"
)

// Sighting says that a node has met the cause of an open bug.
type Sighting struct {
	Cause    string
	EndsTest bool // the bug does lasting damage
}

// Reader finds causes in the log of one node. The zero value is ready for use.
type Reader struct {
	etcd etcdStore
}

// Read takes the next line of the log.
func (r *Reader) Read(line string) (s Sighting, found bool) {
	_, report, isOfHook := strings.Cut(line, "[capsize: the cause of the open bug ")
	if isOfHook {
		name, what, _ := strings.Cut(report, " ")
		return Sighting{Cause: name, EndsTest: strings.HasPrefix(what, "ends the test")}, true
	}
	if r.etcd.hasLostSnapshot(line) {
		return Sighting{Cause: lostSnapshot, EndsTest: true}, true
	}
	return Sighting{}, false
}

const lostSnapshot = "etcd-snapshot-rename"

// etcdStore follows the database of a member of etcd, whose own log shows the cause of a bug.
type etcdStore struct {
	revision                          uint64 // that was restored last
	installedIndex, installedRevision uint64 // of the last snapshot from a leader
	startIndex                        uint64 // that the database has claimed at a start, until its revision is logged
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
	_ = json.Unmarshal([]byte(line), &fields) // any other line has no message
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
