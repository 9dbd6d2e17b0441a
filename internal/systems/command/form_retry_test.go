package command

import (
	"context"
	"errors"
	"testing"
)

func TestTheLastErrorOfAStepIsSeparatedFromTheEndOfItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	s := &System{spec: new(Spec)}
	err := s.retry(ctx, func(context.Context) error { return errors.New("unknown node") })
	if !errors.Is(err, context.Canceled) || err.Error() != "unknown node (context canceled)" {
		t.Error(err)
	}
}
