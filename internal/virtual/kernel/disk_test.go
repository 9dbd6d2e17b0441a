//go:build linux

package kernel

import (
	"bytes"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// afterPowerFailure makes system calls, and returns the content of the files that a power failure leaves.
func afterPowerFailure(t *testing.T, lost string, seed uint64, calls func(p testProcess)) map[string]string {
	t.Helper()
	files := make(map[string]string)
	onHost(t, ".", seed, func(p testProcess) {
		calls(p)
		p.kill(lost)
		entries, _ := os.ReadDir(p.host.Dir())
		for _, entry := range entries {
			content, _ := os.ReadFile(filepath.Join(p.host.Dir(), entry.Name()))
			files[entry.Name()] = string(content)
		}
	})
	return files
}

func TestAPowerFailureUndoesOnlyWhatWasNotSynced(t *testing.T) {
	calls := func(p testProcess) {
		p.create("empty", "not synced, but its name is", 0)
		for _, name := range []string{"appended", "overwritten", "truncated", "removed", "replaced"} {
			p.create(name, "old", unix.O_SYNC)
		}
		p.call(unix.SYS_FDATASYNC, p.create("next", "new", 0))
		p.create("appended", "new", unix.O_APPEND)
		p.create("overwritten", "n", 0)
		p.create("truncated", "n", unix.O_TRUNC)
		p.create("created", "new", 0)
		p.call(unix.SYS_UNLINKAT, unix.AT_FDCWD, "removed", 0)
		p.call(unix.SYS_RENAMEAT, unix.AT_FDCWD, "next", unix.AT_FDCWD, "replaced")
	}
	for lost, want := range map[string]map[string]string{
		"": {
			"empty": "not synced, but its name is", "appended": "oldnew", "overwritten": "nld", "truncated": "n",
			"created": "new", "replaced": "new",
		},
		faultspec.PowerAll: {
			"empty": "", "appended": "old", "overwritten": "old", "truncated": "old", "removed": "old", "replaced": "old",
			"next": "new",
		},
	} {
		if got := afterPowerFailure(t, lost, 1, calls); !maps.Equal(got, want) {
			t.Errorf("lost %q: %q", lost, got)
		}
	}
}

func TestAPowerFailureNamesTheFilesThatLostData(t *testing.T) {
	onHost(t, ".", 1, func(p testProcess) {
		p.create("synced", "old", unix.O_SYNC)
		p.create("appended", "old", unix.O_SYNC)
		p.create("appended", "new", unix.O_APPEND)
		p.kill(faultspec.PowerAll)
		if got := p.host.TakeLostFiles(); len(got) != 1 || got[0] != "appended" {
			t.Errorf("the files that lost data are %q", got)
		}
		if again := p.host.TakeLostFiles(); len(again) > 0 {
			t.Errorf("%q are named twice", again)
		}
	})
}

func TestAPartialLossKeepsWhatWasSynced(t *testing.T) {
	synced, later := strings.Repeat("s", 5000), strings.Repeat("l", 9000)
	for _, lost := range []string{faultspec.PowerPrefix, faultspec.PowerPages} {
		outcomes := make(map[string]bool)
		for seed := range uint64(40) {
			got := afterPowerFailure(t, lost, seed, func(p testProcess) {
				fd := p.create("log", synced, 0)
				p.call(unix.SYS_FSYNC, fd)
				p.call(unix.SYS_WRITE, fd, later, len(later))
				p.call(unix.SYS_WRITE, fd, later, len(later))
			})["log"]
			rest, kept := strings.CutPrefix(got, synced)
			if allowed := map[string]string{faultspec.PowerPrefix: "l", faultspec.PowerPages: "l\x00"}[lost]; !kept ||
				len(bytes.Trim([]byte(rest), allowed)) > 0 || len(rest) > 2*len(later) {
				t.Errorf("%s, seed %d: %d bytes remain, which nobody wrote", lost, seed, len(got))
			}
			outcomes[got] = true
		}
		if len(outcomes) < 5 {
			t.Errorf("%s: only %d outcomes", lost, len(outcomes))
		}
	}
}

func TestAnFsyncSavesOnlyWhatWasWrittenBeforeItBegan(t *testing.T) {
	got := afterPowerFailure(t, faultspec.PowerAll, 1, func(p testProcess) {
		fd := p.create("log", "before", 0)
		time.AfterFunc(time.Microsecond, func() {
			p.call(unix.SYS_WRITE, fd, " during", 7)
			p.create("late", "", 0)
		})
		p.call(unix.SYS_FSYNC, fd)
	})
	if want := map[string]string{"log": "before"}; !maps.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

// mapFile gives a file a size, maps it for writing, and closes it.
func (p testProcess) mapFile(name string, size int) (address int, memory []byte) {
	fd := p.call(unix.SYS_OPENAT, unix.AT_FDCWD, name, unix.O_CREAT|unix.O_RDWR, 0o644)
	p.call(unix.SYS_FTRUNCATE, fd, size)
	address = p.call(unix.SYS_MMAP, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED, fd, 0)
	p.call(unix.SYS_CLOSE, fd)
	return address, unsafe.Slice(*(**byte)(unsafe.Pointer(&address)), size)
}

func TestAPowerFailureDiscardsUnsyncedWritesThroughAMapping(t *testing.T) {
	page := os.Getpagesize()
	calls := func(p testProcess) {
		address, memory := p.mapFile("range", 2*page)
		copy(memory, "synced ")
		copy(memory[page:], "outside of the range")
		p.call(unix.SYS_MSYNC, address, page, unix.MS_SYNC)
		copy(memory[7:], "later ")
		p.call(unix.SYS_MSYNC, address, page, unix.MS_ASYNC)

		address, memory = p.mapFile("fsync", page)
		copy(memory, "mapped")
		p.call(unix.SYS_FSYNC, p.create("fsync", "M", 0))
		copy(memory[6:], " later")
		p.call(unix.SYS_MUNMAP, address, page)

		address, _ = p.mapFile("grown", page)
		p.call(unix.SYS_TRUNCATE, "grown", 2*page)
		address = p.call(unix.SYS_MREMAP, address, page, 2*page, unix.MREMAP_MAYMOVE)
		copy(unsafe.Slice(*(**byte)(unsafe.Pointer(&address)), 2*page)[page:], "second page")
		p.call(unix.SYS_MSYNC, address, 2*page, unix.MS_SYNC)
	}
	for lost, want := range map[string]map[string]string{
		"":                 {"range": "synced later outside of the range", "fsync": "Mapped later", "grown": "second page"},
		faultspec.PowerAll: {"range": "synced ", "fsync": "Mapped", "grown": "second page"},
	} {
		got := afterPowerFailure(t, lost, 1, calls)
		if len(got["range"]) != 2*page {
			t.Errorf("lost %q: msync has not saved the size: %d", lost, len(got["range"]))
		}
		for name, content := range got {
			got[name] = strings.ReplaceAll(content, "\x00", "")
		}
		if !maps.Equal(got, want) {
			t.Errorf("lost %q: %q", lost, got)
		}
	}
}

// A model of one file keeps a copy at each fsync. A power failure must leave that copy.
func TestRandomChangesAreUndoneToTheLastFsync(t *testing.T) {
	for seed := range uint64(60) {
		var durable []byte
		got := afterPowerFailure(t, faultspec.PowerAll, seed, func(p testProcess) {
			random := rand.New(rand.NewPCG(seed, 0))
			const most = 5 * pageSize
			_, memory := p.mapFile("file", most)
			fd := p.call(unix.SYS_OPENAT, unix.AT_FDCWD, "file", unix.O_RDWR)
			size := most
			for i := range 30 {
				text := strings.Repeat(string(rune('a'+i)), 1+random.IntN(2*pageSize))
				offset := random.IntN(most - len(text))
				switch kind := random.IntN(7); {
				case kind == 0 || i == 0:
					p.call(unix.SYS_FSYNC, fd)
					durable = bytes.Clone(memory[:size])
				case kind == 1:
					size = offset
					p.call(unix.SYS_FTRUNCATE, fd, size)
				case kind < 4:
					p.call(unix.SYS_PWRITE64, fd, text, len(text), offset)
					size = max(size, offset+len(text))
				default:
					copy(memory[min(offset, size):size], text)
				}
			}
		})["file"]
		if got != string(durable) {
			t.Errorf("seed %d: the file has %d bytes, which are not the %d of the last fsync", seed, len(got), len(durable))
		}
	}
}

func TestAKillReleasesTheLocksOfAMappedFile(t *testing.T) {
	onHost(t, ".", 1, func(p testProcess) {
		for range 2 {
			fd := p.call(unix.SYS_OPENAT, unix.AT_FDCWD, "file", unix.O_CREAT|unix.O_RDWR, 0o644)
			p.call(unix.SYS_FLOCK, fd, unix.LOCK_EX|unix.LOCK_NB)
			p.call(unix.SYS_FCNTL, fd, unix.F_OFD_SETLK, unsafe.Pointer(&unix.Flock_t{Type: unix.F_WRLCK}))
			p.call(unix.SYS_MMAP, 0, pageSize, unix.PROT_READ, unix.MAP_SHARED, fd, 0)
			p = p.restart()
		}
	})
}

func TestTheRulesOfADiskAffectOnlyTheData(t *testing.T) {
	onHost(t, "data", 1, func(p testProcess) {
		p.call(unix.SYS_MKDIRAT, unix.AT_FDCWD, "data", 0o755)
		inside := p.create("data/log", "old", unix.O_SYNC)
		outside := p.create("other", "", 0)
		text := strings.Repeat("x", 3*sectorSize)
		full := faultspec.Rule{On: faultspec.OnWrite, Effect: faultspec.EffectError, Errno: "ENOSPC"}
		p.host.SetDiskRules([]faultspec.Rule{full})
		p.call(unix.SYS_WRITE, outside, text, len(text))
		if p.host.RuleFired(full) {
			t.Error("a write outside of the data has met the rule")
		}
		if _, errno := p.try(unix.SYS_WRITE, inside, text, len(text)); errno != unix.ENOSPC || !p.host.RuleFired(full) {
			t.Errorf("a full disk: %v", errno)
		}

		p.host.SetDiskRules([]faultspec.Rule{{On: faultspec.OnWrite, Effect: faultspec.EffectTorn}})
		_, errno := p.try(unix.SYS_WRITE, inside, text, len(text))
		if size := p.call(unix.SYS_LSEEK, inside, 0, io.SeekEnd); errno != unix.EIO || size%sectorSize != 0 {
			t.Errorf("a torn write: %v, %d bytes", errno, size)
		}

		for effect, least := range map[string]time.Duration{faultspec.EffectDelay: time.Second, faultspec.EffectStall: time.Minute} {
			p.host.SetDiskRules([]faultspec.Rule{{On: faultspec.OnFsync, Effect: effect, Delay: time.Second}})
			healing := time.AfterFunc(time.Minute, func() { p.host.SetDiskRules(nil) })
			began := time.Now()
			p.call(unix.SYS_FSYNC, inside)
			healing.Stop()
			if took := time.Since(began); took < least || took > least+maxSyncTime {
				t.Errorf("%s: an fsync took %s", effect, took)
			}
		}
	})
}

func TestNoLaterFsyncSavesWhatAFailedOneHasDropped(t *testing.T) {
	page := strings.Repeat("a", pageSize)
	got := afterPowerFailure(t, faultspec.PowerAll, 1, func(p testProcess) {
		fd := p.create("log", page, 0)
		p.host.SetDiskRules([]faultspec.Rule{{On: faultspec.OnFsync, Effect: faultspec.EffectLose, Count: 1}})
		if _, errno := p.try(unix.SYS_FSYNC, fd); errno != unix.EIO {
			t.Errorf("the first fsync: %v", errno)
		}
		p.call(unix.SYS_WRITE, fd, "later", 5)
		p.call(unix.SYS_FSYNC, fd)
	})["log"]
	if got != string(zeroPage[:])+"later" {
		t.Errorf("%d bytes remain: %q", len(got), strings.Trim(got, "\x00"))
	}
}
