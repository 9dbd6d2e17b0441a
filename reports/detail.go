package reports

import (
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/reports/pictures"
)

// detail chooses the operations that the page holds individually, where it cannot hold all. The others are counted in
// cells, by time, latency and outcome, so that the picture is complete.
type detail struct {
	*pictures.Timeline
	operations []histories.Operation // those of the timeline, in the same order
	incidents  []incident
	logs       []logScene

	chosen []bool
	left   int // how many may still be chosen
}

const (
	cellsAcross = 4096
	cellRows    = 125 // 2 px each
)

// cellsScene describes the cells of the operations that are only counted. Their places and numbers are in columns, a
// pair for each outcome.
type cellsScene struct {
	Across int `json:"across"`
	Rows   int `json:"rows"`
	Total  int `json:"total"` // operations in them
}

// choose picks up to most operations, in this order: all those of proofs; all those that started near a violation, so
// that there is no gap where a reader looks first; failed and indeterminate ones, except refused compare-and-swaps;
// those near the times at which faults took effect and were healed; and of the others those in the emptiest cells
// first, which are the outliers.
func (d *detail) choose(most int) {
	d.chosen, d.left = make([]bool, len(d.operations)), most
	if most >= len(d.operations) {
		for i := range d.chosen {
			d.chosen[i] = true
		}
		return
	}
	for i := range d.Operations {
		if d.Operations[i].Proof {
			d.choice(i)
		}
	}
	var violated, faulted []time.Duration
	for _, m := range d.incidents {
		violated = append(violated, m.At)
	}
	for _, f := range d.Faults {
		if f.Landed != pictures.Never {
			faulted = append(faulted, time.Duration(f.Landed), time.Duration(f.Over))
		}
	}
	d.around(violated, d.left/2)
	d.thinned(func(op *histories.Operation) bool {
		return op.Type == histories.Info || op.Type == histories.Fail && !op.Refused
	}, d.left*3/4)
	d.around(faulted, d.left/2)
	d.emptiest()
}

func (d *detail) choice(i int) {
	if !d.chosen[i] {
		d.chosen[i] = true
		d.left--
	}
}

// around picks the operations that started before and after each moment, with equal shares.
func (d *detail) around(moments []time.Duration, most int) {
	if len(moments) == 0 || most <= 0 {
		return
	}
	moments = slices.Compact(slices.Sorted(slices.Values(moments)))
	const enough = 40_000 // half a minute of an ordinary run, some seconds of a fast one
	half := min(enough, most/len(moments)) / 2
	for _, at := range moments {
		middle := sort.Search(len(d.operations), func(i int) bool { return d.operations[i].Call > at })
		for i := max(0, middle-half); i < min(len(d.operations), middle+half); i++ {
			d.choice(i)
		}
	}
}

// thinned picks the matching operations, or most of them at even distances.
func (d *detail) thinned(match func(*histories.Operation) bool, most int) {
	var all []int
	for i := range d.operations {
		if !d.chosen[i] && match(&d.operations[i]) {
			all = append(all, i)
		}
	}
	take := min(len(all), max(0, most))
	for n := range take {
		d.choice(all[n*len(all)/take])
	}
}

// emptiest picks whole cells, those with the fewest operations first.
func (d *detail) emptiest() {
	crowd := d.crowds()
	cells := make(map[int32]int) // operations by the size of their cell
	for kind := range crowd {
		for _, n := range crowd[kind] {
			cells[n] += int(n)
		}
	}
	most, room := int32(0), d.left
	for _, n := range slices.Sorted(maps.Keys(cells)) {
		if cells[n] > room {
			break
		}
		most, room = n, room-cells[n]
	}
	for i := range d.operations {
		if !d.chosen[i] && crowd[d.Operations[i].Outcome][d.cell(i)] <= most {
			d.choice(i)
		}
	}
}

// crowds counts the operations in each cell that are not chosen, by outcome.
func (d *detail) crowds() (crowd [pictures.Outcomes][]int32) {
	for kind := range crowd {
		crowd[kind] = make([]int32, cellsAcross*cellRows)
	}
	for i := range d.operations {
		if !d.chosen[i] {
			crowd[d.Operations[i].Outcome][d.cell(i)]++
		}
	}
	return crowd
}

// cell is the place of an operation in the cells: column by column, in each from above.
func (d *detail) cell(i int) int {
	op := &d.Operations[i]
	column := int(float64(op.Call-time.Duration(d.Begin)) / float64(d.End-d.Begin) * cellsAcross)
	row := int(d.Latency.At(op.Took) * cellRows)
	return min(max(column, 0), cellsAcross-1)*cellRows + min(max(row, 0), cellRows-1)
}

// cells returns the places and the numbers of the cells of each outcome that are not empty.
func (d *detail) cells() (places, numbers [pictures.Outcomes][]int64, total int) {
	if !slices.Contains(d.chosen, false) {
		return places, numbers, 0
	}
	for kind, crowd := range d.crowds() {
		for at, n := range crowd {
			if n > 0 {
				places[kind], numbers[kind] = append(places[kind], int64(at)), append(numbers[kind], int64(n))
				total += int(n)
			}
		}
	}
	return places, numbers, total
}
