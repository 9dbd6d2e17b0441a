package trace

import (
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/capsize-raft/capsize/internal/checkers/tracefile"
)

// busy returns the trace of a leader of five nodes under full load, in the batches in which the
// loop writes it: half of all events are progress.
func busy(entries int) (batches [][]Event) {
	rng := rand.New(rand.NewPCG(7, 7))
	hashes := make([]uint64, entries+1)
	for at := 0; at < entries; {
		first, last := uint64(at+1), uint64(min(at+1+rng.IntN(4), entries))
		at = int(last)
		var appended, applied []Event
		for i := first; i <= last; i++ {
			hashes[i] = rng.Uint64()
			appended = append(appended, Event{Kind: Append, I: i, T: 2, Hash: hashes[i]})
			applied = append(applied, Event{Kind: Apply, I: i, T: 2, Hash: hashes[i], Digest: rng.Uint64()})
		}
		batches = append(batches, appended, []Event{{Kind: Persist, Last: last, LastTerm: 2, T: 2, Node: 1, Commit: first - 1}})
		for peer := range uint64(5) {
			var known []Event
			for i := first; i <= last; i++ {
				known = append(known, Event{Kind: Progress, T: 2, Node: peer + 1, Last: i, Next: last + 1})
			}
			if peer == 2 { // with the third of five
				for i := first; i <= last; i++ {
					known = append(known, Event{Kind: Commit, I: i, Role: "leader", T: 2})
				}
				known = append(known, applied...)
			}
			batches = append(batches, known)
		}
	}
	return batches
}

// BenchmarkTrace writes and reads the trace of a busy leader, plain and compressed:
//
//	go test -run XXX -bench Trace ./raftnode/trace
func BenchmarkTrace(b *testing.B) {
	batches := busy(20_000)
	events := 0
	for _, batch := range batches {
		events += len(batch)
	}
	for _, name := range []string{"trace.jsonl", "trace.jsonl.zst"} {
		path := filepath.Join(b.TempDir(), name)
		b.Run("write/"+name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if err := os.Remove(path); err != nil && !os.IsNotExist(err) {
					b.Fatal(err)
				}
				w, _, err := Open(path, 1, 1, Names{1: "n1#1", 2: "n2#2", 3: "n3#3", 4: "n4#4", 5: "n5#5"})
				if err != nil {
					b.Fatal(err)
				}
				for _, batch := range batches {
					write(b, w, batch...)
				}
				if err := w.Close(); err != nil {
					b.Fatal(err)
				}
			}
			info, err := os.Stat(path)
			if err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(float64(info.Size())/float64(events), "B/event")
			b.ReportMetric(float64(events*b.N)/b.Elapsed().Seconds(), "events/s")
		})
		b.Run("read/"+name, func(b *testing.B) {
			for b.Loop() {
				file, err := tracefile.Open(b.Context(), path)
				if err != nil {
					b.Fatal(err)
				}
				if _, err := io.Copy(io.Discard, file); err != nil {
					b.Fatal(err)
				}
				_ = file.Close() // only read
			}
			b.ReportMetric(float64(events*b.N)/b.Elapsed().Seconds(), "events/s")
		})
	}
}
