package lockstep

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	"unsafe"
	"uuid"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/lockstep/job"
)

// roleVariable makes the test binary act as one of the programs in roles.
const roleVariable = "LOCKSTEP_TEST_ROLE"

var roles = map[string]func(){
	"http": raceForServer, "fuse": useSlowFileSystem, "caller": superviseTrue, "sockets": useSockets,
	"forbidden": superviseWithoutPtrace, "endless": superviseEndlessly, "refusals": askForRefusals,
	"heap": growHeap,
}

// built has the programs that the tests compile.
var built string

func TestMain(m *testing.M) {
	if role := roles[os.Getenv(roleVariable)]; role != nil {
		role()
		return
	}
	var err error
	built, err = os.MkdirTemp("", "lockstep-test-")
	if err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(built) }()
	m.Run()
}

func needs(t testing.TB, program string) string {
	path, err := exec.LookPath(program)
	if err != nil {
		t.Skipf("%s is not installed", program)
	}
	return path
}

// compile builds a file of testdata once, and returns the program.
func compile(t testing.TB, compiler, source string, flags ...string) string {
	program := filepath.Join(built, strings.TrimSuffix(source, filepath.Ext(source))+strings.Join(flags, ""))
	if _, err := os.Stat(program); err == nil {
		return program
	}
	command := exec.Command(needs(t, compiler), append([]string{"testdata/" + source, "-o", program}, flags...)...)
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return program
}

var start = time.Unix(1_800_000_000, 0)

func jobOf(argv ...string) job.Job {
	return job.Job{Argv: argv, Env: []string{"PATH=/usr/bin:/bin"}, Seed: 1, Start: start}
}

func scenario(t testing.TB, name string) job.Job {
	j := jobOf(job.Root+"/calls", name)
	j.Mounts = map[string]string{"calls": compile(t, "gcc", "calls.c", "-pthread")}
	return j
}

func role(t testing.TB, name string) job.Job {
	own, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	j := jobOf(own)
	j.Env = append(j.Env, roleVariable+"="+name)
	return j
}

func try(ctx context.Context, t testing.TB, j job.Job) (job.Result, error) {
	result, err := Run(ctx, j)
	if errors.Is(err, ErrUnavailable) {
		t.Skip(err)
	}
	return result, err
}

func run(t testing.TB, j job.Job) job.Result {
	t.Helper()
	result, err := try(t.Context(), t, j)
	if err != nil || result.Status != 0 {
		t.Fatalf("status %d, error %v, output:\n%s", result.Status, err, result.Output)
	}
	return result
}

// repeats demands the same run for the same seed, and another output for another seed. It returns the output.
func repeats(t *testing.T, j job.Job) string {
	t.Helper()
	first := run(t, j)
	if again := run(t, j); !reflect.DeepEqual(again, first) {
		t.Errorf("two runs of one seed differ:\n%+v\n%+v", first, again)
	}
	j.Seed++
	if other := run(t, j); other.Output == first.Output {
		t.Errorf("two seeds give the same output:\n%s", first.Output)
	}
	return first.Output
}

func TestTheSeedChoosesTheOrderOfThreadsAndTheRandomBytes(t *testing.T) {
	if letters := repeats(t, scenario(t, "threads")); len(letters) != 60 {
		t.Errorf("the threads have printed %q", letters)
	}
	repeats(t, scenario(t, "randomness"))
}

func TestAProgramMakesProgressOnlyWhileAllItsThreadsWait(t *testing.T) {
	for script, want := range map[string]bool{"sleep 2": true, "seq 300000 | cat >/dev/null": false} {
		j := jobOf(needs(t, "sh"), "-c", script)
		hasProgressed := false
		j.OnProgress = func() { hasProgressed = true }
		if run(t, j); hasProgressed != want {
			t.Errorf("%s has made progress: %t, want %t", script, hasProgressed, want)
		}
	}
}

func TestCallsBehaveAsInLinuxButInVirtualTime(t *testing.T) {
	for name, want := range map[string]string{
		"hour":      "3600000 1800003600 1800003600\n",
		"timeouts":  "poll 0 0 100\nselect 1 94 150\ncondition 1 200\nbusy 500\n",
		"signals":   "alarm -1 8 2000\ntimer 7 3000\npaused 1 8000\nresumed 3\nkilled 9\nkilled 15\nkilled 6\n",
		"signalfd":  "queued 1 128 10 7 1 1000\ntaken 0\nchild 17 3 2000\nraised 1\nother mask 0\nearlier 128 1\n",
		"large":     "20971520 1\n20971520 1\n",
		"locks":     "semaphore 100\nlock 300\n",
		"exec":      "executed\n",
		"aio":       "1 3 0\n0 3 2000\n",
		"aio-fsync": "0 0 2000\n0 0 4000\n",
		"listeners": "100\nsocket:[10001]\n",
		"keepalive": "0 1\n0 1\n",
		"clocks":    "child 100 1800086400\nparent 10\n",
	} {
		t.Run(name, func(t *testing.T) {
			first := run(t, scenario(t, name))
			if first.Output != want {
				t.Errorf("got:\n%swant:\n%s", first.Output, want)
			}
			if again := run(t, scenario(t, name)); !reflect.DeepEqual(again, first) {
				t.Errorf("two runs differ:\n%+v\n%+v", first, again)
			}
		})
	}
}

func TestAThreadOfAnotherProgramFallsBehindOnRequest(t *testing.T) {
	var other, own int
	output := run(t, scenario(t, "delays")).Output
	if _, err := fmt.Sscan(output, &other, &own); err != nil || other < 20 || other > 42 || own > 2 {
		t.Errorf("the longest sleeps of another program and of the first one took these milliseconds: %q", output)
	}
	if longest, _ := strconv.Atoi(strings.TrimSpace(run(t, scenario(t, "lag")).Output)); longest > 2 {
		t.Errorf("without a request a sleep of 1 ms took %d ms", longest)
	}
}

func TestTimerFilesAndTheRandomDeviceOfCxxRepeat(t *testing.T) {
	testenv.Slow(t)
	for _, flags := range [][]string{nil, {"-static-libstdc++"}} {
		output := repeats(t, jobOf(compile(t, "g++", "timers.cpp", flags...)))
		if !strings.HasPrefix(output, "ready 1, expired 5\nafter close 0\nrandom ") {
			t.Errorf("with %v:\n%s", flags, output)
		}
	}
}

func wantAnswers(t *testing.T, j job.Job) {
	t.Helper()
	if output := repeats(t, j); strings.Count(output, "answer ") != 12 {
		t.Errorf("want 12 answers:\n%s", output)
	}
}

func source(t *testing.T, name string) string {
	path, err := filepath.Abs("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func TestPythonRepeats(t *testing.T) {
	testenv.Slow(t)
	wantAnswers(t, jobOf(needs(t, "/usr/bin/python3"), source(t, "echo.py")))
}

func TestGoRepeats(t *testing.T) { wantAnswers(t, role(t, "http")) }

func TestJavaRepeats(t *testing.T) {
	testenv.Nightly(t)
	wantAnswers(t, jobOf(needs(t, "java"), source(t, "Race.java")))
}

func TestRustRepeats(t *testing.T) {
	testenv.Nightly(t)
	wantAnswers(t, jobOf(compile(t, "rustc", "race.rs")))
}

type identifiers struct{ random, ordered uuid.UUID }

// receipt lets raceForServer use what Go 1.27 has added, of which the UUIDs and the order of the keys are random.
type receipt struct{ identifiers }

func (r receipt) with[T any](value T) string {
	text, err := json.Marshal(map[string]any{"random": r.random, "ordered": r.ordered, "value": value})
	if err != nil {
		panic(err)
	}
	return string(text)
}

func raceForServer() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	go func() {
		panic(http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Client", receipt{random: uuid.NewV4(), ordered: uuid.NewV7()}.with(r.RemoteAddr))
		})))
	}()
	var clients sync.WaitGroup
	for client := range 12 {
		clients.Go(func() {
			time.Sleep(rand.N(time.Minute))
			response, err := http.Get("http://" + listener.Addr().String())
			if err != nil {
				panic(err)
			}
			fmt.Println("answer", client, response.Header.Get("Client"), time.Now().UnixNano())
		})
	}
	clients.Wait()
}

// useSockets sends many messages through a pair of sockets that do not block, and one through a pair that does.
func useSockets() {
	for kind, messages := range map[int]int{unix.SOCK_NONBLOCK: 5000, 0: 1} {
		ends, _ := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|kind, 0)
		send := func() { _, _ = unix.Write(ends[0], []byte("x")) }
		for range messages {
			if kind == 0 {
				time.AfterFunc(time.Second, send)
			} else {
				send()
			}
			if n, err := unix.Read(ends[1], make([]byte, 2)); n != 1 {
				panic(err)
			}
		}
	}
}

func TestOnlyTheFirstProgramUsesNonBlockingSocketsWithoutStops(t *testing.T) {
	j := role(t, "sockets")
	own := run(t, j).Calls
	j.Argv = []string{"/bin/sh", "-c", j.Argv[0] + "; exit $?"}
	if other := run(t, j).Calls; own > 5000 || other < 10000 {
		t.Errorf("as the first program it has stopped %d times, and as another one %d times", own, other)
	}
}

// growHeap makes as many parts of a reserved range usable as its argument says, like the runtime of Go or Java.
func growHeap() {
	const part, private = 4 << 20, unix.MAP_PRIVATE | unix.MAP_ANONYMOUS
	reserved, err := unix.MmapPtr(-1, 0, nil, 9*part, unix.PROT_NONE, private)
	if err != nil {
		panic(err)
	}
	for i := range int(os.Args[1][0] - '0') {
		wanted := unsafe.Add(reserved, i*part)
		got, err := unix.MmapPtr(-1, 0, wanted, part, unix.PROT_READ|unix.PROT_WRITE, private|unix.MAP_FIXED)
		if got != wanted {
			panic(err)
		}
		*(*byte)(got) = 1
	}
	fmt.Println(time.Now().UnixNano())
}

func TestTheGrowthOfAHeapDoesNotChangeARun(t *testing.T) {
	grow := func(parts string) job.Result {
		j := role(t, "heap")
		j.Argv = append(j.Argv, parts)
		return run(t, j)
	}
	if small, large := grow("0"), grow("9"); !reflect.DeepEqual(small, large) {
		t.Errorf("the runs differ:\n%+v\n%+v", small, large)
	}
}

func TestWhatCannotBeSupportedIsAFailureOfTheSupervisor(t *testing.T) {
	for name, c := range map[string]struct {
		level func(testing.TB)
		want  string
	}{
		"fifo": {func(t testing.TB) { testenv.Nightly(t) }, "waits in the system call openat"},
	} {
		t.Run(name, func(t *testing.T) {
			c.level(t)
			_, err := try(t.Context(), t, scenario(t, name))
			if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "real processes") {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestTheStatusOfTheFirstProgramIsReturnedAndNoProcessSurvivesIt(t *testing.T) {
	lock := filepath.Join(t.TempDir(), "lock")
	result, err := try(t.Context(), t, jobOf("/bin/sh", "-c", "setsid "+needs(t, "flock")+" "+lock+" sleep 100 & sleep 1; exit 7"))
	if err != nil || result.Status != 7 {
		t.Fatalf("got %+v, %v", result, err)
	}
	file, err := os.Open(lock)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		t.Errorf("a process still holds the lock: %v", err)
	}
}

func TestAnInterruptedRunCanCleanUp(t *testing.T) {
	ready := filepath.Join(t.TempDir(), "ready")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		for _, err := os.Stat(ready); err != nil && ctx.Err() == nil; _, err = os.Stat(ready) {
			time.Sleep(time.Millisecond)
		}
		cancel()
	}()
	result, err := try(ctx, t, jobOf("/bin/sh", "-c", "trap 'echo bye; exit' INT; : >"+ready+"; while :; do sleep 1; done"))
	if err != nil || result.Output != "bye\n" {
		t.Errorf("got %+v, %v", result, err)
	}
}

func TestTemporaryFilesStayInTheRun(t *testing.T) {
	name := "/tmp/" + filepath.Base(built) + "-private"
	run(t, jobOf("/bin/sh", "-c", "echo >"+name+" && test -d "+built))
	if err := os.Remove(name); err == nil {
		t.Errorf("the run has created %s on the machine", name)
	}
}

func superviseTrue() {
	result, err := Run(context.Background(), jobOf("/bin/sh", "-c", "sleep 60; id -u; grep CapEff /proc/self/status"))
	fmt.Printf("%q %v", result.Output, err)
}

func TestAUserWithoutRootStaysThatUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("the other tests run without root")
	}
	const nobody = 65534
	command := exec.Command("/proc/self/exe")
	command.Dir = "/"
	command.Env = []string{roleVariable + "=caller"}
	command.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	out, err := command.CombinedOutput()
	if strings.Contains(string(out), ErrUnavailable.Error()) {
		t.Skipf("%s", out)
	}
	if err != nil || string(out) != `"65534\nCapEff:\t0000000000000000\n" <nil>` {
		t.Errorf("got %s, %v", out, err)
	}
}

// superviseWithoutPtrace forbids ptrace for its own process, as the filter of a container does.
func superviseWithoutPtrace() {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_PTRACE, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	runtime.LockOSThread()
	_ = unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, _ = unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(program)))
	superviseTrue()
}

func TestAForbiddenPtraceIsNamed(t *testing.T) {
	run(t, jobOf("/bin/true"))
	command := exec.Command("/proc/self/exe")
	command.Env = []string{roleVariable + "=forbidden"}
	out, err := command.CombinedOutput()
	if want := ErrUnavailable.Error() + ": it needs ptrace"; err != nil || !strings.Contains(string(out), want) {
		t.Errorf("got %s, %v", out, err)
	}
}

// superviseEndlessly runs a process in a session of its own, which keeps a named pipe open for writing.
func superviseEndlessly() {
	j := jobOf("/bin/sh", "-c", `setsid sh -c 'echo; while :; do sleep 1; done' >"$0"`, os.Args[1])
	_, _ = Run(context.Background(), j)
}

func TestNoProcessSurvivesAKilledCaller(t *testing.T) {
	run(t, jobOf("/bin/true"))
	path := filepath.Join(t.TempDir(), "pipe")
	if err := unix.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	caller := exec.Command("/proc/self/exe", path)
	caller.Env = []string{roleVariable + "=endless"}
	if err := caller.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = caller.Wait() }()
	defer func() { _ = caller.Process.Kill() }()
	testenv.Returns(t, "the end of the pipe", func() {
		pipe, err := os.Open(path)
		if err != nil {
			t.Error(err)
			return
		}
		defer func() { _ = pipe.Close() }()
		if _, err := pipe.Read(make([]byte, 1)); err != nil {
			t.Error(err)
		}
		_ = caller.Process.Kill()
		_, _ = io.Copy(io.Discard, pipe)
	})
}
