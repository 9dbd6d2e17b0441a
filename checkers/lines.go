package checkers

import (
	"bufio"
	"context"
	"errors"
	"io"
	"math"
	"os"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/logfile"
)

// Damage describes a file of a run that is no longer what the run recorded.
type Damage struct {
	// IntactLines is the number of lines at its beginning that are known to be unchanged.
	IntactLines int
	// Why names the file, and the first line that may be wrong.
	Why string
}

// IntactLines returns how many lines at the beginning of a file are evidence.
func IntactLines(r *Run, path string) int {
	if damage, damaged := r.Damaged[path]; damaged {
		return damage.IntactLines
	}
	return math.MaxInt
}

// EachWholeLine is EachLine without the lines that may be incomplete or changed, in which a number or a digest would
// be wrong.
func EachWholeLine(r *Run, ctx context.Context, path string, do func(number int, text string)) error {
	end, err := files.Tail(path, 0, 1)
	if err != nil {
		return err
	}
	intact := IntactLines(r, path)
	number, text := 0, ""
	flush := func() {
		if number > 0 && number <= intact {
			do(number, text)
		}
	}
	err = EachLine(ctx, path, func(nextNumber int, next string) {
		flush()
		number, text = nextNumber, next
	})
	if end == "\n" {
		flush()
	}
	return err
}

// EachLine calls do with the lines of a log, from 1, as a terminal shows them. So they have no colours, and do is
// called again with the same number after a carriage return. It truncates only a line that is larger than any log of a
// run.
func EachLine(ctx context.Context, path string, do func(number int, text string)) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // The file is only read.
	lines := bufio.NewReader(file)
	var whole []byte
	for number := 1; ; number++ {
		line, cut, err := lines.ReadLine()
		if errors.Is(err, io.EOF) {
			return nil
		}
		whole = append(whole[:0], line...)
		for cut && err == nil {
			line, cut, err = lines.ReadLine()
			whole = append(whole, line[:min(len(line), max(0, logfile.MaxSize-len(whole)))]...)
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if number%4096 == 0 && ctx.Err() != nil {
			return context.Cause(ctx)
		}
		for text := range logfile.Shown(string(whole)) {
			do(number, text)
		}
	}
}
