//go:build linux && amd64

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep"
	"github.com/capsize-raft/capsize/internal/lockstep/job"
)

// result is what one test has done. Its outcome is passed, or says what has happened instead.
type result struct{ Outcome, Output string }

const passed = "passed"

// A way runs a script of the shell, and returns its output. An error means that the script has not reached its end.
type way struct {
	run      func(ctx context.Context, argv []string) (output string, err error)
	parallel int
	// timeout is the real time for a batch. It leaves room for a busy machine, because each test also has a timeout on
	// its own clock.
	timeout time.Duration
}

var (
	onLinux         = way{runNatively, 8 * runtime.NumCPU(), 5 * time.Minute} // most tests sleep
	underSupervisor = way{runSupervised, runtime.NumCPU(), 5 * time.Minute}
)

var environment = []string{"PATH=/usr/bin:/bin", "HOME=/tmp", "LANG=C.UTF-8", "PYTHONDONTWRITEBYTECODE=1"}

// runAll runs tests in batches, each of which gets new namespaces. It reports each result, one at a time.
func (s suite) runAll(tests []string, w way, report func(test string, r result)) error {
	var mu sync.Mutex
	var problem error
	var workers sync.WaitGroup
	slots := make(chan struct{}, w.parallel)
	for batch := range slices.Chunk(tests, s.batchSize) {
		slots <- struct{}{}
		workers.Go(func() {
			defer func() { <-slots }()
			found, err := s.runBatch(batch, w)
			mu.Lock()
			defer mu.Unlock()
			for _, test := range slices.Sorted(maps.Keys(found)) {
				report(test, found[test])
			}
			if err != nil {
				problem = err
			}
		})
	}
	workers.Wait()
	return problem
}

// runBatch runs some tests one after the other. If one of them ends the whole script, the others get another one.
func (s suite) runBatch(tests []string, w way) (map[string]result, error) {
	const slow = 10 * time.Second
	results := make(map[string]result)
	for len(tests) > 0 {
		ctx, cancel := context.WithTimeout(context.Background(), w.timeout)
		began := time.Now()
		output, err := w.run(ctx, slices.Concat([]string{"/bin/sh", "-c", s.script, s.dir()}, tests))
		err = cmp.Or(ctx.Err(), err) // the supervisor reports no error if its interrupt has ended the script
		cancel()
		if took := time.Since(began); *isVerbose && took > slow {
			fmt.Printf("slow      %s %s and up to %d others: %.0f s\n", s, tests[0], len(tests)-1, took.Seconds())
		}
		if errors.Is(err, lockstep.ErrUnavailable) {
			return nil, err
		}
		if errors.Is(err, context.DeadlineExceeded) && len(tests) > 1 { // any of them may have used up the time
			for _, test := range tests {
				alone, err := s.runBatch([]string{test}, w)
				if err != nil {
					return nil, err
				}
				maps.Copy(results, alone)
			}
			return results, nil
		}
		rest := parseResults(output, results)
		tests = slices.DeleteFunc(slices.Clone(tests), func(name string) bool { return results[name].Outcome != "" })
		if len(tests) > 0 {
			results[tests[0]] = result{fmt.Sprintf("it has no result (%v)", err), rest}
			tests = tests[1:]
		}
	}
	return results, nil
}

var resultLine = regexp.MustCompile(`(?m)^RESULT (\S+) (\d+)\n`)

// parseResults adds the results in the output of a script, and returns what follows the last one.
func parseResults(output string, results map[string]result) (rest string) {
	const maxOutput = 2000
	for {
		at := resultLine.FindStringSubmatchIndex(output)
		if at == nil {
			return output[max(len(output)-maxOutput, 0):]
		}
		r := result{Outcome: passed}
		if status := output[at[4]:at[5]]; status != "0" {
			r = result{"its exit status is " + status, output[max(at[0]-maxOutput, 0):at[0]]}
		}
		results[output[at[2]:at[3]]] = r
		output = output[at[1]:]
	}
}

func runSupervised(ctx context.Context, argv []string) (string, error) {
	start := time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)
	result, err := lockstep.Run(ctx, job.Job{Argv: argv, Env: environment, Seed: *seed, Start: start})
	return result.Output, err
}

// roleVariable makes this program prepare the namespaces of a test, if its value is nativeRole.
const roleVariable, nativeRole = "CAPSIZE_SUITES_ROLE", "native"

// runNatively shares no code with the supervisor, whose settings of the kernel are among what is compared.
func runNatively(ctx context.Context, argv []string) (string, error) {
	command := exec.CommandContext(ctx, "/proc/self/exe", argv...)
	command.Env = []string{roleVariable + "=" + nativeRole}
	command.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWNET | unix.CLONE_NEWPID | unix.CLONE_NEWIPC,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: os.Getuid(), HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: os.Getgid(), HostID: os.Getgid(), Size: 1}},
		AmbientCaps: []uintptr{unix.CAP_SYS_ADMIN, unix.CAP_NET_ADMIN}, Setsid: true, Pdeathsig: unix.SIGKILL,
	}
	file, err := os.CreateTemp("", "capsize-suite-") // the supervisor also collects the output in a file
	if err != nil {
		return "", err
	}
	defer func() { _ = os.Remove(file.Name()) }() // what remains only takes space
	defer func() { _ = file.Close() }()           // only the test writes to it
	command.Stdout = file
	command.Stderr = file
	exit := command.Run()
	output, err := os.ReadFile(file.Name())
	return string(output), errors.Join(exit, err)
}

// becomeNativeTest runs in the namespaces of [runNatively], and returns only if it cannot execute its command.
func becomeNativeTest(argv []string) error {
	runtime.LockOSThread() // capabilities belong to a thread
	for dir, kind := range map[string]string{"/proc": "proc", "/run": "tmpfs", "/tmp": "tmpfs", "/dev/shm": "tmpfs"} {
		if err := unix.Mount(kind, dir, kind, unix.MS_NOSUID|unix.MS_NODEV, ""); err != nil {
			return fmt.Errorf("mount %s: %w", dir, err)
		}
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	loopback, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	loopback.SetUint16(unix.IFF_UP)
	if err := unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, loopback); err != nil {
		return fmt.Errorf("start the loopback interface: %w", err)
	}
	if err := unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0); err != nil {
		return fmt.Errorf("drop the capabilities: %w", err)
	}
	if err := os.Chdir("/run"); err != nil {
		return err
	}
	return syscall.Exec(argv[0], argv, environment)
}

// repeatAsNobody runs this program again without privileges, because as root some tests would change the machine.
func repeatAsNobody() error {
	const nobody = 65534
	dirs, err := filepath.Glob(filepath.Join(*directory, "*", readyName))
	if err != nil {
		return err
	}
	for _, ready := range dirs {
		if err := os.Chown(filepath.Dir(ready), nobody, nobody); err != nil {
			return err
		}
	}
	command := exec.Command("/proc/self/exe", os.Args[1:]...)
	command.Dir = "/"
	command.Stdout = os.Stdout
	command.Stderr = os.Stderr
	command.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	err = command.Run()
	if exit, hasExited := errors.AsType[*exec.ExitError](err); hasExited {
		os.Exit(exit.ExitCode()) // it has printed its reason
	}
	return err
}
