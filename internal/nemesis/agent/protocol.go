// Package agent is the part of the nemesis that runs on each node. An agent is one process, the child of an SSH session
// or, on a local cluster, of the checker. It reads requests from its standard input and writes replies to its standard
// output, each a line of JSON.
//
// The agent starts the system's process. A process here includes all its descendants, even those that leave its session
// or lose their parent. The agent injects and heals faults. It has a lease: when its controller falls silent, or its
// standard input ends, it undoes everything that it did.
package agent

import (
	"encoding/json"
	"net/netip"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// Version is the version of this protocol, which the controller and the agent must share. It rises whenever a request,
// a reply or a field changes, so that an agent of another build is refused before the run instead of failing in it.
const Version = 13

// Request is a message to which an agent replies with an A. On the agent's standard input it is a line with an ID:
// {"id":7,"do":"running","with":{"process":"db"}}. Requests may overlap.
type Request[A any] interface {
	handle(a *agent, id uint64) (A, error)
}

// Reply is one line on the agent's standard output.
type Reply struct {
	ID     uint64          `json:"id"` // of the request; 0 for a notice: Exited or Lost
	Error  string          `json:"error,omitempty"`
	Gone   bool            `json:"gone,omitempty"`   // the error is that the process has already exited
	Futile bool            `json:"futile,omitempty"` // the error lies in how the node is set up, not in other faults
	Answer json.RawMessage `json:"answer,omitempty"`
	Exited *Exited         `json:"exited,omitempty"`
	Lost   *Lost           `json:"lost,omitempty"`

	// StillRuns is true if the error is that the process has got the request to stop, and has not exited in time.
	StillRuns bool `json:"stillRuns,omitempty"`
}

// Hello is the first request: the name of the node, and how the agent works.
type Hello struct {
	Version int             `json:"version"`
	Run     string          `json:"run"` // the run's id
	Node    string          `json:"node"`
	Dir     string          `json:"dir"`   // the host's directory of this run
	Peers   map[string]Peer `json:"peers"` // every node, this one included
	Links   []clusters.Link `json:"links,omitempty"`
	// Opposite has the link in the other direction for each of Links, if both are on one machine. Datagrams then keep
	// their source.
	Opposite []clusters.Link `json:"opposite,omitempty"`
	// ClientPorts are the ports at which the checker's clients reach the system here, where partitions are made in the
	// kernel. Cutting clients affects only these ports, never the session of the controller.
	ClientPorts []int `json:"clientPorts,omitempty"`
	// LocalClients: clients come through a tunnel, so they have the node's own address.
	LocalClients bool `json:"localClients,omitempty"`
	// WithoutSSH: the agent was not started over SSH, so SSH_CONNECTION, if it is set, is that of the user's login.
	WithoutSSH bool `json:"withoutSSH,omitempty"`
	// Clients is the address from which clients come, if there is no SSH session to tell it.
	Clients netip.Addr `json:"clients,omitzero"`
	// Container is true if the host was created for this run, so that the agent may change files outside of Dir.
	Container bool `json:"container,omitempty"`
	// HostClock: the node is a machine of its own, whose clock may be set.
	HostClock bool          `json:"hostClock,omitempty"`
	Lease     time.Duration `json:"lease"` // silence after which the agent heals and exits
	// StopOnExpiry also ends the system's process when the lease expires. Without it the process keeps running, healed.
	StopOnExpiry bool `json:"stopOnExpiry,omitempty"`
}

// Peer is how another node is reached for partitions and probes.
type Peer struct {
	// Address is the node's IP address, where partitions are made in the kernel; empty on clusters with links.
	Address string `json:"address,omitempty"`
	// Probe is the UDP host:port for probes from this node to that peer: on clusters with links the same address as the
	// link's, otherwise a port of the peer's agent.
	Probe string `json:"probe"`
}

// HelloReply answers Hello.
type HelloReply struct {
	Version int    `json:"version"`
	Pid     int    `json:"pid"`
	Links   string `json:"links"` // how Block works: "nftables", "proxy", or "none: why"
}

// Ping renews the lease, like every request.
type Ping struct{}

// Survey asks for the abilities of the agent.
type Survey struct{}

// SurveyReply answers Survey.
type SurveyReply struct {
	Abilities []faultspec.Ability `json:"abilities"`
}

// Start starts a process, or restarts it after it has ended.
type Start struct {
	Process clusters.Process `json:"process"`
}

// StartReply answers Start.
type StartReply struct {
	Pid int `json:"pid"`
}

// Signal sends a signal to a process that Start started, with all its descendants, and waits until it has taken effect:
// after "kill" and "term" the process was reaped, after "stop" all its threads are stopped, after "cont" none is.
// "term" asks the process to exit as its [clusters.Stop] defines. "quit" makes Go and Java programs print their stacks.
type Signal struct {
	Process string `json:"process"`
	Signal  string `json:"signal"` // "kill", "term", "stop", "cont", "quit"
	// Limit is how long the process may take to exit after "term". The default, which is also the most, is half a
	// minute and twice the time of [clusters.Stop].Within.
	Limit time.Duration `json:"limit,omitempty"`
	// Stop replaces that of the process for "term". Nil: it does not.
	Stop *clusters.Stop `json:"stop,omitempty"`
}

// SignalReply answers Signal.
type SignalReply struct {
	Pid   int    `json:"pid"`
	State string `json:"state"` // the evidence: "stopped, 9 threads in state T", "killed by SIGKILL"
}

// Running asks whether a process runs.
type Running struct {
	Process string `json:"process"`
}

// RunningReply answers Running.
type RunningReply struct {
	Pid int `json:"pid"` // 0 if it does not
	// Program is the path of the file that it runs, as the kernel reports it; empty if that is unknown.
	Program string `json:"program,omitempty"`
}

// Serving tells the agent that a process serves requests now. The agent then looks for the descendants that listen on
// the ports, and reports an exit when one of them ends, even if a start script or a stray child keeps running.
type Serving struct {
	Process string `json:"process"`
	Ports   []int  `json:"ports"` // TCP
}

// LogCut asks what was cut from the log of a process, up to its last exit.
type LogCut struct {
	Process string `json:"process"`
}

// LogCutReply answers LogCut.
type LogCutReply struct {
	Bytes int64 `json:"bytes"` // that the log lacks
	Head  int64 `json:"head"`  // bytes at the beginning of a log that are never cut
	// Matches is true if so many lines matched a [clusters.LogRule] that not all of them were kept.
	Matches bool `json:"matches,omitempty"`
	// Lost is true if a write to the log has failed.
	Lost bool `json:"lost,omitempty"`
}

const (
	// MaxRun is how long a command may take if its caller has no deadline.
	MaxRun = 10 * time.Second
	// MaxLongRun is the longest time that any command may take.
	MaxLongRun = 10 * time.Minute
)

// Run runs a command, in the directory and with the environment of a process that Start started.
type Run struct {
	Process string        `json:"process"`
	Argv    []string      `json:"argv"`
	Limit   time.Duration `json:"limit"` // after which it is killed; at most MaxLongRun
}

// RunReply answers Run.
type RunReply struct {
	Status int    `json:"status"` // its exit status
	Output string `json:"output"` // the first 32 KiB of its output, with its errors
}

// Aside renames the data directory of a process, so that the process starts without data. The process must not run.
type Aside struct {
	Process string `json:"process"` // that uses it
	Dir     string `json:"dir"`
}

// AsideReply answers Aside.
type AsideReply struct {
	To string `json:"to"` // the new name; empty if there was no directory
}

// Block sets which directed pairs of nodes are cut. It replaces the earlier Block, so an empty list heals all. Each
// agent gets the complete list and does its own part in one atomic step. A Block with a lower request ID than an
// earlier one is rejected, since a newer one has overtaken it.
type Block struct {
	Pairs []faultspec.Pair `json:"pairs"`
}

// Linked asks which nodes have connected over a link.
type Linked struct{}

// LinkedReply answers Linked.
type LinkedReply struct {
	From []string `json:"from,omitempty"` // nodes, or clients, that have ever connected to this node over their link
}

// BlockReply answers Block.
type BlockReply struct {
	// Dropped is what the Block before has dropped on this node.
	Dropped []Dropped `json:"dropped,omitempty"`
}

// Dropped is how much of what a pair's From sent did not reach its To: packets (nftables) or bytes (proxy).
type Dropped struct {
	faultspec.Pair
	Amount uint64 `json:"amount"`
}

// Shape sets what happens to the packets of directed pairs of nodes. It replaces the earlier Shape, so an empty list
// heals all. Each agent gets the complete list and does its own part. Repeating a list changes nothing, and returns the
// present counts. As with Block, a Shape that a newer one has overtaken is rejected.
type Shape struct {
	Pairs []faultspec.ShapedPair `json:"pairs"`
}

// ShapeReply answers Shape.
type ShapeReply struct {
	// Counts is what was done to the packets of each pair on this node since the agent began. The agents at both ends
	// of a link may each count their own part. Unread packets have no known sender: their pair has only To.
	Counts []ShapedCount `json:"counts,omitempty"`
}

// ShapedCount counts what was done to the packets of a pair, or on a link to the chunks of its streams.
type ShapedCount struct {
	faultspec.Pair
	Count faultspec.Count `json:"count"`
}

// Probe sends a few UDP datagrams with the nonce to each peer.
type Probe struct {
	Nonce uint64 `json:"nonce"`
	// Client is the UDP host:port at which the controller receives, in the place of clients, what this node sends to
	// them. Only a node with links can send there; empty if it need not.
	Client string `json:"client,omitempty"`
	// Cut are the peers that should receive nothing. They are probed from every address of the host.
	Cut []string `json:"cut,omitempty"`
	// TCP also sends the first segment of a connection to the same port: see [ArrivedReply].
	TCP bool `json:"tcp,omitempty"`
}

// Arrived asks from which nodes probes with the nonce have arrived here.
type Arrived struct {
	Nonce uint64 `json:"nonce"`
	TCP   bool   `json:"tcp,omitempty"` // also asks for Knocks
}

// ArrivedReply answers Arrived.
type ArrivedReply struct {
	From []string `json:"from"`
	// Knocks counts the probes over TCP that have ever arrived from each peer. Such a probe has no nonce.
	Knocks map[string]uint64 `json:"knocks,omitempty"`
	// Dropped is what the present Block has dropped on this node so far.
	Dropped []Dropped `json:"dropped,omitempty"`
}

// Bye makes the agent heal everything, stop the processes if asked, and exit.
type Bye struct {
	Stop bool `json:"stop"`
}

// Exited reports that a process has exited without a Signal that explains it.
type Exited struct {
	Process string   `json:"process"`
	Pid     int      `json:"pid"`
	Status  string   `json:"status"` // "exit status 1", "killed by SIGSEGV"
	Tail    []string `json:"tail"`   // the last lines of its log
	// Code is the exit status. It is -1 if a signal ended the process, or if the status is unknown.
	Code   int    `json:"code"`
	Signal string `json:"signal,omitempty"` // the signal that ended the process: "SIGSEGV"
}

// Itself is the [Lost].What of an agent that exits without a Bye.
const Itself = "the agent"

// Lost reports that a part of the agent has ended, or hangs. What the processes on this host do from then on is no
// evidence against the system.
type Lost struct {
	What string        `json:"what"` // "the disk layer of db", or Itself
	Why  string        `json:"why"`
	Ago  time.Duration `json:"ago,omitempty"` // how long ago the part is last known to have worked
}
