//go:build go1.23

// Package compare prints what the kernel answers, so that a test can compare the simulated one with Linux. It prints
// nothing that Linux may answer in several ways, or that depends on timing.
package compare

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"
)

// say prints a line for the comparison. Of an error it prints the cause, without addresses and paths.
func say(values ...any) {
	for i, value := range values {
		var errno syscall.Errno
		var failed *net.OpError
		switch err, _ := value.(error); {
		case errors.As(err, &errno):
			values[i] = errno
		case errors.As(err, &failed):
			values[i] = failed.Err
		}
	}
	fmt.Print("= ", fmt.Sprintln(values...))
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// Run works in the current directory, and in another one that has the files old and gone.
func Run(outside string) {
	home := must(os.Getwd())
	syscall.Umask(0o022)
	in := func(dir string, f func()) {
		dir = filepath.Join(dir, "compare")
		check(os.RemoveAll(dir))
		check(os.Mkdir(dir, 0o755))
		check(os.Chdir(dir))
		f()
	}
	for _, program := range []func(){
		mappedFiles, locks, fileTimes, pipes, clocks, signals, machine, streams, rawReads, resets, wholeWrites, datagrams,
		signalActions, func() { filesOfTheMachine(outside) },
	} {
		in(home, program)
	}
	for seed := range uint64(40) {
		in([]string{home, outside}[seed%2], func() { randomFileCalls(seed) })
	}
	for seed := range uint64(30) {
		in(home, func() { randomStreamCalls(seed) })
	}
	check(os.Chdir(home))
	say("end")
}
