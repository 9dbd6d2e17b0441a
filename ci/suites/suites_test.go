//go:build linux && amd64

package main

import (
	"context"
	"maps"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyATestThatRanAloneIsBlamedForATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		costs := map[string]time.Duration{"slow": 50 * time.Second, "next": 20 * time.Second, "endless": time.Hour}
		run := func(ctx context.Context, argv []string) (output string, _ error) {
			for _, test := range argv[4:] {
				select {
				case <-time.After(costs[test]):
					output += "RESULT " + test + " 0\n"
				case <-ctx.Done():
					return output, nil
				}
			}
			return output, nil
		}
		got, err := suite{}.runBatch([]string{"slow", "next", "endless"}, way{run: run, timeout: time.Minute})
		want := map[string]result{
			"slow": {Outcome: passed}, "next": {Outcome: passed},
			"endless": {Outcome: "it has no result (context deadline exceeded)"},
		}
		if err != nil || !maps.Equal(got, want) {
			t.Errorf("got %v, %v", got, err)
		}
	})
}

func TestOnlyTheStatusZeroPassesAndAFailureKeepsItsOwnOutput(t *testing.T) {
	got := make(map[string]result)
	rest := parseResults("fine\nRESULT a 0\nwrong\nRESULT b 1\nunfinished", got)
	want := map[string]result{"a": {Outcome: passed}, "b": {"its exit status is 1", "wrong\n"}}
	if !maps.Equal(got, want) || rest != "unfinished" {
		t.Errorf("got %v and %q", got, rest)
	}
}
