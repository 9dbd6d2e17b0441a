package e2e

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// supervisedRaft is a copy of the tutorial's Raft in Python, whose system file has no package.
type supervisedRaft struct {
	t   *testing.T
	dir string
	env []string // of the checker; nil for that of the test
}

func newSupervisedRaft(t *testing.T) supervisedRaft {
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		t.Skip("the supervisor needs Linux on amd64")
	}
	if _, err := os.Stat("/usr/bin/python3"); err != nil {
		t.Skip("python3 is not installed")
	}
	t.Parallel()
	r := supervisedRaft{t: t, dir: t.TempDir()}
	if err := os.CopyFS(r.dir, os.DirFS("../../docs/examples/raft")); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r supervisedRaft) read(path string) []byte {
	r.t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		r.t.Fatal(err)
	}
	return text
}

func (r supervisedRaft) replace(name, old, with string) {
	r.t.Helper()
	path := filepath.Join(r.dir, name)
	text := string(r.read(path))
	if !strings.Contains(text, old) {
		r.t.Fatalf("%s lacks %q", name, old)
	}
	if err := os.WriteFile(path, []byte(strings.Replace(text, old, with, 1)), 0o644); err != nil {
		r.t.Fatal(err)
	}
}

// want runs the checker, demands an exit status and parts of its output, and returns the directory of its last run.
func (r supervisedRaft) want(command string, status int, parts ...string) string {
	r.t.Helper()
	c := newChecker(r.t, strings.Fields(command)...)
	c.Dir = r.dir
	c.Env = r.env
	got := c.run(r.t)
	out := strings.Join(strings.Fields(c.out.String()), " ")
	if strings.Contains(out, "this machine cannot run programs under the supervisor") {
		r.t.Skip(out)
	}
	for _, part := range parts {
		if !strings.Contains(out, part) {
			r.t.Errorf("the output of %s lacks %q", command, part)
		}
	}
	if got != status || r.t.Failed() {
		r.t.Fatalf("%s has the exit status %d, want %d:\n%s", command, got, status, &c.out)
	}
	return c.runDir(r.t)
}

// wantSameHistory repeats a run from its directory.
func (r supervisedRaft) wantSameHistory(first, flags string, status int, parts ...string) string {
	r.t.Helper()
	again := r.want("simulate --config "+filepath.Join(first, "plan.yaml")+flags, status, parts...)
	if again == first || !bytes.Equal(r.read(first+"/history.jsonl"), r.read(again+"/history.jsonl")) {
		r.t.Errorf("the repetition in %s has not the history of %s", again, first)
	}
	return again
}

// failWithEarlyAcknowledgement returns a run in which the leader acknowledges writes before a majority has them.
func (r supervisedRaft) failWithEarlyAcknowledgement() string {
	r.t.Helper()
	const appends = "        self.log.put(self.log.last() + 1, [[self.log.term, command]])\n"
	r.replace("raft.py", appends, appends+"        if command[0] == 'PUT' and not command[3]:\n"+
		"            self.flush()\n            return 200, {'revision': self.log.last()}\n")
	return r.want("rules --system raft.yaml --cluster virtual --seed 1 commit-needs-majority", 1, "1 violated",
		"a new process gave the same history", "(python3) of n1 sent the acknowledgement to its client, with the system call")
}

func TestAFailureOfThePythonRaftRepeatsExactly(t *testing.T) {
	testenv.Slow(t)
	r := newSupervisedRaft(t)
	failure := r.failWithEarlyAcknowledgement()
	r.env = append(os.Environ(), "PATH="+os.Getenv("PATH")+":/of/another/shell", "GEM_PATH=/gems")
	r.wantSameHistory(failure, "", 1, "INVALID")
}

func TestASupervisedFailureIsStoppedForGdbAndNamesAChangedProgram(t *testing.T) {
	testenv.Nightly(t)
	if _, err := exec.LookPath("gdb"); err != nil {
		t.Skip("gdb is not installed")
	}
	r := newSupervisedRaft(t)
	failure := r.failWithEarlyAcknowledgement()
	// gdb is the oracle for the thread and the call that the report names.
	stopped := r.wantSameHistory(failure, " --debug", 1, "with the system call sendto", "where n1 stops for gdb")
	if stacks := r.read(stopped + "/nodes/n1/stacks.txt"); !regexp.MustCompile(`#0 .*send`).Match(stacks) {
		t.Errorf("no thread has stopped in the call of the report:\n%s", stacks)
	}
	again := r.wantSameHistory(failure, " --debug --debug-node n2", 1, "where n2 stops for gdb")
	if core := r.read(again + "/nodes/n2/core"); !bytes.Contains(core, []byte("--name=n2")) {
		t.Errorf("the core file is not that of n2:\n%s", r.read(again+"/nodes/n2/stacks.txt"))
	}
	r.replace("raft.py", "import ", "# changed\nimport ")
	r.want("simulate --config "+failure+"/plan.yaml", 1, "the checksum of raft.py differs")
}

func TestTheFaultsOfALocalClusterRepeatUnderTheSupervisor(t *testing.T) {
	testenv.Nightly(t)
	for _, faults := range []string{"partition,pause,kill", "clock", "disk", "kill-at,power-failure", "one-address"} {
		t.Run(faults, func(t *testing.T) {
			r := newSupervisedRaft(t)
			if faults == "one-address" {
				r.replace("raft.yaml", "\nfiles:", "\none-address: true\nfiles:")
				faults = "partition"
			}
			first := r.want("run --system raft.yaml --cluster virtual --nodes 3 --seed 4 --rate 40 --min-ok 20 "+
				"--time-limit 6s --nemesis-interval 1s --nemesis "+faults, 0, "took effect")
			r.wantSameHistory(first, "", 0)
		})
	}
}

func TestAScriptCanFailTheDisksUnderTheSupervisor(t *testing.T) {
	testenv.Slow(t)
	if device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0); err != nil || device.Close() != nil {
		t.Skip("FUSE is not available")
	}
	newSupervisedRaft(t).want("rules --system raft.yaml --cluster virtual --seed 1 log-survives-power-loss", 0,
		"0 violated, 0 not reached, 0 not applicable")
}

func TestACallThatTheSupervisorLacksAccusesNoProgram(t *testing.T) {
	testenv.Slow(t)
	r := newSupervisedRaft(t)
	const ioURingSetup = "__import__('ctypes').CDLL(None).syscall(425, 1, 0)"
	const appends = "        self.log.put(self.log.last() + 1, [[self.log.term, command]])\n"
	const run = "run --system raft.yaml --cluster virtual --nodes 1 --nemesis none --time-limit 1s"
	r.replace("raft.py", appends, "        "+ioURingSetup+"\n"+appends)
	r.want(run, 0, "io_uring_setup of python")
	r.replace("raft.py", ioURingSetup, ioURingSetup+" < 0 and __import__('os').abort()")
	r.want(run, 3, "HARNESS FAILED", "its call of io_uring_setup", "real processes")
}
