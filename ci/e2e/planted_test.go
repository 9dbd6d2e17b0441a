//go:build linux

package e2e

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// indiscreetStore has a secret in each place where a system file can have one. Their values begin with "planted".
const indiscreetStore = `
name: indiscreet
package: .
install: [sh, -c, 'test -e store || go build -o store .', --token=planted-for-install]
files: [{from: store}, {from: store.conf, template: true}]
ports: {client: {number: 8000}}
vary: {api-key: [planted-default-setting]}
env:
  FIRST: secret(env:PLANTED)
  SECOND: secret(file:second)
  PEER: https://raft:planted-in%2Fa-url@example.test
  CHOSEN: '{{.Setting "api-key"}}'
  COPY: planted-in-a-template
start: [./store, '--listen={{.Listen "client"}}', '--password=planted-"wörd" 𝄞', planted-"wörd" 𝄞]
checks: {own: {command: [sh, -c, 'echo "$JOB_TOKEN $CAPSIZE_NOTIFY $1"; exit 1', --secret, planted-for-a-check]}}
client:
  headers: {Authorization: Bearer planted-in-a-header}
  get:
    method: GET
    path: /{{path .Key}}?token=planted-in-a-path
    answers: [{status: 200, match: ^$, means: not-found}, {status: 200, means: ok, value: body}]
  put:
    method: PUT
    path: /{{path .Key}}?value={{.Value}}
    body: '{"password": "planted-in-a-body"}'
    answers: [{status: 200, means: ok}]
`

// indiscreetConfig is the template of that store. The system file has a copy of only its first secret.
const indiscreetConfig = "node {{.Node}}\nrequirepass planted-in-a-template\npassword = planted-for-the-node\n"

func withReferences(text string) string {
	return clearValue.ReplaceAllString(text, "secret(env:PLANTED)")
}

var (
	plantedValue = regexp.MustCompile(`planted[-a-z]*`)
	clearValue   = regexp.MustCompile(`planted[-a-z%2F]*("wörd" 𝄞)?`)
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
	t       *testing.T
	dir     string // in which the commands run
	system  string // path of the system file, whose directory is not searched
	webhook string
}

func newIndiscreetUser(t *testing.T) indiscreetUser {
	dir := t.TempDir()
	source := filepath.Join(dir, "source")
	if err := os.Mkdir(source, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"main.go": read(t, "testdata/indiscreet/main.go"), "go.mod": "module indiscreet\n\ngo 1.22\n",
		"store.yaml": indiscreetStore, "second": "planted-in-a-file\n", "store.conf": indiscreetConfig,
		"references.yaml": withReferences(strings.Replace(indiscreetStore, "from: store.conf", "from: references.conf", 1)),
		"references.conf": withReferences(indiscreetConfig),
	} {
		if err := os.WriteFile(filepath.Join(source, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); len(plantedIn(body)) > 0 {
			t.Errorf("the webhook has received %s", body)
		}
	}))
	t.Cleanup(chat.Close)
	u := indiscreetUser{t, dir, filepath.Join(source, "store.yaml"), chat.URL + "/hooks/planted-in-a-webhook"}
	t.Cleanup(u.searchFiles)
	return u
}

// run runs a command, which must print want, so that it cannot pass by having nothing to say.
func (u indiscreetUser) run(line, want string, variables ...string) {
	u.t.Helper()
	c := newChecker(u.t, strings.Fields(line)...)
	c.Dir = u.dir
	c.Env = append(os.Environ(), "PLANTED=planted-by-name", "JOB_TOKEN=planted-by-the-job",
		"CAPSIZE_NOTIFY="+u.webhook, "GITHUB_ACTIONS=true", "GITHUB_STEP_SUMMARY="+filepath.Join(u.dir, "step-summary.md"))
	c.Env = append(c.Env, variables...)
	status := c.run(u.t)
	if found := plantedIn(c.out.Bytes()); len(found) > 0 || !strings.Contains(c.out.String(), want) {
		u.t.Errorf("checker %s: exit status %d; it shows %q, or lacks %q:\n%s", line, status, found, want, &c.out)
	}
}

// searchFiles searches all files that the commands have written.
func (u indiscreetUser) searchFiles() {
	hidden := 0
	err := filepath.WalkDir(u.dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || filepath.Dir(path) == filepath.Dir(u.system) {
			return err
		}
		text := read(u.t, path)
		isProgram := strings.HasPrefix(text, "\x7fELF") // --keep-data keeps the store, which knows the word.
		if isProgram {
			return nil
		}
		if found := plantedIn([]byte(text)); len(found) > 0 {
			u.t.Errorf("%s has %q", path, found)
		}
		hidden += strings.Count(text, "REDACTED")
		return nil
	})
	if err != nil || hidden == 0 {
		u.t.Errorf("no file has had a secret to hide: %v", err)
	}
}
