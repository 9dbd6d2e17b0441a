package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// throughTunnels has the faults whose effect or proof depends on the route of the clients.
const throughTunnels = `steps:
  - {at: 500ms, duration: 1s, fault: partition, target: follower, params: {kind: isolate}}
  - {at: 2s, duration: 1s, fault: partition, target: n1, params: {kind: clients}}
  - {at: 3500ms, duration: 1s, fault: kill, target: n2}
`

const shortRun = " --schedule $SITE/schedule --time-limit 6s --rate 100 --min-ok 20 --ready-limit 1m --recovery-limit 1m"

// killRun starts a run with the flags in $flags, and kills its checker when the nodes serve.
const killRun = `checker run $flags --nemesis none --rate 10 --ready-limit 1m >killed.log 2>&1 &
	until grep -qs 'nodes ready' killed.log; do kill -0 $! || { cat killed.log; exit 1; }; sleep 0.1; done
	kill -9 $!; wait $! || true
	`

func TestHostsBehindAJumpHostATranslationAndAForwardedPort(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s := newSite(t, 3)
	s.write(t, "schedule", throughTunnels)
	s.write(t, "config", `Match exec false
  User nobody
Host inner
  HostName 10.0.0.11
  ProxyJump guest@192.0.2.1
Host box
  HostName 192.0.2.1
  Port 2203
Host *
  User debian
  IdentityFile ~/.ssh/cloud
`)
	s.laptop.sh(t, "cp $SITE/config .ssh/config; cp $SITE/locked .ssh/cloud")
	const hosts = " --cluster ssh --hosts inner,chatty@192.0.2.12,box"
	s.laptop.expect(t, "checker doctor"+hosts, 3, "cloud is encrypted: there is no terminal", "ssh-add")

	// The user types a wrong passphrase, and then the right one.
	out := s.laptop.expect(t, `asked() { until [ "$(grep -cs Passphrase typed)" = $1 ]; do sleep 0.05; done; }
		{ asked 1; echo wrong; asked 2; echo open sesame; } | script -qefc 'checker doctor`+hosts+` >doctor.log 2>&1' typed || true
		cat doctor.log`, 0, "A run with these flags works.\n", "debian with sudo", `/bin/tcsh prints "Welcome to the cloud"`,
		"binds 10.0.0.11, clients connect through SSH", "binds 10.0.0.12,", "binds 10.0.0.13,")
	if strings.Count(out, "Passphrase for") != 2 || strings.Contains(out, "cannot be reached") {
		t.Error("want two questions for all hosts, and no finding about the network")
	}

	s.laptop.sh(t, "ssh-agent -a /run/agent; SSH_AUTH_SOCK=/run/agent ssh-add $SITE/id")
	const agent = "export SSH_AUTH_SOCK=/run/agent; "
	s.laptop.expect(t, agent+"checker run"+hosts+shortRun, 0, "VALID", "kill n2")

	s.laptop.expect(t, agent+"flags='--cluster ssh --hosts inner=10.0.0.11'; "+killRun+
		"until checker clean"+hosts+" | grep removed.*/var/lib/capsize; do sleep 0.1; done", 0, " on inner at 10.0.0.11")
	for i, host := range s.hosts {
		if left := host.sh(t, "ls /var/lib/capsize; nft list tables | grep capsize || true"); left != "" {
			t.Errorf("left on n%d: %s", i+1, left)
		}
	}
}

func TestThePreflightReportsAllThatHostsLackAndInstallsNothing(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s := newSite(t, 4)
	s.hosts[0].sh(t, `mount -t tmpfs -o noexec,size=1m tmpfs /var/lib/capsize; nft add rule ip site wall udp dport 47983 drop`)
	s.hosts[1].sh(t, `nft add rule ip site wall tcp dport 7070 drop; nft add rule ip site wall th dport 47983 drop`)
	s.hosts[2].sh(t, `mount -t tmpfs -o ro tmpfs /var/lib/capsize
		mount --bind /dev/null /usr/lib/openssh/sftp-server`)
	s.hosts[2].sshd(t, 7080, "-o AllowTcpForwarding=no")
	s.hosts[3].sshd(t, 23, "-o MaxSessions=2")
	s.hosts[3].sshd(t, 24, "-o ForceCommand=internal-sftp")
	s.laptop.expect(t, `checker run --cluster ssh --ssh-key $SITE/id --hosts debian@192.0.2.11,guest@192.0.2.12,debian@192.0.2.13:7080,`+
		`debian@192.0.2.14=10.9.9.9,debian@192.0.2.14:23,debian@192.0.2.14:24,192.0.2.1:2204,service@192.0.2.1,stranger@192.0.2.1:2201`, 3,
		"n1 (192.0.2.11:22): /var/lib/capsize is mounted with noexec",
		"n1 (192.0.2.11:22): /var/lib/capsize has 1MiB of free space",
		"n1 (192.0.2.11:22): the probe port, UDP 47983 at 10.0.0.11, cannot be reached from n2, n3 (no answer), so probes use TCP",
		`n2 (192.0.2.12:22): the user guest is not root, and sudo -n answers "sudo: a password is required"`,
		"n2 (192.0.2.12:22): the peer port, TCP 7070 at 10.0.0.12, cannot be reached from n1, n3",
		"n2 (192.0.2.12:22): the probe port 47983 at 10.0.0.12 cannot be reached by UDP or TCP",
		"n3 (192.0.2.13:7080): /var/lib/capsize is mounted read-only",
		"n3 (192.0.2.13:7080): SFTP with sudo needs",
		"n3 (192.0.2.13:7080): the client port, TCP 7080, cannot be bound at 10.0.0.13 (address already in use)",
		"n3 (192.0.2.13:7080): clients cannot reach the node at 10.0.0.13, and sshd forbids forwarding",
		"n4 (192.0.2.14:22): the node cannot bind 10.9.9.9",
		"n5 (192.0.2.14:23): sshd does not open 3 sessions",
		`n6 (192.0.2.14:24): the user debian cannot run commands, and the host answers "This service allows sftp`,
		`n7 (192.0.2.1:2204): the user root cannot run commands, and the host answers "Please login as the user debian`,
		`n8 (192.0.2.1:22): the user service cannot run commands`,
		"n9 (192.0.2.1:2201): the host does not accept a private key for the user stranger",
	)
	for i, host := range s.hosts {
		if left := host.sh(t, "ls /var/lib/capsize"); left != "" {
			t.Errorf("installed on n%d: %s", i+1, left)
		}
	}
}

func TestClientsConnectDirectlyWhereTheyCan(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s := newSite(t, 4)
	s.laptop.sh(t, `ip route add 10.0.0.0/24 via 192.0.2.1; ssh-keyscan -H 192.0.2.1 10.0.0.11 10.0.0.12 192.0.2.13 10.0.0.14 >known
		printf '%s\n' 'Host 10.0.0.14' "ProxyCommand ssh -F none -i $SITE/id -o UserKnownHostsFile=$PWD/known -W %h:%p guest@192.0.2.1" >config`)
	s.hosts[0].sh(t, "cp $SITE/id.pub /run/keys/root")
	s.hosts[1].sh(t, "nft add rule ip site wall ip saddr 192.0.2.2 tcp dport != 22 reject")
	s.hosts[2].sshd(t, 23, "-o AllowTcpForwarding=no -o MaxSessions=3")
	s.laptop.expect(t, "checker doctor --cluster ssh --ssh-key $SITE/id --ssh-known-hosts known --ssh-config config "+
		"--hosts 10.0.0.11,debian@10.0.0.12,debian@192.0.2.13:23,debian@10.0.0.14", 0,
		"binds 10.0.0.11, clients connect to 10.0.0.11", "binds 10.0.0.12, clients connect through SSH",
		"binds 10.0.0.13, clients connect to 192.0.2.13", "binds 10.0.0.14, clients connect through SSH")
}

// startPodman starts Podman's service on a machine, with the node image, at the socket of Docker.
func startPodman(t *testing.T, m machine) {
	t.Helper()
	needDocker(t)
	needPrograms(t, "podman", "catatonit")
	if out, err := exec.Command("docker", "save", "-o", m.dir+"/image", "capsize-node:1").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	// Podman's default limits are higher than root may set on some machines.
	m.sh(t, `mount -t tmpfs tmpfs /dev/shm
		printf '%s\n' '[containers]' 'default_ulimits = ["nofile=1024:1024", "nproc=4096:4096"]' \
			'[engine]' 'runtime = "runc"' 'cgroup_manager = "cgroupfs"' 'events_logger = "file"' >/etc/containers/containers.conf
		podman load -q -i $SITE/image
		podman system service --time 0 unix:///run/docker.sock >/run/podman.log 2>&1 &
		until [ -S /run/docker.sock ]; do kill -0 $!; sleep 0.05; done; chown debian /run/docker.sock`)
}

func TestPodmanOnAnotherMachineIsReachedByAContextAndPublishedPorts(t *testing.T) {
	testenv.Nightly(t)
	t.Parallel()
	s := newSite(t, 0)
	startPodman(t, s.router)
	s.write(t, "schedule", throughTunnels)
	s.laptop.sh(t, `cp $SITE/id .ssh/id_ed25519; docker context create far --docker host=ssh://debian@192.0.2.1; docker context use far`)
	s.laptop.expect(t, "checker run --cluster docker --nodes 3"+shortRun, 0, "VALID", "kill n2")
	s.laptop.sh(t, "grep -q Podman runs/latest/*.json")

	const atSocket = "export DOCKER_HOST=ssh://debian@192.0.2.1/run/docker.sock; "
	s.laptop.sh(t, atSocket+"flags='--cluster docker --nodes 1'; "+killRun)
	s.router.expect(t, "podman ps --format {{.Ports}}", 0, "127.0.0.1:", "->22/tcp")
	s.laptop.expect(t, atSocket+"checker clean", 0, "-n1\n")
	if left := s.router.sh(t, "podman ps -a; podman network ls"); strings.Contains(left, "capsize") {
		t.Errorf("left: %s", left)
	}
}
