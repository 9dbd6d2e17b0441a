package excerpt

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// everySecond returns a file whose line n is of second n.
func everySecond(t *testing.T, lines int, fields func(n int) string) *File {
	t.Helper()
	var text strings.Builder
	for n := 1; n <= lines; n++ {
		fmt.Fprintf(&text, `{"time":%d,%s}`+"\n", began.Add(time.Duration(n)*time.Second).UnixNano(), fields(n))
	}
	return open(t, text.String())
}

func TestASampleOfALongLogIsCompleteAroundATime(t *testing.T) {
	f := everySecond(t, 5000, func(int) string { return `"msg":"a line"` })
	if lines, whole := f.Sample(0, 1<<20); !whole || len(lines) != 5000 {
		t.Errorf("with room for all: %d lines, whole: %t", len(lines), whole)
	}
	lines, whole := f.Sample(3000*time.Second, 32<<10)
	var numbers []int
	for i, line := range lines {
		if line.At != time.Duration(line.Number)*time.Second || i > 0 && line.Number <= numbers[i-1] {
			t.Fatalf("%+v after %v", line, numbers)
		}
		numbers = append(numbers, line.Number)
	}
	near := slices.Index(numbers, 3050) - slices.Index(numbers, 2800)
	if whole || len(lines) > 800 || numbers[0] != 1 || numbers[len(numbers)-1] != 5000 || near != 250 {
		t.Errorf("whole: %t, lines %v", whole, numbers)
	}
}

func TestMilestonesOmitTheEventsOfOperations(t *testing.T) {
	f := everySecond(t, 3, func(n int) string {
		return fmt.Sprintf(`"seq":%d,"inc":1,"node":"n1","t":4,"ev":%q`, n, []string{"persist", "campaign", "readStart"}[n-1])
	})
	if lines, whole := f.Milestones(0, 10); !whole || len(lines) != 1 || lines[0] != (Line{2 * time.Second, true, 2, "requests votes in term 4"}) {
		t.Errorf("%+v, whole: %t", lines, whole)
	}
}

func TestAnEventOfANodeThatJoinedAgainIsNotTakenForAnEarlierOne(t *testing.T) {
	f := everySecond(t, 2, func(n int) string { return fmt.Sprintf(`"seq":1,"inc":1,"node":"n1","ev":"campaign","t":%d`, n) })
	led := f.Led(invariants.Event{Seq: 1, Incarnation: 1, Time: f.clock.Began.Add(2 * time.Second).UnixNano()})
	if got := led[len(led)-1]; got.Number != 2 {
		t.Errorf("%+v", got)
	}
}
