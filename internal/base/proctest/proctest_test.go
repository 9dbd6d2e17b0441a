package proctest

import (
	"context"
	"errors"
	"testing"
)

func TestARequestIsRepeatedOnlyWhileItTimesOut(t *testing.T) {
	refused, asked := errors.New("refused"), 0
	_, err := Answered(t, func() (int, error) {
		if asked++; asked < 3 {
			return 0, context.DeadlineExceeded
		}
		return 0, refused
	})
	if err != refused || asked != 3 {
		t.Errorf("%v after %d requests", err, asked)
	}
}
