package reports

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/reports/pictures"
)

// detailOf is the choice among operations with a violation in the middle of the run, and a fault.
func detailOf(ops []histories.Operation, guilty map[int]bool) *detail {
	drawn, _ := drawnOperations(&Run{}, ops)
	for i := range drawn {
		drawn[i].Proof = guilty[ops[i].Invoked]
	}
	return &detail{
		Timeline: &pictures.Timeline{
			Operations: drawn, End: pictures.Micros(fixtureSpan), Latency: pictures.ScaleOf(drawn),
			Faults: []pictures.Fault{{Landed: pictures.Micros(20 * time.Second), Over: pictures.Micros(22 * time.Second)}},
		},
		operations: ops, incidents: []incident{{At: 15 * time.Second, Violates: true}},
	}
}

func TestOperationsAreEitherChosenOrCounted(t *testing.T) {
	for i, most := range []int{0, 10, 700, 8999, 9000} {
		ops := someOperations(9000, uint64(i))
		slices.SortStableFunc(ops, func(a, b histories.Operation) int { return int(a.Call - b.Call) })
		guilty := map[int]bool{i: true, 17 * i: true, 8000 + i: true}
		d := detailOf(ops, guilty)
		d.choose(most)
		var all, shown [pictures.Outcomes]int
		chosen := 0
		for i := range ops {
			all[kindOf(ops[i].Type)]++
			if d.chosen[i] {
				shown[kindOf(ops[i].Type)]++
				chosen++
			} else if guilty[ops[i].Invoked] {
				t.Error("an operation of a proof is only counted")
			}
		}
		_, numbers, _ := d.cells()
		for kind := range all {
			for _, n := range numbers[kind] {
				shown[kind] += int(n)
			}
		}
		if shown != all {
			t.Errorf("chosen and counted are %v operations by outcome, of %v", shown, all)
		}
		if chosen > max(most, len(guilty)) || chosen < most*3/4 {
			t.Errorf("%d are chosen, want nearly %d", chosen, most)
		}
	}
}

// TestWhatMattersIsChosen has 200,000 operations, of which 20,000 may be chosen.
func TestWhatMattersIsChosen(t *testing.T) {
	ops := make([]histories.Operation, 200_000)
	for i := range ops {
		call := time.Duration(i) * 150 * time.Microsecond
		ops[i] = histories.Operation{Invoked: i, Call: call, Return: call + time.Millisecond + time.Duration(i%100)*time.Microsecond, Type: histories.OK, Returned: -1}
		switch {
		case i%100 == 0:
			ops[i].Type, ops[i].Refused = histories.Fail, true
		case i%1000 == 1:
			ops[i].Type = histories.Fail
		case i%1000 == 2:
			ops[i].Type, ops[i].Return = histories.Info, histories.Forever
		}
	}
	ops[33_333].Return = ops[33_333].Call + 9*time.Second
	d := detailOf(ops, nil)
	d.choose(20_000)
	if !d.chosen[33_333] {
		t.Error("the slowest operation is only counted")
	}
	for i := range ops {
		if away := (ops[i].Call - 15*time.Second).Abs(); away < 500*time.Millisecond && !d.chosen[i] {
			t.Fatalf("an operation %s from the violation is only counted", away)
		}
		if away := (ops[i].Call - 20*time.Second).Abs(); away < 50*time.Millisecond && !d.chosen[i] {
			t.Fatalf("an operation %s from the landing of a fault is only counted", away)
		}
		if (ops[i].Type == histories.Info || ops[i].Type == histories.Fail && !ops[i].Refused) && !d.chosen[i] {
			t.Fatalf("operation %d ended as %s, and is only counted", i, ops[i].Type)
		}
	}
}

// unpacked reads what the script reads.
func unpacked(t *testing.T, packed string) (*scene, [][]int64) {
	t.Helper()
	data, err := base64.StdEncoding.DecodeString(packed)
	if err != nil {
		t.Fatal(err)
	}
	plain, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	r := bufio.NewReader(plain)
	head, err := r.ReadBytes('\n')
	if err != nil {
		t.Fatal(err)
	}
	s := new(scene)
	if err := json.Unmarshal(head, s); err != nil {
		t.Fatal(err)
	}
	columns := make([][]int64, len(s.Sizes))
	for i, size := range s.Sizes {
		for range size {
			n, err := binary.ReadVarint(r)
			if err != nil {
				t.Fatal(err)
			}
			columns[i] = append(columns[i], n)
		}
	}
	if _, err := r.ReadByte(); err != io.EOF {
		t.Errorf("something follows the last column: %v", err)
	}
	return s, columns
}

func TestWhatIsPackedCanBeToldAgain(t *testing.T) {
	r := invalidRun(900)
	operations := histories.Operations(r.History)
	s, columns := unpacked(t, gathered(t, r).Script.Packed)
	if len(columns[0]) != len(operations) || s.Cells.Total != 0 {
		t.Fatalf("%d of %d operations, %d counted", len(columns[0]), len(operations), s.Cells.Total)
	}
	last := make([]int64, len(s.Texts.Keys))
	key, call, number := int64(0), int64(0), 0
	for i := range operations {
		op := &operations[i]
		call, key = call+columns[0][i], key+columns[5][i]
		text := s.Texts.Operations[columns[6][i]][1]
		for strings.ContainsRune(text, gap) {
			last[key] += columns[7][number]
			number++
			text = strings.Replace(text, string(gap), strconv.FormatInt(last[key], 10), 1)
		}
		if what, _, _ := strings.Cut(text, "\n"); what != describe(*op) || s.Texts.Keys[key] != op.Key || s.Texts.Nodes[columns[4][i]] != op.Node || call != op.Call.Microseconds() {
			t.Fatalf("operation %d is told as %q of key %s on %s at %d µs, want %+v", i, what, s.Texts.Keys[key], s.Texts.Nodes[columns[4][i]], call, op)
		}
	}
}

func TestWhatIsPackedDoesNotTurnTheTextAround(t *testing.T) {
	s, _ := unpacked(t, gathered(t, hostileRun(hostile)).Script.Packed)
	for _, text := range []string{s.Nodes[0], s.Faults[0].Name, s.Faults[0].Text, s.Incidents[0].Text, s.Texts.Keys[0], s.Texts.Operations[0][1]} {
		if strings.Contains(text, "\u202e") || !strings.Contains(text, "script>") {
			t.Errorf("a text is packed as %q", text)
		}
	}
}

func TestNumbersComeBackAsTheyWere(t *testing.T) {
	for _, text := range []string{"write 5", "cas 5 → 60", "007 0 00", "9999999999999999999", "-3", "", "a1b22"} {
		last := int64(7)
		said, numbers := withoutNumbers(text, &last, nil)
		before := int64(7)
		for _, n := range numbers {
			before += n
			said = strings.Replace(said, string(gap), strconv.FormatInt(before, 10), 1)
		}
		if said != text {
			t.Errorf("%q comes back as %q", text, said)
		}
	}
}
