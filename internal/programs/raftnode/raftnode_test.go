package raftnode

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/raftnode/server"
)

func TestTheCommandLineIsChecked(t *testing.T) {
	good := []string{"--name=n2", "--peers=n1=127.0.0.1:1,n2=127.0.0.1:2", "--listen-peer=127.0.0.1:2", "--listen-client=127.0.0.1:3", "--data=/tmp/x"}
	var out bytes.Buffer
	c, err := parse(good, &out)
	if err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	least := time.Duration(c.ElectionTicks) * c.Tick
	if least != 500*time.Millisecond || time.Duration(c.HeartbeatTicks)*c.Tick != 50*time.Millisecond {
		t.Errorf("elections after %s, heartbeats every %s", least, time.Duration(c.HeartbeatTicks)*c.Tick)
	}
	for _, bad := range []struct{ flag, want string }{
		{"--name=n9", "n9, is not among the peers"},
		{"--name=", `name ""`},
		{"--peers=", "peers: want"},
		{"--peers=n1", `peer "n1": want name=host:port`},
		{"--peers=n2=127.0.0.1:1,n2=127.0.0.1:2", "n2 is listed twice"},
		{"--peers=n2=nowhere", "want host:port"},
		{"--listen-peer=nowhere", "want host:port"},
		{"--listen-client=", "want host:port"},
		{"--data=", "data directory"},
		{"--tick=0", "tick 0s"},
		{"--election-ticks=2", "want more than the 2 heartbeat ticks"},
		{"--heartbeat-ticks=0", "heartbeat ticks 0"},
		{"--cluster-id=", "cluster id"},
		{"--nonsense", "nonsense"},
		{"surplus", `unexpected argument "surplus"`},
	} {
		out.Reset()
		if _, err := parse(append(good[:len(good):len(good)], bad.flag), &out); err == nil {
			t.Errorf("%s is accepted", bad.flag)
		}
		if !strings.Contains(out.String(), bad.want) {
			t.Errorf("%s: says %q, want %q in it", bad.flag, out.String(), bad.want)
		}
	}
}

func TestEveryOptionOfANodeHasAFlag(t *testing.T) {
	var out bytes.Buffer
	common := []string{
		"--name=n2", "--cluster-id=c", "--listen-peer=127.0.0.1:2", "--listen-client=127.0.0.1:3", "--data=/tmp/x", "--tick=1s",
		"--election-ticks=9", "--heartbeat-ticks=3", "--dial=n1=127.0.0.1:4", "--trace=t", "--seed=1", "--snapshot-entries=1",
		"--snapshot-bytes=1", "--keep-entries=1", "--snapshot-rate=1", "--message-bytes=1", "--apply-bytes=1",
	}
	founder, err := parse(append(common, "--peers=n2=127.0.0.1:2"), &out)
	if err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	joining, err := parse(append(common, "--join=127.0.0.1:3"), &out)
	if err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	for field := range reflect.TypeFor[server.Config]().Fields() {
		if field.Name == "FS" { // for tests
			continue
		}
		if reflect.ValueOf(founder).FieldByIndex(field.Index).IsZero() && reflect.ValueOf(joining).FieldByIndex(field.Index).IsZero() {
			t.Errorf("no flag sets %s", field.Name)
		}
	}
}

func TestFlagsForAllNodesAreChecked(t *testing.T) {
	for _, c := range []struct {
		flags []string
		want  string // in the error; empty: none
	}{
		{nil, ""},
		{[]string{"--snapshot-entries=50", "--keep-entries", "10"}, ""},
		{[]string{"--snapshot-entrees=50"}, "not defined: -snapshot-entrees"},
		{[]string{"--snapshot-entries=few"}, `invalid value "few"`},
		{[]string{"--heartbeat-ticks=0"}, "heartbeat ticks 0"},
		{[]string{"--data=elsewhere"}, "different for each node"},
		{[]string{"--trace="}, "different for each node"},
		{[]string{"--help"}, "starts no node"},
	} {
		err := CheckFlags(c.flags)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: %v, want %q", c.flags, err, c.want)
		}
	}
}
