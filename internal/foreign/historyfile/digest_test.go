package historyfile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/operations"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestADigestGivesTheVerdictOfTheEventsInMemory(t *testing.T) {
	for last, want := range map[int]rundir.Status{50: rundir.StatusValid, 49: rundir.StatusInvalid} {
		var text strings.Builder
		add := func(process int, kind, steps string) {
			fmt.Fprintf(&text, "{:process %d, :type :%s, :f :txn, :value [%s]}\n", process, kind, steps)
		}
		add(1, "invoke", "[:w :y 1]") // It has no completion, but is read.
		for value := 1; value <= 50; value++ {
			add(0, "invoke", fmt.Sprintf("[:w :x %d]", value))
			add(0, "ok", fmt.Sprintf("[:w :x %d]", value))
		}
		add(0, "invoke", "[:r :x nil] [:r :y nil]")
		add(0, "ok", fmt.Sprintf("[:r :x %d] [:r :y 1]", last))
		path := filepath.Join(t.TempDir(), "history.edn")
		if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		judge := func(maxEvents int, prepare func(*File)) (summaries string) {
			f, err := Open(t.Context(), path, Options{
				MaxEvents: maxEvents,
				Checkers: func(string) ([]checkers.Checker, error) {
					return []checkers.Checker{new(operations.Transactions)}, nil
				},
			})
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			prepare(f)
			j, err := f.Judge(t.Context())
			if err != nil || j.Status != want {
				t.Fatalf("a read of %d, with %d events in memory: %+v, %v; want %s", last, maxEvents, j, err, want)
			}
			for _, r := range j.Results {
				summaries += r.Summary + "\n"
			}
			return summaries
		}
		inMemory := judge(1000, func(*File) {})
		digested := judge(10, func(f *File) {
			if f.digest.txns.Bytes() == 0 {
				t.Error("the digest has no transactions")
			}
		})
		reread := judge(10, func(f *File) { f.digest.txns = nil })
		if digested != inMemory || reread != inMemory {
			t.Errorf("in memory:\n%sfrom the digest:\n%sfrom the file:\n%s", inMemory, digested, reread)
		}
	}
}
