package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A run keeps a copy of its system file, so every file that is accepted must be accepted again after it was saved.
func FuzzSystemFile(f *testing.F) {
	f.Add([]byte(Starter("system.yaml")))
	for _, example := range []string{"etcd.yaml", "lines/lines.yaml", "bully/bully.yaml"} {
		data, err := os.ReadFile(filepath.Join("../../../docs/examples", example))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Add([]byte("name: a\nports: {client: {number: 1}}\nstart: ['{{.Node}}']\nclient: {program: [b]}\nform: [~]\n"))
	dir := f.TempDir()
	saved := filepath.Join(dir, "saved.yaml")
	f.Fuzz(func(t *testing.T, data []byte) {
		spec, err := Parse("system.yaml", data, dir)
		if err != nil {
			if !strings.Contains(err.Error(), "system.yaml") {
				t.Errorf("the error does not name the file: %v", err)
			}
			return
		}
		if err := spec.Save(saved); err != nil {
			t.Fatal(err)
		}
		again, err := Load(saved)
		if err != nil || again.Name != spec.Name || len(again.Start) != len(spec.Start) {
			t.Errorf("the saved file is read as %+v: %v", again, err)
		}
	})
}
