package historyfile

import (
	"context"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// noteQuotedNumbers adds a note to a violation if one value occurs both as a number and as a text, which is how the
// clients of Redis record their reads. The verdict stays, because a store must not change the type of a value.
func (f *File) noteQuotedNumbers(ctx context.Context, j *rundir.Judgement) {
	if j.Status != rundir.StatusInvalid || !f.foreign || !f.canReread() {
		return
	}
	var texts []int64
	f.eachFirstEvent(func(e *histories.Event) {
		eachInteger(e.Value, func(value int64) {
			if number := unquoted(value); number != value {
				texts = append(texts, number)
			}
		})
	})
	if len(texts) == 0 {
		return
	}
	numbers := make(map[int64]bool)
	f.eachFirstEvent(func(e *histories.Event) {
		eachInteger(e.Value, func(value int64) { numbers[value] = true })
	})
	at := slices.IndexFunc(texts, func(number int64) bool { return numbers[number] })
	if at < 0 {
		return
	}
	options := f.options
	options.unquotesNumbers = true
	consequence := "the history is not valid even if they are the same"
	if f.isValidWith(ctx, options) {
		consequence = "the history is valid if they are the same, so let the client record both in one form"
	}
	note := fmt.Sprintf(`%d occurs as a number and as the text "%[1]d", which are different values; %s`, texts[at],
		consequence)
	j.Notes = slices.Insert(j.Notes, 0, note)
}

// unquoted returns the number that a text spells, and any other value as it is.
func unquoted(value int64) int64 {
	if text, isText := histories.TextOf(value); isText {
		return valueOf(text)
	}
	return value
}

// eachInteger visits the integers in a value.
func eachInteger(v histories.Value, visit func(int64)) {
	if single, is := v.Int(); is {
		visit(single)
	}
	elements, _ := v.Elements()
	for _, element := range elements {
		visit(element)
	}
	steps, _ := v.Micros()
	for i := range steps {
		eachInteger(steps[i].Value, visit)
	}
}

// mapIntegers returns a value in which each integer is replaced.
func mapIntegers(v histories.Value, replace func(int64) int64) histories.Value {
	if single, is := v.Int(); is {
		return histories.Int(replace(single))
	}
	if elements, _ := v.Elements(); len(elements) > 0 {
		return histories.Ints(lists.Map(elements, replace)...)
	}
	steps, _ := v.Micros()
	if len(steps) == 0 {
		return v
	}
	return histories.Micros(lists.Map(steps, func(step histories.Micro) histories.Micro {
		step.Value = mapIntegers(step.Value, replace)
		return step
	})...)
}
