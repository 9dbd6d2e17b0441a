package crashfs

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"
)

// A sync copies only what has changed since the last one.
func TestASyncedFileSurvivesACrashAsItWas(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	fs := New(1)
	file, err := fs.Create("dir/file")
	if err != nil || fs.SyncDir("dir") != nil {
		t.Fatal(err)
	}
	var want []byte
	for range 300 {
		for range random.IntN(4) {
			if size := random.IntN(3000); random.IntN(4) == 0 {
				err = file.Truncate(int64(size))
				want = append(want[:min(size, len(want))], make([]byte, max(0, size-len(want)))...)
			} else {
				data := bytes.Repeat([]byte{byte(random.Uint32())}, 1+random.IntN(700))
				_, err = file.WriteAt(data, int64(size))
				want = append(want, make([]byte, max(0, size+len(data)-len(want)))...)
				copy(want[size:], data)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if err := file.Sync(); err != nil {
			t.Fatal(err)
		}
		if random.IntN(5) > 0 {
			continue
		}
		fs.Restart()
		if got, err := fs.ReadFile("dir/file"); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("after a crash the file has %d bytes, want %d, %v", len(got), len(want), err)
		}
		if file, err = fs.OpenFile("dir/file"); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAFailedSyncLosesItsDataThoughTheNextOneSucceeds(t *testing.T) {
	for before, want := range map[string]string{"": "\x00\x00\x00second", "old": "oldsecond"} {
		fs := New(1)
		fs.WriteFile("file", []byte(before))
		file, err := fs.OpenFile("file")
		if err != nil {
			t.Fatal(err)
		}
		write := func(text string, at int64) {
			t.Helper()
			if _, err := file.WriteAt([]byte(text), at); err != nil {
				t.Fatal(err)
			}
		}
		write("new", 0)
		broken := errors.New("input/output error")
		fs.FailSync(broken)
		if err := file.Sync(); !errors.Is(err, broken) {
			t.Fatal(err)
		}
		fs.FailSync(nil)
		write("second", 3)
		if err := file.Sync(); err != nil {
			t.Fatal(err)
		}
		fs.RestartSynced()
		if got, err := fs.ReadFile("file"); err != nil || string(got) != want {
			t.Errorf("the file had %q, and has %q after a crash, %v; want %q", before, got, err, want)
		}
	}
}

func TestACloneHasTheSameFilesAndIsIndependent(t *testing.T) {
	fs := New(1)
	file, err := fs.Create("dir/file")
	if err != nil || fs.SyncDir("dir") != nil {
		t.Fatal(err)
	}
	write := func(text string) {
		t.Helper()
		if _, err := file.WriteAt([]byte(text), 0); err != nil {
			t.Fatal(err)
		}
	}
	write("synced")
	if err := file.Sync(); err != nil {
		t.Fatal(err)
	}
	write("cached")
	clone := fs.Clone()
	write("later!")
	if got, err := clone.ReadFile("dir/file"); err != nil || string(got) != "cached" {
		t.Errorf("the clone has %q, %v", got, err)
	}
	clone.Restart()
	if got, err := clone.ReadFile("dir/file"); err != nil || string(got) != "cached" && string(got) != "synced" {
		t.Errorf("after a crash the clone has %q, %v", got, err)
	}
}

func TestASeedDeterminesHowSeveralFilesAreTorn(t *testing.T) {
	torn := func() (left string) {
		c := New(1)
		names := []string{"a", "b", "c", "d"}
		for _, name := range names {
			c.WriteFile(name, nil)
			file, err := c.OpenFile(name)
			if err == nil {
				_, err = file.WriteAt(bytes.Repeat([]byte(name), 4*sector), 0)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		c.Restart()
		for _, name := range names {
			left += string(c.names[name].data)
		}
		return left
	}
	for range 20 {
		if first := torn(); torn() != first {
			t.Fatal("two crashes with one seed left different files")
		}
	}
}
