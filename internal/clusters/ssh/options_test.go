package ssh

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func needOpenSSH(t *testing.T) {
	if _, err := exec.LookPath("ssh"); err != nil {
		t.Skip(err)
	}
}

func TestAHostIsReachedThroughAChainOfJumpHosts(t *testing.T) {
	testenv.Slow(t)
	needOpenSSH(t)
	key, private := newSigner(t, ssh.KeyAlgoED25519)
	public := key.PublicKey()
	first, second, target := serve(t, public, key), serve(t, public, key), serve(t, public, key)
	f := userFiles(t, private, line(first, public), line(second, public), line(target, public))
	o := Options{
		Run: "test", Hosts: []string{"db"}, Key: f.key, KnownHosts: f.knownHosts, Dir: filepath.Join(t.TempDir(), "test"),
		Config: write(t, fmt.Sprintf("Host db\nPort %s\nProxyJump %s,%s\nHost a\nProxyJump b:1\nHost b\nProxyJump a:2\n"+
			"Host proxied\nProxyCommand sh -c 'echo token expired >&2'\nHost *\nHostName 127.0.0.1",
			strings.Split(target.host(), ":")[1], first.host(), second.host())),
	}
	c := connect(t, o)
	if !c.Tunneled("n1") {
		t.Error("clients have no tunnel")
	}
	o.KnownHosts = userFiles(t, private, line(second, public), line(target, public)).knownHosts
	for host, want := range map[string]string{
		"db": "jump host: log in at " + first.listener.Addr().String(), "a": "loop", "proxied": "token expired",
	} {
		o.Hosts = []string{host}
		_, err := New(t.Context(), o)
		mentions(t, host, err, want)
	}
	o.KnownHosts = userFiles(t, private, line(first, public), line(second, public)).knownHosts
	o.Hosts = []string{"db"}
	_, err := New(t.Context(), o)
	login := fmt.Sprintf("run ssh -F %s -o UserKnownHostsFile=%s db once", o.Config, o.KnownHosts)
	mentions(t, "an unknown host", err, "n1 (db at "+target.listener.Addr().String()+")", login)
	if strings.Contains(fmt.Sprint(err), "ssh-keyscan") {
		t.Errorf("ssh-keyscan uses no jump host: %v", err)
	}
}

func TestABrokenConfigurationIsSkippedOnlyIfTheOptionsSuffice(t *testing.T) {
	needOpenSSH(t)
	_, o := newServer(t)
	home := t.TempDir()
	t.Setenv("HOME", home)
	if err := os.Mkdir(home+"/.ssh", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(write(t, "\nColour blue\n"), home+"/.ssh/config"); err != nil {
		t.Fatal(err)
	}
	connect(t, o)
	o.Key = ""
	_, err := New(t.Context(), o)
	mentions(t, "without a key", err, ".ssh/config", "line 2", "colour")
}

func TestALostJumpHostIsNamedByItsAlias(t *testing.T) {
	testenv.Slow(t)
	needOpenSSH(t)
	key, private := newSigner(t, ssh.KeyAlgoED25519)
	public := key.PublicKey()
	jump, target := serve(t, public, key), serve(t, public, key)
	f := userFiles(t, private, line(jump, public), line(target, public))
	port := func(s *server) string { return strings.Split(s.host(), ":")[1] }
	c := connect(t, Options{
		Run: "test", Hosts: []string{"db"}, Key: f.key, KnownHosts: f.knownHosts, Dir: filepath.Join(t.TempDir(), "test"),
		Config: write(t, fmt.Sprintf("Host db\nPort %s\nProxyJump bastion\nHost bastion\nPort %s\nHost *\nHostName 127.0.0.1",
			port(target), port(jump))),
	})
	db := "db at " + target.listener.Addr().String()
	if got := c.Condition(t.Context(), "n1"); !strings.HasPrefix(got, db) || strings.Contains(got, "refused") {
		t.Errorf("with its jump host: %s", got)
	}
	if err := jump.listener.Close(); err != nil { // the connections remain, so that the cluster can be removed
		t.Fatal(err)
	}
	want := db + " cannot be reached: jump host: log in at bastion at " + jump.listener.Addr().String()
	if got := c.Condition(t.Context(), "n1"); !strings.HasPrefix(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
