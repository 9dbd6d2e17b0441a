package command

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const minimalFile = `name: store
ports: {client: {number: 8000}}
client: {program: [./client]}
`

func TestSettingsReachTheTemplates(t *testing.T) {
	text := minimalFile + `
vary: {snapshots: [1000, 5], prevote: ["", true]}
start: [node, '--snapshots={{.Setting "snapshots"}}', '{{if .Setting "prevote"}}--prevote{{end}}']
env: {RATIO: 1.50, EMPTY: , SNAPSHOTS: '{{.Setting "snapshots"}}'}
releases: {next: {env: {NEXT: yes}}}
`
	for choices, want := range map[string]string{
		"":                        "node --snapshots=1000 RATIO=1.50 EMPTY= SNAPSHOTS=1000",
		"snapshots=7 prevote=yes": "node --snapshots=7 --prevote RATIO=1.50 EMPTY= SNAPSHOTS=7",
	} {
		spec, err := Parse("f", []byte(text), ".")
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), "system.yaml") // a run reads its own copy
		if err := spec.Save(path); err != nil {
			t.Fatal(err)
		}
		if spec, err = Load(path); err != nil {
			t.Fatal(err)
		}
		if err := spec.Set(strings.Fields(choices)); err != nil {
			t.Fatal(err)
		}
		got, _ := fillAll(slices.Concat(spec.start, spec.env), &nodeView{settings: spec.settings})
		if strings.Join(got, " ") != want || spec.Releases["next"].Env[0] != "NEXT=yes" {
			t.Errorf("%q: %q, %v", choices, got, spec.Releases)
		}
	}
}

func TestMistakesInOptionalKeysAreNamed(t *testing.T) {
	const start = "start: [node]\n"
	for text, want := range map[string]string{
		`start: ['{{.Setting "a"}}']`: `no setting "a": the file has no key vary`,
		"vary: {a: ['', x]}\n" + `start: ['{{if .Setting "a"}}{{.Setting "b"}}{{end}}']`: `with a=x: start[0]: no setting "b"`,
		start + "vary: {a: []}":                                         "vary.a: want a list",
		start + "env: {A: {{.Node}}}":                                   "line 5: a value with a template needs quotes",
		start + "env: {A: 1}\nstrat: 1":                                 `line 6: unknown key "strat"`,
		start + "survives: [fire]":                                      "want one of late-node",
		start + "survives: [unresolved-names]":                          "needs peers-by-name",
		start + "survives: [empty-node]":                                "needs data",
		start + "start-after: soon":                                     "want serving, or a duration",
		start + `vote-line: '(\d+) (.)'`:                                "want a group (?P<term>…)",
		start + `apply-line: '(?P<index>.) (?P<digest>.) (?P<shard>.)'`: "unknown name (?P<shard>…)",
		start + `leader-line: '(?P<group>.) (\d+)'`:                     "want a group around the term",
		start + "status: {program: true, term: term}":                   "want no request",
	} {
		for range 2 { // only a text that has passed may be remembered
			if _, err := Parse("f", []byte(minimalFile+text), "."); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %s", text, err, want)
			}
		}
	}
}

func TestFilesCopiesDirectories(t *testing.T) {
	dir := t.TempDir()
	for name, mode := range map[string]os.FileMode{"lib/run": 0o700, "lib/sub/a.py": 0o600, "lib/.git/HEAD": 0o600} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, mode); err != nil {
			t.Fatal(err)
		}
	}
	system := &System{spec: &Spec{Directory: dir, Files: []File{{From: "lib/"}, {From: "lib/sub", To: "."}}}}
	files, err := system.Files(t.Context())
	var got []string
	for _, file := range files {
		got = append(got, file.Name+" "+file.Mode.String())
	}
	if want := []string{"lib/run -rwx------", "lib/sub/a.py -rw-------", "a.py -rw-------"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
	if err := os.Symlink("..", filepath.Join(dir, "lib/sub/loop")); err != nil {
		t.Fatal(err)
	}
	if _, err := system.Files(t.Context()); err == nil {
		t.Error("a loop of links was accepted")
	}
}
