package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"runtime"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
)

// Each measurement runs in its own process on one processor, so that its memory use is only its own, and a
// search that does not finish can be killed.
//
// On Linux a process inherits the peak memory use of its parent. So the parent holds no history: a child
// writes the files too.

// answer is the result of a child.
type answer struct {
	Operations int
	Took       time.Duration // of the measured part, without preparation
	Verdict    string        // or the reason that there is none
	Unfinished string        // the budget that was exceeded; empty if the child finished
	Detail     string
	Grown      int64     // growth of the heap in bytes, if measured
	Compared   []compare // results of many histories

	Peak uint64 `json:"-"` // bytes resident, of the whole process
}

// rate returns operations per second.
func (a *answer) rate() float64 { return float64(a.Operations) / a.Took.Seconds() }

// each returns the time per operation, in seconds.
func (a *answer) each() float64 { return a.Took.Seconds() / float64(a.Operations) }

type clock struct{ began time.Time }

// begin starts a measurement after a garbage collection.
func begin() clock {
	runtime.GC()
	return clock{time.Now()}
}

func (c clock) answer(operations int, verdict string) answer {
	return answer{Operations: operations, Took: time.Since(c.began), Verdict: verdict}
}

const childLimit = 5 * time.Minute

// runInChild runs a task in a child process.
func runInChild(ctx context.Context, t task) (a answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, childLimit)
	defer cancel()
	self, err := os.Executable()
	if err != nil {
		return a, fmt.Errorf("start a child for %s: %w", t.Name, err)
	}
	order, _ := json.Marshal(t) // It has only strings and finite numbers.
	child := exec.CommandContext(ctx, self, "-child", string(order))
	child.Env = append(os.Environ(), "GOMAXPROCS=1")
	measured, err := benchmark.Measure(child, 0)
	if err != nil {
		return a, err
	}
	if err := json.Unmarshal([]byte(measured.Output), &a); err != nil {
		return a, fmt.Errorf("%s: invalid answer %q: %w", t.Name, measured.Output, err)
	}
	a.Peak = measured.Peak
	return a, nil
}

var replying sync.Mutex // never unlocked: only the first reply counts

// reply prints the answer of a child and exits.
func reply(a answer) {
	replying.Lock()
	if err := json.NewEncoder(os.Stdout).Encode(a); err != nil {
		log.Fatalln("answer:", err)
	}
	os.Exit(0)
}

// enforceLimit ends this child when a budget is exceeded.
func enforceLimit(operations int, most time.Duration, memory uint64) {
	const look = 20 * time.Millisecond
	go func() {
		for began := time.Now(); ; time.Sleep(look) {
			a := answer{Operations: operations, Took: time.Since(began)}
			switch {
			case a.Took > most:
				a.Unfinished = most.String()
				reply(a)
			case heap() > memory:
				a.Unfinished = fmt.Sprintf("%d GiB (after %s)", memory>>30, took(a.Took))
				reply(a)
			}
		}
	}()
}

// heap returns the size of the heap's objects.
func heap() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
