package e2e

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// machine has its own network, mounts, processes and users, and the programs of this machine. Nothing outside its
// site can be reached from there. Everything on it ends with the test.
type machine struct {
	pid string
	dir string // shared by the machines of a site, as $SITE
}

// boot gives a machine the accounts of a cloud image: debian may use sudo, and root has a forced command.
const boot = `
mount --make-rprivate /
mount -t proc proc /proc
for dir in /run /var/lib /var/log /srv; do mount -t tmpfs -o mode=755 tmpfs $dir; done
cp -a /etc /run/etc
mount --bind /run/etc /etc
mkdir -p /run/sshd /run/keys /var/lib/capsize /srv/laptop/.ssh
mkdir -m 1777 /srv/tmp
ip link set lo up
printf '%s: files\n' passwd group shadow hosts >/etc/nsswitch.conf
echo "127.0.0.1 localhost $(uname -n)" >/etc/hosts
id=7000
for account in debian:/bin/bash chatty:/bin/tcsh guest:/bin/sh service:/usr/sbin/nologin; do
  name=${account%:*} id=$((id + 1))
  sed -i "/^$name:/d" /etc/passwd /etc/shadow /etc/group
  echo "$name:x:$id:$id::/srv/$name:${account#*:}" >>/etc/passwd
  echo "$name:*:19000::::::" >>/etc/shadow
  echo "$name:x:$id:" >>/etc/group
  install -d -o $id -g $id /srv/$name
  cat $SITE/id.pub $SITE/locked.pub >/run/keys/$name
done
echo 'echo -n Welcome to the cloud' >/srv/chatty/.cshrc
printf '%s\n' 'debian,chatty ALL=(ALL) NOPASSWD:ALL' 'Defaults umask=077' >/etc/sudoers.d/90-cloud-init-users
echo "no-port-forwarding,command=\"echo 'Please login as the user debian rather than the user root.';echo;exit 142\" $(cat $SITE/id.pub)" >/run/keys/root
printf '%s\n' "HostKey $SITE/host" "HostCertificate $SITE/host-cert.pub" 'AuthorizedKeysFile /run/keys/%u' 'UsePAM yes' \
  'PasswordAuthentication no' 'KbdInteractiveAuthentication no' 'Subsystem sftp /usr/lib/openssh/sftp-server' >/etc/ssh/sshd_config
echo booted
cat >/dev/null
exit`

func (m machine) environment() []string {
	return []string{"PATH=" + os.Getenv("PATH") + ":/usr/sbin:/sbin", "SITE=" + m.dir, "HOME=/srv/laptop", "TMPDIR=/srv/tmp"}
}

func newMachine(t *testing.T, dir string) machine {
	t.Helper()
	m := machine{dir: dir}
	first := exec.Command("sh", "-ec", "exec 2>&1"+boot)
	first.Env = m.environment()
	first.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID}
	in, _ := first.StdinPipe()
	out, _ := first.StdoutPipe()
	if err := first.Start(); err != nil {
		lacking(t, err)
	}
	t.Cleanup(func() { _ = in.Close(); _, _ = io.Copy(io.Discard, out); _ = first.Wait() })
	if line, _ := bufio.NewReader(out).ReadString('\n'); line != "booted\n" {
		t.Fatalf("boot: %s", line)
	}
	m.pid = strconv.Itoa(first.Process.Pid)
	return m
}

func lacking(t *testing.T, err error) {
	t.Helper()
	if os.Getenv("CAPSIZE_REQUIRE_DOCKER") != "" {
		t.Fatal(err)
	}
	t.Skipf("needs root and the packages of ci/engine: %v", err)
}

func needPrograms(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			lacking(t, err)
		}
	}
}

// try runs a script without a terminal, and returns its output and exit status.
func (m machine) try(t *testing.T, script string) (string, int) {
	t.Helper()
	dir, err := programs()
	if err != nil {
		t.Fatal(err)
	}
	command := exec.Command("nsenter", "-t", m.pid, "-n", "-m", "-p", "timeout", fmt.Sprint(callLimit.Seconds()),
		"sh", "-ec", "cd; PATH="+dir+":$PATH\n"+script)
	command.Env, command.SysProcAttr, command.WaitDelay = m.environment(), &syscall.SysProcAttr{Setsid: true}, time.Second
	out, _ := command.CombinedOutput()
	return string(out), command.ProcessState.ExitCode()
}

// expect runs a script that must end with a status and print some texts.
func (m machine) expect(t *testing.T, script string, want int, texts ...string) string {
	t.Helper()
	out, status := m.try(t, script)
	if strings.Contains(script, "checker ") || status != want {
		t.Logf("%s\n%s", script, out)
	}
	if status != want {
		t.Fatalf("exit status %d, want %d", status, want)
	}
	for _, text := range texts {
		if !strings.Contains(unbroken(out), text) {
			t.Errorf("the output lacks %q", text)
		}
	}
	return out
}

func (m machine) sh(t *testing.T, script string) string { t.Helper(); return m.expect(t, script, 0) }

// sshd starts OpenSSH's server.
func (m machine) sshd(t *testing.T, port int, options string) {
	t.Helper()
	m.sh(t, fmt.Sprintf("/usr/sbin/sshd -p %d -o PidFile=/run/sshd-%[1]d %s; until [ -s /run/sshd-%[1]d ]; do sleep 0.02; done", port, options))
}

// site is a laptop at 192.0.2.2, a router at 192.0.2.1, and hosts at 10.0.0.11 and up, to which the laptop has no
// route. The router is a jump host, translates 192.0.2.1N to host N, and forwards its port 220N to that host. As in
// Vagrant, a forwarded port arrives at 10.0.2.15, which every host has.
type site struct {
	laptop, router machine
	hosts          []machine
}

func newSite(t *testing.T, hosts int) site {
	t.Helper()
	needPrograms(t, "/usr/sbin/sshd", "ssh", "sudo", "tcsh", "nft", "ip")
	dir := t.TempDir()
	keys := exec.Command("sh", "-ec", `for key in id host authority; do ssh-keygen -q -t ed25519 -N '' -f $key; done
		ssh-keygen -q -t rsa -b 2048 -a 1 -N 'open sesame' -f locked
		ssh-keygen -q -s authority -h -I site -n 192.0.2.1,$(seq -s , -f 192.0.2.%g 11 19),$(seq -s , -f 10.0.0.%g 11 19) host.pub`)
	keys.Dir = dir
	if out, err := keys.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	s := site{laptop: newMachine(t, dir), router: newMachine(t, dir)}
	s.plug(t, s.laptop, "public")
	s.laptop.sh(t, `ip addr add 192.0.2.2/24 dev eth0; ip link set eth0 up
		printf 'old ssh-rsa damaged\r\n\r\n@cert-authority * %s\r\n' "$(cat $SITE/authority.pub)" >.ssh/known_hosts`)
	s.router.sh(t, `ip addr add 192.0.2.1/24 dev public; ip link set public up
		ip link add private address 02:00:00:00:00:01 type bridge; ip addr add 10.0.0.1/24 dev private; ip link set private up
		echo 1 >/proc/sys/net/ipv4/ip_forward
		nft 'add table ip site; add chain ip site in { type nat hook prerouting priority -100; }'`)
	s.router.sshd(t, 22, "")
	for n := 1; n <= hosts; n++ {
		host, numbered := newMachine(t, dir), strings.NewReplacer("#", strconv.Itoa(n)).Replace
		s.plug(t, host, numbered("host#"))
		s.router.sh(t, numbered(`ip link set host# master private up; ip addr add 192.0.2.1#/24 dev public
			nft 'add rule ip site in ip daddr 192.0.2.1# dnat to 10.0.0.1#; add rule ip site in tcp dport 220# dnat to 10.0.0.1#:2222'`))
		host.sh(t, numbered(`ip addr add 10.0.2.15/32 dev lo; ip addr add 10.0.0.1#/24 dev eth0; ip link set eth0 up
			ip route add default via 10.0.0.1
			nft 'add table ip site; add chain ip site in { type nat hook prerouting priority -100; }
				add rule ip site in tcp dport 2222 dnat to 10.0.2.15:22; add chain ip site wall { type filter hook input priority 0; }'`))
		host.sshd(t, 22, "")
		s.hosts = append(s.hosts, host)
	}
	return s
}

// plug connects a machine's eth0 to a port of the router.
func (s site) plug(t *testing.T, m machine, port string) {
	t.Helper()
	out, err := exec.Command("nsenter", "-t", s.router.pid, "-n",
		"ip", "link", "add", "name", port, "type", "veth", "peer", "name", "eth0", "netns", m.pid).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// write writes a file into $SITE.
func (s site) write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(s.laptop.dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
