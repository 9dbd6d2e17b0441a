package hooks

import (
	"context"
	cryptorand "crypto/rand"
	"encoding/json/v2"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"uuid"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/instrument/overlay"
)

// TestWithTheOverlay runs the tests whose names begin with TestHooked in a program that has the hooks.
func TestWithTheOverlay(t *testing.T) {
	testenv.Slow(t)
	if SelfTest() == nil {
		t.Error("the self-test passes without the hooks")
	}
	o, err := overlay.Generate(t.Context(), ".")
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(t.TempDir(), "hooks.test")
	build := overlay.Command{Args: []string{"test", "-c", "-vet=off", "-o", program}, Progress: os.Stderr}
	if err := o.Go(t.Context(), build); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(program, "-test.run=^TestHooked", "-test.v", "-test.timeout=5m").CombinedOutput()
	if err != nil || strings.Contains(string(out), "SKIP") {
		t.Errorf("%v", err)
	}
	t.Logf("%s", out)
}

// hooked runs a test in a bubble with two processes.
func hooked(t *testing.T, test func(p, other *Process)) {
	t.Helper()
	if !Installed() {
		t.Skip("another test runs this one")
	}
	Run(func() {
		p, other := NewProcess("n1", nil), NewProcess("n2", nil)
		defer p.Kill()
		defer other.Kill()
		test(p, other)
	})
}

func TestHookedSelfTestPasses(t *testing.T) {
	hooked(t, func(_, _ *Process) {})
	if err := SelfTest(); err != nil {
		t.Error(err)
	}
}

func TestHookedUUIDsFollowOnlyThoseOfTheirOwnProcess(t *testing.T) {
	hooked(t, func(p, other *Process) {
		var first, second, others uuid.UUID
		p.Go(func() { first, second = uuid.NewV7(), uuid.NewV7() })
		other.Go(func() { others = uuid.NewV7() })
		time.Sleep(time.Second)
		timeOf := func(u uuid.UUID) string { return string(u[:8]) }
		if timeOf(others) != timeOf(first) || timeOf(second) <= timeOf(first) {
			t.Errorf("at one time, a process has drawn %s and %s, and another one %s", first, second, others)
		}
	})
}

func TestHookedErrorsOfJSONHaveOneWording(t *testing.T) {
	hooked(t, func(_, _ *Process) {
		if err := json.Unmarshal([]byte("true"), new(int)); !strings.Contains(fmt.Sprint(err), "cannot unmarshal") {
			t.Errorf("the error is %v", err)
		}
	})
}

func TestHookedBusyLoopsLetTimePassAndStopWithTheirProcess(t *testing.T) {
	var lock sync.RWMutex
	for name, wait := range map[string]func(ctx context.Context, done *atomic.Bool){
		"lock": func(_ context.Context, done *atomic.Bool) {
			for over := false; !over; lock.RUnlock() {
				lock.RLock()
				over = done.Load()
			}
		},
		"select": func(ctx context.Context, _ *atomic.Bool) {
			for {
				select {
				case <-ctx.Done():
					return
				default:
					continue
				}
			}
		},
		"yield": func(_ context.Context, done *atomic.Bool) {
			for !done.Load() {
				runtime.Gosched()
			}
		},
		"new goroutines": func(_ context.Context, done *atomic.Bool) { retryInNewGoroutines(done.Load) },
		"atomic": func(_ context.Context, done *atomic.Bool) {
			for !done.Load() {
				continue
			}
		},
		"context": func(ctx context.Context, _ *atomic.Bool) {
			for ctx.Err() == nil {
				continue
			}
		},
	} {
		began := time.Now()
		hooked(t, func(p, killed *Process) {
			var done, ended, survived atomic.Bool
			ctx, cancel := context.WithCancel(context.Background())
			p.Go(func() { wait(ctx, &done); ended.Store(true) })
			killed.Go(func() { wait(ctx, &done); survived.Store(true) })
			time.Sleep(time.Second)
			p.Pause()
			killed.Kill()
			done.Store(true)
			cancel()
			time.Sleep(time.Second)
			early := ended.Load()
			p.Resume()
			time.Sleep(time.Second)
			if early || !ended.Load() || survived.Load() {
				t.Errorf("%s: ended in the pause: %t, after it: %t, after a kill: %t", name, early, ended.Load(), survived.Load())
			}
		})
		t.Log(name, time.Since(began))
	}
}

// retryInNewGoroutines calls attempt under a lock until it succeeds. Each failed attempt starts the next one.
func retryInNewGoroutines(attempt func() bool) {
	var lock sync.Mutex
	succeeded := make(chan struct{})
	var try func()
	try = func() {
		lock.Lock()
		defer lock.Unlock()
		if attempt() {
			close(succeeded)
			return
		}
		go try()
	}
	go try()
	<-succeeded
}

func TestHookedChainsOfGoroutinesAreDelayedOnlyIfTheyAreLongAndNeverWait(t *testing.T) {
	for _, c := range []struct {
		attempts  int
		wait      time.Duration
		isDelayed bool
	}{
		{attempts: 900},
		{attempts: 30000, wait: time.Millisecond},
		{attempts: 30000, isDelayed: true},
	} {
		hooked(t, func(p, _ *Process) {
			began := time.Now()
			done := make(chan struct{})
			remaining := c.attempts
			p.Go(func() {
				defer close(done)
				retryInNewGoroutines(func() bool {
					time.Sleep(c.wait)
					remaining--
					return remaining == 0
				})
			})
			<-done
			if delay := time.Since(began) - time.Duration(c.attempts)*c.wait; (delay > 0) != c.isDelayed {
				t.Errorf("%d attempts that each wait for %s were delayed by %s", c.attempts, c.wait, delay)
			}
		})
	}
}

// No goroutine here takes enough steps at once to count as a busy loop.
func TestHookedProcessIsSlowedDownOnlyIfItNeverRests(t *testing.T) {
	for rest, isSlowed := range map[time.Duration]bool{time.Microsecond: true, 100 * time.Millisecond: false} {
		hooked(t, func(p, _ *Process) {
			const goroutines, rounds, locksInRound = 100, 40, 500
			began := time.Now()
			var working sync.WaitGroup
			for range goroutines {
				working.Add(1)
				p.Go(func() {
					defer working.Done()
					var mu sync.Mutex
					for range rounds {
						for range locksInRound {
							mu.Lock()
							mu.Unlock() //nolint:staticcheck // it is only a step
						}
						time.Sleep(rest)
					}
				})
			}
			working.Wait()
			if delay := time.Since(began) - rounds*rest; isSlowed && delay < time.Second || !isSlowed && delay != 0 {
				t.Errorf("with rests of %s the process was delayed by %s", rest, delay)
			}
		})
	}
}

// A sync.Once in the standard library runs its function only in the first test of a simulator. If that took virtual
// time, the first test would differ from its repetitions.
func TestHookedOnceTakesNoTimeInABusyGoroutine(t *testing.T) {
	hooked(t, func(p, _ *Process) {
		timeOf := func(steps int, once *sync.Once) time.Duration {
			began := time.Now()
			done := make(chan struct{})
			p.Go(func() {
				defer close(done)
				for range steps {
					runtime.Gosched()
				}
				once.Do(func() {})
			})
			<-done
			return time.Since(began)
		}
		// A busy goroutine is first put to sleep within this range of steps.
		for steps := 980; steps < 1020; steps++ {
			var once sync.Once
			first := timeOf(steps, &once)
			if again := timeOf(steps, &once); again != first {
				t.Errorf("%d steps took %s before a new Once, and %s before a used one", steps, first, again)
			}
		}
	})
}

func TestHookedKillEndsEveryKindOfWait(t *testing.T) {
	for _, kill := range []bool{true, false} {
		hooked(t, func(_, _ *Process) {
			p := NewProcess("waiting", nil)
			defer p.Kill()
			var woke atomic.Int32
			var lock, condLock sync.Mutex
			var group sync.WaitGroup
			cond, closed, sent := sync.NewCond(&condLock), make(chan int), make(chan int)
			lock.Lock()
			group.Add(1)
			waits := []func(){
				func() { time.Sleep(2 * time.Second) }, func() { <-closed }, func() { sent <- 1 }, group.Wait, lock.Lock,
				func() { condLock.Lock(); cond.Wait() },
				func() { time.AfterFunc(2*time.Second, func() { woke.Add(1) }); select {} },
				func() {
					select {
					case <-closed:
					case <-time.After(time.Hour):
					}
				},
			}
			for _, wait := range waits {
				p.Go(func() { defer woke.Add(1); wait() })
			}
			time.Sleep(time.Second)
			want := len(waits)
			if kill {
				p.Kill()
				want = 0
			}
			time.Sleep(time.Millisecond)
			// The goroutine that waits for the test's lock remains, because it wakes only when that lock is released.
			if kill && strings.Count(dump(), "killed node waiting") != 1 {
				t.Errorf("goroutines remain: %s", dump())
			}
			close(closed)
			select {
			case <-sent:
			default:
			}
			group.Done()
			lock.Unlock()
			cond.Signal()
			time.Sleep(time.Minute)
			if int(woke.Load()) != want {
				t.Errorf("killed: %t: %d goroutines continued, want %d", kill, woke.Load(), want)
			}
		})
	}
}

func TestHookedKillReleasesSharedLocks(t *testing.T) {
	hooked(t, func(p, other *Process) {
		var plain sync.Mutex
		var read, written sync.RWMutex
		var got atomic.Bool
		p.Go(func() { plain.Lock(); read.RLock(); written.Lock(); time.Sleep(time.Hour) })
		time.Sleep(time.Second)
		p.Go(read.Lock)
		other.Go(func() { plain.Lock(); read.Lock(); written.RLock(); got.Store(true) })
		time.Sleep(time.Second)
		early := got.Load()
		p.Kill()
		time.Sleep(time.Second)
		if early || !got.Load() {
			t.Errorf("another process has the locks before the kill: %t, after it: %t", early, got.Load())
		}
	})
}

func TestHookedOnlyACycleOfLocksIsADeadlock(t *testing.T) {
	both := func(first, second *sync.Mutex) func() {
		return func() { first.Lock(); time.Sleep(time.Second); second.Lock() }
	}
	for name, c := range map[string]struct {
		start  func(p *Process, a, b *sync.Mutex)
		stacks int
	}{
		"opposite orders": {func(p *Process, a, b *sync.Mutex) { p.Go(both(a, b)); p.Go(func() { both(b, a)() }) }, 2},
		"no unlock":       {func(p *Process, a, _ *sync.Mutex) { p.Go(a.Lock); p.Go(a.Lock) }, 1},
		"a slow holder": {func(p *Process, a, _ *sync.Mutex) {
			p.Go(func() { a.Lock(); p.Go(a.Lock); time.Sleep(time.Hour) })
		}, 0},
		"a child unlocks": {func(p *Process, a, _ *sync.Mutex) {
			p.Go(func() { a.Lock(); go func() { time.Sleep(time.Hour); a.Unlock() }(); a.Lock() })
		}, 0},
	} {
		hooked(t, func(p, _ *Process) {
			c.start(p, new(sync.Mutex), new(sync.Mutex))
			time.Sleep(time.Minute)
			if stacks := p.Deadlock(); strings.Count(stacks, ", node n1]") != c.stacks {
				t.Errorf("%s: want %d stacks:\n%s", name, c.stacks, stacks)
			}
		})
	}
}

func TestHookedTimersFollowAClockThatStopsAndContinues(t *testing.T) {
	hooked(t, func(p, other *Process) {
		var ticks, otherTicks atomic.Int32
		for process, count := range map[*Process]*atomic.Int32{p: &ticks, other: &otherTicks} {
			process.Go(func() {
				for range time.Tick(time.Second) {
					count.Add(1)
				}
			})
		}
		time.Sleep(2500 * time.Millisecond)
		p.SetClock(Clock{WallRate: 1, WallOffset: -time.Hour})
		time.Sleep(10 * time.Second)
		wall := make(chan time.Time)
		p.Go(func() { wall <- time.Now() })
		if behind := time.Since(<-wall); behind != time.Hour {
			t.Errorf("the wall clock is %s behind", behind)
		}
		p.SetClock(Clock{Rate: 1, WallRate: 1})
		time.Sleep(3 * time.Second)
		if ticks.Load() != 5 || otherTicks.Load() != 15 {
			t.Errorf("%d and %d ticks, want 5 and 15", ticks.Load(), otherTicks.Load())
		}
	})
}

func TestHookedTimersAndMessagesRaceAfterAPause(t *testing.T) {
	won := make(map[string]int)
	for seed := range uint64(64) {
		Seed(seed)
		hooked(t, func(p, _ *Process) {
			message, handled, first := make(chan string), make(chan string), make(chan string, 1)
			p.Go(func() { handled <- <-message })
			p.Go(func() {
				select {
				case what := <-handled:
					first <- what
				case <-time.After(2 * time.Second):
					first <- "timer"
				}
			})
			p.Pause()
			message <- "message"
			time.Sleep(time.Minute)
			p.Resume()
			won[<-first]++
		})
	}
	if len(won) != 2 {
		t.Error(won)
	}
}

// choices returns what a program can notice of the runtime's choices, by kind.
func choices(t *testing.T, seed uint64) map[string]string {
	var mu sync.Mutex
	seen := make(map[string]string)
	note := func(kind string, value any) {
		mu.Lock()
		defer mu.Unlock()
		seen[kind] += fmt.Sprint(value, " ")
	}
	Seed(seed)
	hooked(t, func(p, _ *Process) {
		closed := make(chan int)
		close(closed)
		numbers := make(map[int]bool)
		for i := range 32 {
			numbers[i] = true
			p.Go(func() {
				note("goroutines", i)
				time.AfterFunc(time.Second, func() { note("timers", i) })
				select {
				case <-closed:
					note("selects", "first")
				case <-closed:
					note("selects", "second")
				}
			})
		}
		time.Sleep(time.Minute)
		note("maps", slices.Collect(maps.Keys(numbers)))
		note("maps with pointers", orderOf(func(i *int) *int { return i }))
		note("maps with interfaces", orderOf(func(i *int) any { return [2]any{"key", i} }))
		note("maps with structures", orderOf(func(i *int) link { return link{"key", make(chan int), i} }))
		note("sync.Map", orderOfSyncMap())
		note("math/rand", rand.Uint64())
		note("crypto/rand", cryptorand.Text())
	})
	return seen
}

type link struct {
	name    string
	channel chan int
	number  *int
}

// orderOf returns the order of a map whose keys contain addresses, after it has grown and lost every third key.
func orderOf[K comparable](keyOf func(*int) K) []int {
	var keys []K
	numbers := make(map[K]int)
	for i := range 3000 {
		keys = append(keys, keyOf(new(i)))
		numbers[keys[i]] = i
	}
	for i, key := range keys {
		if number, found := numbers[key]; !found || number != i {
			panic(fmt.Sprint("the map has lost the key ", i))
		}
		if i%3 == 0 {
			delete(numbers, key)
		}
	}
	if len(numbers) != 2000 {
		panic("the map has kept deleted keys")
	}
	return slices.Collect(maps.Values(numbers))[:32]
}

func orderOfSyncMap() (order []any) {
	var numbers sync.Map
	for i := range 32 {
		numbers.Store(new([8]int), i)
	}
	for _, number := range numbers.Range {
		order = append(order, number)
	}
	return order
}

func TestHookedSeedDeterminesEveryChoiceOfTheRuntime(t *testing.T) {
	first, other := choices(t, 1), choices(t, 2)
	defer debug.SetGCPercent(debug.SetGCPercent(1)) // Frequent garbage collections must not change any choice.
	again := choices(t, 1)
	if len(first) != 10 || !maps.Equal(first, again) {
		t.Errorf("one seed gave\n%v\nand\n%v", first, again)
	}
	for kind := range first {
		if first[kind] == other[kind] {
			t.Errorf("%s: two seeds gave %s", kind, first[kind])
		}
	}
}

func TestHookedSeedDoesNotDependOnTheMachineOrItsTemporaryFiles(t *testing.T) {
	dir := t.TempDir()
	draw := func() (drawn uint64) {
		Seed(1)
		hooked(t, func(_, _ *Process) {
			if _, err := os.MkdirTemp(dir, ""); err != nil || runtime.NumCPU() != 2 {
				t.Errorf("%v, with %d processors", err, runtime.NumCPU())
			}
			drawn = rand.Uint64()
		})
		return drawn
	}
	if first, again := draw(), draw(); first != again {
		t.Errorf("the directory of the first run has changed %d to %d", first, again)
	}
}

type panics chan any

func (p panics) CapsizePanic(cause any) { p <- cause; select {} }

func TestHookedValueGetsThePanicOfItsProcess(t *testing.T) {
	hooked(t, func(_, _ *Process) {
		caught := make(panics)
		NewProcess("n3", caught).Go(func() { panic("the cause") })
		if cause := <-caught; cause != "the cause" {
			t.Error(cause)
		}
	})
}

func TestResponsibleGoroutinesComeFirst(t *testing.T) {
	got := Responsible(strings.Join([]string{
		"goroutine 1 [chan receive]:\nmain.outside()",
		"goroutine 2 [IO wait, synctest bubble 1]:\nmain.earlier()",
		"goroutine 3 [sleep (durable), synctest bubble 2, node n1]:\nmain.harmless(0x1)",
		"goroutine 4 [sleep (durable), synctest bubble 2, node n1]:\nmain.harmless(0x2)",
		"goroutine 5 [select (durable), synctest bubble 2, killed node n2]:\nmain.killed()",
		"goroutine 6 gp=0x1 m=nil [IO wait, 2 minutes, synctest bubble 2, node n3]:\nmain.accept()",
	}, "\n\n"))
	want := "goroutine 6 gp=0x1 m=nil [IO wait, 2 minutes, synctest bubble 2, node n3]:\nmain.accept()\n\n" +
		"goroutine 3 [sleep (durable), synctest bubble 2, node n1]:\nmain.harmless(0x1)\n(and 1 more at this place)"
	if got != want {
		t.Error(got)
	}
}
