package serve

import (
	"archive/tar"
	"compress/gzip"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"
)

// archive sends all files of a run as a compressed tar file.
func (s *Server) archive(w http.ResponseWriter, r *http.Request) {
	at, packed := strings.CutSuffix(r.PathValue("file"), ".tar.gz")
	dir := directory(r.PathValue("name"), at)
	if info, err := s.root.Stat(dir); !packed || dir == "" || err != nil || !info.IsDir() {
		notFound(w)
		return
	}
	select {
	case s.archives <- struct{}{}:
		defer func() { <-s.archives }()
	default:
		w.Header().Set("Retry-After", "10")
		writeError(w, http.StatusServiceUnavailable, "Too many downloads",
			fmt.Sprintf("%d downloads are in progress. Try again later.", maxArchives))
		return
	}
	name := safeName(strings.ReplaceAll(dir, "/", "-"))
	w.Header().Set("Content-Type", "application/gzip")
	w.Header().Set("Content-Disposition", fmt.Sprintf("attachment; filename=%q", name+".tar.gz"))
	if r.Method == http.MethodHead {
		return
	}
	if err := s.pack(w, dir, name); err != nil {
		panic(http.ErrAbortHandler) // so that the browser reports an incomplete download
	}
}

// pack writes the files of a directory to a tar file, below a top directory called name.
func (s *Server) pack(w io.Writer, dir, name string) error {
	compressed, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
	packed, m := tar.NewWriter(compressed), s.maskOf(dir)
	err := s.walk(dir, func(file string, _ fs.FileInfo) error {
		from, info, err := s.open(dir + "/" + file)
		if err != nil {
			return nil // removed meanwhile, or unreadable
		}
		defer func() { _ = from.Close() }() // only read
		content, err := showFile(m, file, from, info.Size())
		if err != nil {
			return err
		}
		head := &tar.Header{
			Typeflag: tar.TypeReg, Name: name + "/" + file, Size: content.size, Mode: 0o644, ModTime: info.ModTime(),
		}
		if err := packed.WriteHeader(head); err != nil {
			return err
		}
		return content.writeTo(packed)
	})
	if err != nil {
		return err
	}
	if err := packed.Close(); err != nil {
		return err
	}
	return compressed.Close()
}
