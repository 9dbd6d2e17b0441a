package packets

import (
	"bytes"
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"
	"log"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

const (
	maxHeld        = 256 << 20 // bytes of the kernel's memory for delayed packets
	packetOverhead = 1 << 10   // bytes that the kernel needs for a packet besides its data, roughly
)

// Shaper shapes what this host, or this network namespace, receives. Its methods may be
// called from several goroutines.
type Shaper struct {
	protected netip.Addr
	seed      uint64
	queue     *queue
	rules     *rules
	raw4      int // where copies are sent
	raw6      int
	noRaw     error // why copies cannot be sent
	began     time.Time
	work      sync.WaitGroup // the receiver and the releaser
	wake      chan struct{}  // of one: the releaser should look again
	done      chan struct{}  // closed by Close
	once      sync.Once
	setting   sync.Mutex // Sets are carried out one at a time

	mu      sync.Mutex // guards what is below
	lanes   map[netip.Addr]*lane
	past    map[netip.Addr]faultspec.Count // of sources that are not shaped any more
	aliases map[netip.Addr]netip.Addr      // to the source that they belong to
	held    holds
	room    int // bytes that may still be held; below 0 the next packets are released early
	order   uint64
}

// Open returns a shaper that affects no packet yet. The name is that of an nftables table, and must be unique in the
// network namespace. Packets from the protected address are never affected; the zero address protects none. Open fails
// if the kernel cannot queue packets, or this process lacks the permission.
func Open(name string, protected netip.Addr, seed uint64) (*Shaper, error) {
	s := &Shaper{
		protected: protected.Unmap(), seed: seed, began: time.Now(), raw4: -1, raw6: -1, room: maxHeld,
		wake: make(chan struct{}, 1), done: make(chan struct{}),
		lanes: make(map[netip.Addr]*lane), past: make(map[netip.Addr]faultspec.Count),
	}
	if err := s.open(name); err != nil {
		if errors.Is(err, os.ErrPermission) {
			err = fmt.Errorf("%w (it takes root or CAP_NET_ADMIN)", err)
		}
		return nil, errors.Join(fmt.Errorf("shape packets: %w", err), s.release())
	}
	s.work.Go(s.receive)
	s.work.Go(s.releaser)
	return s, nil
}

func (s *Shaper) open(name string) (err error) {
	if s.queue, err = openQueue(); err != nil {
		return err
	}
	if s.raw4, s.noRaw = openRaw(unix.AF_INET); s.noRaw == nil {
		if s.raw6, err = openRaw(unix.AF_INET6); !errors.Is(err, unix.EAFNOSUPPORT) { // a kernel without IPv6 needs none
			s.noRaw = err
		}
	}
	s.rules, err = newRules(name, s.queue.number)
	return err
}

// openRaw opens a socket that sends complete packets, with a mark so that they are not queued again.
func openRaw(domain int) (int, error) {
	socket, err := unix.Socket(domain, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.IPPROTO_RAW)
	if err != nil {
		return -1, fmt.Errorf("open a raw socket: %w", err)
	}
	if err := unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_MARK, queueMark); err != nil {
		return -1, errors.Join(fmt.Errorf("mark a raw socket: %w", err), unix.Close(socket))
	}
	return socket, nil
}

// How returns the mechanism, for people.
func (s *Shaper) How() string { return s.rules.how + ", verdicts by the agent" }

// CheckDuplicates returns why packets cannot be duplicated here, or nil.
func (s *Shaper) CheckDuplicates() error {
	if s.noRaw != nil {
		return fmt.Errorf("duplicates need CAP_NET_RAW: %w", s.noRaw)
	}
	return nil
}

// Leftover returns the table that stays, without an effect, if this process is killed; "" for none.
func (s *Shaper) Leftover() string { return s.rules.leftover }

// Unread returns how many packets were lost because they arrived faster than the shaper read them.
func (s *Shaper) Unread() (uint64, error) { return s.queue.unread() }

// Alias replaces the further addresses of sources. A packet from an alias is shaped and counted as one of its source.
func (s *Shaper) Alias(aliases map[netip.Addr]netip.Addr) error {
	s.setting.Lock()
	defer s.setting.Unlock()
	s.mu.Lock()
	s.aliases = aliases
	sources := slices.Collect(maps.Keys(s.lanes))
	s.mu.Unlock()
	return s.queueFrom(sources)
}

// queueFrom queues the packets of exactly these sources. The caller holds setting.
func (s *Shaper) queueFrom(sources []netip.Addr) error {
	all := slices.Clone(sources)
	for alias, source := range s.aliases {
		if alias != s.protected && slices.Contains(sources, source) {
			all = append(all, alias)
		}
	}
	return s.rules.put(all)
}

// Set replaces the shapes of all sources. If the shape of a source ends or changes, its delayed packets are released at
// once.
func (s *Shaper) Set(shapes map[netip.Addr]faultspec.Shape) error {
	s.setting.Lock()
	defer s.setting.Unlock()
	wanted := make(map[netip.Addr]faultspec.Shape, len(shapes))
	var sources []netip.Addr
	for source, shape := range shapes {
		source = source.Unmap()
		if source == s.protected {
			return fmt.Errorf("shape what comes from %s: the controller's session comes from there too", source)
		}
		if err := shape.Validate(); err != nil {
			return fmt.Errorf("shape what comes from %s: %w", source, err)
		}
		if err := s.CheckDuplicates(); err != nil && shape.Duplicate > 0 {
			return err
		}
		wanted[source] = shape
		sources = append(sources, source)
	}
	// Lanes come before the rules, so that what is queued has one.
	s.mu.Lock()
	for source, shape := range wanted {
		if l := s.lanes[source]; l != nil {
			if l.shape != shape {
				// What follows must not wait behind what an earlier shape held.
				l.shape, l.jitter, l.last, l.free = shape, faultspec.Jitter{}, 0, 0
				s.letGo(func(h hold) bool { return h.source == source })
			}
			continue
		}
		address := source.As16()
		first, second := binary.BigEndian.Uint64(address[:8]), binary.BigEndian.Uint64(address[8:])
		s.lanes[source] = &lane{shape: shape, count: s.past[source], random: rand.New(rand.NewPCG(s.seed^first, second))}
	}
	s.mu.Unlock()
	if err := s.queueFrom(sources); err != nil {
		return fmt.Errorf("shape what comes from %d sources: %w", len(sources), err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for source, l := range s.lanes {
		if _, stays := wanted[source]; !stays {
			s.past[source] = l.count
			delete(s.lanes, source)
		}
	}
	s.letGo(func(h hold) bool { return s.lanes[h.source] == nil })
	return nil
}

// letGo makes the selected packets due, in their order. The caller holds mu.
func (s *Shaper) letGo(meant func(hold) bool) {
	for i := range s.held {
		if meant(s.held[i]) {
			s.held[i].at = 0
		}
	}
	heap.Init(&s.held)
	s.nudge()
}

// Counts returns what was done to each source that was ever shaped.
func (s *Shaper) Counts() map[netip.Addr]faultspec.Count {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := make(map[netip.Addr]faultspec.Count)
	maps.Copy(counts, s.past)
	for source, l := range s.lanes {
		counts[source] = l.count
	}
	return counts
}

// Close lets everything go that is held, takes the rules away and waits until nothing of the
// shaper is left.
func (s *Shaper) Close() error {
	var err error
	s.once.Do(func() {
		err = s.Set(nil)
		close(s.done)
		s.work.Wait()
		err = errors.Join(err, s.release())
	})
	return err
}

func (s *Shaper) release() error {
	var problems []error
	if s.rules != nil {
		problems = append(problems, s.rules.close())
	}
	if s.queue != nil {
		problems = append(problems, s.queue.file.Close())
	}
	for _, socket := range []int{s.raw4, s.raw6} {
		if socket >= 0 {
			problems = append(problems, unix.Close(socket))
		}
	}
	return errors.Join(problems...)
}

// receive takes packets from the kernel until the shaper is closed.
func (s *Shaper) receive() {
	buffer := make([]byte, maxMessage)
	for {
		n, err := s.queue.file.Read(buffer)
		if errors.Is(err, unix.ENOBUFS) {
			continue // the kernel dropped what did not fit: see Unread
		}
		if err != nil {
			if !errors.Is(err, os.ErrDeadlineExceeded) { // the releaser's way to end this
				log.Printf("read queued packets: %v; what comes is no longer shaped", err)
			}
			return
		}
		packets, err := parse(buffer[:n])
		for _, p := range packets {
			s.take(p)
		}
		// ENOENT is the answer for a packet that the kernel has already released.
		if err != nil && !errors.Is(err, unix.ENOENT) {
			log.Printf("read queued packets: %v", err)
		}
	}
}

// take decides about a packet, and carries out what needs no waiting.
func (s *Shaper) take(p packet) {
	source := sourceOf(p.payload)
	s.mu.Lock()
	if owner, is := s.aliases[source]; is {
		source = owner
	}
	l := s.lanes[source]
	if l == nil { // healed while it was on its way here
		s.mu.Unlock()
		s.pass(p.id, verdictAccept, nil)
		return
	}
	now := time.Since(s.began)
	f := l.decide(now, len(p.payload))
	var changed []byte
	if f.corrupt {
		if copied := bytes.Clone(p.payload); flip(copied, l.random) {
			changed = copied
		} else {
			l.count.Corrupted--
		}
	}
	if f.duplicate && !f.lost && s.duplicate(p.payload) {
		l.count.Duplicated++
	}
	if f.wait > 0 {
		s.order++
		size := packetOverhead + len(p.payload)
		s.room -= size
		heap.Push(&s.held, hold{at: now + f.wait, order: s.order, source: source, id: p.id, size: size, payload: changed})
		if s.held[0].id == p.id || s.room < 0 {
			s.nudge()
		}
		s.mu.Unlock()
		return
	}
	s.mu.Unlock()
	if f.lost {
		s.pass(p.id, verdictDrop, nil)
		return
	}
	s.pass(p.id, verdictAccept, changed)
}

func sourceOf(payload []byte) netip.Addr {
	switch ipHeader(payload) {
	case 0:
		return netip.Addr{}
	case 40:
		if payload[0]>>4 == 6 {
			return netip.AddrFrom16([16]byte(payload[8:24])).Unmap()
		}
	}
	return netip.AddrFrom4([4]byte(payload[12:16]))
}

// duplicate sends a copy to this host itself. It arrives at once, ahead of an original that is
// held.
func (s *Shaper) duplicate(payload []byte) bool {
	if payload[0]>>4 == 4 {
		return unix.Sendto(s.raw4, payload, 0, &unix.SockaddrInet4{Addr: [4]byte(payload[16:20])}) == nil
	}
	return s.raw6 >= 0 && unix.Sendto(s.raw6, payload, 0, &unix.SockaddrInet6{Addr: [16]byte(payload[24:40])}) == nil
}

func (s *Shaper) pass(id, verdict uint32, payload []byte) {
	if err := s.queue.send(encodeVerdict(s.queue.number, id, verdict, payload)); err != nil {
		log.Printf("answer for a queued packet: %v", err)
	}
}

// nudge wakes the releaser. The caller holds mu.
func (s *Shaper) nudge() { wait.Notify(s.wake) }

// releaser lets packets go when their time has come.
func (s *Shaper) releaser() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		timer.Reset(s.releaseDue(false))
		select {
		case <-timer.C:
		case <-s.wake:
		case <-s.done:
			s.releaseDue(true)
			if err := s.queue.file.SetReadDeadline(time.Unix(1, 0)); err != nil {
				log.Printf("end the reading of queued packets: %v", err)
			}
			return
		}
	}
}

// releaseDue releases the packets that are due, or all, and returns how long the next one waits.
func (s *Shaper) releaseDue(everything bool) time.Duration {
	for {
		verdicts, wait := s.due(everything)
		if len(verdicts) == 0 {
			return wait
		}
		if err := s.queue.send(verdicts); err != nil {
			log.Printf("let queued packets go: %v", err)
		}
	}
}

// due takes packets whose time has come, or any, and returns the verdicts that let them go: many
// together, for on a busy link each call of the kernel delays what follows.
func (s *Shaper) due(everything bool) (verdicts []byte, wait time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Since(s.began)
	for len(verdicts) < maxVerdicts {
		if len(s.held) == 0 {
			return verdicts, time.Hour
		}
		if wait = s.held[0].at - now; wait > 0 && !everything && s.room >= 0 {
			return verdicts, wait
		}
		first := heap.Pop(&s.held).(hold)
		s.room += first.size
		if l := s.lanes[first.source]; l != nil && wait > 0 {
			l.count.Early++
		}
		verdicts = append(verdicts, encodeVerdict(s.queue.number, first.id, verdictAccept, first.payload)...)
	}
	return verdicts, 0
}

// hold is a delayed packet.
type hold struct {
	at      time.Duration // since the shaper began
	order   uint64
	source  netip.Addr
	id      uint32
	size    int    // in the kernel
	payload []byte // where it was changed
}

// holds is a heap, ordered by time.
type holds []hold

func (h holds) Len() int      { return len(h) }
func (h holds) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h holds) Less(i, j int) bool {
	if h[i].at != h[j].at {
		return h[i].at < h[j].at
	}
	return h[i].order < h[j].order
}
func (h *holds) Push(x any) { *h = append(*h, x.(hold)) }
func (h *holds) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
