package simulation

import (
	"context"
	"errors"
	"flag"
	"io"
	"log"
	"net"
	"net/http"
	"net/rpc"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/instrument/overlay"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// TestMain spares the tests a build with the hooks, unless they ask for it.
func TestMain(m *testing.M) {
	if os.Getenv(overlayVariable) == "" {
		_ = os.Setenv(overlayVariable, never) // the name is valid
	}
	m.Run()
	_ = os.RemoveAll(hookedBuild.dir) // it is a temporary directory
}

var hookedBuild struct {
	sync.Once
	dir string
	err error
}

// hookedProgram returns this test with the hooks.
func hookedProgram(t *testing.T) string {
	t.Helper()
	testenv.Slow(t)
	b := &hookedBuild
	b.Do(func() {
		if b.dir, b.err = os.MkdirTemp("", "capsize-hooked-*"); b.err == nil {
			b.err = overlay.Test{Dir: startDirectory, Output: filepath.Join(b.dir, "test")}.Build(t.Context())
		}
	})
	if b.err != nil {
		t.Fatal(b.err)
	}
	return filepath.Join(b.dir, "test")
}

var behaviour = flag.String("behaviour", "", "what the nodes of TestBehaviour do beside being a correct store")

// behaving is a correct store that does something before each write.
type behaving struct {
	*store
	beforePut func()
}

func (b behaving) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	if b.beforePut != nil {
		b.beforePut()
	}
	return b.store.Put(ctx, key, value)
}

func every(interval time.Duration, f func()) {
	go func() {
		for range time.Tick(interval) {
			f()
		}
	}()
}

type Echo struct{}

func (Echo) Echo(in int, out *int) error { *out = in; return nil }

var (
	timers      = sync.Pool{New: func() any { return time.NewTimer(time.Hour) }}
	lazyChannel = sync.OnceValue(func() chan int { return make(chan int, 1) })
	outside     = make(chan int)
	startCount  atomic.Int32 // in this process
	shared      sync.Mutex
)

func waitOutside() { <-outside }

func lockInOrder(first, second *sync.Mutex) { first.Lock(); time.Sleep(tenth); second.Lock() }

const tenth = second / 10

var behaviours = map[string]func(n *Node, b *behaving){
	"locks": func(n *Node, _ *behaving) {
		for range 2 {
			every(tenth, func() {
				shared.Lock()
				defer shared.Unlock()
				n.Logger.Info("holding a lock of all nodes")
				time.Sleep(time.Millisecond)
			})
		}
	},
	"rpc": func(n *Node, _ *behaving) {
		server, l := rpc.NewServer(), n.Listen()
		_ = server.Register(Echo{}) // its method fits
		go func() {
			for {
				conn, err := l.Accept()
				if err != nil {
					log.Fatal("a killed process sees no error: ", err)
				}
				go server.ServeConn(conn)
			}
		}()
		every(second, func() {
			if conn, err := n.DialTimeout("n1", second); err == nil {
				client := rpc.NewClient(conn)
				every(tenth, func() { _ = client.Call("Echo.Echo", 1, new(int)) }) // faults let it fail
			}
		})
	},
	"http": func(n *Node, b *behaving) {
		go func() { log.Fatal(http.Serve(n.Listen(), http.NotFoundHandler())) }()
		client := http.Client{Transport: &http.Transport{DialContext: n.DialContext}}
		b.beforePut = func() {
			for time.Sleep(time.Millisecond); ; time.Sleep(tenth) {
				if answer, err := client.Get("http://" + n.Name + "/"); err == nil {
					_, _ = io.Copy(io.Discard, answer.Body) // the answer has no meaning
					_ = answer.Body.Close()
					return
				}
			}
		}
	},
	"spin": func(_ *Node, b *behaving) {
		b.beforePut = func() {
			for end := time.Now().Add(time.Millisecond); time.Now().Before(end); {
				continue
			}
		}
	},
	"pool": func(_ *Node, b *behaving) {
		b.beforePut = func() {
			timer := timers.Get().(*time.Timer)
			timer.Reset(time.Millisecond)
			<-timer.C
			timers.Put(timer)
		}
	},
	"lazy": func(*Node, *behaving) { lazyChannel() <- 1; <-lazyChannel() },
	"killed": func(n *Node, _ *behaving) {
		every(tenth, func() {
			if n.cluster.running(n.Name) != n {
				panic("a killed node runs")
			}
		})
	},
	"deadlock": func(*Node, *behaving) {
		if startCount.Add(1) == 1 { // so a kill ends it, and no client notices
			var a, b sync.Mutex
			go lockInOrder(&a, &b)
			go lockInOrder(&b, &a)
		}
	},
	"blocked": func(_ *Node, b *behaving) {
		never := make(chan int)
		time.AfterFunc(second, func() { b.mu.Lock(); never <- 1 })
	},
	"outside": func(*Node, *behaving) { go waitOutside() },
	"socket": func(*Node, *behaving) {
		if l, err := net.Listen("tcp", "127.0.0.1:0"); err == nil {
			go func() { _, _ = l.Accept() }() // it does not return
		}
	},
	"panic": func(*Node, *behaving) {
		for line := range 100 {
			log.Print("heartbeat ", line)
		}
		panic("the cause")
	},
	// The nodes disagree, in a way that the seed does not determine.
	"process id": func(n *Node, _ *behaving) { n.Applied(7, []byte(n.Name+strconv.Itoa(os.Getpid()))) },
	"exit":       func(*Node, *behaving) { os.Exit(0) },
}

// TestBehaviour is run by tests that set the flag.
func TestBehaviour(t *testing.T) {
	if *behaviour == "" {
		t.Skip("another test runs this one")
	}
	plan := Plan{
		Seeds: 4, TimeLimit: 10 * second, Rate: 20, NemesisInterval: second, Nemesis: []string{"pause", "kill", "clock"},
	}
	switch *behaviour {
	case "outside":
		plan.Budget = 2 * second
	case "blocked", "pool", "lazy":
		plan.Nemesis = []string{"none"}
	case "deadlock":
		plan.Seeds, plan.Nodes, plan.Schedule = 1, 1, &schedule.Schedule{Steps: []schedule.Step{kill}}
	case "slow":
		plan.TimeLimit, plan.Budget = 1000*time.Hour, second
	case "unfit", "leaderless":
		plan = Plan{Rules: true}
	}
	Test(t, plan, func(n *Node) (Server, error) {
		if *behaviour == "hooked" && !hooks.Installed() {
			return nil, errors.New("there are no hooks")
		}
		server, err := open("")(n)
		if wrong := wrongSetups[*behaviour]; wrong != nil {
			return wrong(server), err
		}
		b := behaving{store: server.(*store)}
		if behave := behaviours[*behaviour]; behave != nil {
			behave(n, &b)
		}
		return b, err
	})
}

// behave runs TestBehaviour, and checks its result and its output.
func behave(t *testing.T, program, behaviour string, passes bool, want string, environment ...string) string {
	t.Helper()
	// The second flag is that of go test, which tells that the source is not newer than the program.
	command := exec.Command(program, "-test.v", "-test.paniconexit0", "-test.run", "^TestBehaviour$",
		"-behaviour", behaviour)
	command.Env = slices.Concat(os.Environ(), []string{"TMPDIR=" + t.TempDir(), shrinkVariable + "=0"}, environment)
	out, err := command.CombinedOutput()
	if (err == nil) != passes || !regexp.MustCompile("(?s)"+want).Match(out) {
		t.Errorf("%s: %v, want %s in\n%s", behaviour, err, want, out)
	}
	return string(out)
}

func TestOrdinaryCodeRunsUnderFaults(t *testing.T) {
	for _, behaviour := range []string{"locks", "rpc", "http", "spin", "pool", "lazy", "killed"} {
		behave(t, hookedProgram(t), behaviour, true, `4 of 4 seeds.*not checked: .*a whole program`)
	}
}

func TestADeadlockViolatesLiveness(t *testing.T) {
	behave(t, hookedProgram(t), "deadlock", false, `INVALID: liveness: n1 has a deadlock.*node n1\]:.*lockInOrder`)
	behave(t, hookedProgram(t), "blocked", false,
		`INVALID: liveness: [^\n]*\s+goroutine \d+ \[sync.Mutex.Lock.*all stacks: \S+goroutines.txt`)
}

func TestAPlainTestGetsTheHooksOrSaysWhyNot(t *testing.T) {
	hookedProgram(t) // so that the build takes little time
	behave(t, os.Args[0], "hooked", true, "4 of 4 seeds", overlayVariable+"=1")
	behave(t, os.Args[0], "hooked", false, "there are no hooks")
	out := behave(t, os.Args[0], "pool", true, "without the hooks for virtual time.*the go command does not run.*4 of 4 seeds",
		overlayVariable+"=1", "PATH=")
	if strings.Count(out, "without the hooks for virtual time") != 1 {
		t.Error(out)
	}
}

func TestAStandstillFailsTheTestAndShowsItsCauseFirst(t *testing.T) {
	const first = `[^\n]*\s+goroutine \d+ `
	for behaviour, want := range map[string]string{
		"socket": `hangs: .* a real socket` + first + `\[IO wait.*-args -behaviour socket`,
		// Its budget ends before the standstill is certain.
		"outside": `hangs: .* a channel` + first + `\[chan receive[^\n]*\s+\S+waitOutside`,
	} {
		t.Run(behaviour, func(t *testing.T) {
			program := hookedProgram(t)
			t.Parallel()
			behave(t, program, behaviour, false, want)
		})
	}
}

func TestSeedsThatAreNotFinishedAreReported(t *testing.T) {
	testenv.Slow(t)
	behave(t, os.Args[0], "slow", false, `no seed was completed`)
	behave(t, os.Args[0], "exit", false, `ended the process: exit status 0`)
}

func TestAPanicComesBeforeTheLogAndAllOutputIsSaved(t *testing.T) {
	out := behave(t, os.Args[0], "panic", false, `exit status 2\s+panic: the cause.*heartbeat 99`)
	found := regexp.MustCompile(`output: (\S+)`).FindStringSubmatch(out)
	if found == nil {
		t.Fatal(out)
	}
	if saved, err := os.ReadFile(found[1]); err != nil || !strings.Contains(string(saved), "heartbeat 0\n") {
		t.Errorf("%v: %s", err, saved)
	}
}

func TestOnlyTheFlagsOfPackageTestingAreDropped(t *testing.T) {
	got := ownArguments([]string{"-test.v", "-stale", "--test.run", "X", "-test.count=2", "-name", "test.v", "file"})
	if !slices.Equal(got, []string{"-stale", "-name", "test.v", "file"}) {
		t.Errorf("%q", got)
	}
}
