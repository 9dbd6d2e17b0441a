package openssh

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// newHome makes an empty home directory the working directory.
func newHome(t *testing.T) string {
	t.Helper()
	if _, err := exec.LookPath("ssh"); err != nil {
		t.Skip(err)
	}
	home := filepath.Join(t.TempDir(), "my home")
	if err := os.MkdirAll(home+"/.ssh", 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOME", home)
	t.Setenv("SSH_AUTH_SOCK", "")
	t.Chdir(home)
	return home
}

func sh(t *testing.T, script string) {
	t.Helper()
	if out, err := exec.Command("sh", "-ec", "umask 077; "+script).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

func TestTheConfigurationAppliesWhereTheDestinationIsSilent(t *testing.T) {
	home := newHome(t)
	sh(t, `printf '%s\r\n' 'host db?' 'HOSTNAME=%h.example' 'User admin' 'Port 23' 'IdentityFile "~/my keys/%r"' 'IdentitiesOnly yes' \
		'IdentityAgent ${HOME}/agent' 'GlobalKnownHostsFile none' 'Match final host *.example' 'ProxyJump a,b' >.ssh/config
		printf '\357\273\277' | cat - .ssh/config >marked`)
	want := Settings{
		Destination: Destination{"admin", "db1.example", 23}, IdentityFiles: []string{home + "/my keys/admin"}, IdentitiesOnly: true,
		Agent: home + "/agent", ProxyJump: []string{"a", "b"}, KnownHostsFiles: []string{home + "/.ssh/known_hosts", home + "/.ssh/known_hosts2"},
	}
	for _, file := range []string{"", "marked"} {
		if got, err := Resolve(t.Context(), file, Destination{Host: "db1"}, "root"); err != nil || !cmp.Equal(got, want) {
			t.Errorf("file %q: %v\n%s", file, err, cmp.Diff(want, got))
		}
	}
	for _, c := range []struct {
		file        string
		given, want Destination
	}{
		{"", Destination{"me", "db1", 22}, Destination{"me", "db1.example", 22}},
		{"", Destination{Host: "web"}, Destination{"usual", "web", 22}},
		{NoConfig, Destination{Host: "db1"}, Destination{"usual", "db1", 22}},
	} {
		if got, err := Resolve(t.Context(), c.file, c.given, "usual"); err != nil || got.Destination != c.want {
			t.Errorf("%v: %v, %v", c, got.Destination, err)
		}
	}
}

func TestOnlyAConfigurationNeedsTheProgramSSH(t *testing.T) {
	home := newHome(t)
	t.Setenv("PATH", home)
	if s, err := Resolve(t.Context(), "", Destination{Host: "db"}, "root"); err != nil || !slices.Contains(s.IdentityFiles, home+"/.ssh/id_ed25519") {
		t.Errorf("without a configuration: %v, %v", s, err)
	}
	if _, err := Resolve(t.Context(), "file", Destination{Host: "db"}, "root"); !strings.Contains(fmt.Sprint(err), "install OpenSSH") {
		t.Errorf("with a configuration: %v", err)
	}
}

func FuzzParseSettings(f *testing.F) {
	f.Add("hostname a\nuser b\nport 22\nidentityfile ~/%h${X}\nuserknownhostsfile /a b /c\nproxyjump a,b\n")
	f.Fuzz(func(t *testing.T, output string) {
		if s, err := parseSettings(output, "a"); err == nil && (s.Host == "" || s.User == "") {
			t.Errorf("%+v", s)
		}
	})
}
