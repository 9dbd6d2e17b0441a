package consensus

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/checkers/tracefile"
)

// A trace has one JSON line for each protocol event, with the event's name in "ev". It can have hundreds of megabytes
// with a few leaders, so a line is decoded only if it contains the name.

// leaderEvent is a line with "ev":"leader": a node became leader of a term.
type leaderEvent struct {
	Name  string `json:"ev"`
	Term  uint64 `json:"t"`
	Node  string `json:"node"`
	Group string `json:"group"`
}

var (
	leaderWord = []byte(`"leader"`)
	nameField  = []byte(`"ev"`)
	colon      = []byte(":")

	// tlaLeaderWord names the event in the format of etcd-raft.
	tlaLeaderWord = []byte(`"BecomeLeader"`)
)

const (
	// maxTraceLine limits the bytes of a line that is decoded. Other lines may be of any length.
	maxTraceLine = 1 << 20
	// askEvery is the number of lines between two checks of the context.
	askEvery = 1 << 14
)

// readLeaderEvents calls yield with the leader events and their line numbers. It tolerates a truncated last line: the
// node may have been killed while it wrote the line.
func readLeaderEvents(ctx context.Context, path string, yield func(line int, event leaderEvent)) error {
	file, err := tracefile.Open(ctx, path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // The file is only read.
	return scanLeaderEvents(ctx, path, file, yield)
}

func scanLeaderEvents(ctx context.Context, path string, r io.Reader, yield func(line int, event leaderEvent)) error {
	lines := files.NewLineReader(r, maxTraceLine)
	var bad error // A corrupt line is an error only if another line follows it.
	for number := 1; ; number++ {
		line, err := lines.Next()
		long := errors.Is(err, bufio.ErrBufferFull)
		for errors.Is(err, bufio.ErrBufferFull) {
			_, err = lines.Next() // The rest of a long line is skipped.
		}
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("read trace %s:%d: %w", path, number, err)
		case bad != nil:
			return bad
		case number%askEvery == 0 && ctx.Err() != nil:
			return fmt.Errorf("read trace %s: %w", path, context.Cause(ctx))
		case !long && bytes.Contains(line, tlaLeaderWord):
			if e, ok := invariants.DecodeTLA(line); ok && e.Kind == invariants.Leader {
				yield(number, leaderEvent{Term: e.Term})
			}
			continue
		case long || !namesLeader(line):
			continue
		}
		var event leaderEvent
		if err := json.Unmarshal(line, &event); err != nil {
			bad = fmt.Errorf("trace %s:%d is corrupt: %w", path, number, err)
		} else if event.Name == "leader" {
			yield(number, event)
		}
	}
}

// namesLeader reports whether a line has "ev":"leader", perhaps with spaces. Many lines have "role":"leader".
func namesLeader(line []byte) bool {
	for {
		i := bytes.Index(line, leaderWord)
		if i < 0 {
			return false
		}
		before := bytes.TrimRight(line[:i], " ")
		if name, ok := bytes.CutSuffix(before, colon); ok && bytes.HasSuffix(bytes.TrimRight(name, " "), nameField) {
			return true
		}
		line = line[i+len(leaderWord):]
	}
}
