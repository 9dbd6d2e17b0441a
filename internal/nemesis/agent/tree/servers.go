package tree

import (
	"bufio"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/base/procstat"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
)

// server is a process without which the program has ended.
type server struct {
	Process
	sockets []string  // on which it listens, as /proc/PID/fd names them
	ended   time.Time // when it was seen to have ended; zero while it runs
	status  *syscall.WaitStatus
	watched func() *syscall.WaitStatus
	release func()
}

func newServer(p Process, sockets []string) *server {
	s := &server{Process: p, sockets: sockets}
	s.watched, s.release = watchStatus(p.Pid)
	return s
}

func (s *server) update() {
	if s.ended.IsZero() && !s.Runs() {
		s.ended = time.Now()
	}
}

// exitStatus returns how the server ended; nil if that is unknown.
func (s *server) exitStatus() *syscall.WaitStatus {
	if s.status == nil {
		s.status = s.watched()
	}
	return s.status
}

// heir returns the process that has taken over a socket of a server that has exited without an error, as the child of a
// daemon does. It returns nil if there is none.
func (s *server) heir(root Process) *server {
	if status := s.exitStatus(); status != nil && !isSuccess(*status) {
		return nil
	}
	for _, member := range root.Members() {
		if held := member.holds(s.sockets); len(held) > 0 {
			return newServer(member, held)
		}
	}
	return nil
}

// FindServers determines the servers of a program that serves now: the processes that listen on one of the TCP ports.
// From then on the program ends with the first of them, even if a wrapper or a stray child keeps running. If none
// listens yet, the search is repeated.
//
// If an ancestor of such a process listens on any port too, the ancestor is the server, because a master may replace
// its workers, and a cluster manager may restart its database.
func (p *Program) FindServers(ports []int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ports = ports
	p.findServers()
}

// findServers does nothing if the servers are known. The caller holds p.mu.
func (p *Program) findServers() {
	if len(p.servers) > 0 || len(p.ports) == 0 || p.phase != living {
		return
	}
	p.searched = time.Now()
	members := p.Root.Members()
	listening := listeningSockets(p.ports)
	all := slices.Collect(maps.Keys(listening))
	isOurs := func(socket string) bool { return slices.Contains(p.ports, listening[socket]) }
	owners := make(map[int]Process) // by pid: the highest process that listens, among it and its ancestors
	for _, member := range members {
		stat, _ := procstat.Read(member.Pid)
		held := member.holds(all)
		owner, known := owners[stat.Parent]
		if !known && len(held) == 0 {
			continue
		} else if !known {
			owner = member
		}
		owners[member.Pid] = owner
		// A process that shares a socket with an earlier server is a worker or a stray child of that one.
		taken := slices.ContainsFunc(p.servers, func(s *server) bool {
			return s.Process == owner || len(member.holds(s.sockets)) > 0
		})
		if slices.ContainsFunc(held, isOurs) && !taken {
			p.servers = append(p.servers, newServer(owner, owner.holds(all)))
		}
	}
	p.foreignPort = 0
	// Under a supervisor other nodes may listen on the same port, and no service manager can be reached.
	if len(p.servers) > 0 || len(members) == 0 || guest.IsSupervised() {
		return
	}
	hidden := slices.ContainsFunc(members, func(m Process) bool { return len(m.descriptors()) == 0 })
	if i := slices.IndexFunc(all, isOurs); i >= 0 && !hidden {
		p.foreignPort = listening[all[i]]
	}
}

// ForeignPort returns a port of a program without servers on which another process listens; 0 if [Program.FindServers]
// has found none. No fault reaches that process.
func (p *Program) ForeignPort() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.foreignPort
}

// OpenFiles returns what the processes of the program have open: paths, and names such as socket:[4711].
func (p *Program) OpenFiles() (links []string) {
	for _, member := range p.Root.Members() {
		links = append(links, member.descriptors()...)
	}
	return links
}

// descriptors returns what the process has open; nothing if it has ended, or belongs to another user.
func (p Process) descriptors() (links []string) {
	for _, fd := range numbersIn(procPath(p.Pid, "fd")) {
		if link, err := os.Readlink(procPath(p.Pid, "fd/"+strconv.Itoa(fd))); err == nil {
			links = append(links, link)
		}
	}
	return links
}

// holds returns those of the sockets that the process has open.
func (p Process) holds(sockets []string) []string {
	return slices.DeleteFunc(p.descriptors(), func(link string) bool { return !slices.Contains(sockets, link) })
}

// listeningSockets returns the port of each listening TCP socket in this network namespace. It leaves out those of IPv6
// if all wanted ports are among the others, because the kernel takes milliseconds to find that a table is empty.
func listeningSockets(wanted []int) map[string]int {
	ports := make(map[string]int)
	for _, name := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		if table, err := os.Open(name); err == nil { // the second exists only with IPv6
			parseSockets(table, ports)
			_ = table.Close() // only read
		}
		found := slices.Collect(maps.Values(ports))
		if !slices.ContainsFunc(wanted, func(port int) bool { return !slices.Contains(found, port) }) {
			break
		}
	}
	return ports
}

// parseSockets reads a table of proc_net_tcp(5), in which the listening sockets precede all connections.
func parseSockets(table io.Reader, ports map[string]int) {
	const address, state, inode, listen = 1, 3, 9, "0A"
	lines := bufio.NewScanner(table)
	for lines.Scan(); lines.Scan(); { // the first line is a heading
		fields := strings.Fields(lines.Text())
		if len(fields) <= inode || fields[state] != listen {
			return
		}
		_, hex, _ := strings.Cut(fields[address], ":")
		if port, err := strconv.ParseUint(hex, 16, 16); err == nil {
			ports["socket:["+fields[inode]+"]"] = int(port)
		}
	}
}
