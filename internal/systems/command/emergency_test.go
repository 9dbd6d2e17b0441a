package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const operated = `name: operated
ports: {client: {number: 8000}}
client: {program: [client]}
`

func TestAnEmergencyThatCouldNotWorkIsRejected(t *testing.T) {
	const (
		node   = "start: [node]\ndata: data\nstatus: {program: true}\n"
		backup = "restore: {backup: {method: GET, path: /backup}, "
	)
	for text, want := range map[string]string{
		node + backup + "load: {program: true}}":                                       "",
		node + "rebuild: {prepare: {command: [ctl]}}":                                  "",
		node + "env: ['FROM={{.Backup}}']\n" + backup + "}":                            "",
		node + "restore: {load: {program: true}}":                                      "restore.backup: want",
		node + backup + "}":                                                            "want prepare, load",
		node + backup + "prepare: {method: POST, path: /}}":                            "want a command, because the node is down",
		node + backup + "prepare: {command: ['{{.Bakup}}']}}":                          "Bakup",
		node + backup + "load: {program: true}, files: [{from: a, to: /a}]}":           "restore.files",
		node + "rebuild: {}":                                                           "want prepare, or {{if .Survivor}}",
		node + "env: ['A={{if .Survivor}}{{.Nod}}{{end}}']\nrebuild: {}":               "Nod",
		"start: [node]\ndata: data\nrebuild: {prepare: {command: [ctl]}}":              "want status or state",
		"start: [node]\nstatus: {program: true}\nrebuild: {prepare: {command: [ctl]}}": "want data",
	} {
		_, err := Parse("operated.yaml", []byte(operated+text), ".")
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngives %v, want %q", text, err, want)
		}
	}
	watching := strings.Replace(operated, "[client]", "[client], watches: true", 1) + node + backup + "load: {program: true}}"
	if _, err := Parse("operated.yaml", []byte(watching), "."); err == nil || !strings.Contains(err.Error(), "keeps-revisions") {
		t.Errorf("with watches: %v", err)
	}
}

func TestAMissingToolDisablesOnlyTheRestore(t *testing.T) {
	dir := t.TempDir()
	spec, err := Parse("operated.yaml", []byte(operated+`start: [node]
data: data
status: {program: true}
restore: {files: [{from: new-tool, or: old-tool}], backup: {program: true}, load: {program: true}}
`), dir)
	if err != nil {
		t.Fatal(err)
	}
	system := &System{spec: spec}
	if _, err := system.Files(t.Context()); err != nil || system.Capabilities().Restore.Unavailable == nil {
		t.Errorf("the other files: %v; the restore must be unavailable", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "old-tool"), nil, 0o755); err != nil {
		t.Fatal(err)
	}
	tools, err := system.Capabilities().Restore.Tools(t.Context())
	if err != nil || len(tools) != 1 || tools[0].Name != "new-tool" || filepath.Base(tools[0].Local) != "old-tool" {
		t.Errorf("%v, %v", tools, err)
	}
}
