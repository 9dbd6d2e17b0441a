package serve

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/tracefile"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/site"
)

// sandbox is the content security policy for the files of a run. Scripts of a page run in an opaque
// origin, and can only load the pages that it frames.
const sandbox = "sandbox allow-scripts allow-popups allow-popups-to-escape-sandbox allow-downloads; default-src " +
	"'none'; " +
	"script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data: blob:; frame-src 'self'; base-uri 'none'; " +
	"form-action 'none'"

// contentTypes has the types of files that browsers display. Texts are shown with line numbers. Other files are
// downloaded.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".svg": "image/svg+xml", ".png": "image/png",
}

var texts = map[string]bool{
	".log": true, ".jsonl": true, ".json": true, ".yaml": true, ".yml": true, ".md": true, ".txt": true, ".xml": true,
	".edn": true, ".csv": true, ".conf": true, ".toml": true, ".out": true, tracefile.TailName: true,
}

// isText reports whether a file is a text, compressed or not.
func isText(name string) bool {
	name = strings.ToLower(name)
	end := path.Ext(name)
	return texts[end] || (end == ".zst" || end == ".gz") && texts[path.Ext(strings.TrimSuffix(name, end))]
}

// directory returns the path of a run in the store, or "" if the names are invalid.
func directory(name, time string) string {
	dir := name + "/" + time
	if strings.Contains(name, "/") || strings.Contains(time, "/") || !isLocal(dir) {
		return ""
	}
	return dir
}

// isLocal reports whether a path stays in its directory.
func isLocal(name string) bool {
	return fs.ValidPath(name) && !strings.ContainsAny(name, "\x00\\")
}

// open opens a regular file of the store for reading. No symbolic link can lead it outside.
func (s *Server) open(name string) (*os.File, fs.FileInfo, error) {
	if !isLocal(name) || s.mayHaveSecrets(name) {
		return nil, nil, fs.ErrNotExist
	}
	file, err := s.root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // opening a named pipe would block
	if err != nil {
		return nil, nil, err
	}
	info, err := file.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = fs.ErrNotExist
	}
	if err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	return file, info, nil
}

// mayHaveSecrets reports whether a file of the store is in the nodes' directories of a run that has not ended. Only its
// end removes the secrets from those files.
func (s *Server) mayHaveSecrets(name string) bool {
	parts := strings.SplitN(name, "/", 4)
	if len(parts) < 4 || !strings.EqualFold(parts[2], "cluster") {
		return false
	}
	var facts struct{ Ended time.Time }
	err := json.Unmarshal(s.read(path.Join(parts[0], parts[1], "run.json")), &facts)
	return err != nil || facts.Ended.IsZero()
}

const maxReadBytes = 4 << 20

// read returns the content of a file of the store, or nil if it is large.
func (s *Server) read(name string) []byte {
	file, info, err := s.open(name)
	if err != nil {
		return nil
	}
	defer func() { _ = file.Close() }() // only read
	data, err := io.ReadAll(io.LimitReader(file, maxReadBytes))
	if err != nil || info.Size() > maxReadBytes {
		return nil
	}
	return data
}

// file serves a file of a run, or the page of the run if the path has no file.
func (s *Server) file(w http.ResponseWriter, r *http.Request) {
	dir, name := directory(r.PathValue("name"), r.PathValue("time")), r.PathValue("file")
	if dir == "" {
		notFound(w)
		return
	}
	if name == "" {
		s.run(w, dir)
		return
	}
	file, info, err := s.open(dir + "/" + name)
	if err != nil {
		notFound(w)
		return
	}
	defer func() { _ = file.Close() }() // only read
	end := strings.ToLower(path.Ext(name))
	query := r.URL.Query()
	// Programs get the text itself.
	browser := !query.Has("raw") && strings.Contains(r.Header.Get("Accept"), "text/html")
	if isText(name) && browser {
		w.Header().Set("Vary", "Accept")
		s.text(w, dir, name, query.Get("line"))
		return
	}
	header := w.Header()
	header.Set("Content-Security-Policy", sandbox)
	header.Set("Cache-Control", "no-cache")
	header.Del("Cross-Origin-Opener-Policy") // not possible with a sandbox
	switch kind := contentTypes[end]; {
	case kind != "":
		header.Set("Content-Type", kind)
	case texts[end]:
		header.Set("Vary", "Accept")
		header.Set("Content-Type", "text/plain; charset=utf-8")
	default:
		header.Set("Content-Type", "application/octet-stream")
		header.Set("Content-Disposition", fmt.Sprintf("attachment; filename=%q", safeName(path.Base(name))))
	}
	if name == rundir.SearchPage && s.store.Directory(dir).InProgress() { // also the page of a night
		header.Set("Refresh", reloadSeconds)
	}
	if name == "report.html" {
		header.Set("Vary", "Accept")
		if browser {
			s.report(w, dir, file)
			return
		}
	}
	switch content, err := showFile(s.maskOf(dir), name, file, info.Size()); {
	case err != nil:
		writeError(w, http.StatusInternalServerError, "Cannot read the file", err.Error())
	case content.masked:
		_ = content.writeTo(w) // the client may have disconnected
	default:
		http.ServeContent(w, r, "", info.ModTime(), io.NewSectionReader(file, 0, info.Size()))
	}
}

// text shows a part of a text file, compressed or not.
func (s *Server) text(w http.ResponseWriter, dir, name, from string) {
	text, err := tracefile.OpenText(dir+"/"+name, func(name string) (*os.File, error) {
		file, _, err := s.open(name)
		return file, err
	})
	if err != nil {
		writeError(w, http.StatusInternalServerError, "Cannot read the file", err.Error())
		return
	}
	defer func() { _ = text.Close() }() // only read
	content := io.NewSectionReader(text, 0, text.Size())
	if path.Ext(name) == ".yaml" { // a flag and its value can be on different lines
		if masked, names := new(mask.Mask).YAML(string(s.read(dir + "/" + name))); len(names) > 0 {
			content = io.NewSectionReader(strings.NewReader(masked), 0, int64(len(masked)))
		}
	}
	lines(w, content, s.maskOf(dir), &site.Lines{Directory: dir, File: name, Size: text.Size()}, from)
}

// safeName returns a file name that is valid on all systems.
func safeName(name string) string { return strings.TrimLeft(files.SafeName(name, "._-", '_'), ".-") }

// files lists the first files of a directory of the store, and returns the number of the others.
func (s *Server) files(dir string) (list []site.File, more int, err error) {
	const maxFiles = 500
	err = s.walk(dir, func(name string, info fs.FileInfo) error {
		if len(list) < maxFiles {
			list = append(list, site.File{Path: name, Size: info.Size()})
		} else {
			more++
		}
		return nil
	})
	return list, more, err
}

// walk visits the regular files of a directory of the store, without symbolic links, which may lead
// anywhere. It skips the data of nodes during a run.
func (s *Server) walk(dir string, visit func(name string, info fs.FileInfo) error) error {
	root, err := s.root.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // only read
	return fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil && name == ".":
			return err
		case err != nil:
			return nil // removed meanwhile, or unreadable
		case entry.IsDir() && name == "cluster":
			return fs.SkipDir
		case !entry.Type().IsRegular():
			return nil
		}
		info, err := entry.Info()
		if err != nil {
			return nil // removed meanwhile
		}
		return visit(name, info)
	})
}

const (
	maxLines    = 500
	maxLine     = 8 << 10 // bytes shown of a line
	maxPage     = 1 << 20 // bytes shown of all lines
	linesBefore = 10      // shown before the requested line
)

// lines shows a part of a text file around a line, which is a number or "last".
func lines(w http.ResponseWriter, file io.ReadSeeker, m *mask.Mask, page *site.Lines, from string) {
	first := 1
	if from == "last" {
		all, err := countLines(file)
		if err != nil {
			writeError(w, http.StatusInternalServerError, "Cannot read the file", err.Error())
			return
		}
		first = max(1, all-maxLines+1)
	} else if wanted, err := strconv.Atoi(from); err == nil && wanted > 0 {
		page.Wanted = wanted
		first = max(1, wanted-linesBefore)
	}
	if err := readLines(file, page, first); err != nil {
		writeError(w, http.StatusInternalServerError, "Cannot read the file", err.Error())
		return
	}
	if first > 1 && len(page.Lines) > 0 {
		page.Before = max(1, first-maxLines+linesBefore)
	}
	page.Lines = secrets.Rewrite(page.Lines, m.Text)
	show(w, http.StatusOK, page.Write)
}

func countLines(file io.ReadSeeker) (n int, err error) {
	reader := bufio.NewReaderSize(file, 64<<10)
	for more := true; more; {
		var length int
		if _, length, more, err = nextLine(reader, 0); err != nil {
			return n, err
		}
		if length > 0 || more {
			n++
		}
	}
	_, err = file.Seek(0, io.SeekStart)
	return n, err
}

func readLines(file io.Reader, page *site.Lines, first int) error {
	reader := bufio.NewReaderSize(file, 64<<10)
	size := 0
	for number := 1; ; number++ {
		keep := 0
		if number >= first {
			keep = maxLine
		}
		text, length, more, err := nextLine(reader, keep)
		if err != nil {
			return err
		}
		if !more && length == 0 {
			return nil
		}
		if number < first {
			continue
		}
		if len(page.Lines) == maxLines || size > maxPage {
			page.After = number + linesBefore // the next part repeats the last lines
			return nil
		}
		size += len(text)
		page.Lines = append(page.Lines, site.Line{
			Number: number, Text: words.Uncoloured(strings.TrimSuffix(string(text), "\r")), Cut: length - len(text),
		})
		if !more {
			return nil
		}
	}
}

// nextLine reads a line and returns its first bytes and its length. More reports whether the line
// had an end, so that another may follow.
func nextLine(reader *bufio.Reader, keep int) (text []byte, length int, more bool, err error) {
	for {
		part, err := reader.ReadSlice('\n')
		if err == nil {
			part, more = part[:len(part)-1], true
		}
		length += len(part)
		text = append(text, part[:min(len(part), keep-len(text))]...)
		switch {
		case err == nil, errors.Is(err, io.EOF):
			return text, length, more, nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return nil, 0, false, err
		}
	}
}
