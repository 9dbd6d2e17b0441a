package announce

import (
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/words"
)

// maxWarning limits the length of a warning, which may quote a file.
const maxWarning = 1000

var warnings = struct {
	sync.Mutex
	out  io.Writer
	said map[string]bool
}{out: os.Stderr, said: make(map[string]bool)}

// Warning says that a part of the user's input has no effect. It is for readers of files, which have no context and
// whose callers expect only errors. A search reads a file for each of its tests, so each warning is written only once.
func Warning(format string, args ...any) {
	line := words.SafeLine(fmt.Sprintf(format, args...), maxWarning)
	warnings.Lock()
	defer warnings.Unlock()
	if !warnings.said[line] {
		warnings.said[line] = true
		fmt.Fprintln(warnings.out, "warning:", line)
	}
}

// WarnTo sends the warnings of this process to out instead of standard error, and forgets the earlier ones.
func WarnTo(out io.Writer) {
	warnings.Lock()
	defer warnings.Unlock()
	warnings.out = out
	clear(warnings.said)
}
