package workcopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Hunk is a place at which lines of a text were added, removed or both.
type Hunk struct {
	// From and To are the bounds of the added lines in a slice of the new text's lines.
	From, To int
	Removed  []string
}

// Diff compares each text in after with the text at the same index in before, and returns the hunks by that index. An
// empty text is a file that does not exist, and a new file that resembles a deleted one is compared with that.
func Diff(ctx context.Context, before, after []string) (map[int][]Hunk, error) {
	dir, err := os.MkdirTemp("", "capsize-diff-")
	if err != nil {
		return nil, err
	}
	// What remains is in the directory for temporary files.
	defer func() { _ = os.RemoveAll(dir) }()
	err = errors.Join(writeNumbered(filepath.Join(dir, "old"), before), writeNumbered(filepath.Join(dir, "new"), after))
	if err != nil {
		return nil, err
	}
	command := repository{ctx, dir}.command("diff", "--no-index", "--find-renames", "--unified=0", "--no-prefix",
		"--inter-hunk-context=0", "--no-color", "--no-ext-diff", "--no-textconv", "--text", "--histogram", "old", "new")
	command.Env = append(command.Env, "GIT_DIFF_OPTS=")
	patch, err := command.Output()
	differs := command.ProcessState.ExitCode() == 1 && len(patch) > 0
	if err != nil && !differs {
		return nil, fmt.Errorf("git diff: %s", messageOf(err))
	}
	return parsePatch(string(patch)), nil
}

// writeNumbered names the files by numbers, which Git never quotes.
func writeNumbered(dir string, texts []string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	for i, text := range texts {
		if text == "" {
			continue
		}
		if err := os.WriteFile(filepath.Join(dir, strconv.Itoa(i)), []byte(text), 0o600); err != nil {
			return err
		}
	}
	return nil
}

var (
	fileHeader = lazy.Compile(`^diff --git .*/(\d{1,9})$`)
	hunkHeader = lazy.Compile(`^@@ \S+ \+(\d{1,9})(?:,(\d{1,9}))? @@`)
)

func parsePatch(patch string) map[int][]Hunk {
	number := func(digits string) int {
		n, _ := strconv.Atoi(digits) // The patterns admit only numbers.
		return n
	}
	hunks := make(map[int][]Hunk)
	file := 0
	for line := range strings.SplitSeq(patch, "\n") {
		if match := fileHeader.FindStringSubmatch(line); match != nil {
			file = number(match[1])
		}
		if match := hunkHeader.FindStringSubmatch(line); match != nil {
			from, added := number(match[1]), number(cmp.Or(match[2], "1"))
			if added > 0 {
				// A header counts from 1, and names the preceding line if none was added.
				from = max(0, from-1)
			}
			hunks[file] = append(hunks[file], Hunk{From: from, To: from + added})
		}
		if removed, is := strings.CutPrefix(line, "-"); is && len(hunks[file]) > 0 {
			last := &hunks[file][len(hunks[file])-1]
			last.Removed = append(last.Removed, removed)
		}
	}
	return hunks
}
