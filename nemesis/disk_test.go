//go:build linux

package nemesis

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/disk"
)

// keepIn is the directory in which a node keeps data; it keeps none without.
const keepIn = "CAPSIZE_NEMESIS_TEST_KEEP"

const blockSize = 1024 // two sectors: it can be torn

// keeper is a node's data: a log of numbered blocks, one more every few milliseconds, each
// synced. It ends the program at the first error, unless its flags say otherwise.
type keeper struct {
	flags string
	hung  atomic.Bool
}

func newKeeper(dir, flags string) *keeper {
	k := &keeper{flags: flags}
	if dir == "" {
		return k
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		k.fail(err)
	}
	file, err := os.OpenFile(filepath.Join(dir, "log"), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		k.fail(err)
	}
	if info, err := file.Stat(); err == nil && info.Size() == 0 && strings.Contains(flags, "refuses an empty disk") {
		if _, err := os.Stat(dir + ".first"); err == nil {
			k.fail(errors.New("the disk is empty: was the log lost?"))
		}
		if err := os.WriteFile(dir+".first", nil, 0o600); err != nil {
			k.fail(err)
		}
	}
	blocks := k.recover(file)
	fmt.Println("found", blocks, "blocks")
	go k.write(file, blocks)
	return k
}

func block(number int) []byte {
	b := bytes.Repeat([]byte{byte(number%250 + 1)}, blockSize)
	binary.BigEndian.PutUint64(b, uint64(number))
	return b
}

// recover reads the log; a torn block at its end was never acknowledged.
func (k *keeper) recover(file *os.File) int {
	data, err := os.ReadFile(file.Name())
	if err != nil {
		k.fail(err)
	}
	blocks := len(data) / blockSize
	if last := data[max(0, blocks-1)*blockSize:]; len(last) >= blockSize && len(bytes.Trim(last, "\x00")) == 0 {
		blocks-- // its place was on the disk, and nothing in it
	}
	for i := range blocks {
		if !bytes.Equal(data[i*blockSize:(i+1)*blockSize], block(i+1)) {
			k.fail(fmt.Errorf("block %d of %d is damaged", i+1, blocks))
		}
	}
	if err := file.Truncate(int64(blocks * blockSize)); err != nil {
		k.fail(err)
	}
	return blocks
}

func (k *keeper) write(file *os.File, blocks int) {
	for {
		if _, err := file.WriteAt(block(blocks+1), int64(blocks*blockSize)); err != nil {
			k.fail(err)
			return
		}
		if !strings.Contains(k.flags, "never syncs") {
			if err := file.Sync(); err != nil {
				k.fail(err)
				return
			}
		}
		if strings.Contains(k.flags, "syncs the file system") {
			if err := exec.Command("sync", "-f", file.Name()).Run(); err != nil {
				k.fail(err)
				return
			}
		}
		blocks++
		time.Sleep(3 * time.Millisecond)
	}
}

func (k *keeper) fail(err error) {
	fmt.Println("keeper:", err)
	if strings.Contains(k.flags, "hangs at errors") {
		k.hung.Store(true)
		return
	}
	os.Exit(3)
}

func (k *keeper) hangs() bool { return k.hung.Load() }

func (c *testCluster) keeps(node string) string {
	if !c.disks || c.idle[node] {
		return ""
	}
	return filepath.Join(c.dir, node, "data")
}

// found returns how many blocks each life of a node has found, in order.
func (f *fixture) found(node string) []int {
	f.t.Helper()
	f.awaitLog(node)
	var found []int
	for _, match := range regexp.MustCompile(`found (\d+) blocks`).FindAllStringSubmatch(f.log(node), -1) {
		n, _ := strconv.Atoi(match[1])
		found = append(found, n)
	}
	return found
}

// blocks returns how many blocks the log of a node has.
func (c *testCluster) blocks(node string) int {
	info, err := os.Stat(filepath.Join(c.process(node).Data, "log"))
	if err != nil {
		return 0
	}
	return int(info.Size() / blockSize)
}

func (f *fixture) awaitBlocks(node string, count int) {
	f.t.Helper()
	eventually(f.t, fmt.Sprintf("%s has written %d blocks", node, count), func() bool { return f.blocks(node) >= count })
}

func keepData(c *testCluster) { c.disks = true }

func needDisks(t *testing.T) {
	t.Helper()
	if _, err := disk.Supported(); err != nil {
		t.Skip(err)
	}
}

func TestADiskFailsAsAskedIsMetAndIsWellAgain(t *testing.T) {
	testenv.Slow(t)
	needDisks(t)
	for _, c := range []struct {
		params map[string]string
		ends   bool   // the program does
		says   string // the program, of what it met
	}{
		{map[string]string{"kind": "error"}, true, "sync .*: input/output error"},
		{map[string]string{"kind": "error", "on": "write", "errno": "EROFS"}, true, "write .*: read-only file system"},
		{map[string]string{"kind": "fsyncgate"}, true, "sync .*: input/output error"},
		{map[string]string{"kind": "full"}, true, "no space left on device"},
		{map[string]string{"kind": "torn"}, true, "write .*: input/output error"},
		{map[string]string{"kind": "short", "share": "0.5"}, false, ""},
		{map[string]string{"kind": "slow", "delay": "30ms"}, false, ""},
		{map[string]string{"kind": "stall", "on": "write"}, false, ""},
	} {
		t.Run(c.params["kind"]+c.params["on"], func(t *testing.T) {
			f := newFixture(t, 2, keepData)
			n := f.nemesis(Step{Fault: "disk", Target: "n1", Duration: short, Params: c.params})
			if err := n.Run(t.Context()); err != nil {
				t.Fatal(err)
			}
			expectPhases(t, f.recorded, 1, injectedAndHealed...)
			if proof := f.recorded.phase(t, 1, histories.TookEffect).Fault.Proof; !strings.Contains(proof[0], "operations of its process affected") {
				t.Errorf("proof of landing %q", proof)
			}
			lives := len(f.found("n1"))
			if c.ends != (lives == 2) || len(f.found("n2")) != 1 {
				t.Errorf("n1 lived %d times, n2 %d; want n1 to end: %t", lives, len(f.found("n2")), c.ends)
			}
			if !regexp.MustCompile(c.says).MatchString(f.log("n1")) {
				t.Errorf("n1 said:\n%s", f.log("n1"))
			}
			if may := f.recorded.phase(t, 1, histories.TookEffect).Fault.MayEnd; c.ends && !may {
				t.Error("nothing says that it may end")
			}
			if err := f.serves(t.Context(), "n1"); err != nil {
				t.Error(err)
			}
			if err := n.HealAll(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestAProcessThatHangsAfterItsDiskFailedIsRestarted(t *testing.T) {
	testenv.Slow(t)
	needDisks(t)
	f := newFixture(t, 1, keepData, func(c *testCluster) { c.flags = []string{"hangs at errors"} })
	n := f.nemesis(Step{Fault: "disk", Target: "n1", Duration: short})
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	if proof := f.recorded.phase(t, 1, histories.Healed).Fault.Proof; !strings.Contains(strings.Join(proof, "\n"), "did not serve for another 5s, and was killed") {
		t.Errorf("proof %q", proof)
	}
}

func TestARandomDiskFaultThatNobodyMeetsAfterTheClientsIsLate(t *testing.T) {
	testenv.Slow(t)
	needDisks(t)
	f := newFixture(t, 1, keepData, func(c *testCluster) { c.idle = map[string]bool{"n1": true} })
	n := f.nemesis(Step{Fault: "disk", Target: "n1", Duration: short, Entry: "disk"})
	ctx, endClients := context.WithTimeout(t.Context(), time.Second) // before its patience does
	defer endClients()
	if err := n.Run(ctx); err != nil {
		t.Fatal(err)
	}
	if missed := f.recorded.phase(t, 1, histories.Missed); !missed.Fault.Late {
		t.Errorf("it missed because of %q", missed.Error)
	}
}

func TestADiskFaultThatNobodyMeetsHasMissedUnlessAnotherFaultExplainsIt(t *testing.T) {
	testenv.Slow(t)
	needDisks(t)
	f := newFixture(t, 2, keepData, func(c *testCluster) { c.idle = map[string]bool{"n1": true} })
	patient := map[string]string{"patience": "100ms"}
	n := f.nemesis(Step{Fault: "disk", Target: "n1", Duration: short, Params: patient})
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, undone...)
	if why := f.recorded.phase(t, 1, histories.Missed).Error; !strings.Contains(why, "n1: active, but no operation was affected within 100ms") {
		t.Errorf("it missed because of %q", why)
	}

	f.recorded = &recorded{}
	run := f.runManually(t, Step{Fault: "pause", Target: "n2"}, Step{Fault: "disk", Target: "n2", Params: patient})
	run.begin(1, 2)
	run.end(1)
	eventually(t, "n2 meets the fault", func() bool { return strings.Contains(f.log("n2"), "input/output error") })
	run.end(2)
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	if proof := f.recorded.phase(t, 2, histories.TookEffect).Fault.Proof; !strings.Contains(proof[0], "step 1 (pause n2) is active too") {
		t.Errorf("proof %q", proof)
	}
	if phases := f.recorded.phases(2); !slices.Equal(phases, injectedAndHealed) {
		t.Errorf("the disk's fault, met after the pause, went through %v", phases)
	}
}

// Whoever else reads the data directory, such as du or a backup, neither meets the fault nor proves it.
func TestAnotherProcessDoesNotProveADiskFault(t *testing.T) {
	testenv.Slow(t)
	needDisks(t)
	f := newFixture(t, 1, keepData, func(c *testCluster) { c.idle = map[string]bool{"n1": true} })
	file := filepath.Join(f.process("n1").Data, "backup")
	for _, on := range []string{faultspec.OnRead, faultspec.OnWrite} {
		f.recorded.events = nil
		n := f.nemesis(Step{Fault: "disk", Target: "n1", Duration: short, Params: map[string]string{"on": on, "patience": "500ms"}})
		over := make(chan error, 1)
		go func() { over <- n.Run(t.Context()) }()
		for running := true; running; {
			err := os.WriteFile(file, []byte("another process's"), 0o600)
			if err == nil {
				_, err = os.ReadFile(file)
			}
			if err != nil {
				t.Fatalf("another process meets the fault: %v", err)
			}
			select {
			case err := <-over:
				if running = false; err != nil {
					t.Fatal(err)
				}
			default:
			}
		}
		expectPhases(t, f.recorded, 1, undone...)
	}
}

func TestTheHealOfOneDiskFaultLeavesTheOthers(t *testing.T) {
	testenv.Slow(t)
	needDisks(t)
	f := newFixture(t, 1, keepData)
	run := f.runManually(t,
		Step{Fault: "disk", Target: "n1", Params: map[string]string{"kind": "slow", "delay": "10ms"}},
		Step{Fault: "disk", Target: "n1", Params: map[string]string{"kind": "slow", "on": "write", "delay": "10ms"}},
	)
	run.begin(1)
	before := f.blocks("n1")
	run.begin(2)
	f.awaitBlocks("n1", f.blocks("n1")+4)
	run.end(2)
	after := f.blocks("n1")
	f.awaitBlocks("n1", after+2*(after-before)+4)
	run.end(1)
	for id := range 2 {
		expectPhases(t, f.recorded, id+1, injectedAndHealed...)
	}
	met := func(id int) int {
		var times, of int
		proof := f.recorded.phase(t, id, histories.Healed).Fault.Proof[0]
		if _, err := fmt.Sscanf(proof, "n1: disk healed; %d of %d operations", &times, &of); err != nil {
			t.Fatalf("%q: %v", proof, err)
		}
		return times
	}
	if long, brief := met(1), met(2); brief < 2 || long < 2*brief {
		t.Errorf("met %d and %d times", long, brief)
	}
}

func TestAPowerFailureKeepsWhatTheSyncfsOfAChildHasSaved(t *testing.T) {
	testenv.Slow(t)
	needDisks(t)
	f := newFixture(t, 1, keepData, func(c *testCluster) { c.flags = []string{"never syncs", "syncs the file system"} })
	n := f.nemesis(Step{Fault: "power-failure", Duration: short})
	f.awaitBlocks("n1", 3)
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	if found := f.found("n1"); len(found) != 2 || found[1] < 2 {
		t.Errorf("two blocks were synced, and the starts found %v", found)
	}
}

func TestAPowerFailureTakesWhatWasNotSyncedAndNothingElse(t *testing.T) {
	testenv.Slow(t)
	needDisks(t)
	for _, mode := range []string{faultspec.PowerAll, faultspec.PowerPrefix, faultspec.PowerPages} {
		for _, careless := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s careless=%t", mode, careless), func(t *testing.T) {
				f := newFixture(t, 1, keepData, func(c *testCluster) {
					if careless {
						c.flags = []string{"never syncs"}
					}
				})
				n := f.nemesis(Step{Fault: "power-failure", Duration: short, Params: map[string]string{"lost": mode}})
				f.awaitBlocks("n1", 5)
				had := f.blocks("n1")
				f.awaitBlocks("n1", had+1) // the one before is synced then
				if err := n.Run(t.Context()); err != nil {
					t.Fatal(err)
				}
				// Random pages may leave holes: a program that does not sync finds damage then.
				damaged := strings.Contains(f.log("n1"), "is damaged")
				if !careless || !damaged {
					expectPhases(t, f.recorded, 1, injectedAndHealed...)
				}
				found := f.found("n1")
				proof := f.recorded.phase(t, 1, histories.TookEffect).Fault.Proof[0]
				switch {
				case !careless && (damaged || len(found) != 2 || found[1] < had):
					t.Errorf("had %d blocks, found %v: %s", had, found, proof)
				case careless && !strings.Contains(proof, ", lost "):
					t.Errorf("proof %q", proof)
				case careless && mode == faultspec.PowerAll && found[1] != 0:
					t.Errorf("had %d blocks, none synced, and found %v", had, found)
				}
			})
		}
	}
}

func TestAProcessDiesAtTheChosenFsync(t *testing.T) {
	testenv.Slow(t)
	needDisks(t)
	f := newFixture(t, 2, keepData, func(c *testCluster) { c.idle = map[string]bool{"n2": true} })
	n := f.nemesis(
		Step{Lane: 1, Fault: "kill-at", Target: "n1", Duration: short, Params: map[string]string{"fsyncs": "7"}},
		Step{Lane: 1, Fault: "kill-at", Target: "n1", Duration: short, Params: map[string]string{"fsyncs": "0", "bytes": "5KiB", "lost": "none"}},
		Step{Lane: 1, Fault: "kill-at", Target: "n2", Duration: short, Params: map[string]string{"patience": "100ms"}},
	)
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	expectPhases(t, f.recorded, 2, injectedAndHealed...)
	expectPhases(t, f.recorded, 3, undone...)
	if proof := f.recorded.phase(t, 1, histories.TookEffect).Fault.Proof[0]; !strings.Contains(proof, "killed by SIGKILL at that point") || !strings.Contains(proof, "lost 1024 bytes in ") {
		t.Errorf("proof %q", proof)
	}
	if proof := f.recorded.phase(t, 2, histories.TookEffect).Fault.Proof[0]; strings.Contains(proof, "lost") {
		t.Errorf("proof %q", proof)
	}
	if err := f.serves(t.Context(), "n1"); err != nil { // its last life has said what it found
		t.Fatal(err)
	}
	if found := f.found("n1"); len(found) != 3 || found[0] != 0 || found[1] < 6 || found[2] < found[1]+4 {
		t.Errorf("its lives found %v blocks", found)
	}
	if found := f.found("n2"); len(found) != 0 || f.serves(t.Context(), "n2") != nil {
		t.Errorf("n2: %v", found)
	}
}

func TestAProcessIsRestartedIfItsAgentDoesNotSayWhetherItHasKilledIt(t *testing.T) {
	testenv.Slow(t)
	needDisks(t)
	f := newFixture(t, 1, keepData, func(c *testCluster) { c.idle = map[string]bool{"n1": true} })
	n := f.nemesis(Step{Fault: "kill-at", Target: "n1", Duration: short})
	before := f.pid("n1")
	var fault killAtWrite
	planned := Planned{ID: 1, Nodes: []string{"n1"}, Params: fault.About().WithDefaults(nil)}
	impatient, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := fault.Inject(impatient, n.injector, planned); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("the injection ends with %v, want no answer", err)
	}
	if _, err := fault.Heal(t.Context(), n.injector, planned); err != nil {
		t.Fatal(err)
	}
	if err := f.serves(t.Context(), "n1"); err != nil || f.pid("n1") == before {
		t.Errorf("n1 was not restarted, or does not serve: %v", err)
	}
}

func TestDamagedFilesAreFoundAndGivenBackToWhomCannotRunWithThem(t *testing.T) {
	testenv.Slow(t)
	for _, covered := range []bool{false, true} {
		if covered {
			needDisks(t)
		}
		f := newFixture(t, 1, keepData, func(c *testCluster) {
			if !covered {
				c.bare = true
			}
		})
		f.awaitBlocks("n1", 40)
		n := f.nemesis( // in one lane, because steps that overlap share a life
			Step{Lane: 1, Fault: "file", Target: "n1", Duration: short},
			Step{Lane: 1, Fault: "file", Target: "n1", Duration: short, Params: map[string]string{"kind": "truncate", "bytes": "5120"}},
			Step{Lane: 1, Fault: "file", Target: "n1", Duration: short, Params: map[string]string{"kind": "swap", "age": "300ms", "files": "lo?"}},
			Step{Lane: 1, Fault: "file", Target: "n1", Duration: short, Params: map[string]string{"files": "no such"}},
		)
		if err := n.Run(t.Context()); err != nil {
			t.Fatal(err)
		}
		for id := range 3 {
			expectPhases(t, f.recorded, id+1, injectedAndHealed...)
		}
		expectPhases(t, f.recorded, 4, undone...)
		if proof := f.recorded.phase(t, 1, histories.TookEffect).Fault.Proof[0]; !regexp.MustCompile(`bit \d of byte \d+ of log is [01] now`).MatchString(proof) {
			t.Errorf("proof %q", proof)
		}
		healed := strings.Join(f.recorded.phase(t, 1, histories.Healed).Fault.Proof, "\n")
		if !strings.Contains(f.log("n1"), "is damaged") || !strings.Contains(healed, "its process has exited") || !strings.Contains(healed, "of data.original-1 are in data") {
			t.Errorf("a flipped bit: %q; n1 said\n%s", healed, f.log("n1"))
		}
		for id := 2; id <= 3; id++ {
			if proof := f.recorded.phase(t, id, histories.Healed).Fault.Proof[0]; !strings.Contains(proof, "n1: keeps running; its process serves") {
				t.Errorf("step %d: %q", id, proof)
			}
		}
		found := f.found("n1") // by the lives: first, after the flip was undone, truncated, swapped, after the miss
		if len(found) != 5 || found[1] < 10 {
			t.Errorf("covered %t: found %v", covered, found)
		}
	}
}

func TestALayerHealsItselfWhenItsAgentIsKilled(t *testing.T) {
	needDisks(t)
	f := newFixture(t, 1, keepData, func(c *testCluster) { c.roles["n1"] = "guarded agent" })
	n := f.nemesis(Step{Fault: "disk", Target: "n1", Duration: time.Minute, Params: map[string]string{"kind": "stall"}})
	ctx, cut := context.WithCancel(t.Context())
	over := make(chan error, 1)
	go func() { over <- n.Run(ctx) }()
	eventually(t, "the stall lands", func() bool { return slices.Contains(f.recorded.phases(1), histories.TookEffect) })
	data := f.process("n1").Data
	if !mounted(data) {
		t.Fatal("no layer covers the data")
	}
	f.killWorker("n1")
	eventually(t, "nothing is mounted over the data", func() bool { return !mounted(data) })
	if log, err := os.ReadFile(filepath.Join(data, "log")); err != nil || len(log) < blockSize {
		t.Errorf("the data is lost: %d bytes, %v", len(log), err)
	}
	<-f.lost
	cut()
	if err := <-over; err != nil {
		t.Error(err)
	}
}

// mounted reports whether something is mounted on a directory.
func mounted(dir string) bool {
	mounts, err := os.ReadFile("/proc/self/mounts")
	return err == nil && strings.Contains(string(mounts), " "+dir+" ")
}

func TestAProcessThatAnotherStepEndsOrStopsWhileItRecoversFromItsDiskIsLeftToThatStep(t *testing.T) {
	testenv.Slow(t)
	needDisks(t)
	for _, other := range []string{"kill", "pause"} {
		t.Run(other, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, 1, keepData, func(c *testCluster) { c.flags = []string{"hangs at errors"} })
			f.readyLimit = patience
			// It begins when the process had half a second to exit, and ends when it had 5 s more to recover.
			n := f.nemesis(
				Step{Fault: "disk", Target: "n1", Duration: short},
				Step{At: short + time.Second, Fault: other, Target: "n1", Duration: 6 * time.Second},
			)
			if err := n.Run(t.Context()); err != nil {
				t.Fatal(err)
			}
			expectPhases(t, f.recorded, 1, injectedAndHealed...)
			expectPhases(t, f.recorded, 2, injectedAndHealed...)
			if proof := f.recorded.phase(t, 2, histories.Healed).Fault.Proof; strings.Contains(strings.Join(proof, "\n"), "killed meanwhile") {
				t.Errorf("the disk's healing has ended the other step: %q", proof)
			}
		})
	}
}
