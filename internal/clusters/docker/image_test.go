package docker

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/docker/docker/client"
)

// fakeEngine answers the requests about images, and records those that change one.
type fakeEngine struct {
	has               string // an image
	arch              string // of that image
	pullFails, broken bool   // the registry does not answer; a step of the build fails
	did               []string
}

func (f *fakeEngine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	switch query := r.URL.Query(); {
	case path.Base(r.URL.Path) == "json" && f.has != "" && strings.Contains(r.URL.Path, f.has):
		fmt.Fprintf(w, `{"Architecture": %q}`, f.arch)
	case path.Base(r.URL.Path) == "json":
		http.NotFound(w, r)
	case query.Get("fromSrc") != "":
		f.did = append(f.did, "import "+strings.TrimSpace(string(body)))
	case query.Get("fromImage") != "" && f.pullFails:
		fmt.Fprint(w, `{"errorDetail": {"message": "no such host"}}`)
	case query.Get("fromImage") != "":
		f.did = append(f.did, "pull")
		fmt.Fprint(w, `{"status": "Downloading", "progress": "1MB/30MB"}`)
	case f.broken:
		fmt.Fprint(w, `{"stream": "E: no package procps\n"} {"errorDetail": {"message": "exit status 100"}}`)
	case strings.Contains(string(body), string(dockerfile)):
		f.did = append(f.did, "build "+query.Get("buildargs"))
	}
}

func TestAMissingDefaultImageIsBuilt(t *testing.T) {
	tools := t.TempDir()
	script := "#!/bin/sh\nfor last; do :; done\necho 'I: installing'\necho debian > \"$last\"\n"
	if err := os.WriteFile(filepath.Join(tools, "mmdebstrap"), []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		engine          fakeEngine
		image, path     string
		did, said, fail string
	}{
		"present":           {engine: fakeEngine{has: nodeImage, arch: "amd64"}},
		"missing":           {did: `pull, build {"BASE":"debian:`, said: "Downloading 1MB/30MB"},
		"another processor": {engine: fakeEngine{has: nodeImage, arch: "arm64"}, did: "pull, build"},
		"base present":      {engine: fakeEngine{has: bootstrapBase, arch: "amd64"}, did: `build {"BASE":"capsize-base:`, said: "built "},
		"no registry":       {engine: fakeEngine{pullFails: true}, path: tools, did: "import debian, build", said: "I: installing"},
		"no mmdebstrap":     {engine: fakeEngine{pullFails: true}, fail: "no such host; get that image"},
		"a failed step":     {engine: fakeEngine{has: pulledBase, arch: "amd64", broken: true}, fail: "E: no package procps"},
		"another image":     {image: "mine:1", fail: "no image mine:1; pull or build it"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("PATH", c.path)
			server := httptest.NewServer(&c.engine)
			defer server.Close()
			api, err := client.NewClientWithOpts(client.WithHost("tcp://" + server.Listener.Addr().String()))
			if err != nil {
				t.Fatal(err)
			}
			var said strings.Builder
			cluster := &Cluster{engine: &engine{Client: api}, options: Options{
				Image: nodeImage, Say: func(format string, args ...any) { fmt.Fprintf(&said, format+"\n", args...) },
			}}
			if cluster.engine.version.Arch = "amd64"; c.image != "" {
				cluster.options.Image = c.image
			}
			if err := cluster.findImage(t.Context()); (err == nil) != (c.fail == "") || !strings.Contains(fmt.Sprint(err), c.fail) {
				t.Errorf("error %v, want %q", err, c.fail)
			}
			if did := strings.Join(c.engine.did, ", "); (did == "") != (c.did == "") || !strings.HasPrefix(did, c.did) {
				t.Errorf("the engine did %q, want %q", did, c.did)
			}
			if !strings.Contains(said.String(), c.said) {
				t.Errorf("the progress lacks %q:\n%s", c.said, &said)
			}
		})
	}
}
