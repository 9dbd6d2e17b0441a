package serve

import (
	"bytes"
	"io"
	"net/http"
)

// report sends the report of a run with links to the pages around it. The file itself cannot have these links: on a
// disk or a CI server the pages do not exist.
func (s *Server) report(w http.ResponseWriter, dir string, file io.Reader) {
	runs, ok := s.runs(w)
	if !ok {
		return
	}
	const body, maxHead = "<body>", 256 << 10
	start, err := io.ReadAll(io.LimitReader(file, maxHead))
	var links bytes.Buffer
	at := 0
	if i := bytes.Index(start, []byte(body)); err == nil && i >= 0 {
		at, err = i+len(body), pageOf(runs, dir).WriteLinks(&links)
	}
	if err != nil {
		writeError(w, http.StatusInternalServerError, "Cannot read the file", err.Error())
		return
	}
	// The browser may have disconnected.
	_, _ = io.Copy(w, io.MultiReader(bytes.NewReader(start[:at]), &links, bytes.NewReader(start[at:]), file))
}
