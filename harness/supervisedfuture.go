package harness

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// This file hides the future of a test from the supervised copy. Whatever that copy reads or allocates changes the
// order of its threads. So it gets its time limit as a number of fixed size, and reads each step only when that is due.
// Two tests that differ only from some time on then execute the same instructions until that time.

// preparedFor returns [schedule.Schedule].Prepared for a supervised run. A schedule that a person has written gets all
// that the cluster supports, because that person may remove any step. A drawn one gets only what it needs, since the
// disk layer doubles the cost of a test. It is saved with the result, so it keeps that when it is shrunk or edited.
func (r *run) preparedFor(planned nemesis.Schedule, survey schedule.Survey) []string {
	if planned.Script != nil {
		return nil
	}
	isWritten := r.plan.Schedule != "" && r.options.Faults == nil && planned.Prepared == nil
	prepared := lists.Filter(schedule.Preparations(), func(ability string) bool {
		return (isWritten || planned.Needs(ability)) && survey.Has(ability)
	})
	if len(prepared) == 0 {
		return []string{schedule.Unprepared}
	}
	return prepared
}

// splitFuture returns the schedule that the copy knows from its start, and the steps that follow it.
func splitFuture(complete nemesis.Schedule) (known nemesis.Schedule, later []schedule.Step) {
	count := 0
	for i, step := range complete.Steps {
		if step.DuringStart || step.Needs(schedule.Failpoints) { // failpoints need another program
			count = i + 1
		}
	}
	known = complete
	known.Steps = append([]schedule.Step{}, complete.Steps[:count]...)
	known.Coverage = nil // only the verdict needs it
	known.Prepared = lists.Filter(schedule.Preparations(), complete.Needs)
	return known, complete.Steps[count:]
}

// futureRecord precedes the text of a step. The first record of a file has only the time limit as its At, and the last
// one has no text.
type futureRecord struct {
	At, Duration time.Duration
	TextSize     int64
}

// marshalFuture returns the file that [openFuture] reads.
func marshalFuture(timeLimit time.Duration, steps []schedule.Step) (file []byte, err error) {
	add := func(record futureRecord) { file, _ = binary.Append(file, binary.LittleEndian, record) } // its size is fixed
	add(futureRecord{At: timeLimit})
	for _, step := range steps {
		record := futureRecord{At: step.At, Duration: step.Duration}
		step.Duration = 0 // the end of a step is still in the future when it begins
		text, err := json.Marshal(step)
		if err != nil {
			return nil, err
		}
		record.TextSize = int64(len(text))
		add(record)
		file = append(file, text...)
	}
	add(futureRecord{})
	return file, nil
}

// future reads the time limit and the later steps of a test. Its methods must not be called concurrently.
type future struct {
	timeLimit time.Duration
	// beforeFirst, if not nil, is called when the first step is taken.
	beforeFirst func(at time.Duration)

	file io.Reader
	next futureRecord
}

// openFuture opens a file of [marshalFuture], which stays open until the process ends.
func openFuture(path string) (*future, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	var records [2]futureRecord
	if err := binary.Read(file, binary.LittleEndian, &records); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return &future{timeLimit: records[0].At, file: file, next: records[1]}, nil
}

func (f *future) feed() *schedule.Feed {
	return &schedule.Feed{Next: func() (time.Duration, bool) { return f.next.At, f.next.TextSize > 0 }, Take: f.take}
}

func (f *future) take() (step schedule.Step) {
	record := f.next
	if f.beforeFirst != nil {
		f.beforeFirst(record.At)
		f.beforeFirst = nil
	}
	text := make([]byte, record.TextSize)
	_, readErr := io.ReadFull(f.file, text)
	decodeErr := json.Unmarshal(text, &step)
	nextErr := binary.Read(f.file, binary.LittleEndian, &f.next)
	if err := errors.Join(readErr, decodeErr, nextErr); err != nil { // this program has written the file, to memory
		panic(fmt.Errorf("read a step: %w", err))
	}
	step.Duration = record.Duration
	return step
}
