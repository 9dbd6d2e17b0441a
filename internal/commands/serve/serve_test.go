package serve

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"html"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// serving is a server over a directory with one run, which is named demo.
func serving(t *testing.T) (root, run string, get func(path string, header ...string) *httptest.ResponseRecorder) {
	t.Helper()
	root = t.TempDir()
	run = writeRun(t, root, rundir.Digest{ID: "1", Name: "demo", Started: time.Date(2026, 12, 1, 1, 0, 0, 0, time.UTC), Verdict: "valid", Headline: "All is well."})
	server, err := New(root)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	handler := checkRequest(server.routes, true)
	return root, run, func(path string, header ...string) *httptest.ResponseRecorder {
		t.Helper()
		request := httptest.NewRequest(http.MethodGet, "/", nil)
		request.Host = "localhost:8080"
		request.RequestURI = path
		var err error
		if request.URL, err = request.URL.Parse(path); err != nil {
			t.Fatal(err)
		}
		for i := 0; i < len(header); i += 2 {
			request.Header.Set(header[i], header[i+1])
		}
		answer := httptest.NewRecorder()
		handler.ServeHTTP(answer, request)
		return answer
	}
}

const byBrowser = "text/html,application/xhtml+xml,*/*;q=0.8"

func TestNoPathLeadsOutOfTheRuns(t *testing.T) {
	root, run, get := serving(t)
	secret := filepath.Join(t.TempDir(), "secret.txt")
	write(t, secret, "the secret")
	write(t, filepath.Join(root, "..", "beside.txt"), "the secret")
	inside := filepath.Join(root, run)
	for link, to := range map[string]string{
		filepath.Join(inside, "file.txt"):      secret,
		filepath.Join(inside, "directory"):     filepath.Dir(secret),
		filepath.Join(inside, "relative.txt"):  "../../../beside.txt",
		filepath.Join(root, "linked"):          filepath.Dir(filepath.Dir(secret)),
		filepath.Join(root, "demo", "outside"): filepath.Dir(secret),
	} {
		if err := os.Symlink(to, link); err != nil {
			t.Fatal(err)
		}
	}
	if err := syscall.Mkfifo(filepath.Join(inside, "pipe.txt"), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{
		"/runs/" + run + "/file.txt", "/runs/" + run + "/directory/secret.txt", "/runs/" + run + "/relative.txt", "/runs/" + run + "/pipe.txt",
		"/runs/" + run + "/../../../beside.txt", "/runs/" + run + "/%2e%2e/%2e%2e/%2e%2e/beside.txt", "/runs/" + run + "/..%2f..%2f..%2fbeside.txt",
		"/runs/" + run + `/..\..\..\beside.txt`, "/runs/" + run + "/%00", "/runs/" + run + "/plan.yaml%00.txt", "/runs/" + run + "//etc/passwd", "/runs/" + run + "/%2fetc%2fpasswd",
		"/runs/../beside.txt", "/runs/%2e%2e/%2e%2e/beside.txt", "/runs/..%2f../x/beside.txt", "/runs/demo/outside/secret.txt", "/runs/demo/outside/", "/runs/%2e/%2e/",
		"/archive/demo/outside.tar.gz", "/archive/%2e%2e/%2e%2e.tar.gz", "/archive/demo/..%2f...tar.gz", "/archive/demo/...tar.gz", "/archive/demo/.tar.gz", "/archive/" + run,
		"/live/%2e%2e/%2e%2e", "/compare?run=../..&run=" + run, "/runs/nobody/nowhere/", "/nothing", "/runs/" + run + "/nodes/",
	} {
		answer := get(path, "Accept", byBrowser)
		if answer.Code >= 300 && answer.Code < 400 { // a path that was put in order
			answer = get(answer.Header().Get("Location"), "Accept", byBrowser)
		}
		if answer.Code != http.StatusNotFound || strings.Contains(answer.Body.String(), "secret") {
			t.Errorf("%s: status %d: %.200s", path, answer.Code, answer.Body)
		}
	}
	if answer := get("/runs/" + run + "/plan.yaml"); answer.Code != http.StatusOK {
		t.Errorf("a file of the run: status %d", answer.Code)
	}
}

func TestFilesOfARunAreSandboxed(t *testing.T) {
	root, run, get := serving(t)
	for name, want := range map[string]string{
		"report.html": "text/html; charset=utf-8", "evil.HTML": "text/html; charset=utf-8", "a.svg": "image/svg+xml", "a.png": "image/png",
		"db.log": "text/plain; charset=utf-8", "page.xml": "text/plain; charset=utf-8", "page.xhtml": "application/octet-stream", "script.js": "application/octet-stream",
		"nothing": "application/octet-stream", "a?b#c%41<d>.log": "text/plain; charset=utf-8", "page.html.": "application/octet-stream",
	} {
		write(t, filepath.Join(root, run, name), "<script>alert(1)</script>")
		answer := get("/runs/" + run + "/" + strings.NewReplacer("%", "%25", "?", "%3F", "#", "%23", "<", "%3C", ">", "%3E").Replace(name))
		header := answer.Header()
		if answer.Code != http.StatusOK || header.Get("Content-Type") != want || header.Get("X-Content-Type-Options") != "nosniff" {
			t.Errorf("%s: status %d, %v", name, answer.Code, header)
		}
		if policy := header.Get("Content-Security-Policy"); !strings.HasPrefix(policy, "sandbox ") || strings.Contains(policy, "allow-same-origin") || !strings.Contains(policy, "default-src 'none'") {
			t.Errorf("%s: policy %s", name, policy)
		}
		if want == "application/octet-stream" && !strings.HasPrefix(header.Get("Content-Disposition"), "attachment; ") {
			t.Errorf("%s is not a download", name)
		}
	}
	if answer := get("/runs/"+run+"/db.log", "Accept", byBrowser); strings.Contains(answer.Body.String(), "<script>alert") || answer.Header().Get("Content-Security-Policy") != policy {
		t.Errorf("a log's line became markup: %s", answer.Body)
	}
}

func TestForeignHostNamesAndWritesAreRejected(t *testing.T) {
	answered := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	for _, c := range []struct {
		method, host string
		loopback     bool
		want         int
	}{
		{"GET", "localhost:8080", true, 204}, {"GET", "127.0.0.1:8080", true, 204}, {"GET", "[::1]:8080", true, 204}, {"GET", "localhost", true, 204}, {"HEAD", "LOCALHOST.:1", true, 204},
		{"GET", "evil.example:8080", true, 421}, {"GET", "127.0.0.1.evil.example", true, 421}, {"GET", "", true, 421}, {"GET", "192.168.1.5:8080", true, 421}, {"GET", "localhost.evil.example", true, 421},
		{"GET", "ci.example:8080", false, 204},
		{"POST", "localhost", true, 405}, {"DELETE", "localhost", true, 405}, {"PUT", "ci.example", false, 405}, {"OPTIONS", "localhost", true, 405},
	} {
		request := httptest.NewRequest(c.method, "/", nil)
		request.Host = c.host
		answer := httptest.NewRecorder()
		checkRequest(answered, c.loopback).ServeHTTP(answer, request)
		if answer.Code != c.want {
			t.Errorf("%+v: status %d", c, answer.Code)
		}
	}
}

func TestATextIsShownAroundALine(t *testing.T) {
	root, run, get := serving(t)
	var text strings.Builder
	for i := 1; i <= 2000; i++ {
		fmt.Fprintf(&text, "entry %d of the log\n", i)
	}
	write(t, filepath.Join(root, run, "db.log"), text.String()+strings.Repeat("x", 3<<20)+"\nno end")
	show := func(query string) string {
		return get("/runs/"+run+"/db.log"+query, "Accept", byBrowser).Body.String()
	}
	for query, want := range map[string][3]string{ // a line that is there, one before and one after that are not
		"":               {`id="L1"`, `id="L0"`, `id="L501"`},
		"?line=1234":     {`id="L1234" class="wanted"`, `id="L1223"`, `id="L1724"`},
		"?line=last":     {`no end`, `id="L1502"`, `id="L2003"`},
		"?line=2001":     {"… 3137536 more bytes", `id="L1990"`, `id="L2003"`},
		"?line=99999":    {"has fewer lines", "<li id", "previous lines"},
		"?line=-7":       {`id="L1"`, `id="L0"`, `id="L501"`},
		"?line=nonsense": {`id="L1"`, `id="L0"`, `id="L501"`},
	} {
		page := show(query)
		if !strings.Contains(page, want[0]) || strings.Contains(page, want[1]) || strings.Contains(page, want[2]) || len(page) > 200<<10 {
			t.Errorf("%q: %d bytes, want %q and neither %q nor %q", query, len(page), want[0], want[1], want[2])
		}
	}
	if raw := get("/runs/"+run+"/db.log?raw=1", "Accept", byBrowser); raw.Body.Len() != text.Len()+3<<20+7 {
		t.Errorf("as it is the file has %d bytes", raw.Body.Len())
	}
}

// A trace that a killed node left is in two files, of which the second has the newest lines.
func TestACompressedTraceIsShownByLine(t *testing.T) {
	root, run, get := serving(t)
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	var frames []byte
	for i := 1; i <= 1000; i += 10 {
		var text []byte
		for line := i; line < i+10; line++ {
			text = fmt.Appendf(text, "event %d of the trace\n", line)
		}
		frames = encoder.EncodeAll(text, frames)
	}
	write(t, filepath.Join(root, run, "trace.jsonl.zst"), string(frames))
	write(t, filepath.Join(root, run, "trace.jsonl.zst.tail"), fmt.Sprintf(`{"follows":"trace.jsonl.zst","bytes":%d}`+"\nevent 1001 of the trace\n", len(frames)))
	write(t, filepath.Join(root, run, "broken.jsonl.zst"), string(frames[:9])+string(frames))
	for path, want := range map[string]string{
		"trace.jsonl.zst": "event 1 of the trace", "trace.jsonl.zst?line=700": `id="L700" class="wanted"`, "trace.jsonl.zst?line=last": "event 1001 of the trace", "trace.jsonl.zst.tail": "event 1001",
		"broken.jsonl.zst": "Cannot read the file",
	} {
		if page := get("/runs/"+run+"/"+path, "Accept", byBrowser).Body.String(); !strings.Contains(page, want) {
			t.Errorf("%s: want %q: %.2000s", path, want, page)
		}
	}
	for _, answer := range []*httptest.ResponseRecorder{get("/runs/" + run + "/trace.jsonl.zst"), get("/runs/"+run+"/trace.jsonl.zst?raw=1", "Accept", byBrowser)} {
		if answer.Body.String() != string(frames) || answer.Header().Get("Content-Type") != "application/octet-stream" {
			t.Errorf("as it is the file has %d bytes, %v", answer.Body.Len(), answer.Header())
		}
	}
}

func TestAnArchiveHasTheFilesOfARun(t *testing.T) {
	root, run, get := serving(t)
	write(t, filepath.Join(root, run, "nodes", "n1", "db.log"), "a line\n")
	write(t, filepath.Join(root, run, "cluster", "n1", "data"), "what a node keeps")
	if err := os.Symlink("/etc/passwd", filepath.Join(root, run, "passwd")); err != nil {
		t.Fatal(err)
	}
	answer := get("/archive/" + run + ".tar.gz")
	if name := answer.Header().Get("Content-Disposition"); name != `attachment; filename="demo-20261201T010000Z.tar.gz"` {
		t.Errorf("the archive is an %s", name)
	}
	unpacked, err := gzip.NewReader(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	files := make(map[string]string)
	for archive := tar.NewReader(unpacked); ; {
		head, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		data, err := io.ReadAll(archive)
		if err != nil {
			t.Fatal(err)
		}
		files[strings.TrimPrefix(head.Name, "demo-20261201T010000Z/")] = string(data)
	}
	if len(files) != 5 || files["nodes/n1/db.log"] != "a line\n" || files["plan.yaml"] == "" {
		t.Errorf("it holds %d files: %v", len(files), files)
	}
}

func TestPagesLeadToEachOther(t *testing.T) {
	root, run, get := serving(t)
	other := writeRun(t, root, rundir.Digest{ID: "2", Name: "demo", Started: time.Date(2026, 12, 2, 1, 0, 0, 0, time.UTC), Verdict: "invalid", Headline: "It broke."})
	write(t, filepath.Join(root, "nightly", "20261203T010000Z", "index.html"), "<h1>A night</h1>")
	write(t, filepath.Join(root, "explore", "20261206T010000Z", "index.html"), "<h1>A search</h1>")
	write(t, filepath.Join(root, "explore", "20261206T010000Z", "explore.json"),
		`{"name": "mine", "verdict": "invalid", "headline": "<2> failures"}`)
	write(t, filepath.Join(root, "comparison", "20261204T010000Z", "comparison.html"), "<h1>Systems</h1>")
	write(t, filepath.Join(root, "power", "20261205T010000Z", "index.html"), "<h1>Mutants</h1>")
	for path, want := range map[string][]string{
		"/":                                     {"/runs/" + other + "/report.html", "It broke.", `<a href="/runs/nightly/20261203T010000Z/index.html">2026-12-03 01:00</a>`, "/runs/comparison/20261204T010000Z/comparison.html", "/runs/power/20261205T010000Z/index.html"},
		"/?verdict=valid":                       {"1 run ", "All is well."},
		"/trends":                               {", invalid since 2 Dec", "demo"},
		"/runs/" + other + "/":                  {"It broke.", "/compare?run=demo%2f20261201T010000Z&amp;run=demo%2f20261202T010000Z", "plan.yaml", "checker run --config " + root},
		"/?name=explore":                        {`<a href="/runs/explore/20261206T010000Z/index.html">mine: &lt;2&gt; failures</a>`},
		"/runs/nightly/20261203T010000Z/":       {"index.html", "Open the page", "/archive/nightly/20261203T010000Z.tar.gz"},
		"/compare?run=" + other + "&run=" + run: {"Two runs side by side", "All is well.", "It broke."},
	} {
		answer := get(path)
		for _, text := range want {
			if !strings.Contains(answer.Body.String(), text) {
				t.Errorf("%s (status %d) lacks %q", path, answer.Code, text)
			}
		}
	}
	if to := get("/runs/nightly/").Header().Get("Location"); to != "/" {
		t.Errorf("the directory of nightly runs redirects to %q, not to the list", to)
	}
	if to := get("/runs/latest/").Header().Get("Location"); to != "/runs/"+other+"/" {
		t.Errorf("the latest run is at %q", to)
	}
	if answer := get("/compare?run=" + run); answer.Code != http.StatusBadRequest {
		t.Errorf("one run is compared: status %d", answer.Code)
	}
}

func TestNoLinkIsBroken(t *testing.T) {
	root, _, get := serving(t)
	for night, name := range []string{"we<i>rd ?x=1&y#z%41 \"'", "we<i>rd ?x=1&y#z%41 \"'", "..%2f"} {
		path := writeRun(t, root, rundir.Digest{ID: "3", Name: name, Started: time.Date(2026, 12, 3+night, 1, 0, 0, 0, time.UTC), Verdict: "invalid", Headline: "It broke."})
		write(t, filepath.Join(root, path, "nodes", "n?1#", "100%.log"), "a line\nanother\n")
	}
	links := regexp.MustCompile(`(?:href|src|data-from)="([^"]*)"`)
	seen := map[string]bool{"/": true}
	for queue := []string{"/"}; len(queue) > 0; queue = queue[1:] {
		at, err := url.Parse(queue[0])
		if err != nil {
			t.Fatal(err)
		}
		answer := get(queue[0], "Accept", byBrowser)
		if answer.Code != http.StatusOK {
			t.Errorf("%s: status %d", queue[0], answer.Code)
		}
		if answer.Header().Get("Content-Security-Policy") != policy || strings.HasPrefix(at.Path, "/site.") {
			continue // a file of a run, or the look of all pages
		}
		for _, link := range links.FindAllStringSubmatch(answer.Body.String(), -1) {
			to, err := at.Parse(html.UnescapeString(link[1]))
			if err != nil {
				t.Errorf("%s leads to %q: %v", queue[0], link[1], err)
				continue
			}
			to.Fragment = ""
			if line := to.Query().Get("line"); to.Scheme != "" || at.RawQuery != "" || line > "2" {
				continue // each line of a file has a link of its own
			}
			if next := to.String(); !seen[next] {
				seen[next] = true
				queue = append(queue, next)
			}
		}
	}
	if len(seen) < 60 {
		t.Errorf("only %d pages were found", len(seen))
	}
}

func TestListen(t *testing.T) {
	taken, err := Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	if _, err := Listen(taken.Addr().String()); err == nil || !strings.Contains(err.Error(), "another program uses that port") {
		t.Errorf("a taken port gives %v", err)
	}
	if _, err := Listen("nonsense"); err == nil || !strings.Contains(err.Error(), "host:port") {
		t.Errorf("no address gives %v", err)
	}
	free := make([]net.Listener, 2)
	for i := range free {
		if free[i], err = Listen(""); err != nil {
			t.Fatal(err)
		}
		defer func() { _ = free[i].Close() }()
	}
	if at, warning := URL(free[1]); !strings.HasPrefix(at, "http://127.0.0.1:80") || warning != "" {
		t.Errorf("%s, %s", at, warning)
	}
	all := &net.TCPAddr{IP: net.IPv4zero, Port: 80}
	if url, warning := URL(at{address: all}); strings.Contains(url, "0.0.0.0") || !strings.Contains(warning, "without a password") {
		t.Errorf("%s, %q", url, warning)
	}
	if _, err := New(filepath.Join(t.TempDir(), "none")); err == nil || !strings.Contains(err.Error(), "no such file or directory") {
		t.Errorf("a missing directory gives %v", err)
	}
}

// at is a listener that only has an address.
type at struct {
	net.Listener
	address net.Addr
}

func (a at) Addr() net.Addr { return a.address }

// BenchmarkAThousandRuns measures how long the list takes to be answered, with 1,000 runs in the directory: how
// long the server needs to start, its first answer, and those after it.
func BenchmarkAThousandRuns(b *testing.B) {
	root := b.TempDir()
	sampleRuns(b, root, 1000)
	list := func(b *testing.B, server *Server) {
		answer := httptest.NewRecorder()
		server.routes.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/?sort=verdict&q=1217", nil))
		if answer.Code != http.StatusOK || !strings.Contains(answer.Body.String(), "1 to 100 of 1,000 runs") {
			b.Fatalf("status %d", answer.Code)
		}
	}
	for part, timed := range map[string][2]bool{"start": {true, false}, "first": {false, true}} {
		b.Run(part, func(b *testing.B) {
			for range b.N {
				pause(b, !timed[0])
				server, err := New(root)
				if err != nil {
					b.Fatal(err)
				}
				pause(b, !timed[1])
				list(b, server)
				pause(b, true)
				_ = server.Close()
			}
		})
	}
	b.Run("later", func(b *testing.B) {
		server, err := New(root)
		if err != nil {
			b.Fatal(err)
		}
		defer func() { _ = server.Close() }()
		for b.Loop() {
			list(b, server)
		}
	})
}

func pause(b *testing.B, yes bool) {
	if yes {
		b.StopTimer()
	} else {
		b.StartTimer()
	}
}

func TestThePageOfARunHasTheCommandThatRepeatsIt(t *testing.T) {
	for want, facts := range map[string]rundir.Facts{
		" run --config ": {}, " simulate --config ": {Virtual: true}, "go test -run X": {Virtual: true, Command: "go test -run X"},
	} {
		root, run, get := serving(t)
		if err := facts.Save(harness.Directory(filepath.Join(root, run))); err != nil {
			t.Fatal(err)
		}
		if page := get("/runs/" + run + "/").Body.String(); !strings.Contains(page, want) {
			t.Errorf("the page of %+v lacks %q", facts, want)
		}
	}
}
