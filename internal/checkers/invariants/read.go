package invariants

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/checkers/tracefile"
)

const (
	maxLine    = 1 << 20 // bytes; every event is shorter
	checkEvery = 1 << 12 // lines between two checks of the context
)

// Read calls yield with every event of a node's trace file, in order. If members have a name and an ID,
// such as n4#7, or only #7 in the trace of a node that does not know the name yet, the events have the
// ID only, #7: a member that was removed and added again under its old name has another ID, and is
// another node for the checker, as it is for Raft. [Event.Owner] has the name. An incomplete last line
// is ignored: the node was killed during a write. An invalid line, or one of another node, is an error
// with file and line; then the rest of the trace is missing (see [Checker.Incomplete]).
func Read(ctx context.Context, path, node string, yield func(Event)) error {
	file, err := tracefile.Open(ctx, path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // only read
	return ReadFrom(ctx, file, path, node, yield)
}

// ReadFrom is [Read] for lines of the trace file with that path.
func ReadFrom(ctx context.Context, r io.Reader, path, node string, yield func(Event)) error {
	lines := files.NewLineReader(r, maxLine)
	var bad error // of the previous line: an error only if another line follows
	for number := 1; ; number++ {
		line, err := lines.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil // the rest is an incomplete line
		case err != nil:
			return fmt.Errorf("read trace %s:%d: %w", path, number, err)
		case bad != nil:
			return bad
		case number%checkEvery == 0 && ctx.Err() != nil:
			return fmt.Errorf("read trace %s: %w", path, context.Cause(ctx))
		}
		if line = bytes.TrimSpace(line); len(line) == 0 {
			continue
		}
		e, err := Decode(line)
		if name, _, _ := strings.Cut(e.Node, "#"); err == nil && name != node {
			err = fmt.Errorf("the event is of node %q, not %q", e.Node, node)
		}
		if err != nil {
			bad = fmt.Errorf("trace %s:%d: %w", path, number, err)
			continue
		}
		e.Owner = node
		e.identify()
		yield(e)
	}
}

// identify replaces each member's name by its ID, if it has one.
func (e *Event) identify() { e.rename(identity) }

// Named returns the event with other names for the members.
func (e Event) Named(called func(member string) string) Event {
	e.Voters = slices.Clone(e.Voters)
	for _, conf := range []**Conf{&e.Conf, &e.Old, &e.New, &e.Logged} {
		if *conf != nil {
			c := **conf
			c.Voters, c.Outgoing, c.Learners, c.Next = slices.Clone(c.Voters), slices.Clone(c.Outgoing),
				slices.Clone(c.Learners), slices.Clone(c.Next)
			*conf = &c
		}
	}
	e.rename(called)
	return e
}

func (e *Event) rename(called func(member string) string) {
	for _, name := range []*string{&e.Node, &e.Vote, &e.Candidate, &e.To, &e.Peer} {
		*name = called(*name)
	}
	lists := [][]string{e.Voters}
	for _, conf := range []*Conf{e.Conf, e.Old, e.New, e.Logged} {
		if conf != nil {
			lists = append(lists, conf.Voters, conf.Outgoing, conf.Learners, conf.Next)
		}
	}
	for _, list := range lists {
		for i := range list {
			list[i] = called(list[i])
		}
		slices.Sort(list) // by the new names
	}
}

func identity(name string) string {
	if at := strings.LastIndexByte(name, '#'); at >= 0 {
		return name[at:]
	}
	return name
}
