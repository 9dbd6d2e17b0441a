package logfile

import (
	"path/filepath"
	"testing"
	"time"
)

func TestATimestampCountsOnlyIfItAgreesWithTheArrivalOfItsLine(t *testing.T) {
	began := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	var arrivals Arrivals
	arrivals.Add(100, began.Add(time.Second), began.Add(2*time.Second))
	arrivals.Add(100, began.Add(2*time.Second), began.Add(3*time.Second)) // nothing has arrived
	arrivals.Add(200, began.Add(4*time.Second), began.Add(4*time.Second))
	log := filepath.Join(t.TempDir(), "db.log")
	if err := arrivals.Save(log); err != nil {
		t.Fatal(err)
	}
	clock := Clock{Began: began, Arrivals: LoadArrivals(log)}
	for _, c := range []struct {
		line   string
		offset int64
		millis int64
	}{
		{"00:00:01.200 agrees", 0, 1200}, {"05:00:01.200 does not", 99, 1500}, {"has none", 0, 1500},
		{"00:00:01.200 is in virtual time", 100, 4000}, {"00:00:09 was not seen", 200, 9000},
	} {
		if at, ok := clock.Of([]byte(c.line), c.offset); !ok || at.Milliseconds() != c.millis {
			t.Errorf("%s: %s, %t", c.line, at, ok)
		}
	}
}
