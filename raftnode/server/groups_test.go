package server

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestANodeWithSeveralGroupsCatchesUpBySnapshots(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := startClusterWith(t, func(c *Config) { c.Groups, c.SnapshotEntries, c.KeepEntries = 8, 10, 2 }, "n1", "n2", "n3")
	l := c.load()
	l.only("n1", "n2")
	c.stop("n3")
	l.more(300)
	c.start(c.configs["n3"])
	l.stop.Store(true)
	state := func(name string) (body stateBody) {
		_ = json.Unmarshal([]byte(call(t, "GET", c.url(name, "/v1/state"), "").body), &body) // zero: it does not answer
		return body
	}
	eventually(t, "the same state of all groups", func() bool {
		return len(state("n3").Groups) == 8 && reflect.DeepEqual(state("n1"), state("n3"))
	})
	if c.metric("n3", `raftnode_snapshots_total{result="ok",what="received"}`) == "" {
		t.Error("n3 received no snapshot")
	}
	l.finish("n3")
}

func TestIdleGroupsDoNotKeepTheLog(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	config := alone(t)
	config.Groups, config.SnapshotEntries = 4, 5
	run(t, config)
	url := "http://" + config.ListenClient
	first := filepath.Join(config.DataDir, "log", "0000000000000001.wal")
	if _, err := os.Stat(first); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the first segment is removed", func() bool {
		call(t, "PUT", url+"/v1/kv/x", `{"value":"`+strings.Repeat("v", 2000)+`"}`)
		_, err := os.Stat(first)
		return os.IsNotExist(err)
	})
}

func TestTheRequestsOfANodeWithSeveralGroups(t *testing.T) {
	config := alone(t)
	config.Groups = 4
	run(t, config)
	url := "http://" + config.ListenClient
	eventually(t, "leaders of all groups", func() bool {
		return strings.Count(call(t, "GET", url+"/v1/status", "").body, `"role":"leader"`) == 1+4
	})
	for _, c := range []struct {
		method, path, body string
		code               int
		want               string
	}{
		{"POST", "txn", `{"then":[{"op":"put","key":"a/1","value":"1"},{"op":"put","key":"a/2","value":"2"}]}`, 200, "true"},
		{"GET", "range?from=a/&to=a0", "", 200, `"key":"a/2"`},
		{"GET", "watch?after=0&from=a/&to=a0", "", 200, `"key":"a/2"`},
		{"GET", "range?from=a&to=z", "", 400, "not in one group"},
		{"GET", "watch?after=0", "", 400, "not in one group"},
		{"POST", "members", `{"changes":[{"op":"remove","name":"n1"}]}`, 400, "cannot change"},
		{"POST", "members?group=1", `{"changes":[{"op":"add","name":"n9","address":"127.0.0.1:1"}]}`, 400, "cannot change"},
		{"GET", "members?group=3&consistency=linearizable", "", 200, `"name":"n1"`},
		{"GET", "members?group=4", "", 400, "want 0 to 3"},
		{"POST", "snapshot?group=3", "", 200, `"index":`},
		{"POST", "snapshot?group=4", "", 400, "want 0 to 3"},
		{"POST", "leader?group=x", `{"to":"n1"}`, 400, "want a number"},
	} {
		got := call(t, c.method, url+"/v1/"+c.path, c.body)
		if got.code != c.code || !strings.Contains(got.body, c.want) || c.code != 200 && !strings.Contains(got.body, `"definite"`) {
			t.Errorf("%s %s: %+v, want %d and %q", c.method, c.path, got, c.code, c.want)
		}
	}
}

func TestAPeerWithAnotherNumberOfGroupsIsRejected(t *testing.T) {
	c := &cluster{t: t}
	peers := []Peer{{"n1", freeAddress(t)}, {"n2", freeAddress(t)}}
	var rejected atomic.Bool
	for i, p := range peers {
		config := c.config(p.Name, p.Address)
		config.Peers, config.Groups = peers, i+1
		config.Logf = func(format string, args ...any) {
			if strings.Contains(fmt.Sprintf(format, args...), `its cluster is "test with 2 groups", want "test"`) {
				rejected.Store(true)
			}
		}
		run(t, config)
	}
	eventually(t, "a rejection that names the groups", rejected.Load)
}

func TestAReplicaLeavesOneGroupAndJoinsItAgain(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := startClusterWith(t, func(c *Config) { c.Groups, c.SnapshotEntries, c.KeepEntries = 2, 10, 2 }, "n1", "n2", "n3")
	listsN2 := func(node, group string) bool {
		return strings.Contains(call(t, "GET", c.url(node, "/v1/members?group="+group), "").body, `"id":2,"name":"n2"`)
	}
	change := func(body string, isMember bool) {
		eventually(t, body, func() bool {
			for name := range c.configs {
				call(t, "POST", c.url(name, "/v1/members?group=0"), `{"changes":[`+body+`]}`)
			}
			return listsN2("n1", "0") == isMember && listsN2("n3", "0") == isMember
		})
	}
	l := c.load()
	l.only("n1", "n3")
	l.more(20)
	change(`{"op":"remove","name":"n2"}`, false)
	l.more(100)
	c.stop("n2")
	c.start(c.configs["n2"])
	eventually(t, "n2 is still in the other group", func() bool { return listsN2("n2", "1") })
	change(`{"op":"add","name":"n2","address":"`+c.configs["n2"].ListenPeer+`"}`, true)
	l.stop.Store(true)
	eventually(t, "the same state of both groups", func() bool {
		return call(t, "GET", c.url("n1", "/v1/state"), "").body == call(t, "GET", c.url("n2", "/v1/state"), "").body
	})
	l.finish("n2")
}
