package pictures

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func seconds(n float64) Micros { return Micros(n * float64(time.Second)) }

func TestThinningKeepsEveryOperationOfAProof(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := &scene{&Timeline{End: seconds(30)}}
		proofs := 0
		seed := rapid.Uint64().Draw(t, "seed")
		for i := range rapid.SampledFrom([]int{0, 1, 100, maxMarks, maxMarks + 1, 2 * maxMarks}).Draw(t, "operations") {
			seed = seed*6364136223846793005 + 1442695040888963407
			op := Operation{Call: time.Duration(seed>>20) % (30 * time.Second), Took: time.Duration(seed>>30) % time.Second, Outcome: Kind(seed >> 60 % 3), Proof: i%97 == 1}
			if op.Proof {
				proofs++
			}
			s.Operations = append(s.Operations, op)
		}
		s.Latency = ScaleOf(s.Operations)
		const height = 230
		marks := s.marks(height)
		for _, m := range marks {
			if m.kind == Proof {
				proofs--
			}
			if m.x < left || m.x > right || m.y < 0 || m.y > height {
				t.Fatalf("a mark outside of the panel, at %v %v", m.x, m.y)
			}
		}
		if proofs != 0 || len(marks) > maxMarks+len(s.Operations)/97+1 {
			t.Fatalf("%d marks, %d operations of proofs missing", len(marks), proofs)
		}
	})
}

func TestALonelyOutlierSurvivesThinning(t *testing.T) {
	s := &scene{&Timeline{End: seconds(25)}}
	for i := range 50_000 {
		s.Operations = append(s.Operations, Operation{Call: time.Duration(i) * 500 * time.Microsecond, Took: time.Millisecond, Outcome: OK})
	}
	s.Operations[33_333].Took = 9 * time.Second
	s.Latency = ScaleOf(s.Operations)
	if marks := s.marks(230); !slices.ContainsFunc(marks, func(m mark) bool { return m.y < 60 }) {
		t.Errorf("the slowest operation is not among the %d marks", len(marks))
	}
}

func TestOperationsAreCountedWhenTheyEndByOutcome(t *testing.T) {
	timeline := &Timeline{Begin: seconds(1), End: seconds(2.6)}
	for _, ms := range []time.Duration{1000, 1100, 1999, 2000, 2599, 2600} {
		timeline.Operations = append(timeline.Operations, Operation{Took: ms * time.Millisecond, Outcome: OK})
	}
	timeline.Operations = append(timeline.Operations, Operation{Took: 1200 * time.Millisecond, Outcome: Fail}, Operation{Took: 2100 * time.Millisecond, Outcome: Info}, Operation{Took: -1, Outcome: Info})
	parts := timeline.Parts(2)
	if got, want := timeline.Ended(parts), [Outcomes][]int{Fail: {1, 0}, OK: {3, 3}, Info: {0, 1}}; !reflect.DeepEqual(got, want) {
		t.Errorf("ended %v, want %v", got, want)
	}
	if from, to := parts.ends(1); from != 2*time.Second || to != 2600*time.Millisecond {
		t.Errorf("the last part is from %s to %s", from, to)
	}
}

// The test lays out more faults than there is room for.
func TestNamesOfFaultsDoNotCoverEachOther(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := &scene{&Timeline{End: seconds(30)}}
		for range rapid.IntRange(1, 60).Draw(t, "faults") {
			from := seconds(rapid.Float64Range(0, 29).Draw(t, "from"))
			s.Faults = append(s.Faults, Fault{Name: "1 partition leader", Inject: from, Landed: from, Heal: Never, Healed: from + seconds(1), Over: from + seconds(1)})
		}
		slices.SortFunc(s.Faults, func(a, b Fault) int { return int(a.Inject - b.Inject) })
		s.Arrange()
		names := s.faultNames()
		if len(names) == 0 {
			t.Fatal("no fault has a name")
		}
		for i, a := range names {
			if a.x+plain().Width(a.text) > right+1 {
				t.Fatalf("%q reaches beyond the picture", a.text)
			}
			for _, b := range names[:i] {
				if a.row == b.row && a.x < b.x+plain().Width(b.text) && b.x < a.x+plain().Width(a.text) {
					t.Fatalf("%q and %q cover each other", a.text, b.text)
				}
			}
		}
	})
}

func TestARareStateIsDrawnHoweverShort(t *testing.T) {
	s := &scene{&Timeline{End: Micros(time.Hour), Nodes: []string{"n1"}}} // a point is 6.7 s
	for i := range 100 {                                                  // half a second as leader, each thirty seconds
		from := seconds(float64(30 * i))
		s.Stays = append(s.Stays, Stay{From: from, To: from + seconds(0.5), State: Leader}, Stay{From: from + seconds(0.5), To: from + seconds(30), State: Following})
	}
	if n := len(s.visible(Leader)); n != 100 {
		t.Errorf("%d of 100 leaderships are drawn", n)
	}
	for i := range 100_000 {
		s.Stays = append(s.Stays, Stay{From: seconds(3000 + float64(i)/1000), To: seconds(3000 + float64(i+1)/1000), State: Seeking})
	}
	if n := len(s.visible(Seeking)); n > 200 {
		t.Errorf("%d stays are drawn within 15 points", n)
	}
}
