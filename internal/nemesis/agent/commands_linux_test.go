package agent

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestACommandRunsBesideAProcess(t *testing.T) {
	testenv.Slow(t)
	s := newSession(t)
	s.hello(nil)
	p := s.process("/bin/sleep", "1000")
	p.Env = []string{"WORD=hello"}
	s.start(p)
	command := func(limit time.Duration, script string) Run {
		return Run{Process: "db", Argv: []string{"/bin/sh", "-c", script}, Limit: limit}
	}
	if got := must(s, command(patience, `echo $WORD of $(basename $PWD); echo oh >&2; exit 3`)); got.Status != 3 || got.Output != "hello of work\noh\n" {
		t.Errorf("%+v", got)
	}
	if got := must(s, command(patience, `head -c 1000000 /dev/zero | tr '\0' x`)); got.Status != 0 || len(got.Output) != commandOutput {
		t.Errorf("%d bytes", len(got.Output))
	}
	if got := must(s, command(patience, `kill -9 $$`)); got.Status == 0 {
		t.Errorf("one that was killed: %+v", got)
	}
	if got := s.call(command(2*time.Second, `sleep 1000 & echo $! > child; wait`)); !strings.Contains(got.Error, "it still ran after 2s") {
		t.Errorf("one that does not end: %+v", got)
	}
	child, err := os.ReadFile(filepath.Join(p.Dir, "child"))
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(child)))
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "what the command started is gone", func() bool { return gone(pid) })
	for _, wrong := range []Run{
		{Process: "db", Limit: time.Second}, {Process: "db", Argv: []string{"ls"}}, {Process: "db", Argv: []string{"ls"}, Limit: time.Hour},
		{Process: "other", Argv: []string{"ls"}, Limit: time.Second}, {Process: "db", Argv: []string{"/no/such"}, Limit: time.Second},
	} {
		if reply := s.call(wrong); reply.Error == "" {
			t.Errorf("%+v: %s", wrong, reply.Answer)
		}
	}
}

func TestAProcessIsAskedToEndAsItSays(t *testing.T) {
	const script = "trap 'exit 1' TERM; trap 'exit 2' INT; echo $$ > pid; while :; do sleep 0.01; done"
	for name, c := range map[string]struct {
		stop  clusters.Stop
		state string // as the reply says
		fails string
	}{
		"by default":              {clusters.Stop{}, "exit status 1", ""},
		"by another signal":       {clusters.Stop{Signal: "INT"}, "exit status 2", ""},
		"by a command":            {clusters.Stop{Argv: []string{"/bin/sh", "-c", "kill -INT $(cat pid)"}}, "exit status 2", ""},
		"by a command that fails": {clusters.Stop{Argv: []string{"/bin/sh", "-c", "echo no way; exit 5"}}, "", "exit status 5: no way"},
	} {
		s := newSession(t)
		s.hello(nil)
		p := s.process("/bin/sh", "-c", script)
		p.Stop = c.stop
		s.start(p)
		eventually(t, "the traps are set", func() bool {
			text, _ := os.ReadFile(filepath.Join(p.Dir, "pid"))
			return len(text) > 0
		})
		reply := s.signal("term")
		if c.fails != "" {
			if !strings.Contains(reply.Error, c.fails) {
				t.Errorf("%s: %+v", name, reply)
			}
			reply = s.signal("kill")
			c.state = "killed by SIGKILL"
		}
		if reply.State != c.state {
			t.Errorf("%s: %+v", name, reply)
		}
	}
	s := newSession(t)
	s.hello(nil)
	p := s.process("/bin/true")
	p.Stop.Signal = "KILL"
	if reply := s.call(Start{Process: p}); !strings.Contains(reply.Error, `invalid stop signal "KILL"`) {
		t.Error(reply.Error)
	}
}

func TestAFileThatProcessesTruncateIsKept(t *testing.T) {
	s := newSession(t)
	s.hello(nil)
	file := filepath.Join(s.dir, "output")
	p := s.process("/bin/sh", "-c", `echo $$ > "$OUT"; exec sleep 1000`)
	p.Env, p.Rotate = []string{"OUT=" + file}, file
	wrote := func(file string, pid int) func() bool {
		return func() bool {
			data, err := os.ReadFile(file)
			return err == nil && string(data) == strconv.Itoa(pid)+"\n"
		}
	}
	var pids []int
	for range 3 {
		pid := s.start(p)
		eventually(t, "the process writes", wrote(file, pid))
		beside := must(s, Run{Process: "db", Argv: []string{"/bin/sh", "-c", `echo "<$OUT>"`}, Limit: patience})
		if beside.Output != "<>\n" {
			t.Errorf("a command beside the process could truncate the file: %+v", beside)
		}
		s.signal("kill")
		pids = append(pids, pid)
	}
	if !wrote(file+".1", pids[0])() || !wrote(file+".2", pids[1])() {
		t.Error("the output of an earlier process is lost")
	}
}
