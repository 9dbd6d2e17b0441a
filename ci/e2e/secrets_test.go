//go:build linux

package e2e

import (
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// talkativeStore is the store of the examples behind a script that logs its secrets, and refuses to start without them.
const talkativeStore = `
name: talkative
install: [sh, -c, 'echo installed >> installs']
files: [{from: node.py}]
ports: {client: {number: 7000}}
env: [FROM_FILE=secret(file:password)]
start:
  - /bin/sh
  - -c
  - 'echo "login $FROM_FILE $FROM_FLAG $DB_PASSWORD"; test ${#FROM_FILE}${#FROM_FLAG} = 1111 && exec "$0" "$@"; exit 1'
  - /usr/bin/python3
  - "{{.Dir}}/node.py"
  - --name={{.Node}}
  - --listen={{.Listen "client"}}
  - --data={{.Dir}}/data
  - --nodes={{.Node}}={{.Listen "client"}}
client: {program: [/usr/bin/python3, client.py, '{{.Dial "client"}}']}
`

// runTalkativeStore returns a short run of that store, whose files are in dir.
func runTalkativeStore(t *testing.T, dir string, flags ...string) *checker {
	t.Helper()
	needProgram(t, python)
	command(t, "", nil, "cp", lines(t), absolute(t, "../../docs/examples/lines/client.py"), dir)
	for name, text := range map[string]string{"store.yaml": talkativeStore, "password": "swordfish-1\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	c := newChecker(t, append([]string{
		"run", "--system=command", "--system-file=" + filepath.Join(dir, "store.yaml"), "--nodes=1", "--nemesis=none",
		"--time-limit=1s", "--concurrency=1", "--rate=50", "--min-ok=1", "--node-env=FROM_FLAG=secret(env:FLAG_SECRET)",
	}, flags...)...)
	c.Env = append(os.Environ(), "FLAG_SECRET=swordfish-2")
	return c
}

func TestANamedSecretIsInNoFileAndTheRunCanBeRepeated(t *testing.T) {
	testenv.Slow(t)
	c := runTalkativeStore(t, t.TempDir(), "--keep-data", "--log-pattern=^login", "--node-env=DB_PASSWORD=clear-text")
	if status := c.run(t); status != 1 || !strings.Contains(c.out.String(), "login REDACTED REDACTED REDACTED") ||
		!strings.Contains(c.out.String(), "in clear text (DB_PASSWORD)") ||
		strings.Contains(c.out.String(), "swordfish") || strings.Contains(c.out.String(), "clear-text") {
		t.Fatalf("exit status %d\n%s", status, c.out.String())
	}
	dir := c.runDir(t)
	if err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || entry.Name() == "agent" {
			return err
		}
		text, saved := read(t, path), entry.Name() == "plan.yaml" || entry.Name() == "db.log"
		if strings.Contains(text, "swordfish") || strings.Contains(text, "clear-text") != saved {
			t.Errorf("%s: %.1000s", path, text)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	again := newChecker(t, "run", "--config="+filepath.Join(dir, "plan.yaml"), "--log-pattern=^never")
	if again.Env = c.Env; again.run(t) != 0 {
		t.Errorf("the repetition:\n%s", again.out.String())
	}
	fails(t, newChecker(t, "run", "--config="+filepath.Join(dir, "plan.yaml")), 64, "FLAG_SECRET is not set")
}

func TestWithoutRootTheParentInstallsAndNotifies(t *testing.T) {
	testenv.Slow(t)
	if os.Geteuid() != 0 {
		t.Skip("needs root to become another user")
	}
	const nobodyID = 65534
	// Other users cannot read t.TempDir, and the namespace hides /run, where the secret is.
	var dirs [2]string
	for i, parent := range []string{"", "/run"} {
		dir, err := os.MkdirTemp(parent, "capsize-e2e-nobody-")
		if err == nil {
			err = os.Chmod(dir, 0o777)
		}
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = os.RemoveAll(dir) }()
		dirs[i] = dir
	}
	messages := make(chan string, 2)
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		messages <- string(body)
	}))
	defer chat.Close()
	dir, secret := dirs[0], filepath.Join(dirs[1], "secret")
	if err := os.WriteFile(secret, []byte("swordfish-3"), 0o644); err != nil {
		t.Fatal(err)
	}
	c := runTalkativeStore(t, dir, "--cluster=netns", "--notify="+chat.URL, "--node-env=FROM_FLAG=secret(file:"+secret+")")
	command(t, "", nil, "cp", c.Path, dir)
	c.Path, c.Dir, c.Env = filepath.Join(dir, "checker"), dir, append(c.Env, "HOME="+dir)
	c.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobodyID, Gid: nobodyID}}
	status := c.run(t)
	if status == 3 && strings.Contains(c.out.String(), "run as root") {
		t.Skip("this kernel does not allow user namespaces")
	}
	if status != 0 || len(messages) != 1 || !strings.Contains(<-messages, "VALID talkative-register") {
		t.Errorf("exit status %d, or no message\n%s", status, c.out.String())
	}
	if installs := read(t, filepath.Join(dir, "installs")); installs != "installed\n" {
		t.Errorf("install also ran without a network: %q", installs)
	}
}
