package agent

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// The arguments with which the agent's program calls Pack and Overwrite.
const (
	packCommand      = "pack"
	overwriteCommand = "overwrite"
)

// overwrite replaces the content of an existing file, which may be a mount point. Readers never find it empty.
func overwrite(path, content string) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteString(content)
	if err == nil {
		err = file.Truncate(int64(len(content)))
	}
	return errors.Join(err, file.Close())
}

// pack writes the content of a directory as a compressed tar archive, with numeric owners and hard links. After an
// error the archive is incomplete, so that tar fails too.
func pack(out io.Writer, dir string) error {
	compressed, _ := gzip.NewWriterLevel(out, gzip.BestSpeed) // the level is valid
	p := packer{archive: tar.NewWriter(compressed), bySize: make(map[int64][]packed)}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." || entry.Type() == fs.ModeSocket { // tar has no type for sockets
			return err
		}
		return p.add(filepath.Join(dir, name), name)
	})
	if err != nil {
		return err
	}
	return errors.Join(p.archive.Close(), compressed.Close())
}

type packer struct {
	archive *tar.Writer
	bySize  map[int64][]packed // the regular files so far
}

type packed struct {
	name string
	info fs.FileInfo
}

func (p packer) add(path, name string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return err
	}
	target, _ := os.Readlink(path) // only a symbolic link has one
	header, err := tar.FileInfoHeader(info, target)
	if err != nil {
		return err
	}
	header.Name, header.Uname, header.Gname = name, "", ""
	if header.Typeflag != tar.TypeReg {
		return p.archive.WriteHeader(header)
	}
	alike := p.bySize[info.Size()]
	if at := slices.IndexFunc(alike, func(other packed) bool { return os.SameFile(info, other.info) }); at >= 0 {
		header.Typeflag = tar.TypeLink
		header.Linkname = alike[at].name
		header.Size = 0
		return p.archive.WriteHeader(header)
	}
	p.bySize[info.Size()] = append(alike, packed{name, info})
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	if err = p.archive.WriteHeader(header); err == nil {
		_, err = io.Copy(p.archive, file)
	}
	return errors.Join(err, file.Close())
}
