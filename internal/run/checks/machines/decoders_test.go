package machines

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// tally is a state machine whose snapshot is binary, and has its counts in another order each time.
type tally struct {
	counts map[byte]byte
	saves  int
}

func (s *tally) save(w io.Writer) error {
	names := slices.Sorted(maps.Keys(s.counts))
	s.saves++
	if s.saves%2 == 0 {
		slices.Reverse(names)
	}
	for _, name := range names {
		if _, err := w.Write([]byte{0xff, name, s.counts[name]}); err != nil {
			return err
		}
	}
	return nil
}

// Decode is found by its name.
func (*tally) Decode(snapshot []byte) (any, error) {
	counts := make(map[string]byte)
	for entry := range slices.Chunk(snapshot, 3) {
		counts[string(entry[1:2])] = entry[2]
	}
	return map[string]any{"counts": counts}, nil
}

// Reject is found by its name.
func (*tally) Reject([]byte) (any, error) { return nil, errors.New("wrong version") }

// comparedTallies returns the observations about two nodes, of which the second may skip an entry.
func comparedTallies(t *testing.T, method string, skips bool) (byKey map[string]string, err error) {
	byKey = make(map[string]string)
	synctest.Test(t, func(*testing.T) {
		r := Begin(10, func() bool { return true }, Decoder{Method: method})
		for node := range 2 {
			s := &tally{counts: make(map[byte]byte), saves: node}
			m := r.start(&Machine{application: s, node: fmt.Sprint("n", node+1), group: 1, save: s.save})
			for index := uint64(1); index <= 64; index++ {
				m.WillApply(index, nil)
				if !skips || node == 0 || index != 21 {
					s.counts['a'+byte(index%2)]++
				}
				m.Applied(nil)
			}
		}
		for _, o := range r.Compare(time.Time{}, nil, func() {}) {
			byKey[o.Key] = o.Text
		}
		err = r.DecodeError()
	})
	return byKey, err
}

func TestADecoderTellsAnotherOrderFromAnotherState(t *testing.T) {
	if seen, _ := comparedTallies(t, "", false); !strings.Contains(seen[evidence.StatesUncompared], "snapshot-decoder") {
		t.Errorf("without a decoder: %q", seen)
	}
	if seen, err := comparedTallies(t, "Decode", false); len(seen) != 1 || err != nil {
		t.Errorf("equal states: %q, %v", seen, err)
	}
	if seen, _ := comparedTallies(t, "Decode", true); !strings.Contains(seen[evidence.StatesDiffer], "counts.b is 16 on n1") {
		t.Errorf("different states: %q", seen)
	}
	for method, want := range map[string]string{"Reject": "wrong version", "decode": "has no method decode("} {
		if _, err := comparedTallies(t, method, false); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: the error is %v, want %q", method, err, want)
		}
	}
}
