package virtual

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// put adds an entry with a file that is named after its version, and holds it until the end of the test.
func put(t *testing.T, c buildCache, target, version string) *cacheEntry {
	t.Helper()
	fresh := t.TempDir()
	must(t, os.WriteFile(filepath.Join(fresh, version), nil, 0o644))
	entry, err := c.Put(cacheKey{target, version}, fresh)
	must(t, err)
	t.Cleanup(func() { _ = entry.lock.Close() })
	return entry
}

func setAge(t *testing.T, path string, age time.Duration) {
	t.Helper()
	must(t, os.Chtimes(path, time.Time{}, time.Now().Add(-age)))
}

func TestAnEarlierVersionRemainsOnlyWhileSomebodyUsesIt(t *testing.T) {
	c := buildCache(t.TempDir())
	first := put(t, c, "store", "first")
	same := put(t, c, "store", "first")
	must(t, first.lock.Close())
	put(t, c, "store", "second")
	if !files.Exists(filepath.Join(same.Dir, "first")) {
		t.Error("a build has replaced a program that is in use")
	}
	must(t, same.lock.Close())
	put(t, c, "store", "third")
	if _, err := c.Get(cacheKey{"store", "first"}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the unused version remains: %v", err)
	}
}

func TestAFullCacheLosesWhatWasUsedLeastRecently(t *testing.T) {
	c := buildCache(t.TempDir())
	var dirs []string
	for i := range maxEntries {
		entry := put(t, c, fmt.Sprint(i), "v")
		must(t, entry.lock.Close())
		setAge(t, entry.Dir, time.Duration(maxEntries-i)*time.Hour)
		dirs = append(dirs, entry.Dir)
	}
	used, err := c.Get(cacheKey{"0", "v"})
	must(t, err)
	must(t, used.lock.Close())
	put(t, c, "another", "v")
	for i, dir := range dirs {
		if remains := files.Exists(dir); remains != (i != 1) {
			t.Errorf("entry %d remains: %t", i, remains)
		}
	}
}

func TestAFileOfAnEarlierReleaseIsRemovedOnlyWhenItIsOld(t *testing.T) {
	for age, want := range map[time.Duration]bool{time.Hour: true, maxUnused + time.Hour: false} {
		dir := t.TempDir()
		path := filepath.Join(dir, "0123456789abcdef")
		must(t, os.WriteFile(path, nil, 0o755))
		setAge(t, path, age)
		put(t, buildCache(dir), "store", "v")
		if remains := files.Exists(path); remains != want {
			t.Errorf("after %s it remains: %t", age, remains)
		}
	}
}
