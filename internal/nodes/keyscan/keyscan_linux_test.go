package keyscan

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// watched is a directory with a watcher, whose clock only the test moves.
type watched struct {
	*Watcher
	t    *testing.T
	dir  string
	time time.Duration
	seen int
}

func watch(t *testing.T, seesSyncs bool) *watched {
	w := &watched{t: t, dir: t.TempDir()}
	w.Watcher = New(DirectoryOf(w.dir, w.path("db.log")), func() time.Duration { return w.time }, seesSyncs)
	return w
}

func (w *watched) path(name string) string { return filepath.Join(w.dir, name) }

func (w *watched) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *watched) open(name string) *os.File {
	w.t.Helper()
	w.must(os.MkdirAll(filepath.Dir(w.path(name)), 0o755))
	file, err := os.OpenFile(w.path(name), os.O_CREATE|os.O_RDWR, 0o644)
	w.must(err)
	w.t.Cleanup(func() { _ = file.Close() })
	return file
}

func (w *watched) write(name string, offset int64, text string) {
	w.t.Helper()
	_, err := w.open(name).WriteAt([]byte(text), offset)
	w.must(err)
}

// poll advances the clock by one second, and then polls.
func (w *watched) poll() (work int64) {
	w.time += time.Second
	return w.Poll()
}

// expect checks the changes since its last call. Each is written as "kind file: keys", where FirstKey is 1.
func (w *watched) expect(want ...string) {
	w.t.Helper()
	var got []string
	for _, c := range w.Report(w.seen).Changes {
		text := fmt.Sprint(c.Kind, " ", c.File, ":")
		for key := range c.Keys.All() {
			text += fmt.Sprint(" ", int(key-FirstKey+1))
		}
		got = append(got, text)
	}
	w.seen += len(got)
	if !slices.Equal(got, want) {
		w.t.Errorf("the changes are %q, want %q", got, want)
	}
}

func TestPollsFollowKeysThroughAppendsTruncationsAndRenames(t *testing.T) {
	w := watch(t, false)
	w.write("raft/wal", blockSize-4, "k7000001 k70")
	w.poll()
	w.expect("stored 1: 1")
	w.write("raft/wal", blockSize+8, "00002 k7000003")
	w.poll()
	if c := w.Report(w.seen).Changes[0]; c.After != time.Second || c.By != 2*time.Second {
		t.Errorf("the change is between %s and %s, want the times of the two polls", c.After, c.By)
	}
	w.expect("stored 1: 2 3")
	w.must(os.Truncate(w.path("raft/wal"), blockSize+14))
	w.must(os.Rename(w.path("raft"), w.path("old")))
	w.poll()
	w.expect("gone 1: 3")
	w.write("new", 0, "k7000002 k7000004")
	w.must(os.Rename(w.path("new"), w.path("old/wal")))
	w.poll()
	w.expect("stored 2: 2 4", "replaced 1:", "gone 1: 1 2")
	w.must(os.RemoveAll(w.dir))
	w.poll()
	w.expect("gone 2: 2 4")
	if r := w.Report(0); r.Partial || r.SeesSyncs || r.Until != w.time {
		t.Errorf("the report is %+v", r)
	}
}

func TestAPollFindsAWriteToMappedMemory(t *testing.T) {
	w := watch(t, false)
	w.write("segment", blockSize-1, "x")
	memory, err := unix.Mmap(int(w.open("segment").Fd()), 0, blockSize, unix.PROT_WRITE|unix.PROT_READ, unix.MAP_SHARED)
	w.must(err)
	defer func() { w.must(unix.Munmap(memory)) }()
	copy(memory, "k7000001")
	w.poll()
	copy(memory[100:], "k7000002") // The page is already dirty, so the times of the file do not change.
	w.poll()
	w.expect("stored 1: 1", "stored 1: 2")
}

func TestAPollReadsNothingButTheRegularFilesOfTheState(t *testing.T) {
	w := watch(t, false)
	w.write("db.log.1", 0, "received k7000001")
	w.must(unix.Mkfifo(w.path("pipe"), 0o644))
	w.must(os.Symlink(w.path("db.log.1"), w.path("link")))
	w.must(os.Symlink(w.dir, w.path("loop")))
	w.write("preallocated", 0, "k7000002")
	w.write("preallocated", 1<<34, "k7000003")
	if work := w.poll(); work > 1<<20 || w.Report(0).Partial {
		t.Errorf("the poll has read %d bytes, and reports %+v", work, w.Report(0))
	}
	w.expect("stored 1: 2 3")
}

func TestWhatExceedsALimitMakesTheReportPartial(t *testing.T) {
	for name, fill := range map[string]func(*watched){
		"a huge file": func(w *watched) { w.write("z", 0, strings.Repeat("\x00", maxFileBytes)+"k7000002") },
		"many files": func(w *watched) {
			w.write("z/0", 0, "")
			for i := range maxEntries {
				w.must(os.Link(w.path("z/0"), w.path(fmt.Sprint("z/", i+1))))
			}
		},
	} {
		w := watch(t, false)
		w.write("a", 0, "k7000001")
		fill(w)
		w.poll()
		w.expect("stored 1: 1")
		if !w.Report(0).Partial {
			t.Errorf("%s: the report is not partial", name)
		}
	}
}

func TestReportsFitIntoAReplyAndEndAtALimit(t *testing.T) {
	w := watch(t, false)
	var scattered strings.Builder
	for key := FirstKey; key <= LastKey; key += 2 {
		scattered.WriteString(key.String())
	}
	for i := range 41 {
		w.write(fmt.Sprint(i), 0, scattered.String())
	}
	w.poll()
	r := Report{More: true}
	for skipped := 0; r.More; skipped += len(r.Changes) {
		r = w.Report(skipped)
		line, err := json.Marshal(r)
		if err != nil || len(line) > 1<<19 || len(r.Changes) == 0 {
			t.Fatalf("a report has %d changes in %d bytes: %v", len(r.Changes), len(line), err)
		}
	}
	if !r.Ended || w.poll() != 0 {
		t.Error("the watcher has not ended")
	}
}

func inodeOf(t *testing.T, file *os.File) uint64 {
	info, _, err := describe(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	return info.Inode
}

func TestASyncCoversOnlyWhatWasWrittenBeforeItBegan(t *testing.T) {
	w := watch(t, true)
	file := w.open("wal")
	w.NamesChanged()
	inode := inodeOf(t, file)
	put := func(n int64) {
		w.write("wal", 8*n, (FirstKey + Key(n-1)).String())
		w.Wrote(inode, file, 8*n, 8*n+8)
	}
	put(1)
	slow := w.BeginSync(inode)
	put(2)
	slow.Finish()
	w.expect("stored 1: 1", "stored 1: 2", "synced 1: 1")
	w.BeginSync(inode).Lose()
	put(3)
	w.must(os.Rename(w.path("wal"), w.path("sealed")))
	w.NamesChanged()
	w.SyncedAll()
	w.expect("stored 1: 3", "synced 1: 3")
	w.must(file.Truncate(16))
	w.AllChanged()
	w.expect("gone 1: 2 3")
}

func TestTheChangesAddUpToTheContentAfterAnyWrites(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, isTold := range []bool{false, true} {
		w := watch(t, isTold)
		file := w.open("wal")
		w.NamesChanged()
		held := make(map[Key]bool)
		for range 500 {
			from := blockSize*(1+random.Int64N(2)) - 40 + random.Int64N(80)
			to := int64(End)
			if random.IntN(20) == 0 {
				w.must(file.Truncate(from))
			} else {
				text := (FirstKey + Key(random.IntN(30))).String()[random.IntN(3):]
				_, err := file.WriteAt([]byte(text), from)
				w.must(err)
				to = from + int64(len(text))
			}
			if isTold {
				w.Wrote(inodeOf(t, file), file, from, to)
			} else {
				w.poll()
			}
			for _, c := range w.Report(w.seen).Changes {
				w.seen++
				for key := range c.Keys.All() {
					held[key] = true
					if c.Kind == Gone {
						delete(held, key)
					}
				}
			}
			content, err := os.ReadFile(file.Name())
			w.must(err)
			got, want := KeysOf(slices.Collect(maps.Keys(held))...), keysIn(content)
			if !slices.Equal(got, want) {
				t.Fatalf("told %t: the changes add up to %v, and the file has %v", isTold, got, want)
			}
		}
		if w.seen < 50 {
			t.Errorf("told %t: there were only %d changes", isTold, w.seen)
		}
	}
}
