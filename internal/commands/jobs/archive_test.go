package jobs

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var smallLimits = limits{bytes: 100, files: 3}

func tarOf(headers ...tar.Header) []byte {
	var plain bytes.Buffer
	archive := tar.NewWriter(&plain)
	for _, header := range headers {
		_ = archive.WriteHeader(&header)
		_, _ = archive.Write(make([]byte, header.Size))
	}
	_ = archive.Close()
	return plain.Bytes()
}

func compress(plain []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write(plain)
	_ = w.Close()
	return out.Bytes()
}

// unpackSafely fails if an archive leaves anything but small, ordinary files inside its directory.
func unpackSafely(t *testing.T, data []byte) error {
	parent := t.TempDir()
	dir := filepath.Join(parent, "a", "b")
	err := unpack(bytes.NewReader(data), dir, smallLimits)
	size, count := int64(0), 0
	_ = filepath.Walk(parent, func(path string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			if size, count = size+info.Size(), count+1; !strings.HasPrefix(path, dir) || info.Mode()&^0o755 != 0 {
				t.Errorf("%s has the mode %s", path, info.Mode())
			}
		}
		return nil
	})
	if size > int64(smallLimits.bytes) || count > smallLimits.files {
		t.Errorf("%d bytes in %d files", size, count)
	}
	return err
}

func TestOnlyCompleteArchivesOfRegularFilesWithinTheLimitsAreUnpacked(t *testing.T) {
	good := compress(tarOf(tar.Header{Name: "run/plan.yaml", Size: 100, Mode: 0o6777}))
	if err := unpackSafely(t, good); err != nil {
		t.Error(err)
	}
	for name, data := range map[string][]byte{
		"above":         compress(tarOf(tar.Header{Name: "../x"})),
		"absolute":      compress(tarOf(tar.Header{Name: filepath.Join(t.TempDir(), "x")})),
		"symbolic link": compress(tarOf(tar.Header{Name: "x", Typeflag: tar.TypeSymlink, Linkname: ".."})),
		"hard link":     compress(tarOf(tar.Header{Name: "x"}, tar.Header{Name: "y", Typeflag: tar.TypeLink, Linkname: "x"})),
		"pipe":          compress(tarOf(tar.Header{Name: "x", Typeflag: tar.TypeFifo})),
		"twice":         compress(tarOf(tar.Header{Name: "x"}, tar.Header{Name: "x"})),
		"long name":     compress(tarOf(tar.Header{Name: strings.Repeat("x/", maxNameBytes/2) + "x"})),
		"too large":     compress(tarOf(tar.Header{Name: "x", Size: 60}, tar.Header{Name: "y", Size: 41})),
		"too many":      compress(tarOf([]tar.Header{{Name: "1"}, {Name: "2"}, {Name: "3"}, {Name: "4"}}...)),
		"long trailer":  compress(append(tarOf(), make([]byte, 2<<20)...)),
		"cut off":       good[:len(good)-1],
		"empty":         nil,
	} {
		if unpackSafely(t, data) == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestAProgramStaysExecutable(t *testing.T) {
	from, to := filepath.Join(t.TempDir(), "node"), t.TempDir()
	var archive bytes.Buffer
	for _, err := range []error{
		os.WriteFile(from, []byte("text"), 0o700), pack(&archive, map[string]string{"a/node": from}),
		unpack(&archive, to, smallLimits),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if info, err := os.Stat(filepath.Join(to, "a", "node")); err != nil || info.Size() != 4 || info.Mode()&0o100 == 0 {
		t.Error(info, err)
	}
}

func FuzzUnpack(f *testing.F) {
	f.Add(tarOf(tar.Header{Name: "run/plan.yaml", Size: 10}, tar.Header{Name: "../x"}))
	f.Fuzz(func(t *testing.T, plain []byte) { _ = unpackSafely(t, compress(plain)) })
}
