package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

func TestOnlyASuccessfulFsyncIsRecorded(t *testing.T) {
	record := filepath.Join(t.TempDir(), "fsyncs.txt")
	d, dir := coveredWith(t, Options{Fsyncs: record})
	before := time.Now().UnixNano()
	write(t, filepath.Join(dir, "synced"), "x", true)
	after := time.Now().UnixNano()
	write(t, filepath.Join(dir, "unsynced"), "x", false)
	set(t, d, Setting{Rules: []faultspec.Rule{{ID: "fails", On: faultspec.OnFsync, Effect: faultspec.EffectError}}})
	file, err := os.Open(filepath.Join(dir, "unsynced"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }() // only read
	if file.Sync() == nil {
		t.Fatal("the fsync did not fail")
	}
	text, err := os.ReadFile(record)
	if err != nil || len(text) == 0 {
		t.Fatalf("the record is %q (%v)", text, err)
	}
	for line := range strings.Lines(string(text)) {
		var began, ended int64
		if _, err := fmt.Sscanln(line, &began, &ended); err != nil || began < before || ended < began || after < ended {
			t.Errorf("%q (%v): want two times from %d to %d", line, err, before, after)
		}
	}
}
