package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func wantMissingData(t *testing.T, spec *Spec, script string, want bool) {
	t.Helper()
	system, err := newSystem(spec)
	if err != nil {
		t.Fatal(err)
	}
	if got := system.Process(pair{}, "n1").MakesData; got != want || (len(spec.Warnings()) > 0) != want {
		t.Errorf("%s: the directory is left to it: %t; warnings: %q", script, got, spec.Warnings())
	}
}

func TestACommandLineThatExpectsNoDataDirectoryKeepsItsMeaning(t *testing.T) {
	for script, want := range map[string]bool{
		"if ! test -d data; then init; fi": true, "[ ! -e {{.Dir}}/data/ ] && init": true, "mkdir ./data; run": true,
		"test -d data && join": true, "mkdir -p data": false, "test -d data/raft": false, "run -d data": false,
		"mkdir database": false,
	} {
		wantMissingData(t, loaded(t, strings.Replace(smallest, "./node", "sh, -c, '"+script+"'", 1)), script, want)
	}
}

func TestAStartScriptFindsTheDataDirectoryAsItExpects(t *testing.T) {
	for script, want := range map[string]bool{
		"if [ ! -d data ]; then\r\n  mkdir -p data\r\n  format\r\nfi": true,
		`if [[ -d "$2" ]]; then join; else bootstrap; fi`:             true,
		"store=${2}\n[ -e \"$store\" ] || format \"$store\"":          true,
		`mkdir -m 700 "$(dirname "$0")/data"`:                         true,
		"if ! test -d $STATE; then mkdir $STATE || exit 1; fi":        true,
		". ./inner.sh": true,
		"top = sys.argv[2]\nif not os.path.isdir(top):\n  format(top)\nraise Stop": true,
		`os.mkdir(os.path.join(here, "data"))`:                                     true,

		"cd data && exec ../server":                                  false,
		"# mkdir data\nexec ./server":                                false,
		"mkdir -p data; mkdir data/log; mkdir $2/data":               false,
		"mkdir data 2>/dev/null || true":                             false,
		"[ -d data ] || { echo missing; exit 1; }":                   false,
		"if [ ! -d \"$2\" ]; then\n  echo missing\n  exit 2\nfi":     false,
		"set -e\ntest -d data\nserve || report":                      false,
		"if [ -d data ]; then ls data; fi\nserve || report":          false,
		`[ ! -e "$1" ] && mkdir "$1"`:                                false,
		"os.makedirs(sys.argv[2], exist_ok=True)":                    false,
		"if not os.path.exists('data'):\n  raise SystemExit('none')": false,
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{"go.sh": script, "inner.sh": "mkdir data", "unused.sh": "mkdir data"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		spec := loaded(t, strings.Replace(smallest, "./node", "./go.sh, '{{.Node}}', '{{.Dir}}/data'", 1))
		spec.Files = []File{{From: dir, To: "."}}
		spec.Env = []string{"STATE={{.Dir}}/data"}
		wantMissingData(t, spec, script, want)
	}
}
