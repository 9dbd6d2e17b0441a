package simulation

import (
	"context"
	cryptorand "crypto/rand"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	mathrand "math/rand"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/wal"
)

// store is a system in which n1 always leads. It has the bug that its name says.
type store struct {
	bug  string
	node *Node

	mu     sync.Mutex
	log    *wal.WAL
	index  uint64
	values map[string]int64
}

func open(bug string) func(*Node) (Server, error) {
	return func(n *Node) (Server, error) {
		s := &store{bug: bug, node: n, values: make(map[string]int64)}
		var err error
		options := wal.Options{FS: n.Disk, Dir: "log", Identity: wal.Identity{Node: n.ID}}
		s.log, _, err = wal.Open(options, func(_ uint64, r []byte) error {
			s.apply(r)
			return nil
		})
		if bug == "the first node does not start again" && s.index > 0 {
			return nil, errors.New("the log is not empty")
		}
		return s, err
	}
}

func (s *store) apply(record []byte) {
	s.index++
	s.values[string(record[8:])] = int64(binary.LittleEndian.Uint64(record))
}

func (s *store) leads() bool { return s.node.ID == 1 }

func (s *store) Get(_ context.Context, key string) (histories.Reply, error) {
	if !s.leads() && s.bug != "followers answer" {
		return histories.Reply{}, &histories.NotLeader{Leader: "n1"}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if value, found := s.values[key]; found {
		return histories.Reply{Value: histories.Int(value)}, nil
	}
	return histories.Reply{}, nil
}

func (s *store) Put(_ context.Context, key string, value int64) (histories.Reply, error) {
	if !s.leads() {
		return histories.Reply{}, &histories.NotLeader{Leader: "n1"}
	}
	s.node.Pass()
	s.mu.Lock()
	defer s.mu.Unlock()
	return histories.Reply{}, s.put(key, value)
}

func (s *store) put(key string, value int64) error {
	record := append(binary.LittleEndian.AppendUint64(nil, uint64(value)), key...)
	if err := s.log.Append(record); err != nil {
		return err
	}
	if s.bug != "writes are not synced" {
		if err := s.log.Sync(); err != nil {
			return err
		}
	}
	s.apply(record)
	return nil
}

func (s *store) CompareAndSwap(_ context.Context, key string, expected, replacement int64) (histories.Reply, error) {
	if !s.leads() {
		return histories.Reply{}, &histories.NotLeader{Leader: "n1"}
	}
	s.node.Pass()
	s.mu.Lock()
	defer s.mu.Unlock()
	if value, found := s.values[key]; !found || value != expected {
		return histories.Reply{}, &histories.Refusal{Found: histories.Int(value), Said: found}
	}
	return histories.Reply{}, s.put(key, replacement)
}

func (s *store) Status() histories.Status {
	if s.leads() || s.bug == "every node leads" {
		return histories.Status{Term: 1, Role: "leader"}
	}
	return histories.Status{Term: 1}
}

func (s *store) Close() error {
	if s.bug == "nodes do not stop" {
		select {}
	}
	return nil
}

// brief is a plan with the faults that the store survives.
func brief(t *testing.T, steps ...schedule.Step) *Plan {
	t.Helper()
	plan, err := Plan{TimeLimit: 10 * time.Second, Schedule: &schedule.Schedule{Steps: steps}}.forTest()
	if err != nil {
		t.Fatal(err)
	}
	return &plan
}

// decision is the verdict of a seed, with the result that decides it. The verdict is empty if the seed cannot run.
type decision struct {
	Verdict      checkers.Verdict
	Checker, Why string
}

func (d decision) String() string { return fmt.Sprintf("%s: %s: %s", d.Verdict, d.Checker, d.Why) }

func decide(t *testing.T, plan *Plan, played *outcome) decision {
	j := plan.judge(t.Context(), played.record(""))
	d := decision{Verdict: checkers.Verdict(j.Verdict), Why: j.Headline}
	if j.Status == rundir.StatusFailed {
		d.Verdict = ""
	} else if deciding := evidence.Deciding(j.Verdict, j.Results); deciding != nil {
		d.Checker = deciding.Checker
		d.Why = deciding.Summary
	}
	return d
}

// runnerOf returns the runner of a plan, which runs the correct store in this process.
func runnerOf(t *testing.T, given Plan) *runner {
	t.Helper()
	plan, err := given.forTest()
	if err != nil {
		t.Fatal(err)
	}
	r := &runner{t: t, plan: &plan, start: open(""), usual: plan.forSearch(t.Name()), runsHere: true}
	r.usual.Runs = t.TempDir()
	r.choice = choice{first: 1, draws: plan.Explore}
	r.described = plan.describe(t.Name(), findAbilities(t, plan, r.start).abilities)
	return r
}

// testsOf returns the first tests of a runner.
func testsOf(t *testing.T, r *runner, count int) (tests []trial.Test) {
	t.Helper()
	of := &subject.Subject{Runner: r, Plan: r.usual, Set: r.usual.Given(), Described: r.described}
	source := &seeds{subject: of, choice: r.choice, left: count}
	for range count {
		test, err := source.next()
		if err != nil {
			t.Fatal(err)
		}
		tests = append(tests, *test)
	}
	return tests
}

const second = time.Second

var (
	power = schedule.Step{At: 2 * second, Duration: second, Fault: "power-failure", Target: "n1"}
	kill  = schedule.Step{At: 4 * second, Duration: second, Fault: "kill", Target: "leader"}
	pause = schedule.Step{At: 6 * second, Duration: second, Fault: "pause", Target: "leader"}
	split = schedule.Step{
		At: 8 * second, Duration: second, Fault: "partition", Target: "n1", Params: map[string]string{"kind": "clients"},
	}
)

func TestACorrectSystemIsValidUnderFaults(t *testing.T) {
	plan := brief(t, power, kill, pause, split)
	one := play(t, plan, 1, open(""))
	if v := decide(t, plan, one); v.Verdict != checkers.Valid {
		t.Error(v)
	}
	effective := 0
	for _, e := range one.History {
		if e.Fault != nil && e.Fault.Phase == histories.TookEffect {
			effective++
		}
	}
	if effective != 4 || one.Goroutines != "" {
		t.Errorf("%d faults took effect, want 4; goroutines that remain: %s", effective, one.Goroutines)
	}
}

func TestEachBugIsDetected(t *testing.T) {
	for bug, want := range map[string]string{
		"followers answer":                    "linearizability",
		"writes are not synced":               "linearizability",
		"every node leads":                    "one-leader-a-term",
		"the first node does not start again": "exits",
		"nodes do not stop":                   "stops",
	} {
		plan := brief(t, power)
		v := decide(t, plan, play(t, plan, 1, open(bug)))
		if v.Verdict != checkers.Invalid || v.Checker != want {
			t.Errorf("%s: %s", bug, v)
		}
	}
}

func TestFaultsThatDoNotExistInVirtualTimeAreRejected(t *testing.T) {
	for group, want := range map[string]bool{"transfer": false, "freeze": false, "clock": true, "all": true} {
		r := runnerOf(t, Plan{Nemesis: []string{group}})
		if hasFaults(r.described) != want {
			t.Errorf("%s: want %t", group, want)
		}
	}
}

func TestEntriesOfTwoNodesAreCompared(t *testing.T) {
	for name, c := range map[string]struct {
		report func(n *Node)
		want   checkers.Verdict
		says   string
	}{
		"equal":          {func(n *Node) { n.Logged(7, 2, []byte("x")); n.Applied(7, []byte("x")) }, checkers.Valid, ""},
		"in other terms": {func(n *Node) { n.Logged(7, n.ID, []byte(n.Name)) }, checkers.Valid, ""},
		"in one term":    {func(n *Node) { n.Logged(7, 2, []byte(n.Name)) }, checkers.Invalid, `differ in entry of term 2`},
		"applied":        {func(n *Node) { n.Applied(7, []byte(n.Name)) }, checkers.Invalid, `differ in command`},
	} {
		plan := brief(t)
		one := play(t, plan, 1, func(n *Node) (Server, error) {
			c.report(n)
			return open("")(n)
		})
		if v := decide(t, plan, one); v.Verdict != c.want || !strings.Contains(v.Why, c.says) {
			t.Errorf("%s: %s", name, v)
		}
	}
}

func TestAFaultBeginsAtALineOfALog(t *testing.T) {
	pause := schedule.Step{
		Fault: "pause", Target: schedule.Origin, Duration: 2 * time.Second,
		When: &schedule.Trigger{Log: "election won"},
	}
	var held time.Duration
	plan := brief(t, pause)
	one := play(t, plan, 1, func(n *Node) (Server, error) {
		server, err := open("")(n)
		if n.ID == 2 {
			time.AfterFunc(3*second, func() {
				began := time.Now()
				n.Logger.Info("election won", "term", 3)
				held = time.Since(began)
			})
		}
		return server, err
	})
	if v := decide(t, plan, one); v.Verdict != checkers.Valid || held != 2*second {
		t.Errorf("%s; the line was held for %s, want 2 s", v, held)
	}
}

func TestAClockFaultScalesTheTimersOfANode(t *testing.T) {
	slow := map[string]string{"kind": "rate", "clock": "monotonic", "rate": "0.5"}
	step := schedule.Step{At: second, Duration: 4 * second, Fault: "clock", Target: "n2", Params: slow}
	var before, during time.Duration
	play(t, brief(t, step), 1, func(n *Node) (Server, error) {
		if n.ID == 2 {
			before = n.Scale(second)
			time.AfterFunc(3*second, func() { during = n.Scale(second) })
		}
		return open("")(n)
	})
	if before != second || during != 2*second {
		t.Errorf("a second takes %s, and %s with half the rate", before, during)
	}
}

func TestFilesOutliveAKilledProcess(t *testing.T) {
	var found []string
	play(t, brief(t, kill), 1, func(n *Node) (Server, error) {
		if n.ID == 1 {
			text, err := readOrCreate(n)
			if err != nil {
				return nil, err
			}
			found = append(found, text)
		}
		return open("")(n)
	})
	if len(found) != 2 || found[0] != "" || found[1] != "kept" {
		t.Errorf("the files of each process: %q", found)
	}
}

func TestTheDirectoryOfAKilledProcessIsItsOwn(t *testing.T) {
	var processes []*Node
	var left []byte
	play(t, brief(t, kill), 1, func(n *Node) (Server, error) {
		if n.ID != 1 {
			return open("")(n)
		}
		path := func(n *Node) string { return filepath.Join(n.Dir(), "a") }
		if processes = append(processes, n); len(processes) == 1 {
			return open("")(n)
		}
		own := os.WriteFile(path(n), []byte("second"), 0o600)
		late := os.WriteFile(path(processes[0]), []byte("first"), 0o600)
		var err error
		left, err = os.ReadFile(path(n))
		if err = errors.Join(own, late, err); err != nil {
			return nil, err
		}
		return open("")(n)
	})
	if len(processes) != 2 || string(left) != "second" {
		t.Errorf("%d processes; the file of the second has %q", len(processes), left)
	}
}

func readOrCreate(n *Node) (string, error) {
	if data, err := n.Disk.ReadFile("a"); err == nil {
		return string(data), nil
	}
	file, err := n.Disk.Create("a")
	if err != nil {
		return "", err
	}
	_, err = file.WriteAt([]byte("kept"), 0)
	return "", errors.Join(err, file.Close())
}

func TestAPowerFailureTakesWhatWasNotSynced(t *testing.T) {
	for seed := range uint64(5) {
		var found []string
		play(t, brief(t, power), 1+seed, func(n *Node) (Server, error) {
			if n.ID == 1 {
				text, err := readOrCreate(n)
				if err != nil {
					return nil, err
				}
				found = append(found, text)
			}
			return open("")(n)
		})
		if len(found) != 2 || found[1] != "" {
			t.Errorf("seed %d: the files of each process: %q", 1+seed, found)
		}
	}
}

func TestAKilledLeaderLeavesTheClusterLeaderless(t *testing.T) {
	pause := schedule.Step{
		Fault: "pause", Target: "n2", Duration: second, When: &schedule.Trigger{State: schedule.Leaderless},
	}
	var phases []string
	for _, e := range play(t, brief(t, pause, kill), 1, open("")).History {
		if e.Fault != nil {
			phases = append(phases, fmt.Sprint(e.Fault.Name, " ", e.Fault.Phase))
		}
	}
	if !slices.Contains(phases, "pause landed") {
		t.Errorf("%q", phases)
	}
}

func TestNodesReachEachOther(t *testing.T) {
	answers := make(chan string, 1)
	play(t, brief(t), 1, func(n *Node) (Server, error) {
		l := n.Listen()
		go func() {
			for {
				conn, err := l.Accept()
				if err != nil {
					return
				}
				_, _ = io.WriteString(conn, "this is "+n.Name)
				_ = conn.Close()
			}
		}()
		if n.ID == 1 {
			go func() {
				conn, err := n.DialTimeout("n2", second)
				for ; err != nil; conn, err = n.DialTimeout("n2", second) { // n2 does not listen yet
					time.Sleep(second)
				}
				if text, err := io.ReadAll(conn); err == nil {
					answers <- string(text)
				}
			}()
		}
		return open("")(n)
	})
	if len(answers) == 0 || <-answers != "this is n2" {
		t.Error("n1 does not reach n2")
	}
}

func TestASeedDeterminesWhatLibrariesDraw(t *testing.T) {
	draw := func(seed uint64) (drawn [2]uint64) {
		seedRandom(t, seed)
		var bytes [8]byte
		if _, err := cryptorand.Read(bytes[:]); err != nil {
			t.Fatal(err)
		}
		return [2]uint64{binary.LittleEndian.Uint64(bytes[:]), mathrand.Uint64()}
	}
	first, other := draw(1), draw(2)
	if draw(1) != first || other[0] == first[0] || other[1] == first[1] {
		t.Errorf("seed 1 gives %v and %v, seed 2 %v", first, draw(1), other)
	}
}

const failing = "CAPSIZE_SIMULATION_FAILS"

// expected has the checker that must find a violation.
const expected = "CAPSIZE_SIMULATION_EXPECTS"

// TestSearch is run by tests that set the bug.
func TestSearch(t *testing.T) {
	bug := os.Getenv(failing)
	if bug == "" {
		bug = "none"
	}
	plan := Plan{
		Explore: true, Seeds: 4, TimeLimit: 10 * second, Nemesis: []string{"power-failure"}, Expect: os.Getenv(expected),
	}
	Test(t, plan, func(n *Node) (Server, error) {
		if bug == "a node panics" {
			time.AfterFunc(second, func() { panic("index out of range") })
		}
		return open(bug)(n)
	})
}

// TestUnsynced fails on purpose, so it runs only if the pattern is its name.
func TestUnsynced(t *testing.T) {
	if flag.Lookup("test.run").Value.String() != pattern(t.Name()) {
		t.Skip("another test runs this one")
	}
	Test(t, Plan{Explore: true, Seeds: 4, TimeLimit: 10 * second, Nemesis: []string{"power-failure"}}, open("writes are not synced"))
}

func TestASearchFindsASubtestWithAnyName(t *testing.T) {
	t.Run("3 nodes (etcd+raft)", func(t *testing.T) {
		Test(t, Plan{Seeds: 1, TimeLimit: 10 * second, Nemesis: []string{"none"}}, open(""))
	})
}

func TestASearchIsAsShortAsItsTest(t *testing.T) {
	if os.Getenv(simulatorVariable) == "" {
		before := flag.Lookup("test.short").Value.String()
		t.Cleanup(func() { _ = flag.Set("test.short", before) }) // it was valid
		if err := flag.Set("test.short", "true"); err != nil {
			t.Fatal(err)
		}
	}
	Test(t, Plan{Seeds: 1, TimeLimit: 10 * second, Nemesis: []string{"none"}}, func(n *Node) (Server, error) {
		if !testing.Short() {
			return nil, errors.New("this is a long test")
		}
		return open("")(n)
	})
}

func TestASimulatorThatEndsBeforeItsCallAccusesNoNode(t *testing.T) {
	s := &simulators{t: t, program: os.Args[0], test: "TestASeedDeterminesWhatLibrariesDraw", call: "another call"}
	plan := brief(t)
	j := job{Test: trial.Test{Plan: plan.forSearch(t.Name())}, Dir: rundir.Directory(t.TempDir())}
	if _, err := s.perform(t.Context(), plan, j); err == nil || !strings.Contains(err.Error(), "ended before this call") {
		t.Errorf("the error is %v", err)
	}
}

func TestEachCallOfTestHasANameOfItsOwn(t *testing.T) {
	names := []string{callOf(t), callOf(t)}
	t.Run("subtest", func(t *testing.T) { names = append(names, callOf(t)) })
	if slices.Sort(names); len(slices.Compact(names)) != 3 {
		t.Errorf("%q", names)
	}
}

// runSearch runs TestSearch with a bug in a process of its own, which must fail.
func runSearch(t *testing.T, bug string, environment ...string) string {
	t.Helper()
	temporary := t.TempDir()
	command := exec.Command(os.Args[0], "-test.run=^TestSearch$")
	command.Env = append(append(os.Environ(), failing+"="+bug, "TMPDIR="+temporary), environment...)
	out, err := command.CombinedOutput()
	if err == nil {
		t.Errorf("%s: the test passes\n%s", bug, out)
	}
	if left, err := filepath.Glob(filepath.Join(temporary, "capsize-simulation-*")); err != nil || len(left) > 0 {
		t.Errorf("%s: files remain: %s, %v", bug, left, err)
	}
	return string(out)
}

func TestAFailureNamesItsSeed(t *testing.T) {
	testenv.Slow(t)
	const repeat = `repeat: CAPSIZE_SEED=[1-4] go test -run '\^TestSearch\$'`
	for bug, c := range map[string]struct{ seed, want string }{
		"followers answer": {"", `(?s)INVALID: linearizability: .*report: \S+report.html\n.*` + repeat},
		"a node panics":    {"", `(?s)INVALID: process: a node ended the process: exit status 2\n.*index out of range.*` + repeat},
		"every node leads": {"2", `(?s)INVALID: one-leader-a-term: .*repeat: CAPSIZE_SEED=2 `},
		"":                 {"x", `CAPSIZE_SEED=x: want a seed`},
	} {
		out := runSearch(t, bug, shrinkVariable+"=0", seedVariable+"="+c.seed)
		if !regexp.MustCompile(c.want).MatchString(out) {
			t.Errorf("%s: %s", bug, out)
		}
	}
}

func TestAnExpectedViolationLetsTheTestPass(t *testing.T) {
	testenv.Slow(t)
	for bug, c := range map[string]struct {
		expects string
		passes  bool
		says    string
	}{
		"followers answer": {"linearizability", true, "INVALID: linearizability"},
		"every node leads": {"linearizability", false, "linearizability found no violation"},
		"none":             {"linearizability", false, "linearizability found no violation, but was expected to"},
	} {
		command := exec.Command(os.Args[0], "-test.v", "-test.run=^TestSearch$")
		command.Env = append(os.Environ(), failing+"="+bug, expected+"="+c.expects, shrinkVariable+"=0")
		if out, err := command.CombinedOutput(); (err == nil) != c.passes || !strings.Contains(string(out), c.says) {
			t.Errorf("%s: %v\n%s", bug, err, out)
		}
	}
}

func TestAFailedSeedIsMadeSmaller(t *testing.T) {
	testenv.Nightly(t)
	line := regexp.MustCompile(`repeat: CAPSIZE_SEED='(\{.*})' go test`)
	for bug, c := range map[string]struct {
		faults int
		want   string
	}{
		"writes are not synced": {1, "INVALID: linearizability: "},
		"a node panics":         {0, "index out of range"},
	} {
		out := runSearch(t, bug, shrinkVariable+"=10m")
		found := line.FindStringSubmatch(out)
		if found == nil {
			t.Fatalf("%s: no smaller test: %s", bug, out)
		}
		chosen, err := brief(t).choiceOf(found[1])
		if err != nil {
			t.Fatal(err)
		}
		if w := chosen.written; len(w.Faults) != c.faults || w.Time.Seconds()*w.Rate > 20 || w.Clients > 2 {
			t.Errorf("%s: %s", bug, out)
		}
		if again := runSearch(t, bug, seedVariable+"="+found[1]); !strings.Contains(again, c.want) {
			t.Errorf("%s: the smaller test fails in another way: %s", bug, again)
		}
	}
}

func TestAValueThatIsNoSeedIsRejected(t *testing.T) {
	for text, want := range map[string]string{
		"0": "want a seed", "{}": "want a seed", "{seed: 1, node: 3}": "want a seed",
		"{seed: 1, nodes: 3, clients: 0, rate: 1, time: 1s}":                                                            "0 clients",
		"{seed: 1, nodes: 3, clients: 1, rate: 1, time: 1s, faults: [{at: 0s, duration: 1s, fault: kill, target: n4}]}": "n4",
	} {
		r := runnerOf(t, Plan{})
		var err error
		if r.choice, err = r.plan.choiceOf(text); err == nil {
			err = r.Validate(r.choice.written.test(trial.Test{Plan: r.usual}))
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
