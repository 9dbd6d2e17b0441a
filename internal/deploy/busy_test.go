package deploy

import (
	"testing"
	"testing/fstest"
	"time"
)

func TestTheLoadOfAPodIsTheUsageOfItsCgroup(t *testing.T) {
	for name, c := range map[string]struct {
		root       fstest.MapFS
		want       time.Duration
		wantsError bool
	}{
		"version 2": {
			root: fstest.MapFS{"cpu.stat": {Data: []byte("usage_usec 2500000\nuser_usec 7\n")}},
			want: 2500 * time.Millisecond,
		},
		"version 1": {
			root: fstest.MapFS{"cpuacct/cpuacct.usage": {Data: []byte("3000000000\n")}},
			want: 3 * time.Second,
		},
		"none": {root: fstest.MapFS{}, wantsError: true},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := cgroupBusy(c.root)
			if (err != nil) != c.wantsError {
				t.Fatalf("cgroupBusy returned the error %v, want an error: %t", err, c.wantsError)
			}
			if got != c.want {
				t.Errorf("the processors have worked for %s, want %s", got, c.want)
			}
		})
	}
}
