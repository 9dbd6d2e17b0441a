package openssh

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// Where sshd is installed, OpenSSH's client decides each case too.
func TestHostKeysAreVerifiedAsOpenSSHDoes(t *testing.T) {
	testenv.Slow(t)
	newHome(t)
	sh(t, `for key in host other ca; do ssh-keygen -q -t ed25519 -N '' -f $key; done
		sign() { name=$1; shift; ssh-keygen -q -s ca -I id "$@" host.pub; mv host-cert.pub $name.pub; }
		sign good -h -n db.example; sign expired -h -n db.example -V 20000101:20010101; sign foreign -h -n web; sign user -n db.example`)
	text := func(name string) string {
		return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(readPublic(name + ".pub"))))
	}
	keys := strings.NewReplacer("KEY", text("host"), "OTHER", text("other"), "CA", text("ca"), "HASH", knownhosts.HashHostname("[db.example]:23"))
	witness := exec.Command("unshare", "-m", "test", "-x", "/usr/sbin/sshd").Run() == nil
	for _, c := range []struct{ file, shown, problem string }{
		{"junk\n@what * KEY\n|1|x KEY\nold 1024 35 1234\n\n  web,[DB.example]:23\tKEY a comment of many words\r\n", "host", ""},
		{"HASH KEY", "host", ""},
		{"db.example KEY", "host", ""},
		{"[db.example]:23 OTHER\n[d?.*]:* KEY", "host", ""},
		{"[db.example]:23 OTHER\ndb.example KEY", "host", "mismatch"},
		{"[db.example]:24 KEY\n# * KEY", "host", "ssh-keyscan -p 23 db.example"},
		{"*,!*db* KEY", "host", "not in"},
		{"\ndb.example ssh-ed25519 AAAA", "host", "line 2 cannot be parsed"},
		{"* KEY\n@revoked * KEY", "host", "revoked"},
		{"@cert-authority * CA", "good", ""},
		{"@cert-authority *.example CA", "good", ""},
		{"@cert-authority * OTHER\n* KEY", "good", ""},
		{"@cert-authority *.org CA", "good", "not in"},
		{"@cert-authority * KEY", "host", "not in"},
		{"* CA", "good", "mismatch"},
		{"@cert-authority * CA\n@revoked * CA", "good", "revoked"},
		{"@cert-authority * CA", "expired", "expired"},
		{"@cert-authority * CA", "foreign", "principal"},
		{"@cert-authority * CA", "user", "not a host certificate"},
	} {
		if err := os.WriteFile("known", []byte(keys.Replace(c.file)), 0o600); err != nil {
			t.Fatal(err)
		}
		known, err := ReadKnownHost(Settings{Host: "db.example", Port: 23, KnownHostsFiles: []string{"missing", "known"}})
		if err != nil {
			t.Fatal(err)
		}
		if err = known.Check("", nil, readPublic(c.shown+".pub")); (err == nil) != (c.problem == "") || !strings.Contains(fmt.Sprint(err), c.problem) {
			t.Errorf("%q: %v", c, err)
		}
		if witness {
			out, _ := exec.Command("ssh", "-F", "none", "-p", "23", "-o", "BatchMode=yes", "-o", "PreferredAuthentications=none",
				"-o", "UserKnownHostsFile=known", "-o", "KexAlgorithms=curve25519-sha256", "-o",
				"ProxyCommand=unshare -m sh -ec 'mount -t tmpfs none /run; mkdir /run/sshd; /usr/sbin/sshd -i -f /dev/null -h host -c "+c.shown+".pub'",
				"stranger@db.example").CombinedOutput()
			if verified := strings.Contains(string(out), "Permission denied"); verified != (err == nil) {
				t.Errorf("%q: %v, but OpenSSH prints %s", c, err, out)
			}
		}
	}
}

func FuzzKnownHosts(f *testing.F) {
	f.Add("@cert-authority *,![a]:2 ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\n|1|AA==|x y z")
	f.Fuzz(func(t *testing.T, text string) {
		for _, e := range parseEntries("file", text) {
			if matches(e.patterns, "q") && !strings.ContainsAny(e.patterns, "qQ*?|") {
				t.Errorf("%q matches another host", e.patterns)
			}
		}
	})
}
