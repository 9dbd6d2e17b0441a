package syncs

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

// renameCalls has the numbers of rename, renameat and renameat2 on this architecture, and whether the call takes a
// directory before each path.
var renameCalls = map[string]map[uint32]bool{
	"amd64": {82: false, 264: true, 316: true},
	"arm64": {38: true, 276: true},
}[runtime.GOARCH]

// renameWatch looks for the first rename across a mount.
type renameWatch struct {
	mountpoint string
	log        io.Writer
	found      bool
}

func (w *renameWatch) inspect(call *interceptedCall) {
	if w.found {
		return
	}
	from, to, err := call.renamedPaths()
	if err != nil || filepath.Dir(from) == filepath.Dir(to) {
		return // the process may have ended, or may not be inspected
	}
	if w.isInside(from) != w.isInside(to) {
		w.found = true
		_, _ = fmt.Fprintf(w.log, "[capsize: the rename of %q to %q fails with EXDEV]\n", from, to) // the log never fails
	}
}

func (w *renameWatch) isInside(path string) bool {
	dir := filepath.Dir(path)
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved
	}
	return strings.HasPrefix(dir+"/", w.mountpoint+"/")
}

// renamedPaths returns the absolute paths of a call in renameCalls.
func (c *interceptedCall) renamedPaths() (from, to string, err error) {
	fromDir, fromAddress := int32(unix.AT_FDCWD), c.arguments[0]
	toDir, toAddress := int32(unix.AT_FDCWD), c.arguments[1]
	if renameCalls[c.number] {
		fromDir, fromAddress = int32(c.arguments[0]), c.arguments[1]
		toDir, toAddress = int32(c.arguments[2]), c.arguments[3]
	}
	from, err = c.pathAt(fromDir, fromAddress)
	if err != nil {
		return "", "", err
	}
	to, err = c.pathAt(toDir, toAddress)
	return from, to, err
}

// pathAt reads a path from the memory of the calling process, and resolves it against a directory of that process.
func (c *interceptedCall) pathAt(dir int32, address uint64) (string, error) {
	memory, err := os.Open(fmt.Sprintf("/proc/%d/mem", c.pid))
	if err != nil {
		return "", err
	}
	defer func() { _ = memory.Close() }() // it is only read
	buffer := make([]byte, unix.PathMax)
	n, _ := memory.ReadAt(buffer, int64(address)) // the mapping may end after the path
	name, _, isComplete := bytes.Cut(buffer[:n], []byte{0})
	if !isComplete {
		return "", unix.EFAULT
	}
	if filepath.IsAbs(string(name)) {
		return filepath.Clean(string(name)), nil
	}
	link := fmt.Sprintf("/proc/%d/fd/%d", c.pid, dir)
	if dir == unix.AT_FDCWD {
		link = fmt.Sprintf("/proc/%d/cwd", c.pid)
	}
	base, err := os.Readlink(link)
	return filepath.Join(base, string(name)), err
}
