//go:build linux

package e2e

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// indiscreetStore has secrets by reference, and one in clear text. Their values begin with "planted".
const indiscreetStore = `
name: indiscreet
package: .
install: [sh, -c, 'test -e store || go build -o store .']
files: [{from: store}]
ports: {client: {number: 8000}}
env: ['FIRST=secret(env:PLANTED)', 'SECOND=secret(file:second)']
start: [./store, '--listen={{.Listen "client"}}', --password=planted-clear-word]
client:
  get:
    method: GET
    path: /{{path .Key}}
    answers: [{status: 200, match: ^$, means: not-found}, {status: 200, means: ok, value: body}]
  put:
    method: PUT
    path: /{{path .Key}}?value={{.Value}}
    answers: [{status: 200, means: ok}]
`

var (
	plantedValue = regexp.MustCompile(`planted[-a-z]*`)
	base64Text   = regexp.MustCompile(`[A-Za-z0-9+/]{16,}`)
)

// plantedIn returns the planted values in data, also in those parts that are compressed or in base64.
func plantedIn(data []byte) []string {
	found := plantedValue.FindAllString(string(data), -1)
	if compressed, err := gzip.NewReader(bytes.NewReader(data)); err == nil {
		plain, _ := io.ReadAll(compressed)
		return append(found, plantedIn(plain)...)
	}
	if plain, _ := zstd.DecodeTo(nil, data); len(plain) > 0 {
		return append(found, plantedIn(plain)...)
	}
	for _, text := range base64Text.FindAll(data, -1) {
		plain, _ := base64.RawStdEncoding.AppendDecode(nil, text)
		found = append(found, plantedIn(plain)...)
	}
	return found
}

func TestAPlantedValueIsFoundWhenItIsPacked(t *testing.T) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write(zstd.EncodeTo(nil, bytes.Repeat([]byte("a planted-value "), 9))) // a Buffer never fails
	_ = w.Close()
	if found := plantedIn([]byte("data: " + base64.StdEncoding.EncodeToString(packed.Bytes()))); !slices.Contains(found, "planted-value") {
		t.Errorf("%q", found)
	}
}

// indiscreetUser runs commands on that store, and searches all that they print and write.
type indiscreetUser struct {
	t      *testing.T
	dir    string // in which the commands run
	system string // path of the system file, whose directory is not searched
}

func newIndiscreetUser(t *testing.T) indiscreetUser {
	dir := t.TempDir()
	source := filepath.Join(dir, "source")
	if err := os.Mkdir(source, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"main.go": read(t, "testdata/indiscreet/main.go"), "go.mod": "module indiscreet\n\ngo 1.22\n",
		"store.yaml": indiscreetStore, "second": "planted-in-a-file\n",
		"references.yaml": strings.Replace(indiscreetStore, "planted-clear-word", "secret(env:PLANTED)", 1),
	} {
		if err := os.WriteFile(filepath.Join(source, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	u := indiscreetUser{t, dir, filepath.Join(source, "store.yaml")}
	t.Cleanup(u.searchFiles)
	return u
}

// run runs a command, which must print want, so that it cannot pass by having nothing to say.
func (u indiscreetUser) run(line, want string) {
	u.t.Helper()
	c := newChecker(u.t, strings.Fields(line)...)
	c.Dir = u.dir
	c.Env = append(os.Environ(), "PLANTED=planted-by-name", "GITHUB_ACTIONS=true",
		"GITHUB_STEP_SUMMARY="+filepath.Join(u.dir, "step-summary.md"))
	status := c.run(u.t)
	if found := plantedIn(c.out.Bytes()); len(found) > 0 || !strings.Contains(c.out.String(), want) {
		u.t.Errorf("checker %s: exit status %d; it shows %q, or lacks %q:\n%s", line, status, found, want, &c.out)
	}
}

// searchFiles allows a secret in clear text only in the files from which a run is repeated or judged.
func (u indiscreetUser) searchFiles() {
	allowed := 0
	err := filepath.WalkDir(u.dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || filepath.Dir(path) == filepath.Dir(u.system) {
			return err
		}
		isEvidence := slices.Contains([]string{"plan.yaml", "system.yaml", "history.jsonl", "db.log"}, entry.Name()) &&
			!strings.Contains(path, "capsize-regress")
		for _, value := range plantedIn([]byte(read(u.t, path))) {
			if !isEvidence || !strings.HasPrefix(value, "planted-clear") {
				u.t.Errorf("%s has %s", path, value)
				break
			}
			allowed++
		}
		return nil
	})
	if err != nil || allowed == 0 {
		u.t.Errorf("the search has not even found the secrets of the system file: %v", err)
	}
}

const (
	clearFlag    = " --node-env=DB_TOKEN=planted-clear-flag"
	oneShortNode = " --nodes=1 --nemesis=none --time-limit=20s --rate=200 --concurrency=2" + clearFlag // it exits earlier
)

func TestNoCommandShowsOrSavesAPlantedSecret(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	u := newIndiscreetUser(t)
	system := " --system=" + u.system
	u.run("run"+system+oneShortNode, "login REDACTED")
	u.run("check runs/latest --json", "login REDACTED")
	u.run("report runs/latest", "report")
	u.run("regress --save runs/latest saved", "saved")
	u.run("explore --json --budget=1m --shrink=0 --parallel=1 --nodes=1 --nemesis=pause --rate=200"+system+clearFlag, `"cause": "panic login REDACTED`)
	u.run("explore --workers=2 --dry-run"+system, "must not contain secrets")
	u.run("explore --workers=2 --dry-run"+strings.Replace(system, "store.yaml", "references.yaml", 1), "key: PLANTED")
}

func TestNoLongCommandShowsOrSavesAPlantedSecret(t *testing.T) {
	testenv.Nightly(t)
	t.Parallel()
	u := newIndiscreetUser(t)
	system := " --system=" + u.system
	matrix := filepath.Join(t.TempDir(), "matrix.yaml")
	tests := "repeat: 1\ntests: [{systems: [" + u.system + "], faults: [none], plan: {nodes: 1, time-limit: 20s, rate: 200}}]\n"
	if err := os.WriteFile(matrix, []byte(tests), 0o644); err != nil {
		t.Fatal(err)
	}
	u.run("run --json"+system+oneShortNode, "login REDACTED")
	u.run("shrink runs/latest --budget=10s", "rerun")
	u.run("doctor --nodes=1"+system+clearFlag, "kill")
	u.run("conform --json --nodes=1 --nemesis=none --ready-limit=5s"+system+clearFlag, "REDACTED")
	u.run("compare --json --repeat=1 "+u.system+" "+u.system+oneShortNode, "REDACTED")
	u.run("nightly "+matrix, "Unexpected exit")
	u.run("explore --budget=1m --shrink=5s --parallel=1 --nodes=1 --nemesis=pause --rate=200"+system+clearFlag, "login REDACTED")
}

func TestNoSimulationShowsOrSavesAPlantedSecret(t *testing.T) {
	testenv.Nightly(t)
	t.Parallel()
	u := newIndiscreetUser(t)
	u.run("simulate --json --seeds=5 --shrink=2s --nodes=1 --nemesis=pause --node-env=FIRST=secret(env:PLANTED) --system="+u.system+clearFlag,
		`"cause": "panic login REDACTED`)
}
