package jobs

import (
	"compress/gzip"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func gzipped(text string) string {
	var data strings.Builder
	w := gzip.NewWriter(&data)
	_, _ = io.WriteString(w, text) // a Builder never fails
	_ = w.Close()
	return data.String()
}

func TestAConfigMapGetsNoFileWithASecret(t *testing.T) {
	const packed, inImage, refused = "The ConfigMap has a copy of", "The image must have a copy of", "must not contain secrets"
	for _, c := range []struct{ name, text, want string }{
		{"node.env", "PORT=1\nLOG=debug\n", packed},
		{"node.json", `{"key-file": "/etc/node.key", "auth": false}`, packed},
		{"client.py", "key = op['key']\nsort_key = 3\n", packed},
		{"large.txt", strings.Repeat("x", maxConfigBytes), inImage},
		{"node.env", "PORT=1\nDB_PASSWORD=planted-value\n", refused},
		{"node.env", "PORT=1\r\nexport db_password='planted value'\r\n", refused},
		{"node.json", "{\n  \"user\": \"raft\",\n  \"password\": \"planted-value\"\n}", refused},
		{"node.toml", "[auth]\ntoken = \"planted-value\"\n", refused},
		{"node.yaml", "port: 1\n# password: planted-value\n", refused},
		{"node.yaml", "port: 1\n---\nargs: [--password, planted-value]\n", refused},
		{"node.env.gz", gzipped("DB_PASSWORD=planted-value\n"), refused},
		{"torn.env", "\xff\xfe" + strings.Join(strings.Split("DB_PASSWORD=planted-value\n", ""), "\x00"), refused},
		{"wide.env", "\xff\xfe" + strings.Join(strings.Split("DB_PASSWORD=planted-value\n", ""), "\x00") + "\x00", refused},
		{"node.key", "-----BEGIN EC PRIVATE KEY-----\n", refused},
		{"start", "#!/bin/sh\nexec ./node --password=planted-value\n", inImage},
	} {
		j, _ := localTask(t)
		path := writeFile(t, j.Task.Dir, c.name, c.text)
		if err := j.AddFiles(t.Context(), "", path); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		err := j.Print(&out, "", time.Hour)
		if c.want == refused {
			if err == nil || !strings.Contains(err.Error(), refused) || !strings.Contains(err.Error(), path) ||
				strings.Contains(err.Error(), "planted") || out.Len() > 0 {
				t.Errorf("%s with %q: %v", c.name, c.text, err)
			}
			continue
		}
		named, _ := j.namedFiles()
		inputs, _ := j.inputs(named)
		isPacked := strings.Contains(readable(inputs[filesFile]), c.text)
		if err != nil || !strings.Contains(out.String(), fmt.Sprintf("%s %q", c.want, filepath.ToSlash(path))) || isPacked != (c.want == packed) {
			t.Errorf("%s: %v; packed: %t\n%.600s", c.name, err, isPacked, &out)
		}
	}
}
