// Package procstat reads the status of a Linux process from /proc/PID/stat (proc_pid_stat(5)).
package procstat

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// Stat is the status of a process or of a thread.
type Stat struct {
	Pid                    int
	Name                   string
	State                  byte
	Parent, Group, Session int
	HasTerminal            bool
	Start                  uint64 // in clock ticks since boot
}

// Ended reports whether the process has ended. It keeps its ID and its status until its parent waits for it.
func (s Stat) Ended() bool { return s.State == 'Z' || s.State == 'X' || s.State == 'x' }

// Read returns the status of a process. The error is [os.ErrNotExist] if there is no such process.
func Read(pid int) (Stat, error) { return ReadFile("/proc/" + strconv.Itoa(pid) + "/stat") }

// ReadFile is like Read for the path of a status, such as that of a thread.
func ReadFile(path string) (Stat, error) {
	text, err := Text(path)
	if errors.Is(err, syscall.ESRCH) { // the process disappeared after the file was opened
		err = fmt.Errorf("%s: %w", path, os.ErrNotExist)
	}
	if err != nil {
		return Stat{}, err
	}
	return Parse(text)
}

// Text returns the content of a file in /proc. The agents poll such files, and [os.ReadFile] would more than double the
// number of system calls, because it asks for the size and offers the file to the runtime's poller.
func Text(path string) (string, error) {
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	for errors.Is(err, syscall.EINTR) {
		fd, err = syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	}
	if err != nil {
		return "", &os.PathError{Op: "open", Path: path, Err: err}
	}
	defer func() { _ = syscall.Close(fd) }() // only read
	var text strings.Builder
	var buffer [2048]byte
	for {
		n, err := syscall.Read(fd, buffer[:])
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return "", &os.PathError{Op: "read", Path: path, Err: err}
		case n == 0:
			return text.String(), nil
		default:
			text.Write(buffer[:n])
		}
	}
}

// Parse parses the text of a status.
func Parse(text string) (Stat, error) {
	pid, rest, _ := strings.Cut(text, " (")
	name, rest, _ := strings.CutLast(rest, ")") // The command, in parentheses, may itself contain any byte.
	fields := strings.Fields(rest)
	const state, parent, group, session, terminal, start = 0, 1, 2, 3, 4, 19 // the manual counts from 3 here
	if len(fields) <= start {
		return Stat{}, fmt.Errorf("%.100q is not the status of a process", text)
	}
	s := Stat{Name: name, State: fields[state][0], HasTerminal: fields[terminal] != "0"}
	var errs [5]error
	s.Pid, errs[0] = strconv.Atoi(pid)
	s.Parent, errs[1] = strconv.Atoi(fields[parent])
	s.Group, errs[2] = strconv.Atoi(fields[group])
	s.Session, errs[3] = strconv.Atoi(fields[session])
	s.Start, errs[4] = strconv.ParseUint(fields[start], 10, 64)
	return s, errors.Join(errs[:]...)
}
