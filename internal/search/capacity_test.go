package search

import (
	"testing"
	"testing/fstest"
	"time"
)

func TestTheLoadOfAPodIsTheUsageOfItsCgroup(t *testing.T) {
	for name, c := range map[string]struct {
		root fstest.MapFS
		// want is 0 if an error is expected.
		want time.Duration
	}{
		"version 2": {
			root: fstest.MapFS{"cpu.stat": {Data: []byte("usage_usec 2500000\nuser_usec 7\n")}},
			want: 2500 * time.Millisecond,
		},
		"version 1": {
			root: fstest.MapFS{"cpuacct/cpuacct.usage": {Data: []byte("3000000000\n")}},
			want: 3 * time.Second,
		},
		"none": {root: fstest.MapFS{}},
	} {
		got, err := cgroupBusy(c.root)
		if got != c.want || (err != nil) != (c.want == 0) {
			t.Errorf("%s: got %s and the error %v, want %s", name, got, err, c.want)
		}
	}
}
