package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
)

const (
	pollInterval = 5 * time.Millisecond
	// for a phase to begin: on a busy machine the installation of three nodes takes minutes
	phaseLimit  = 10 * time.Minute
	victimLimit = 5 * time.Minute // for the victim to exist
	endLimit    = 3 * time.Minute // for a run to end after the kill, beyond its time limit
	stopLimit   = time.Minute     // for a run to end after SIGINT
	callLimit   = 3 * time.Minute // for checker clean and checker check
)

// caseVariable is the environment variable that identifies the processes of a case.
const caseVariable = "STORM_CASE"

// Parts of lines in the checker's output that mark the beginning of a phase.
const (
	nodesReady = " nodes ready ("
	finalReads = "final reads on every node"
)

// test is one run of the checker.
type test struct {
	*suite
	Case
	dir     string // of the case
	out     string // file with the checker's output
	checker *exec.Cmd
	ended   chan struct{}

	id     string // of the run
	runDir string
	served time.Time // when all nodes were ready
}

// result is the result of a case.
type result struct {
	Case
	killed  string // empty if the run ended first
	verdict string
	checked string   // verdict of checker check
	left    []string // leftovers after checker clean
	bad     []string
}

func (r result) line() string {
	text := fmt.Sprintf("%4d  %-6s  %-22s  %-20s  %s; rechecked: %s", r.number, r.cluster, r.killed,
		r.when(), r.verdict, r.checked)
	if len(r.bad) > 0 {
		text += "\n      PROBLEM: " + strings.Join(r.bad, "; ")
	}
	return text
}

// runCase starts a run, kills the victim, waits for the end, cleans up and checks for leftovers.
func (s *suite) runCase(ctx context.Context, c Case) (r result) {
	r = result{Case: c, verdict: "none", checked: "not"}
	t := &test{suite: s, Case: c, dir: filepath.Join(s.dir, strconv.Itoa(c.number)), ended: make(chan struct{})}
	problem := func(format string, args ...any) { r.bad = append(r.bad, fmt.Sprintf(format, args...)) }
	if err := t.start(); err != nil {
		problem("cannot start a run: %v", err)
		return r
	}
	defer func() {
		if !s.keep && len(r.bad) == 0 {
			_ = os.RemoveAll(t.dir)
		}
	}()
	if t.await(ctx, c.phase) && t.sleep(ctx, c.after) {
		r.killed = t.killWhenPresent(ctx)
	}
	if !t.wait(ctx, timeLimit+endLimit) {
		problem("the checker did not end within %s", timeLimit+endLimit)
		_ = t.checker.Process.Signal(os.Interrupt)
		if !t.wait(ctx, stopLimit) {
			problem("the checker did not end within %s of SIGINT", stopLimit)
			_ = t.checker.Process.Kill()
			<-t.ended
		}
	}
	t.readOutput() // It may have created its run just before it ended.
	if s.hosts != nil && c.cluster == ssh {
		if err := s.hosts.restore(ctx); err != nil {
			problem("cannot restore the hosts: %v", err)
		}
	}
	if running := t.awaitProcesses(ctx); len(running) > 0 {
		problem("still running after %s: %s", processLimit, strings.Join(running, ", "))
	}
	if output, status := t.call(ctx, append([]string{"clean"}, t.where()...)...); status != 0 {
		problem("checker clean: exit status %d: %s", status, output)
	}
	var blame string
	if r.verdict, blame = t.verdict(); blame == "" && t.recorded() {
		_, status := t.call(ctx, "check", t.runDir)
		r.checked = statusName(status)
		_, blame = t.verdict()
	}
	if blame != "" {
		problem("invalid verdict for a correct system: %s", blame)
	}
	if r.left = t.leftovers(ctx); len(r.left) > 0 {
		problem("left behind: %s", strings.Join(r.left, ", "))
	}
	return r
}

// where returns the flags for the cluster and the run directories.
func (t *test) where() []string {
	flags := []string{"--runs", filepath.Join(t.dir, "runs"), "--cluster", t.cluster}
	if t.cluster == ssh {
		flags = append(flags, t.hosts.flags()...)
	}
	return flags
}

// command returns a call of the checker with its own temporary directory and cache.
func (t *test) command(ctx context.Context, args ...string) *exec.Cmd {
	program := filepath.Join(t.bin, "checker")
	if t.phase == building {
		program = filepath.Join(t.alone, "checker")
	}
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = t.source
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%s/%d", caseVariable, t.suite.dir, t.number), "GOCACHE="+t.goCache,
		"TMPDIR="+t.tmp(), "XDG_CACHE_HOME="+t.cache())
	return cmd
}

func (t *test) tmp() string   { return filepath.Join(t.dir, "tmp") }
func (t *test) cache() string { return filepath.Join(t.dir, "cache") }

func (t *test) start() error {
	if err := errors.Join(os.MkdirAll(t.tmp(), 0o755), os.MkdirAll(t.cache(), 0o755)); err != nil {
		return err
	}
	t.out = filepath.Join(t.dir, "output")
	out, err := os.Create(t.out)
	if err != nil {
		return err
	}
	defer func() { _ = out.Close() }() // the checker has its own descriptor
	args := append([]string{
		"run", "--time-limit", timeLimit.String(), "--nemesis", t.faults, "--nemesis-interval", "2s", "--seed",
		strconv.FormatUint(t.seed, 10), "--ready-limit", "2m", "--rate", "200",
	}, t.where()...)
	if t.cluster != ssh {
		args = append(args, "--nodes", strconv.Itoa(nodes))
	}
	t.checker = t.command(context.Background(), args...)
	t.checker.Stdout, t.checker.Stderr = out, out
	t.checker.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must reach only the storm
	if err := t.checker.Start(); err != nil {
		return err
	}
	go func() { _ = t.checker.Wait(); close(t.ended) }()
	return nil
}

// readOutput returns the checker's output so far. It sets the run's ID and directory, and when the nodes were
// ready.
func (t *test) readOutput() string {
	output, _ := os.ReadFile(t.out) // empty if it cannot be read yet
	if t.id == "" {
		t.findRun()
	}
	if t.served.IsZero() && strings.Contains(string(output), nodesReady) {
		t.served = time.Now()
	}
	return string(output)
}

// findRun sets the ID and the directory of the run, if the checker has created that.
func (t *test) findRun() {
	dir, err := filepath.EvalSymlinks(filepath.Join(t.dir, "runs", "latest"))
	if err != nil {
		return
	}
	var facts struct {
		ID string `json:"id"`
	}
	data, _ := os.ReadFile(filepath.Join(dir, "run.json")) // It is empty if the file is still missing.
	if json.Unmarshal(data, &facts) == nil {
		t.id = facts.ID
		t.runDir = dir
	}
}

// await waits until a phase begins, and reports whether it did.
func (t *test) await(ctx context.Context, phase string) bool {
	for deadline := time.Now().Add(phaseLimit); time.Now().Before(deadline); {
		output := t.readOutput()
		begun := false
		switch phase {
		case building, starting:
			begun = t.id != ""
		case faulting:
			begun = !t.served.IsZero()
		case healing:
			begun = !t.served.IsZero() && time.Since(t.served) >= timeLimit
		case reading:
			begun = strings.Contains(output, finalReads)
		case collecting:
			begun = files.Exists(filepath.Join(t.runDir, "nodes"))
		case takingDown:
			begun = files.Exists(filepath.Join(t.runDir, "nodes", "n1")) &&
				files.Exists(filepath.Join(t.runDir, "nodes", "n2")) && files.Exists(filepath.Join(t.runDir, "nodes", "n3"))
		case judging:
			facts, _ := os.ReadFile(filepath.Join(t.runDir, "run.json"))
			begun = strings.Contains(string(facts), `"ended"`)
		}
		if begun {
			return true
		}
		if !t.sleep(ctx, pollInterval) {
			return false
		}
	}
	return false
}

// sleep reports whether the run is still active after d.
func (t *test) sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-t.ended:
	case <-ctx.Done():
	}
	return false
}

func (t *test) wait(ctx context.Context, limit time.Duration) bool {
	select {
	case <-t.ended:
		return true
	case <-time.After(limit):
		return false
	case <-ctx.Done():
		_ = t.checker.Process.Signal(os.Interrupt)
	}
	select {
	case <-t.ended:
		return true
	case <-time.After(stopLimit):
		return false
	}
}

// call runs another command of the checker, and returns its output and exit status.
func (t *test) call(ctx context.Context, args ...string) (string, int) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	cmd := t.command(ctx, args...)
	output, err := cmd.CombinedOutput()
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		return err.Error(), -1
	}
	return strings.TrimSpace(string(output)), cmd.ProcessState.ExitCode()
}

func (t *test) recorded() bool {
	return t.runDir != "" && files.Exists(filepath.Join(t.runDir, "history.jsonl"))
}

// verdict returns the verdict in the run directory, and the beginning of its headline if it is invalid.
func (t *test) verdict() (verdict, blame string) {
	data, err := os.ReadFile(filepath.Join(t.runDir, "verdict.json"))
	if err != nil {
		return "none", ""
	}
	var v struct {
		Status   int
		Headline string
	}
	if err := json.Unmarshal(data, &v); err != nil {
		return "unreadable: " + err.Error(), ""
	}
	if v.Status == 1 {
		blame = v.Headline[:min(len(v.Headline), 200)]
	}
	return statusName(v.Status), blame
}

func statusName(status int) string {
	names := map[int]string{0: "valid", 1: "invalid", 2: "unknown", 3: "harness failed"}
	if name, known := names[status]; known {
		return name
	}
	return fmt.Sprintf("exit status %d", status)
}
