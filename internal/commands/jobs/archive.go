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
	"github.com/capsize-raft/capsize/internal/base/files"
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
func pack(w io.Writer, paths map[string]string) error {
	compressed, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
	archive := tar.NewWriter(compressed)
	for _, name := range slices.Sorted(maps.Keys(paths)) {
		if err := packFile(archive, name, paths[name]); err != nil {
			return fmt.Errorf("pack %s: %w", paths[name], err)
		}
	}
	if err := errors.Join(archive.Close(), compressed.Close()); err != nil {
		return fmt.Errorf("end the archive: %w", err)
	}
	return nil
}

func packFile(archive *tar.Writer, name, path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // only read
	info, err := file.Stat()
	if err != nil {
		return err
	}
	header := &tar.Header{Name: name, Size: info.Size(), Mode: int64(info.Mode().Perm())}
	if err := archive.WriteHeader(header); err != nil {
		return err
	}
	_, err = io.CopyN(archive, file, info.Size())
	return err
}

// unpack creates the files of an archive in a directory that has no links. It accepts only new, regular files below
// that directory, and of their modes only whether they are executable. An incomplete archive is an error.
func unpack(r io.Reader, dir string, most limits) error {
	compressed, err := gzip.NewReader(r)
	if err != nil {
		return fmt.Errorf("read the archive: %w", err)
	}
	compressed.Multistream(false) // the sender may wait for the receiver before it closes the stream
	archive := tar.NewReader(compressed)
	left := int64(most.bytes)
	for count := 1; ; count++ {
		header, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF):
			return readChecksum(compressed)
		case err != nil:
			return fmt.Errorf("read the archive: %w", err)
		case header.Typeflag != tar.TypeReg || len(header.Name) > maxNameBytes || !fs.ValidPath(header.Name) ||
			!filepath.IsLocal(header.Name):
			return fmt.Errorf("%.100q is not a regular file below the directory of the archive", header.Name)
		case header.Size > left || count > most.files:
			return fmt.Errorf("the archive has more than %s or %d files", most.bytes, most.files)
		}
		left -= header.Size
		if err := files.Create(filepath.Join(dir, header.Name), fs.FileMode(0o644|header.Mode&0o111), archive); err != nil {
			return fmt.Errorf("unpack %s: %w", header.Name, err)
		}
	}
}

// readChecksum reads what follows the last file, so that gzip verifies the archive.
func readChecksum(compressed *gzip.Reader) error {
	const maxPaddingBytes = 1 << 20
	_, err := io.CopyN(io.Discard, compressed, maxPaddingBytes)
	if errors.Is(err, io.EOF) {
		return nil
	}
	return errors.Join(errors.New("the archive does not end properly"), err)
}
