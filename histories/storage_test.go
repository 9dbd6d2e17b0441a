package histories

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"syscall"
	"testing"
)

func TestWhatDecidesAVerdictOnTheHarnessSurvivesTheFile(t *testing.T) {
	storage := Storage{Node: "n1", Data: "/d", Used: true, Elsewhere: []string{`/a "b"`}, ReadBack: []string{"/wal"}}
	for _, want := range []Event{
		{Process: Nemesis, Type: Info, F: "file", Fault: &Fault{ID: 1, Phase: Healed, LosesData: true, Storage: []Storage{storage}}},
		{Type: Fail, F: "write", Error: "too long", Harness: true},
	} {
		line, err := json.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		var got Event
		if err := json.Unmarshal(line, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s was read as %+v, %v", line, got, err)
		}
	}
}

func TestAFailureInsideTheHarnessIsMarked(t *testing.T) {
	for err, want := range map[error]bool{
		fmt.Errorf("put: %w", InHarness(errors.New("too long"))): true,
		fmt.Errorf("%w: %w", ErrNotSent, syscall.EMFILE):         true,
		fmt.Errorf("%w: %w", ErrNotSent, syscall.ECONNREFUSED):   false,
		Definite(errors.New("too many open files")):              false,
	} {
		if done := Completion(Event{F: "write"}, Reply{}, err); done.Harness != want || done.Type != Fail {
			t.Errorf("%v: %+v", err, done)
		}
	}
}
