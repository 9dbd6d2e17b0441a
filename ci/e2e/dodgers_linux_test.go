package e2e

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/disk"
)

// dodgerFile describes testdata/dodger. Its start script gets the program as $0 and its arguments as $@.
const dodgerFile = `name: dodger
files: [{from: dodger}]
ports: {client: {number: 7000}, admin: {number: 7001}}
env: ['ADMIN={{.Listen "admin"}}']
start: [/bin/sh, -c, %q, "{{.Dir}}/dodger", "{{.Node}}", '{{.Listen "client"}}', '{{(index .Peers 0).Dial "client"}}']
client:
  get: {method: GET, path: "/{{path .Key}}", answers: [{status: 200, means: ok, value: body}, {status: 404, means: not-found}]}
  put: {method: PUT, path: "/{{path .Key}}", body: "{{.Value}}", answers: [{status: 200, means: ok}, {status: 503, means: fail}]}
`

const (
	directly    = `exec "$0" "$@"`
	restartLoop = `while :; do "$0" "$@"; done`
	// outsourced asks the test to start the server, as a script would ask a service manager.
	outsourced = `echo "cd $PWD && exec $0 $*" > "$CUE.new.$1"; mv "$CUE.new.$1" "$CUE.$1"; `

	pauseAndKill = "[{at: 1s, duration: 1s, fault: pause, target: all}, {at: 4s, duration: 500ms, fault: kill, target: n1}]"
	inData       = `mkdir -p data; cd data; ` + directly
	inState      = `mkdir -p state; cd state; ` + directly
	dataKey      = "data: data\n"

	powerFailure = "[{at: 3s, duration: 500ms, fault: power-failure, target: n1}]"
	// A process may exit under this fault, but not after it.
	limitFiles = "[{at: 1s, duration: 1s, fault: files, target: n2}]"
)

// dodger is a system whose bug a careless tester would miss, because its faults or its checks do not reach the bug.
type dodger struct {
	script, bug, steps string
	twinScript         string // if the correct twin differs by its start script instead of the bug
	verdict, says      string
	keys, mistake      string // further keys of the system file; the twin lacks those of the mistake
	flags, twinFlags   string // if they differ
}

func TestBrokenSystemsThatDodgeTheTesterAreNotValid(t *testing.T) {
	testenv.Nightly(t)
	dir := t.TempDir()
	command(t, "", []string{"CGO_ENABLED=0"}, "go", "build", "-o", filepath.Join(dir, "dodger"), "./testdata/dodger")
	behind := func(script string) dodger {
		return dodger{script: script, bug: "forgets-after-pause", steps: pauseAndKill, verdict: "invalid", says: "not linearizable"}
	}
	for name, d := range map[string]dodger{
		"a bug behind timeout": behind(`timeout 1000 "$0" "$@"; echo ended`),
		"a bug behind setsid":  behind(`setsid "$0" "$@"; echo ended`),
		"a bug in a daemon":    behind(`(setsid "$0" "$@" &); setsid sleep 1000 &`),
		"a server that escapes the faults": {
			script: outsourced + "exec sleep 1000", twinScript: directly, steps: pauseAndKill,
			verdict: "unknown", says: "listens on port",
		},
		// The agent takes the process that listens on the other port for the server, so only the history shows the escape.
		"a server that escapes and leaves a helper": {
			script: outsourced + `exec "$0" helper "$ADMIN" "$3"`, twinScript: directly,
			steps: "[{at: 1s, duration: 3s, fault: pause, target: n1}]", verdict: "unknown", says: "supposed to be paused",
		},
		"a crash just after a fault": {script: directly, bug: "exit", steps: limitFiles, verdict: "invalid", says: "n2 exited"},
		"a crash behind a restart loop": {
			script: restartLoop, bug: "exit", steps: limitFiles, verdict: "invalid", says: "n2 exited",
		},
		"a panic after the words exit status 0": {
			script: directly, bug: "panic", steps: limitFiles, verdict: "invalid", says: "index is ahead of the log",
		},
		"a panic in a flood of lines": {
			script: directly, bug: "flood", steps: limitFiles, verdict: "invalid", says: "buried in a flood",
		},
		"nothing but reads": {script: directly, bug: "read-only", steps: pauseAndKill, verdict: "unknown", says: "only reads"},
		"nothing but reads after a restart": {
			script: directly, bug: "read-only-after-restart", steps: "[{at: 1s, duration: 500ms, fault: kill, target: n1}]",
			verdict: "invalid", says: "a key accepts no write after healing",
		},
		"no fsync": {script: inData, bug: "no-fsync", keys: dataKey, steps: powerFailure, verdict: "invalid", says: "not linearizable"},
		"no fsync in another directory than data": {
			script: inState, twinScript: inData, bug: "no-fsync", keys: dataKey, steps: powerFailure,
			verdict: "unknown", says: "n1/state/journal",
		},
		"no fsync and only a log for people in data": {
			script: `mkdir -p data; exec 2>>data/app.log; export VERBOSE=1; ` + inState, bug: "no-fsync", keys: dataKey,
			twinScript: `exec 2>>app.log; export VERBOSE=1; ` + inData, steps: powerFailure,
			verdict: "unknown", says: "n1/state/journal",
		},
		"no fsync and no data directory": {
			script: directly, bug: "no-fsync", flags: "--nemesis=power-failure", twinFlags: "--nemesis=kill",
			verdict: "unknown", says: "names no data directory",
		},
		"no interface for the fault that was asked for": {
			script: directly, flags: "--nemesis=kill,membership", twinFlags: "--nemesis=kill",
			verdict: "unknown", says: "no interface for membership changes",
		},
		"a bug in large values": {
			script: directly, bug: "cuts-values", keys: "max-value-size: 300000\n", flags: "--nemesis=none --value-size=200KiB",
			verdict: "invalid", says: "not linearizable",
		},
		"requests that cannot be made": {
			script: directly, flags: "--nemesis=none", verdict: "harness failed", says: "failed inside Capsize",
			mistake: `  port: '{{if eq .Value 7}}{{.Nothing}}{{end}}client'` + "\n",
		},
		"a trace that nobody writes": {
			script: directly, mistake: "trace: trace.jsonl\n", flags: "--nemesis=none", verdict: "unknown", says: "`trace`",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := disk.Supported(); err != nil && d.steps == powerFailure {
				t.Skip(err)
			}
			if got, out := d.run(t, dir); got != d.verdict || !strings.Contains(out, d.says) {
				t.Errorf("the broken system is %s, want %s with %q\n%s", got, d.verdict, d.says, out)
			}
			d.bug, d.mistake = "", ""
			d.script = cmp.Or(d.twinScript, d.script)
			d.flags = cmp.Or(d.twinFlags, d.flags)
			if got, out := d.run(t, dir); got != "valid" {
				t.Errorf("its correct twin is %s\n%s", got, out)
			}
		})
	}
}

// run returns the verdict and the output of a run, and checks that none of its processes is left.
func (d dodger) run(t *testing.T, dir string) (verdict, output string) {
	t.Helper()
	system, schedule, cue := filepath.Join(dir, "system.yaml"), filepath.Join(dir, "steps.yaml"), filepath.Join(t.TempDir(), "cue")
	file := fmt.Sprintf(dodgerFile, d.script) + d.mistake + d.keys
	for name, text := range map[string]string{system: file, schedule: "steps: " + d.steps} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c := newChecker(t, "run", "--system=command", "--system-file="+system, "--nodes=3", "--rate=50",
		"--concurrency=3", "--time-limit=10s", "--min-ok=20", "--recovery-limit=5s", "--node-env=BUG="+d.bug+",CUE="+cue)
	c.Args = append(c.Args, strings.Fields(d.flags)...)
	if d.steps != "" {
		c.Args = append(c.Args, "--schedule="+schedule)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	var outside []*exec.Cmd
	if strings.HasPrefix(d.script, outsourced) {
		for _, node := range []string{"n1", "n2", "n3"} {
			eventually(t, time.Minute, node+" asks for its server", func() bool { _, err := os.Stat(cue + "." + node); return err == nil })
			server := exec.CommandContext(t.Context(), "/bin/sh", cue+"."+node)
			if err := server.Start(); err != nil {
				t.Fatal(err)
			}
			outside = append(outside, server)
		}
	}
	if d.steps == limitFiles {
		eventually(t, time.Minute, "the fault is healed", func() bool {
			history, _ := os.ReadFile(filepath.Join(c.Dir, "runs", "latest", "history.jsonl"))
			return bytes.Contains(history, []byte(`"phase":"healed"`))
		})
		if err := os.WriteFile(cue, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c.status(t)
	for _, server := range outside {
		_, _ = server.Process.Kill(), server.Wait()
	}
	links, _ := filepath.Glob("/proc/[0-9]*/cwd")
	for _, link := range links {
		if at, _ := os.Readlink(link); strings.HasPrefix(at, c.Dir+"/") {
			t.Errorf("%s has outlived the run", filepath.Dir(link))
		}
	}
	return readVerdict(t, c.runDir(t)).Verdict, c.out.String()
}

// The checkouts differ in the bug, and the test is saved in the one that is fixed afterwards.
func TestASavedRegressionTestFindsTheBugInAnotherCheckout(t *testing.T) {
	testenv.Nightly(t)
	first, second := t.TempDir(), filepath.Join(t.TempDir(), "second")
	command(t, "", []string{"CGO_ENABLED=0"}, "go", "build", "-o", filepath.Join(first, "dodger"), "./testdata/dodger")
	command(t, first, nil, "git", "init", "-q")
	write(t, filepath.Join(first, "steps.yaml"), "steps: "+pauseAndKill)
	write(t, filepath.Join(first, "dodger.yaml"), fmt.Sprintf(dodgerFile, "BUG=forgets-after-pause "+directly))
	check := func(dir string, status int, says string, args ...string) {
		t.Helper()
		c := newChecker(t, args...)
		c.Dir = dir
		if got := c.run(t); got != status || !strings.Contains(c.out.String(), says) {
			t.Fatalf("%s in %s: exit status %d, want %d with %q\n%s", args, dir, got, status, says, &c.out)
		}
	}
	check(first, 1, "INVALID", "run", "--system=dodger.yaml", "--schedule=steps.yaml", "--nodes=3", "--rate=50",
		"--concurrency=3", "--time-limit=6s", "--min-ok=20", "--node-env=DB_PASSWORD=planted-value")
	failed, err := filepath.EvalSymlinks(filepath.Join(first, "runs", "latest"))
	if err != nil {
		t.Fatal(err)
	}
	check(first, 0, "set DB_PASSWORD", "regress", "--save", failed, "forgets")
	if saved := read(t, filepath.Join(first, "capsize-regress/forgets/plan.yaml")); strings.Contains(saved, first) ||
		strings.Contains(saved, "planted-value") {
		t.Errorf("the saved test has a path or a secret:\n%s", saved)
	}
	command(t, "", nil, "cp", "-r", first, second)
	write(t, filepath.Join(first, "dodger.yaml"), fmt.Sprintf(dodgerFile, directly))

	t.Setenv("DB_PASSWORD", "another-value")
	check(first, 0, "forgets  valid", "regress", "--repeat=1", "--explore=0")
	check(second, 1, `"passed": false`, "regress", "--json")
	check(first, 1, "dodger.yaml has changed", "run", "--config", filepath.Join(failed, "plan.yaml"))
}

func TestAnImageThatKeepsItsStateElsewhereIsNotValid(t *testing.T) {
	testenv.Nightly(t)
	program := filepath.Join(t.TempDir(), "dodger")
	command(t, "", []string{"CGO_ENABLED=0"}, "go", "build", "-o", program, "./testdata/dodger")
	image := loadImage(t, testImage{
		Programs: map[string]string{"/dodger": program}, WorkingDir: "/srv", Volumes: map[string]struct{}{"/var/db": {}},
	})
	file := strings.NewReplacer(
		"files: [{from: dodger}]", "image: "+image, `/bin/sh, -c, %q, "{{.Dir}}/dodger"`, "/dodger", "env: [", "env: [JOURNAL, ",
	).Replace(dodgerFile + dataKey)
	for journal, want := range map[string]struct {
		status int
		says   string
	}{
		"journal": {2, "/srv/journal"}, "/var/db/journal": {2, "/var/db/journal"}, "{{.Dir}}/data/journal": {0, "VALID"},
	} {
		system := textFile(t, "system.yaml", strings.Replace(file, "JOURNAL", "'JOURNAL="+journal+"'", 1))
		c := newChecker(t, "run", "--system="+system, "--schedule="+textFile(t, "steps.yaml", "steps: "+powerFailure),
			"--nodes=1", "--rate=50", "--concurrency=3", "--time-limit=6s", "--min-ok=20")
		if status := c.run(t); status != want.status || !strings.Contains(c.out.String(), want.says) {
			t.Errorf("%s: exit status %d, want %d with %q\n%s", journal, status, want.status, want.says, &c.out)
		}
	}
}
