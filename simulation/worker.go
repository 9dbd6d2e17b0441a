//go:build !wasip1

package simulation

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/minimize"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// share is what a worker tries, until a seed fails. A worker is a process, since a node can end it.
type share struct {
	Call string // of Test
	Seed string // the first, as in CAPSIZE_SEED
	Step uint64 // to the next seed
	Runs int
	Each int // runs of a seed, since the order of goroutines differs each time
	wanted
}

// wanted is the failure that a person or a search wants of a seed.
type wanted struct {
	Checker string // that must find the violation; empty: any
	Twice   bool   // the seed must fail again: a failure that does not come back with its seed is of no use
	Report  bool   // the failure has a report
}

// message is what a worker reports of a seed: that it begins, then the faults, then the result.
type message struct {
	Seed       uint64
	Runs       int // so far, with this one
	Faults     []schedule.Step
	Done       bool
	Virtual    time.Duration
	Operations int
	decision
	Failure string // for people; empty: the seed did not fail
}

// ended stands for the checker if the process has ended.
const ended = "process"

// work tries the seeds of a share, and reports each.
func work(t *testing.T, plan *Plan, s share, start func(*Node) (Server, error)) {
	t.Helper()
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400) // a seed allocates much and keeps little
	plan, first, err := plan.at(s.Seed)
	if err != nil {
		t.Fatal(err)
	}
	report := json.NewEncoder(os.NewFile(reportFile, "report"))
	tell := func(m message) {
		if err := report.Encode(m); err != nil {
			t.Fatalf("report a seed: %v", err) // the search has ended
		}
	}
	for run := 1; run <= s.Runs; run++ {
		seed := first + uint64((run-1)/s.Each)*s.Step
		plan.planned = func(faults []schedule.Step) { tell(message{Seed: seed, Runs: run, Faults: faults}) }
		tell(message{Seed: seed, Runs: run})
		try := func() message { return s.message(t, plan, play(t, plan, seed, start)) }
		m := try()
		for left := minimize.Repetitions(run, confidence); s.Twice && m.Failure != ""; left-- {
			if left == 0 {
				m.Failure = ""
			} else if try().Failure != "" {
				break
			}
		}
		m.Runs = run
		tell(m)
		if m.Failure != "" {
			return
		}
	}
}

// message judges a seed that was tried.
func (w wanted) message(t *testing.T, plan *Plan, one *outcome) message {
	m := message{
		Seed: one.Seed, Runs: 1, Faults: one.Schedule.Steps, Done: true, Virtual: one.Virtual,
		Operations: one.operations(), decision: one.judge(t.Context(), plan),
	}
	if m.Failed && (w.Checker == "" || w.Checker == m.Checker) {
		m.Failure = m.String()
		if w.Report && m.judgement != nil {
			m.Failure = one.report(t, plan, m.judgement)
		}
	}
	return m
}

// crash returns the message about a seed that has ended its process.
func crash(t *testing.T, plan *Plan, last message, err error, output string) message {
	last.decision = decision{Checker: ended, Why: err.Error(), Failed: true}
	last.Failure = fmt.Sprintf("seed %d ended the process: %v\n%s\nrepeat: %s",
		last.Seed, err, excerpt(output), repeatLine(t, plan, last.Seed))
	return last
}

// runner tries a share, natively or as WebAssembly. It calls each for every result, and returns the last message.
type runner func(ctx context.Context, share share, each func(message)) message

// worker is the runner of a native process.
func (s *searching) worker(ctx context.Context, share share, each func(message)) message {
	s.t.Helper()
	plan, _, err := s.plan.at(share.Seed)
	if err != nil {
		return message{Failure: err.Error()}
	}
	read, write, err := os.Pipe()
	if err != nil {
		return message{Failure: err.Error()}
	}
	defer func() { _ = read.Close() }() // it was only read
	text, err := json.Marshal(share)
	if err != nil {
		return message{Failure: err.Error()}
	}
	command := exec.CommandContext(ctx, os.Args[0], "-test.run="+pattern(s.t), "-test.timeout=0",
		fmt.Sprintf("-test.short=%t", testing.Short()))
	command.Env = append(os.Environ(), workerVariable+"="+string(text), filesVariable+"="+s.t.TempDir())
	command.ExtraFiles = []*os.File{write}
	var output bytes.Buffer
	command.Stdout, command.Stderr = &output, &output
	err = command.Start()
	_ = write.Close() // the process has its own
	if err != nil {
		return message{Failure: err.Error()}
	}
	var last message
	for decoder := json.NewDecoder(read); ; {
		var m message
		if decoder.Decode(&m) != nil {
			break
		}
		if last = m; m.Done {
			each(m)
		}
	}
	if err := command.Wait(); err != nil && ctx.Err() == nil {
		return crash(s.t, plan, last, err, output.String())
	}
	return last
}
