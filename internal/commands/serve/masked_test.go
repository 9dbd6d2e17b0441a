package serve

import (
	"archive/tar"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNoPageOrDownloadShowsAnObviousSecret(t *testing.T) {
	root, run, get := serving(t)
	files := map[string]string{
		"system.yaml":     "start:\n  - node\n  - --password\n  - swordfish\n",
		"plan.yaml":       "node-env:\n  - API_TOKEN=swordfish2\n",
		"nodes/n1/db.log": "ready\nrefused swordfish\n",
		"history.jsonl":   `{"key":"k1","error":"401: swordfish2"}` + "\n",
	}
	for name, text := range files {
		write(t, filepath.Join(root, run, name), text)
	}
	check := func(what, text string) {
		t.Helper()
		if strings.Contains(text, "swordfish") || !strings.Contains(text, "REDACTED") {
			t.Errorf("%s: %.3000s", what, text)
		}
	}
	for name := range files {
		check(name, get("/runs/"+run+"/"+name).Body.String())
		check("the page of "+name, get("/runs/"+run+"/"+name, "Accept", byBrowser).Body.String())
	}
	unpacked, err := gzip.NewReader(get("/archive/" + run + ".tar.gz").Body)
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for archive := tar.NewReader(unpacked); ; {
		if _, err := archive.Next(); err == io.EOF {
			break
		} else if _, copyErr := io.Copy(&all, archive); err != nil || copyErr != nil {
			t.Fatal(err, copyErr)
		}
	}
	check("the archive", all.String())
}

func TestTheFilesOfTheNodesAreServedOnlyAfterTheirRunHasEnded(t *testing.T) {
	root, run, get := serving(t)
	dir := filepath.Join(root, run)
	if err := os.MkdirAll(filepath.Join(dir, "cluster", "n1"), 0o755); err != nil {
		t.Fatal(err)
	}
	for facts, isServed := range map[string]bool{`{"id": "1"}`: false, `{`: false, `{"ended": "2026-12-01T01:01:00Z"}`: true} {
		for name, text := range map[string]string{"run.json": facts, "cluster/n1/a.conf": "join = open-sesame"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		for _, accept := range []string{"*/*", byBrowser} {
			answer := get("/runs/"+run+"/cluster/n1/a.conf", "Accept", accept)
			if strings.Contains(answer.Body.String(), "open-sesame") != isServed {
				t.Errorf("with the facts %s the answer to %s is %d", facts, accept, answer.Code)
			}
		}
	}
}
