package loglines

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestARecordIsReadAsItWasWritten(t *testing.T) {
	members := PeerMembers{"a": "n1"}
	want := []PeerMessage{{-1500 * time.Microsecond, false, "n1", "n2", "MsgApp term=2"}, {time.Hour, true, "n1", "n2", "MsgSnap"}}
	named, got := parse(string(want[1].Append(want[0].Append(members.Append(nil)))))
	if !maps.Equal(named, members) || !slices.Equal(got, want) {
		t.Errorf("%v, %v", named, got)
	}
}

func TestOnlyTheIDsInALineBecomeNames(t *testing.T) {
	members := PeerMembers{"1": "n1", "2": "n3", "8e9e05c52164694d": "n2"}
	for line, want := range map[string]string{
		"INFO: 2 became follower at term 2":                                  "INFO: n3 became follower at term 2",
		"INFO: 1 [logterm: 1, index: 2] sent MsgVote request to 2 at term 1": "INFO: n1 [logterm: 1, index: 2] sent MsgVote request to n3 at term 1",
		"INFO: 1 has received 2 MsgVoteResp votes":                           "INFO: n1 has received 2 MsgVoteResp votes",
		"raft.node: 1 changed leader from 2 to 1 at term 2":                  "raft.node: n1 changed leader from n3 to n1 at term 2",
		`lost remote-peer-id="8e9e05c52164694d"`:                             `lost remote-peer-id="n2"`,
		"compacted from 1 to 2":                                              "compacted from 1 to 2",
	} {
		if got := members.Name(line); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("member 2 n2\n1.5 sent n1 n2 MsgApp from 2\n")
	f.Fuzz(func(t *testing.T, record string) {
		members, messages := parse(record)
		for _, m := range messages {
			if strings.Contains(members.Name(m.Text), "\n") {
				t.Errorf("%q is not on one line", m.Text)
			}
		}
	})
}
