package agent

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

func TestTheStateOfAProcessIsToldFromItsOtherFiles(t *testing.T) {
	state := strings.Repeat("put "+keyscan.ReadyKey+" 1\n", 5)
	for name, c := range map[string]struct {
		writes              map[string]string // below the directory of the node, n1
		reads               string            // after a restart
		used                bool
		elsewhere, readBack []string
	}{
		"state in data": {writes: map[string]string{"data/wal": state}, reads: "data/wal", used: true},
		"a tiny state":  {writes: map[string]string{"data/s": keyscan.ReadyKey}, used: true},
		"a log for people beside it": {
			writes: map[string]string{"data/wal": state, "app.log": state}, reads: "data/wal", used: true,
		},
		"a configuration beside it": {
			writes: map[string]string{"data/wal": state, "node.conf": "id = 1"}, reads: "node.conf", used: true,
		},
		"files that the checker reads": {
			writes: map[string]string{"data/wal": state, "trace": state, "data.kept-1/wal": state}, reads: "trace", used: true,
		},
		"another directory": {
			writes: map[string]string{"state/wal": state, "db.log": state}, elsewhere: []string{"state/wal"},
		},
		"a directory that an argument names": {
			writes: map[string]string{"../../other/wal": state}, elsewhere: []string{"../../other/wal"},
		},
		"only a pid file in data": {
			writes: map[string]string{"data/node.pid": "4711\n", "wal": "encrypted"}, elsewhere: []string{"wal"},
		},
		"only a log for people in data": {
			writes: map[string]string{"data/app.log": state, "data.db": state}, reads: "data.db", used: true,
			readBack: []string{"data.db"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			root := filepath.Join(resolve(t.TempDir()), "cluster", "n1")
			in := func(names ...string) (paths []string) {
				for _, name := range names {
					paths = append(paths, filepath.Join(root, name))
				}
				return paths
			}
			tracker := newStorageTracker(root, clusters.Process{
				Argv: []string{"node", "--wal=" + in("../../other")[0]}, Dir: root, Data: in("data")[0], Log: in("db.log")[0],
				Trace: in("trace")[0],
			})
			defer tracker.Close()
			tracker.since = tracker.since.Add(-time.Minute) // the times of files are coarse
			for name, content := range c.writes {
				if err := os.MkdirAll(filepath.Dir(in(name)[0]), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(in(name)[0], []byte(content), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			tracker.Restarting()
			tracker.Restarting() // its own reads do not count
			_, _ = os.ReadFile(in(c.reads)[0])
			want := StorageReport{Data: in("data")[0], Used: c.used, Elsewhere: in(c.elsewhere...), ReadBack: in(c.readBack...)}
			if got := tracker.Report(nil); !reflect.DeepEqual(got, want) {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}
