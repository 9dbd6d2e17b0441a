package nightly

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/harness"
)

// Shard is a part of a matrix, so that several machines can share it. The zero value is the whole matrix.
type Shard struct{ Nth, Of int } // from 1

// ParseShard reads a part such as "3/10".
func ParseShard(text string) (Shard, error) {
	if text == "" {
		return Shard{}, nil
	}
	nth, of, _ := strings.Cut(text, "/")
	var s Shard
	var err error
	if s.Nth, err = strconv.Atoi(nth); err == nil {
		s.Of, err = strconv.Atoi(of)
	}
	if err != nil || s.Nth < 1 || s.Nth > s.Of {
		return Shard{}, harness.InvalidValue("--shard", text, "a part of the tests, such as 3/10 for the third of ten")
	}
	return s, nil
}

// String returns "3/10", and "" for the whole matrix.
func (s Shard) String() string {
	if s.Of == 0 {
		return ""
	}
	return fmt.Sprintf("%d/%d", s.Nth, s.Of)
}

// part returns the tests of the shard. It depends on the order in the matrix alone, so that machines whose nightly runs
// have different seeds still run each test once.
func (s Shard) part(tests []Test) ([]Test, error) {
	if s.Of == 0 {
		return tests, nil
	}
	if s.Of > len(tests) {
		return nil, harness.InvalidValue("--shard", s.String(),
			fmt.Sprintf("at most %d parts, one for each test", len(tests)))
	}
	var part []Test
	for i := s.Nth - 1; i < len(tests); i += s.Of {
		part = append(part, tests[i])
	}
	return part, nil
}
