package command

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/nodes/payload"
)

// compileLines validates the regular expressions for the lines of a node's log.
func (s *Spec) compileLines() (err error) {
	if min(s.MaxKeySize, s.MaxBatchSize) < 0 || max(s.MaxKeySize, s.MaxBatchSize) > payload.MaxSize {
		return fmt.Errorf("max-key-size and max-batch-size: want 0 to %d bytes", payload.MaxSize)
	}
	if s.MaxValueSize < 0 || s.MaxValueSize > payload.MaxSize {
		return fmt.Errorf("max-value-size: %d: want up to %d bytes", s.MaxValueSize, payload.MaxSize)
	}
	if s.VoteLineAfterSync && s.VoteLine == "" {
		return errors.New("vote-line-after-sync: want vote-line too")
	}
	if s.lines.LeaderLine, err = expression("leader-line", s.LeaderLine); err != nil {
		return err
	}
	if s.lines.LeaderLine != nil && !capturesTerm(s.lines.LeaderLine) {
		return fmt.Errorf("leader-line: %q: want a group around the term: (?P<term>\\d+)", s.LeaderLine)
	}
	if s.lines.RoleLine, err = linePattern("role-line", s.RoleLine, "term", "role"); err != nil {
		return err
	}
	if s.lines.VoteLine, err = linePattern("vote-line", s.VoteLine, "term", "candidate"); err != nil {
		return err
	}
	s.lines.ApplyLine, err = linePattern("apply-line", s.ApplyLine, "index", "digest")
	return err
}

// linePattern compiles a regular expression that must have groups of these names, and may name the Raft group.
func linePattern(key, pattern string, names ...string) (*regexp.Regexp, error) {
	line, err := expression(key, pattern)
	if line == nil {
		return nil, err
	}
	known := slices.Concat(names, []string{"group", "incarnation"})
	for _, name := range line.SubexpNames() {
		if name != "" && !slices.Contains(known, name) {
			return nil, fmt.Errorf("%s: unknown name (?P<%s>…); there are %s", key, name, strings.Join(known, ", "))
		}
	}
	for _, name := range names {
		if line.SubexpIndex(name) < 0 {
			return nil, fmt.Errorf("%s: %q: want a group (?P<%s>…) around the %[3]s", key, pattern, name)
		}
	}
	return line, nil
}

// capturesTerm reports whether a pattern has a group for the term. Its first group is that, unless it has groups with
// other meanings.
func capturesTerm(line *regexp.Regexp) bool {
	if line.SubexpIndex("term") >= 0 {
		return true
	}
	hasOtherGroups := line.SubexpIndex("group") > 0 || line.SubexpIndex("incarnation") > 0
	return line.NumSubexp() > 0 && !hasOtherGroups
}
