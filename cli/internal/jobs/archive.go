package jobs

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/harness"
)

// limits bound what an archive unpacks to.
type limits struct {
	bytes harness.Bytes
	files int
}

var (
	inputLimits  = limits{512 << 20, 100_000}
	resultLimits = limits{4 << 30, 100_000}
)

const maxNameBytes = 1024

// pack writes local files, by their names in the archive, as a compressed tar file.
func pack(w io.Writer, files map[string]string) error {
	compressed, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
	archive := tar.NewWriter(compressed)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		file, err := os.Open(files[name])
		if err != nil {
			return err
		}
		info, err := file.Stat()
		if err == nil {
			err = archive.WriteHeader(&tar.Header{Name: name, Size: info.Size(), Mode: int64(info.Mode().Perm())})
		}
		if err == nil {
			_, err = io.CopyN(archive, file, info.Size())
		}
		if err = errors.Join(err, file.Close()); err != nil {
			return fmt.Errorf("pack %s: %w", files[name], err)
		}
	}
	return errors.Join(archive.Close(), compressed.Close())
}

// unpack creates the files of an archive in a directory that has no links. It accepts only new, regular files below
// that directory, and of their modes only whether they are executable. An incomplete archive is an error.
func unpack(r io.Reader, dir string, most limits) error {
	compressed, err := gzip.NewReader(r)
	if err != nil {
		return err
	}
	left := int64(most.bytes)
	for archive, count := tar.NewReader(compressed), 1; ; count++ {
		header, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF): // the checksum follows
			if _, err = io.CopyN(io.Discard, compressed, 1<<20); errors.Is(err, io.EOF) {
				return nil
			}
			return errors.Join(errors.New("the archive does not end properly"), err)
		case err != nil:
			return err
		case header.Typeflag != tar.TypeReg || len(header.Name) > maxNameBytes || !fs.ValidPath(header.Name) ||
			!filepath.IsLocal(header.Name):
			return fmt.Errorf("%.100q is not a regular file below the directory of the archive", header.Name)
		case header.Size > left || count > most.files:
			return fmt.Errorf("the archive has more than %s or %d files", most.bytes, most.files)
		}
		left -= header.Size
		path := filepath.Join(dir, header.Name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, fs.FileMode(0o644|header.Mode&0o111))
		if err != nil {
			return err
		}
		_, err = io.Copy(file, archive)
		if err = errors.Join(err, file.Close()); err != nil {
			return err
		}
	}
}
