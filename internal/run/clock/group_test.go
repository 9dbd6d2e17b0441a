package clock

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheFirstErrorEndsTheOtherFunctions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Goroutines{Origin: time.Now()}
		failed := errors.New("failed")
		err := Each(t.Context(), c, []time.Duration{time.Hour, time.Second}, func(ctx context.Context, d time.Duration) error {
			if Sleep(ctx, c, d) {
				return failed
			}
			return ctx.Err()
		})
		if !errors.Is(err, failed) || c.Now() != time.Second {
			t.Errorf("%v after %s", err, c.Now())
		}
	})
}

func TestAFunctionThatIgnoresItsContextCanBeAbandoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Goroutines{Origin: time.Now()}
		g := Start(t.Context(), c, func(context.Context) error {
			time.Sleep(time.Hour)
			return nil
		})
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if returned, _ := g.Await(short); returned || c.Now() != time.Second {
			t.Errorf("returned: %t after %s", returned, c.Now())
		}
		if returned, _ := g.Await(t.Context()); !returned || c.Now() != time.Hour {
			t.Errorf("returned: %t after %s", returned, c.Now())
		}
	})
}
