package serve

import (
	"archive/tar"
	"compress/gzip"
	"io"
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
