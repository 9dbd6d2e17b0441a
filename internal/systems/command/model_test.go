package command

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const withChanges = `
name: app
package: .
ports: {client: {number: 80, peer: true}}
start: [./app]
client:
  changes:
    add: {method: POST, path: '/{{path .Key}}/{{.Value}}'}
    drop: {method: DELETE, path: '/{{path .Key}}/{{.Kept "id" | path}}'}
`

// loadWith loads a system file in a new directory, beside another file.
func loadWith(t *testing.T, keys, name, text string) (*Spec, error) {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{"app.yaml": withChanges + keys, name: text} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return Load(filepath.Join(dir, "app.yaml"))
}

func TestTheCopyOfASystemFileHasItsModel(t *testing.T) {
	const text = "def init(state):\n\tstate.password = 'a: b'  \n\n# é\n"
	spec, err := loadWith(t, "model: m.star", "m.star", "\uFEFF"+text)
	if err != nil {
		t.Fatal(err)
	}
	if len(spec.OwnRequests()) != 1 || len(spec.ModelRequests()) != 2 {
		t.Errorf("the requests are %v, and those of the model %v", spec.OwnRequests(), spec.ModelRequests())
	}
	saved := filepath.Join(t.TempDir(), "system.yaml")
	if err := errors.Join(spec.Save(saved), os.RemoveAll(spec.Directory)); err != nil {
		t.Fatal(err)
	}
	if copied, err := Load(saved); err != nil || copied.ModelSource().Text != text {
		t.Errorf("the copy has the model %+v: %v", copied, err)
	}
	if _, err := loadWith(t, "model: other.star", "m.star", text); !strings.Contains(fmt.Sprint(err), "other.star") {
		t.Errorf("a missing model: %v", err)
	}
	if _, err := loadWith(t, "", "m.star", text); !strings.Contains(fmt.Sprint(err), `keeps "id"`) {
		t.Errorf("a value that nothing provides: %v", err)
	}
}

func TestSnapshotsOfOneMessageHaveTheSameJSON(t *testing.T) {
	const proto = `syntax = "proto3"; package app; message State { map<string, int32> counts = 1; }`
	const a, b = "\n\x05\n\x01a\x10\x01", "\n\x05\n\x01b\x10\x02"
	decoderOf := func(message string) (func([]byte) ([]byte, error), error) {
		spec, err := loadWith(t, "    make: {method: POST, path: /, keep: {id: id}}\nprotos: [s.proto]\nsnapshot-message: "+
			message, "s.proto", proto)
		if err != nil {
			t.Fatal(err)
		}
		return spec.SnapshotAsJSON()
	}
	decode, err := decoderOf("app.State")
	if err != nil {
		t.Fatal(err)
	}
	first, _ := decode([]byte(a + b))
	second, _ := decode([]byte(b + a))
	if string(first) != string(second) || !strings.Contains(string(first), `"b":`) {
		t.Errorf("the snapshots are %s and %s", first, second)
	}
	if _, err := decode([]byte(a + "\x10\x01")); !strings.Contains(fmt.Sprint(err), "a field that the type lacks") {
		t.Errorf("a snapshot with another field: %v", err)
	}
	if _, err := decoderOf("State"); !strings.Contains(fmt.Sprint(err), "want its full name") {
		t.Errorf("a wrong name: %v", err)
	}
}
