package command

import (
	"strings"
	"testing"
)

const withReleases = `
name: store
files: [{from: v1/node, to: node}]
ports: {client: {number: 80}}
start: ["{{.Dir}}/node", --old]
env: [A=1]
client: {program: [./client]}
releases:
`

func TestAReleaseReplacesWhatItNames(t *testing.T) {
	spec, err := Parse("system.yaml", []byte(withReleases+`  v2: {files: [{from: v2/node, to: node}]}`+"\n  v3: {start: [./other], env: [A=3]}"), ".")
	if err != nil {
		t.Fatal(err)
	}
	v2, err := spec.InRelease("v2")
	if err != nil || v2.Files[0].From != "v2/node" || v2.Start[1] != "--old" || v2.Env[0] != "A=1" {
		t.Errorf("%+v, %v", v2, err)
	}
	v3, err := spec.InRelease("v3")
	if err != nil || v3.Files[0].From != "v1/node" || v3.Start[0] != "./other" || len(v3.start) != 1 || v3.Env[0] != "A=3" {
		t.Errorf("%+v, %v", v3, err)
	}
	if _, err := spec.InRelease("v4"); err == nil || !strings.Contains(err.Error(), "v2, v3") {
		t.Errorf("an unknown release: %v", err)
	}
	if spec.Start[0] != "{{.Dir}}/node" || len(spec.start) != 2 {
		t.Errorf("the first release was changed: %+v", spec)
	}
}

func TestAWrongReleaseIsRejectedWithTheFile(t *testing.T) {
	for text, want := range map[string]string{
		"  v2: {}":                                   "want files, start or env",
		"  v2: {start: ['{{.Nobody}}']}":             "releases.v2",
		"  v2: {files: [{from: node, to: ../node}]}": "below the node's directory",
		"  v2: {data: x}":                            "data",
	} {
		if _, err := Parse("system.yaml", []byte(withReleases+text), "."); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
	if _, err := Parse("system.yaml", []byte(withReleases+"  v2: {env: [A=2]}\nfailpoints: fail"), "."); err == nil || !strings.Contains(err.Error(), "name of a port") {
		t.Errorf("failpoints at no port: %v", err)
	}
}
