//go:build linux

package nemesis

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/limits"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// needAbility skips where the machine does not let a process be limited so.
func (f *fixture) needAbility(name string) {
	f.t.Helper()
	abilities, err := f.controller.Survey(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	for _, a := range abilities[f.nodes[0]] {
		if a.Name == name && a.How != "" {
			return
		}
		if a.Name == name {
			f.t.Skipf("%s: %s", name, a.Why)
		}
	}
	f.t.Fatalf("nobody surveys %s: %+v", name, abilities)
}

// begin runs a schedule, and waits until all steps have taken effect. The function that it returns waits for the end.
func (f *fixture) begin(steps ...Step) (end func()) {
	f.t.Helper()
	n := f.nemesis(steps...)
	over := make(chan error, 1)
	go func() { over <- n.Run(f.t.Context()) }()
	for id := range steps {
		eventually(f.t, fmt.Sprintf("step %d lands", id+1), func() bool { return len(f.recorded.phases(id+1)) > 1 })
	}
	return func() {
		f.t.Helper()
		if err := <-over; err != nil {
			f.t.Fatal(err)
		}
		for id := range steps {
			expectPhases(f.t, f.recorded, id+1, injectedAndHealed...)
		}
	}
}

// tell has a node do something.
func (f *fixture) tell(node, line string) {
	f.t.Helper()
	if err := f.ask(node, line); err != nil {
		f.t.Fatal(err)
	}
}

// ask is tell for what the node may not survive.
func (f *fixture) ask(node, line string) error {
	conn, err := net.DialTimeout("tcp", f.ports[node], patience)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(patience))
	if _, err = io.WriteString(conn, line+"\n"); err == nil {
		_, err = conn.Read(make([]byte, 100))
	}
	return err
}

// cpuTime returns the CPU time of all threads of a process (proc(5), schedstat).
func cpuTime(pid int) time.Duration {
	tasks, _ := filepath.Glob("/proc/" + strconv.Itoa(pid) + "/task/*/schedstat")
	var sum time.Duration
	for _, task := range tasks {
		var used int64
		if text, err := os.ReadFile(task); err == nil { // else the thread has ended
			_, _ = fmt.Sscan(string(text), &used)
		}
		sum += time.Duration(used)
	}
	return sum
}

const cpuWindow = 250 * time.Millisecond // of a few periods in which the kernel, or the agent, limits a process

// expectCores waits until a process uses that much CPU in a window.
func expectCores(t *testing.T, pid int, least, most float64) {
	t.Helper()
	used := 0.0
	for end := time.Now().Add(patience); time.Now().Before(end); {
		began, before := time.Now(), cpuTime(pid)
		time.Sleep(cpuWindow)
		if used = float64(cpuTime(pid)-before) / float64(time.Since(began)); least <= used && used <= most {
			return
		}
	}
	t.Errorf("it uses %.3f cores, want %g to %g", used, least, most)
}

func openFiles(t *testing.T, pid int) uint64 {
	t.Helper()
	var now unix.Rlimit
	if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &now); err != nil {
		t.Fatal(err)
	}
	return now.Cur
}

const while = 3 * time.Second // for which faults that are looked at meanwhile are in force

// strain has a node use what is limited, as long as it runs.
func strain(what string) {
	const mebibyte = 1 << 20
	switch what {
	case "spin":
		go func() {
			for spins := 0; ; spins++ {
				runtime.KeepAlive(spins)
			}
		}()
	case "memory":
		for range 64 {
			held := make([]byte, mebibyte)
			for i := range held {
				held[i] = 1
			}
			strained = append(strained, held)
		}
	case "files":
		for range 100 {
			if file, err := os.Open(os.DevNull); err == nil {
				strained = append(strained, file)
			}
		}
	case "processes":
		for range 50 {
			child := exec.Command("sleep", "60")
			child.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
			_ = child.Start() // some fail
		}
	case "io":
		for range 4 {
			if file, err := os.Create("strained"); err == nil {
				_, _ = file.Write(make([]byte, mebibyte/4))
				_ = errors.Join(file.Sync(), file.Close())
			}
		}
	}
}

var strained []any // kept

func cpuTo(cores string) map[string]string { return map[string]string{"cores": cores} }

func TestAStarvedProcessIsSlowAndTheTightestLimitHolds(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 1)
	f.tell("n1", "spin")
	pid := f.pid("n1")
	run := f.runManually(t,
		Step{Fault: "cpu", Target: "n1", Params: cpuTo("0.05")},
		Step{Fault: "cpu", Target: "n1", Params: cpuTo("0.02")},
	)
	run.begin(1, 2)
	expectCores(t, pid, 0, 0.04)
	time.Sleep(while) // for it to reach the limit
	run.end(2, 1)
	for id, still := range []bool{false, true} {
		expectPhases(t, f.recorded, id+1, injectedAndHealed...)
		proof := strings.Join(f.recorded.phase(t, id+1, histories.Healed).Fault.Proof, "; ")
		if !strings.Contains(proof, "n1: reached its limit") || strings.Contains(proof, "another step still limits it") != still {
			t.Errorf("step %d: %q", id+1, proof)
		}
	}
}

func TestAStarvedProcessThatIsKilledIsStarvedAgain(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 1)
	before := openFiles(t, f.pid("n1"))
	run := f.runManually(t,
		Step{Fault: "cpu", Target: "n1", Params: cpuTo("0.05")},
		Step{Fault: "files", Target: "n1"},
		Step{Fault: "kill", Target: "n1"},
	)
	run.begin(1, 2, 3)
	run.end(3)
	f.tell("n1", "spin")
	pid := f.pid("n1")
	expectCores(t, pid, 0, 0.1)
	if now := openFiles(t, pid); now != before {
		t.Errorf("its next life may open %d files, want %d as before: it holds none yet", now, before)
	}
	run.end(1, 2)
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	expectPhases(t, f.recorded, 2, withoutEffect...) // the kill ended it
	expectPhases(t, f.recorded, 3, injectedAndHealed...)
}

// withoutEffect is the life of a fault that was active and changed nothing.
var withoutEffect = []histories.Phase{histories.Inject, histories.TookEffect, histories.Missed, histories.Heal, histories.Healed}

func TestALimitThatAProcessNeverNeedsHasNoEffect(t *testing.T) {
	testenv.Slow(t)
	for fault, c := range map[string]struct {
		ability string
		params  map[string]string
		says    string
	}{
		"cpu":       {faultspec.LimitCPU, cpuTo("8"), "of the 8 cores allowed"},
		"memory":    {faultspec.LimitMemory, map[string]string{"room": "512MiB"}, "of the 512 MiB more allowed"},
		"files":     {faultspec.LimitFiles, map[string]string{"room": "50"}, "of the 50 descriptors more allowed"},
		"processes": {faultspec.LimitProcesses, map[string]string{"room": "500"}, "of the 500 tasks more allowed"},
		"io":        {faultspec.LimitIO, map[string]string{"rate": "1GiB"}, "KiB a second allowed"},
	} {
		t.Run(fault, func(t *testing.T) {
			f := newFixture(t, 1)
			f.needAbility(c.ability)
			n := f.nemesis(Step{Duration: short, Fault: fault, Target: "n1", Params: c.params})
			if err := n.Run(t.Context()); err != nil {
				t.Fatal(err)
			}
			expectPhases(t, f.recorded, 1, withoutEffect...)
			if why := f.recorded.phase(t, 1, histories.Missed).Error; !strings.HasPrefix(why, "did not take effect: n1 used at most") || !strings.Contains(why, c.says) {
				t.Errorf("missed: %s", why)
			}
		})
	}
}

// The steps that are drawn take effect on a node that has next to nothing to do, too.
func TestADrawnLimitOfCPUHoldsAnIdleProcessBack(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 2)
	for _, template := range limitCPU.About().Cards {
		f.recorded.events = nil
		f.begin(Step{Duration: while, Fault: "cpu", Target: "all", Params: template.Params})()
		if proof := f.recorded.phase(t, 1, histories.Healed).Fault.Proof; !strings.Contains(proof[0], "n1: reached its limit") || !strings.Contains(proof[1], "n2: reached its limit") {
			t.Errorf("%v: %q", template.Params, proof)
		}
	}
}

func TestALimitTakesEffectWhereOtherStepsLeaveAProcess(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 2)
	f.needAbility(faultspec.LimitCPU)
	f.tell("n1", "spin")
	run := f.runManually(t, Step{Fault: "cpu", Target: "all", Params: cpuTo("0.05")}, Step{Fault: "kill", Target: "n2"})
	run.begin(1, 2)
	time.Sleep(while) // for n1 to reach the limit
	run.end(1, 2)
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	expectPhases(t, f.recorded, 2, injectedAndHealed...)
	if proof := f.recorded.phase(t, 1, histories.Healed).Fault.Proof; !strings.Contains(proof[0], "n1: reached its limit") {
		t.Errorf("proof %q", proof)
	}
}

func TestALimitOfEndedProcessesHasNoEffect(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 2)
	f.needAbility(faultspec.LimitMemory)
	run := f.runManually(t, Step{Fault: "memory", Target: "all"}, Step{Fault: "kill", Target: "all"})
	run.begin(1)
	time.Sleep(while / 4) // in which the processes are watched
	run.begin(2)
	run.end(1, 2)
	expectPhases(t, f.recorded, 1, withoutEffect...)
}

func TestAPauseAndALimitOfCPUDoNotUndoEachOther(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 1)
	f.tell("n1", "spin")
	pid := f.pid("n1")
	run := f.runManually(t, Step{Fault: "cpu", Target: "n1", Params: cpuTo("0.05")}, Step{Fault: "pause", Target: "n1"})
	run.begin(1, 2)
	expectCores(t, pid, 0, 0.001)
	run.end(2)
	expectCores(t, pid, 0.001, 0.1)
	time.Sleep(while / 4) // for it to reach the limit
	run.end(1)
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	expectPhases(t, f.recorded, 2, injectedAndHealed...)
}

func TestEachResourceIsLimitedAndGivenBack(t *testing.T) {
	testenv.Slow(t)
	for fault, c := range map[string]struct {
		ability string
		params  map[string]string
		proof   string
	}{
		"memory": {faultspec.LimitMemory, map[string]string{"room": "32MiB"}, "RLIMIT_DATA"},
		// The node closes a few connections after it has used up its descriptors. A sixteenth of the room may be free
		// at the limit, so the room must be large enough to allow for them.
		"files":     {faultspec.LimitFiles, map[string]string{"room": "80"}, "RLIMIT_NOFILE"},
		"processes": {faultspec.LimitProcesses, map[string]string{"room": "20"}, "processes: "},
		"io":        {faultspec.LimitIO, map[string]string{"of": "write"}, "262144"},
	} {
		t.Run(fault, func(t *testing.T) {
			f := newFixture(t, 1)
			f.needAbility(c.ability)
			before := rlimits(t, f.pid("n1"))
			end := f.begin(Step{Duration: while, Fault: fault, Target: "n1", Params: c.params})
			_ = f.ask("n1", fault) // it may end at that
			end()
			if proof := f.recorded.phase(t, 1, histories.TookEffect).Fault.Proof; !strings.Contains(proof[0], c.proof) {
				t.Errorf("proof %q", proof)
			}
			proof := f.recorded.phase(t, 1, histories.Healed).Fault.Proof
			if !strings.Contains(proof[0], "reached its limit") && !strings.Contains(proof[0], "exited at the limit") {
				t.Errorf("proof %q", proof)
			}
			if after := rlimits(t, f.pid("n1")); after != before {
				t.Errorf("its limits were\n%s\nand are\n%s", before, after)
			}
			if err := f.serves(t.Context(), "n1"); err != nil {
				t.Error(err)
			}
			noGroups(t, f.pid("n1"))
		})
	}
}

func rlimits(t *testing.T, pid int) string {
	t.Helper()
	text, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/limits")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// noGroups checks that a process is in no cgroup of this program, and that none is left.
func noGroups(t *testing.T, pid int) {
	t.Helper()
	text, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cgroup")
	left, err := filepath.Glob(fmt.Sprintf("/sys/fs/cgroup/*/capsize-test-*-%d", pid))
	if err != nil || len(left) > 0 || strings.Contains(string(text), "capsize-test") {
		t.Errorf("left: %v, %v, %s", left, err, text)
	}
}

func TestAFrozenNodeAnswersNothingUntilItIsHealed(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 2)
	f.needAbility(faultspec.Freezing)
	pid := f.pid("n1")
	run := f.runManually(t, Step{Fault: "freeze", Target: "n1"})
	run.begin(1)
	conn, err := net.Dial("tcp", f.ports["n1"]) // the kernel accepts it
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_, _ = io.WriteString(conn, "hello\n")
	_ = conn.SetReadDeadline(time.Now().Add(short))
	if n, err := conn.Read(make([]byte, 10)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("frozen, it answered %d bytes, %v", n, err)
	}
	run.end(1)
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	if err := f.serves(t.Context(), "n1"); err != nil {
		t.Error(err)
	}
	noGroups(t, pid)
}

func TestAFrozenNodeThatIsKilledRunsAgain(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 1)
	f.needAbility(faultspec.Freezing)
	run := f.runManually(t, Step{Fault: "freeze", Target: "n1"}, Step{Fault: "kill", Target: "n1"})
	run.begin(1, 2)
	run.end(2, 1)
	for id := range 2 {
		expectPhases(t, f.recorded, id+1, injectedAndHealed...)
	}
}

func TestALimitWithoutEffectIsMissed(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 1, func(c *testCluster) { c.roles["n1"] = "deaf agent" })
	n := f.nemesis(Step{Duration: short, Fault: "cpu", Target: "n1"}, Step{Duration: short, Fault: "freeze", Target: "n1"})
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	for id, want := range []string{"no limit of cpu", "no limit of freeze"} {
		if why := f.recorded.phase(t, id+1, histories.Missed).Error; !strings.Contains(why, want) {
			t.Errorf("missed: %s", why)
		}
	}
}

// The guardian thaws what its agent froze: else it would not even die.
func TestWhatAKilledAgentLimitedIsUndone(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 1, func(c *testCluster) { c.roles["n1"] = "guarded agent" })
	f.needAbility(faultspec.Freezing)
	pid := f.pid("n1")
	state := f.nemesis().injector
	plan := Planned{ID: 1, Fault: "freeze", Nodes: []string{"n1"}}
	if _, err := (freeze).Inject(t.Context(), state, plan); err != nil {
		t.Fatal(err)
	}
	f.killWorker("n1")
	eventually(t, "the process dies with its agent", func() bool { return gone(pid) })
	eventually(t, "its cgroup is gone", func() bool {
		left, _ := filepath.Glob(fmt.Sprintf("/sys/fs/cgroup/*/capsize-test-*-%d", pid))
		return len(left) == 0
	})
	select {
	case <-f.lost:
	case <-time.After(patience):
		t.Error("nobody told that the agent was lost")
	}
}

func TestMistakesInLimitsAreNamed(t *testing.T) {
	for fault, c := range map[string]struct{ name, value, allowed string }{
		"cpu":       {"cores", "0", "a number from 0.01 to 64"},
		"memory":    {"at-limit", "swap", "refuse"},
		"files":     {"room", "-1", "a whole number from 1"},
		"processes": {"room", "many", "a whole number from 1"},
		"io":        {"rate", "1", "a number of bytes"},
		"freeze":    {"room", "1", "no parameters"},
	} {
		err := Schedule{Steps: []Step{{Duration: short, Fault: fault, Target: "n1", Params: map[string]string{c.name: c.value}}}}.Validate([]string{"n1"}, time.Minute)
		var wrong *schedule.Error
		if !errors.As(err, &wrong) || wrong.Step != 1 || !strings.Contains(wrong.Key, "params") || !strings.Contains(wrong.Allowed, c.allowed) {
			t.Errorf("%s: %v", fault, err)
		}
	}
}

func TestTheTightestOfTwoLimitsHolds(t *testing.T) {
	a := limits.Limit{CPU: 0.1, Files: 7, Refuse: true}
	b := limits.Limit{CPU: 0.2, Files: 5, ReadRate: 9, Frozen: true}
	want := limits.Limit{CPU: 0.1, Files: 5, ReadRate: 9, Refuse: true, Frozen: true}
	if got, other := a.Tightest(b), b.Tightest(a); got != want || other != want {
		t.Errorf("%+v, %+v", got, other)
	}
}
