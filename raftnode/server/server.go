// Package server runs a node of the key-value store in real time: it connects a replica to the
// clock, the disk, its peers and its clients.
//
// One goroutine, the loop, owns the replicas of all Raft groups. The disk writer (group commit),
// the transport and the HTTP server communicate with the loop through bounded queues, and wait for
// nothing else. The loop processes the output in a fixed order: first the trace, then disk writes,
// messages and replies.
//
// A disk error stops the node, which reports the reason. The node never acknowledges data that it
// could not write.
package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/capsize-raft/capsize/raftnode/disk"
	"github.com/capsize-raft/capsize/raftnode/files"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/replica"
	"github.com/capsize-raft/capsize/raftnode/trace"
	"github.com/capsize-raft/capsize/raftnode/transport"
)

const (
	inboxMessages   = 1024
	queuedRequests  = 1024
	queuedCalls     = 64
	savesAtOnce     = 4 // snapshots of different groups that are being written
	shutdownTimeout = 2 * time.Second
	// leaveAfterElections is the number of election timeouts for which a removed node keeps
	// running.
	leaveAfterElections = 4
	// maxTicksAtOnce limits the ticks after a pause: a node that was paused for a minute must not
	// hold that minute against its leader.
	maxTicksAtOnce = 3
)

// Server is a node. Start creates it, and Run runs it.
type Server struct {
	config    Config
	began     time.Time // when Start was called
	id        uint64
	members   *addressBook
	peers     net.Listener
	clients   net.Listener
	lock      *os.File
	disk      *disk.Disk
	trace     *trace.Writer // nil without a trace
	groups    *replica.Groups
	transport *transport.Transport
	writer    *writer
	metrics   *metrics

	inbox      chan raft.Message // of a single group
	packets    chan packet       // of several groups
	requests   chan request
	calls      chan func()                    // functions to be run by the loop
	stopped    chan struct{}                  // closed when the loop has ended
	removed    chan struct{}                  // closed some time after the node learned that it was removed
	leave      func()                         // closes removed after a delay
	status     atomic.Pointer[replica.Status] // of group 0
	saving     chan struct{}                  // has a token for each snapshot that is being written
	background sync.WaitGroup                 // goroutines that save and send snapshots
	receiving  sync.Mutex                     // held while a snapshot is received

	// Owned by the loop.
	waiting   map[uint64]chan<- replica.Reply
	lastID    uint64
	persisted uint64
	applied   uint64 // see replica.Groups.Applied
	// moved is closed when the replica has applied more entries; nil if no request waits for that.
	moved chan struct{}
}

// Start opens the node's sockets and its disk, and replays the log. A node without data that joins a
// cluster first waits until a member lists it or ctx ends. The caller must call Run, which starts to take
// part in the cluster.
func Start(ctx context.Context, config Config) (*Server, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	if config.FS == nil {
		config.FS = files.OS{}
	}
	if config.Logf == nil {
		config.Logf = func(string, ...any) {}
	}
	s := &Server{
		config:   config,
		began:    time.Now(),
		inbox:    make(chan raft.Message, inboxMessages),
		packets:  make(chan packet, inboxMessages),
		saving:   make(chan struct{}, savesAtOnce),
		requests: make(chan request, queuedRequests),
		calls:    make(chan func(), queuedCalls),
		stopped:  make(chan struct{}),
		removed:  make(chan struct{}),
		waiting:  make(map[uint64]chan<- replica.Reply),
	}
	// Nodes that do not know yet that the removal is committed still count this node's vote. It
	// keeps running until they have had time to elect a leader.
	stay := leaveAfterElections * time.Duration(config.ElectionTicks) * config.Tick
	s.leave = sync.OnceFunc(func() { time.AfterFunc(stay, func() { close(s.removed) }) })
	s.metrics = newMetrics(s)
	if err := s.open(ctx); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

func (s *Server) open(ctx context.Context) error {
	var known []replica.Member
	var err error
	// The sockets are opened later, so that clients of a node that waits to join fail immediately.
	if s.id, known, err = identify(ctx, &s.config); err != nil {
		return err
	}
	if s.peers, err = net.Listen("tcp", s.config.ListenPeer); err != nil {
		return fmt.Errorf("listen for peers: %w", err)
	}
	if s.clients, err = net.Listen("tcp", s.config.ListenClient); err != nil {
		return fmt.Errorf("listen for clients: %w", err)
	}
	if s.lock, err = lockDir(s.config.DataDir); err != nil {
		return err
	}
	s.members = newAddressBook(s.config, known)
	s.disk, s.groups, err = OpenGroups(disk.Options{
		FS: s.config.FS, Dir: s.config.DataDir, Cluster: s.config.Cluster, Node: s.id, Groups: s.config.Groups,
		SegmentBytes: s.config.segmentBytes(), AllocateBytes: min(s.config.segmentBytes(), 256<<10),
	}, replica.Config{
		ID: s.id, Members: s.config.initialMembers(), ElectionTick: s.config.ElectionTicks,
		HeartbeatTick: s.config.HeartbeatTicks,
		Seed:          s.config.Seed, SnapshotEntries: s.config.SnapshotEntries, SnapshotBytes: s.config.SnapshotBytes,
		KeepEntries: s.config.KeepEntries, Trace: s.config.TraceFile != "",
		MessageBytes: s.config.MessageBytes, Limits: s.config.Limits,
	})
	if err != nil {
		return err
	}
	if torn := s.disk.Report().Torn; torn != nil {
		s.config.Logf("repaired the log: %s", torn)
	}
	for _, m := range s.groups.Replica(0).Members() {
		s.members.set(m.Member)
	}
	s.publish()
	if s.config.TraceFile == "" {
		return nil
	}
	return s.openTrace()
}

func (s *Server) openTrace() error {
	names := trace.Names{s.id: identity(s.id, s.config.Name)}
	for id, m := range s.members.all() {
		names[id] = identity(id, m.Name)
	}
	var cut int64
	var err error
	if s.trace, cut, err = trace.Open(s.config.TraceFile, s.id, s.disk.Incarnation(), names); err != nil {
		return err
	}
	if cut > 0 {
		s.config.Logf("repaired the trace: cut off %d damaged bytes at the end of %s", cut, s.config.TraceFile)
	}
	return nil
}

// identity is a member's name in a trace. A member that was removed and added again under its old
// name is another node, which has not voted or acknowledged anything yet.
func identity(id uint64, name string) string { return fmt.Sprintf("%s#%d", name, id) }

// Describe returns a line with the node's addresses and the state of its disk.
func (s *Server) Describe() string {
	return fmt.Sprintf("serves clients on %s and peers on %s, start number %d, %d log records in %s",
		s.clients.Addr(), s.peers.Addr(), s.disk.Incarnation(), s.disk.Report().Records, s.config.DataDir)
}

// Run runs the node until ctx ends or the node was removed from the cluster. It then transfers
// leadership, waits a short time for requests in flight, and returns nil. If the disk or the trace
// fails, it returns the error. It closes everything.
func (s *Server) Run(ctx context.Context) error {
	s.writer = newWriter(s.disk, func(took time.Duration) { s.metrics.syncs.Observe(took.Seconds()) })
	s.startTransport()
	web := s.newWeb()

	var running sync.WaitGroup
	running.Go(s.writer.Run)
	webEnded := make(chan error, 1)
	running.Go(func() { webEnded <- web.Serve(s.clients) })
	loopCtx, stopLoop := context.WithCancel(context.Background())
	defer stopLoop()
	loopEnded := make(chan error, 1)
	running.Go(func() { loopEnded <- s.loop(loopCtx) })

	var err error
	select {
	case err = <-loopEnded:
	case err = <-webEnded:
		stopLoop()
		err = errors.Join(fmt.Errorf("serve clients on %s: %w", s.clients.Addr(), err), <-loopEnded)
	case <-s.removed:
		s.config.Logf("this node was removed from the cluster: it stops, and its data can be deleted")
		err = s.finish(web, stopLoop, loopEnded)
	case <-ctx.Done():
		err = s.finish(web, stopLoop, loopEnded)
	}
	close(s.stopped)
	cut, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	_ = web.ShutdownWithContext(cut) // answers all waiting requests; a client that does not read is disconnected
	cancel()
	_ = s.clients.Close() // closed already, unless the node was stopped before it served: then Serve would not return
	s.writer.Close()
	err = errors.Join(err, s.transport.Close())
	running.Wait()
	s.background.Wait()
	return errors.Join(err, s.close())
}

// finish ends the loop when another node is the leader and requests in flight are answered, at the
// latest after [shutdownTimeout].
func (s *Server) finish(web *fasthttp.Server, stopLoop func(), loopEnded <-chan error) error {
	graceful, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	s.transferLeadership(graceful)
	_ = web.ShutdownWithContext(graceful) // Run ends the remaining requests
	stopLoop()
	return <-loopEnded
}

func (s *Server) startTransport() {
	peers := map[uint64]string{}
	for id, m := range s.members.all() {
		if id != s.id {
			peers[id] = s.members.address(m)
		}
	}
	s.transport = transport.Start(transport.Config{
		Cluster: s.config.peerCluster(), Self: s.id, Listener: s.peers, Peers: peers,
		Advertise: s.members.member(s.id).Address, Receive: s.receive, ReceiveSnapshot: s.receiveSnapshot,
		SnapshotBytesPerSecond: s.config.SnapshotRate,
		Removed:                s.leave, Logf: s.config.Logf,
	})
	s.metrics.traffic(s)
}

// transferLeadership transfers leadership before this node stops: clients then wait for a round
// trip instead of an election timeout.
func (s *Server) transferLeadership(ctx context.Context) {
	started := false
	err := s.call(ctx, func() {
		for group := range s.groups.Len() {
			started = s.groups.Wake(group).TransferLeadership() || started
		}
	})
	if err != nil || !started {
		return
	}
	poll := time.NewTicker(s.config.Tick)
	defer poll.Stop()
	for {
		all, err := s.statuses(ctx)
		if err != nil || !slices.ContainsFunc(all, func(g replica.Status) bool { return g.Role == raft.Leader }) {
			return
		}
		if !slices.ContainsFunc(all, func(g replica.Status) bool { return g.Transferee != raft.None }) {
			s.config.Logf("leadership transfer timed out")
			return
		}
		select {
		case <-poll.C:
		case <-s.stopped:
			return
		case <-ctx.Done():
			return
		}
	}
}

// close closes all open files and sockets.
func (s *Server) close() error {
	var problems []error
	for _, listener := range []net.Listener{s.peers, s.clients} {
		if listener != nil {
			_ = listener.Close() // closed already if the node ran
		}
	}
	if s.trace != nil {
		problems = append(problems, s.trace.Close())
	}
	if s.disk != nil {
		problems = append(problems, s.disk.Close())
	}
	if s.lock != nil {
		problems = append(problems, s.lock.Close())
	}
	return errors.Join(problems...)
}

// receive handles a message from the transport. It blocks while the loop is busy. A forwarded
// request has the node that made it in From, so From need not be the peer.
func (s *Server) receive(from uint64, payload []byte) {
	if s.config.Groups > 1 {
		select {
		case s.packets <- packet{from, payload}:
		case <-s.stopped:
		}
		return
	}
	m, err := raft.DecodeMessage(payload)
	if err != nil {
		s.config.Logf("dropped a message from node %d: %v", from, err)
		return
	}
	select {
	case s.inbox <- m:
	case <-s.stopped:
	}
}

type webLogger func(format string, args ...any)

// Printf implements fasthttp.Logger.
func (l webLogger) Printf(format string, args ...any) { l(format, args...) }
