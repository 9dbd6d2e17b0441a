package guest

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"strings"
	"unsafe"
)

// Path is the data of a request about a file. It ends with a zero byte.
type Path [4096]byte

func requestAbout(kind uintptr, number int64, path string) (answer string, err error) {
	buffer := new(Path)
	copy(buffer[:len(buffer)-1], path)
	err = request(kind, number, unsafe.Pointer(buffer))
	text, _, _ := bytes.Cut(buffer[:], []byte{0})
	return string(text), err
}

// LookPath is like [exec.LookPath]. If there is a supervisor, it does the search, so that the directories which lack
// the program do not affect this process.
func LookPath(name string) (string, error) {
	if !IsSupervised() || strings.Contains(name, "/") {
		return exec.LookPath(name)
	}
	path, err := requestAbout(FindProgram, 0, name)
	if err != nil {
		return "", &exec.Error{Name: name, Err: exec.ErrNotFound}
	}
	return path, nil
}

// Command is like [exec.CommandContext], and uses [LookPath].
func Command(ctx context.Context, argv []string) *exec.Cmd {
	program := argv[0]
	if IsSupervised() {
		if path, err := LookPath(program); err == nil {
			program = path
		}
	}
	command := exec.CommandContext(ctx, program, argv[1:]...)
	command.Args[0] = argv[0]
	return command
}

// IsShared reports whether a supervised process shares a file with the real machine, so that it may differ between two
// runs. The file need not exist. Without a supervisor the result is false.
func IsShared(path string) bool {
	if !IsSupervised() {
		return false
	}
	_, err := requestAbout(AskIfPrivate, 0, path)
	return err != nil
}

// SharedState returns the files at or below a shared path that may have the state of a node, because a supervised
// process has changed them, and they contain the key that every test writes first. The supervisor looks for them, so
// that no other file affects this process.
func SharedState(path string) []string {
	list, err := requestAbout(FindState, 0, path)
	if err != nil {
		return nil
	}
	return strings.Split(list, "\n")
}

// FollowLog tells the supervisor, if there is one, that this process appends all that it reads from a pipe to a log.
func FollowLog(pipe *os.File, log string) {
	if !IsSupervised() {
		return
	}
	// Without the request the log only lacks its exact times. Unlike Fd, Control does not make the pipe block.
	if raw, err := pipe.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _, _ = requestAbout(FollowLogAt, int64(fd), log) })
	}
}
