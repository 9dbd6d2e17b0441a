// Package clusters defines where a system under test runs. A [Cluster] is a set of machines:
// processes on this machine (internal/clusters/local), containers with sshd (internal/clusters/docker), or existing
// hosts (internal/clusters/ssh). It copies files to them, starts the nemesis agent, and knows the address of
// each node. The agent, not the cluster, starts the system under test.
package clusters

import (
	"context"
	"io"
	"net"
	"os"
	"time"
)

// Cluster is a set of machines that belong to one run. It is safe for concurrent use.
type Cluster interface {
	// Kind returns "local", "netns", "docker", "ssh" or "kubernetes".
	Kind() string
	// Nodes returns the nodes' names, n1 to nN, in order.
	Nodes() []string
	// Host returns the machine of a node. It panics for a name not in Nodes.
	Host(node string) Host
	// Listen returns the host:port that the node's process binds for the port with that name
	// ("client", "peer" …, as declared when the cluster was created).
	Listen(node, port string) string
	// Dial returns the host:port at which from, a node or [Client], connects to that port of node
	// to. It differs from Listen(to, port) if a link proxy or a tunnel is in between.
	Dial(from, to, port string) string
	// Links returns the link proxies that the agent of node to must run; none if partitions are
	// made in the kernel.
	Links(to string) []Link
	// Close removes everything that the cluster created, and nothing else.
	Close(ctx context.Context) error
}

// Client is the name of the checker's own connections to the system, wherever the name of a
// connecting node is expected: all clients count as one machine. No node has this name.
const Client = "client"

// Linker is implemented by hosts that support hard links.
type Linker interface {
	// Link creates the hard link other to the file name, both below Dir.
	Link(ctx context.Context, name, other string) error
}

// Remote is implemented by hosts other than this machine.
type Remote interface {
	Platform(ctx context.Context) (Platform, error)
}

// Tunneler is implemented by clusters whose nodes this machine may be unable to reach. For such a
// node Dial(Client, …) returns the near end of a tunnel, and the node sees clients at its own
// address.
type Tunneler interface {
	// Tunneled reports whether clients reach a node through a tunnel.
	Tunneled(node string) bool
	// DialClient connects to an address that Dial(Client, …) returned. The near end of a tunnel
	// accepts a connection before the node does; DialClient waits for the node. If the node refuses
	// the connection, errors.Is(err, syscall.ECONNREFUSED) is true.
	DialClient(ctx context.Context, address string) (net.Conn, error)
}

// Imager is implemented by clusters whose nodes are containers of an image that has the system's program.
type Imager interface {
	Image() Image
}

// Image is how an image starts its program. The environment of the image is that of the agent.
type Image struct {
	Entrypoint, Cmd []string
	WorkingDir      string
	User            string // see [Process].User
}

// Readdresser is implemented by clusters on which a node can get another IP address under the same host name.
type Readdresser interface {
	// HostName returns a name that resolves on all nodes to the node's present address. It is empty if this cluster was
	// created without such names, and no address can change then.
	HostName(node string) string
	// Readdress gives another address to a node on which no program is attached. The files of its host remain. Listen
	// and Dial return the new address afterwards, except to clients, for which it stays the same.
	Readdress(ctx context.Context, node string) error
}

// NameHider is a [Readdresser] on which host names can fail to resolve.
type NameHider interface {
	// HideNames sets whether the names of all other nodes are unresolvable on a node.
	HideNames(node string, hidden bool) error
}

// HostName returns the host name of a node; "" if it has none.
func HostName(c Cluster, node string) string {
	if named, ok := c.(Readdresser); ok {
		return named.HostName(node)
	}
	return ""
}

// ByName returns an address of a node, host:port, with the node's host name in it if it has one.
func ByName(c Cluster, node, address string) string {
	if _, port, err := net.SplitHostPort(address); err == nil && HostName(c, node) != "" {
		return net.JoinHostPort(HostName(c, node), port)
	}
	return address
}

// Link is a directed user-space link: From, a node or [Client], connects to it to reach node To.
type Link struct {
	From, To string
	Listen   string // the proxy's address, for TCP and UDP
	Target   string // the address that To's process binds
}

// Host is one machine, or a directory that takes its place.
type Host interface {
	Name() string
	// Dir is the absolute path of this run's directory on the host. The run creates files only
	// below it.
	Dir() string
	// Put copies the local file to name below Dir, with that mode, and creates missing directories.
	Put(ctx context.Context, local, name string, mode os.FileMode) error
	// Get copies the file name below Dir to the local path. If it does not exist, errors.Is(err,
	// fs.ErrNotExist) is true.
	Get(ctx context.Context, name, local string) error
	// Attach starts a program and returns its standard input and output. Closing the stream closes
	// both and ends the program. Each host has one long-lived program: the agent.
	Attach(ctx context.Context, argv []string) (io.ReadWriteCloser, error)
}

// Process describes a program to run on a host.
type Process struct {
	Name string   `json:"name"` // unique on the host: "db"
	Argv []string `json:"argv"` // the first is a path on the host
	Env  []string `json:"env,omitempty"`
	Dir  string   `json:"dir"` // working directory on the host, created if missing
	Log  string   `json:"log"` // file for standard output and error, which are appended
	Stop Stop     `json:"stop,omitzero"`
	// User is the user of the process and the owner of Data, as in a Dockerfile: a name or a number, optionally with a
	// colon and a group. Empty: the agent's.
	User string `json:"user,omitempty"`
	// Rotate is a file that the process may truncate when it starts. Before each start an existing
	// one is renamed to the first free name of Rotate.1, Rotate.2, and so on. Empty: none.
	Rotate string `json:"rotate,omitempty"`
	// Trace is a file that the process writes for the checker, and that is no part of its state. Empty: none.
	Trace string `json:"trace,omitempty"`
	// Data is the directory on the host with all of the process's durable data, the only one that
	// disk faults affect. It is empty if the process has none.
	Data string `json:"data,omitempty"`
	// MakesData is true if the process takes a missing Data for its first start. Otherwise Data is created before each
	// start, as it must be in any case for Disk.
	MakesData bool `json:"makesData,omitempty"`
	// WAL is the pattern of the only files in Data that a crash can leave incomplete, and of those only the last by name
	// in each directory. Damage in other files cannot be taken for an interrupted write. Empty: any file can be.
	WAL string `json:"wal,omitempty"`
	// Clock prepares the process for clock faults before its first instruction.
	Clock bool `json:"clock,omitempty"`
	// Disk prepares Data for disk faults: a file system layer covers it before the first start.
	Disk bool `json:"disk,omitempty"`
	// StrictNames: on that layer only an fsync of its directory makes the name of a file durable.
	StrictNames bool `json:"strictNames,omitempty"`
	// Fsyncs is a file in an existing directory, in which that layer records the times of all fsyncs. Empty: none.
	Fsyncs string `json:"fsyncs,omitempty"`
	// KeepLines select the lines that stay in Log when the process prints so much that the agent cuts it.
	KeepLines []LogRule `json:"keepLines,omitempty"`
	// MarkRestarts adds a line to Log before each further start.
	MarkRestarts bool `json:"markRestarts,omitempty"`
	// Generation is how often the cluster has been restored or rebuilt. Unless it is 0, Log gets a line with it.
	Generation uint64 `json:"generation,omitempty"`
	// Files are written before the process starts: see [TextFile.Update].
	Files []TextFile `json:"files,omitempty"`
	// Secrets are values that the agent replaces in the output of the process before it writes Log.
	Secrets []string `json:"secrets,omitempty"`
	// Readers are the patterns by which Log is judged. The agent replaces a secret only as far as they still read the
	// same from its line.
	Readers []LogReader `json:"readers,omitempty"`
}

// LogReader is a regular expression in Go's syntax on which a verdict depends.
type LogReader struct {
	Pattern string `json:"pattern"`
	// Words make the search faster. If there are any, a line without one of them does not match.
	Words []string `json:"words,omitempty"`
	// HasFields is true if the groups of Pattern are read too, as a term or the name of a node is.
	HasFields bool `json:"hasFields,omitempty"`
}

// LogRule selects lines of a log by regular expressions in Go's syntax.
type LogRule struct {
	Pattern string `json:"pattern"`
	Except  string `json:"except,omitempty"` // lines that are not selected although they match; empty: none
	// Words make the search faster. If there are any, a line without one of them is not selected.
	Words []string `json:"words,omitempty"`
}

// Stop describes a graceful stop. The default is SIGTERM to the process and all its descendants.
type Stop struct {
	Signal string   `json:"signal,omitempty"` // another signal: INT, QUIT, HUP, USR1 or USR2
	Argv   []string `json:"argv,omitempty"`   // a command on the host instead of a signal, run in the process's directory
	// Within is the time in which the process promises to exit unless a fault is active. 0 means no promise.
	Within time.Duration `json:"within,omitempty"`
}

// File is a local file to copy to every host before a process starts.
type File struct {
	Local string
	Name  string // below Host.Dir
	Mode  os.FileMode
}

// Port is a port that each node's process binds.
type Port struct {
	Name   string
	Number int // used if each node has its own address
	// Peer: nodes connect to each other at this port. Clients connect to the other ports, and so do
	// nodes if the system has no peer port.
	Peer bool
	// Shared: nodes connect to this port of the clients even if the system has a peer port.
	Shared bool
}

// Platform is an operating system and a processor architecture, with Go's names.
type Platform struct {
	OS   string // linux
	Arch string // amd64, arm64
}

// String returns a name such as linux/arm64.
func (p Platform) String() string { return p.OS + "/" + p.Arch }

// Action is a command or an HTTP request that a host performs by itself. It needs no template and no checker.
type Action struct {
	Argv []string `json:"argv,omitempty"` // empty for a request

	Method  string              `json:"method,omitempty"`
	URL     string              `json:"url,omitempty"`
	Headers map[string][]string `json:"headers,omitempty"`
	Body    []byte              `json:"body,omitempty"`
	// CA, Cert and Key are the paths on the host of the files in PEM for a request with TLS.
	CA   string `json:"ca,omitempty"`
	Cert string `json:"cert,omitempty"`
	Key  string `json:"key,omitempty"`
}
