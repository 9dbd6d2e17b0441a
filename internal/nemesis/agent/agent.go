package agent

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

const (
	maxRequests    = 64               // at the same time; one more is rejected
	maxReplies     = 256              // that wait to be written; with one more the controller counts as lost
	firstLease     = 30 * time.Second // until Hello
	handlerTimeout = time.Second      // for requests to complete when the agent exits
	healTimeout    = 4 * time.Second  // for undoing everything
	byeTimeout     = 20 * time.Second // for the same if a controller waits for it
	flushTimeout   = time.Second      // for the last replies to be written
	// leaveTimeout is for an agent that has lost its controller. After it the guardian takes over.
	leaveTimeout = handlerTimeout + healTimeout + flushTimeout
)

// StartLimit is how long an agent may take to start. Guardian and child each load and initialize a large program, which
// takes many seconds on a busy host, or from a slow disk.
const StartLimit = time.Minute

// SharedCommand is the argument with which the agent's program calls [ServeShared].
const SharedCommand = "shared"

// Serve answers requests until a Bye, the end of its input, the end of its lease, or the end of ctx. In each case it
// first undoes everything that it did, and returns an error if that failed.
//
// Serve closes in and out if they can be closed. It does not wait for a read that cannot be interrupted: a blocked read
// of standard input ends with the program. For processes that are left running on purpose there are goroutines that end
// with them.
//
// Before the agent does anything that would outlive it, it records that in the journal, for the guardian: see [Guard].
// The journal may be nil.
func Serve(ctx context.Context, in io.Reader, out, notes io.Writer) error {
	journal := newJournal(notes)
	stopBeats := journal.startBeats()
	defer stopBeats()
	a := newAgent(journal, nil)
	err := a.serve(ctx, in, out, stopBeats)
	for _, end := range []any{in, out} {
		if closer, ok := end.(io.Closer); ok {
			_ = closer.Close() // the other side may have closed it
		}
	}
	return err
}

// ServeInProcess runs a session in this process, which saves the start of an agent and of its guardian. Nothing heals
// its faults if this process is killed, and it cannot cover a disk. Closing the session waits until it has healed.
func ServeInProcess() io.ReadWriteCloser {
	in, requests := io.Pipe()
	replies, out := io.Pipe()
	go func() { _ = Serve(context.Background(), in, out, nil) }() // the reply to a Bye has the error
	return pipes{replies, requests}
}

// pipes is the controller's end of a session in its own process.
type pipes struct {
	io.Reader
	io.WriteCloser
}

func (p pipes) Close() error {
	_ = p.WriteCloser.Close() // it cannot fail
	_, err := io.Copy(io.Discard, p.Reader)
	return err
}

func newAgent(journal *journal, spares *tree.Spares) *agent {
	a := &agent{
		journal: journal, parent: os.Getppid(), spares: spares,
		replies: make(chan Reply, maxReplies), gone: make(chan struct{}), slots: make(chan struct{}, maxRequests),
	}
	a.ctx, a.cancel = context.WithCancelCause(context.Background())
	return a
}

// serve runs a session. It calls hangs if it has lost its controller, and then does not heal in time.
func (a *agent) serve(ctx context.Context, in io.Reader, out io.Writer, hangs func()) error {
	defer a.trackers.close()
	lines := make(chan []byte)
	go a.read(in, lines)
	written := make(chan struct{})
	go a.write(out, written)

	bye, why := a.loop(ctx, lines)
	if bye == nil {
		log.Print(why)
		a.reportLoss(Lost{What: Itself, Why: why})
		late := time.AfterFunc(leaveTimeout, hangs)
		defer late.Stop()
	}
	idle, err := a.leave(bye)

	if idle {
		close(a.replies) // a handler that still runs would write to it
	}
	select {
	case <-written:
	case <-time.After(flushTimeout):
	}
	return err
}

// agent is the state of one session.
type agent struct {
	ctx     context.Context // ends when the agent begins to exit; bounds the handlers
	cancel  context.CancelCauseFunc
	replies chan Reply
	gone    chan struct{} // closed when the controller takes no more replies
	once    sync.Once     // closes gone
	work    sync.WaitGroup
	slots   chan struct{} // a token for each running handler

	hello      *Hello // nil before
	supervisor *supervisor
	arrived    *arrivals
	listener   *listener
	partitions faultspec.Ability
	clients    faultspec.Ability
	limits     *limitTool
	clocks     *clockTool
	disks      *diskTool
	hostClock  *hostClockTool
	trackers   trackers
	deposits   deposits
	keys       keySource
	tools      []tool
	packets    *packetTool // one of tools
	journal    *journal
	spares     *tree.Spares // nil unless the process has further sessions
	parent     int          // the guardian, if there is a journal

	mu        sync.Mutex // guards what is below: there is one Block at a time
	barrier   barrier
	lastBlock uint64
	aliases   map[netip.Addr]string
	peers     map[string]Peer // with their present addresses; a change replaces the map
}

// read turns the input into lines, until it ends or a line is too long.
func (a *agent) read(in io.Reader, lines chan<- []byte) {
	defer close(lines)
	scanner := bufio.NewScanner(in)
	scanner.Buffer(nil, maxLine)
	for scanner.Scan() {
		select {
		case lines <- append([]byte(nil), scanner.Bytes()...):
		case <-a.ctx.Done():
			return
		}
	}
	if err := scanner.Err(); err != nil && a.ctx.Err() == nil { // the input is closed at the end of a session
		log.Printf("read requests: %v", err)
	}
}

// write writes replies, one line each. After a failure it keeps draining the channel, so that no handler blocks.
func (a *agent) write(out io.Writer, written chan<- struct{}) {
	defer close(written)
	for reply := range a.replies {
		line, err := json.Marshal(reply)
		if err == nil {
			_, err = out.Write(append(line, '\n'))
		}
		if err != nil {
			a.lose()
		}
	}
}

// lose records that the controller is lost.
func (a *agent) lose() { a.once.Do(func() { close(a.gone) }) }

// loop handles requests until there is a reason to exit: the Bye that it returns, or another.
func (a *agent) loop(ctx context.Context, lines <-chan []byte) (bye *request, why string) {
	period := firstLease
	lease := time.NewTimer(period)
	defer lease.Stop()
	for {
		select {
		case <-ctx.Done():
			if a.journal != nil && isOrphan(a.parent) {
				return nil, "its parent process was killed"
			}
			return nil, fmt.Sprintf("it was asked to end: %v", context.Cause(ctx))
		case <-a.gone:
			return nil, "the controller takes no more replies"
		case <-a.journal.guardianLost():
			return nil, "its parent process no longer records what to undo"
		case <-lease.C:
			return nil, fmt.Sprintf("the controller was silent for %s", period)
		case line, more := <-lines:
			if !more {
				return nil, "its input has ended"
			}
			r, err := decodeRequest(line)
			if err != nil {
				a.reply(Reply{ID: r.id, Error: err.Error()})
				break
			}
			switch r.message.(type) {
			case Bye:
				return &r, ""
			case Ping:
				if a.journal != nil && isStopped(a.parent) {
					return nil, "its parent process was stopped" // and could undo nothing
				}
				if err := a.renewCut(); err != nil {
					return nil, fmt.Sprintf("it cannot keep its partition: %v", err)
				}
			}
			a.take(r)
			if a.hello != nil {
				period = a.hello.Lease
			}
		}
		lease.Reset(period)
	}
}

// renewCut keeps a partition from expiring.
func (a *agent) renewCut() error {
	f, ok := a.barrier.(kernelBarrier)
	if !ok {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return f.renew()
}

// take answers short requests at once, and the others in a goroutine.
func (a *agent) take(r request) {
	switch r.message.(type) {
	case Ping, Hello:
		_ = a.answer(r) // the reply has the error
		return
	}
	if a.hello == nil {
		a.reply(Reply{ID: r.id, Error: "the first request must be hello"})
		return
	}
	select {
	case a.slots <- struct{}{}:
		a.work.Go(func() {
			defer func() { <-a.slots }()
			_ = a.answer(r)
		})
	default:
		a.reply(Reply{ID: r.id, Error: fmt.Sprintf("%d requests are being handled already", maxRequests)})
	}
}

// answer handles a request and replies to it. It returns the error that the reply has.
func (a *agent) answer(r request) error {
	reply := Reply{ID: r.id}
	answer, err := r.handle(a)
	if err == nil {
		reply.Answer, err = json.Marshal(answer)
	}
	if err != nil {
		reply.Error, reply.Gone, reply.Futile = err.Error(), errors.Is(err, errGone), isFutile(err)
		reply.StillRuns = errors.As(err, new(stillRunsError))
	}
	a.reply(reply)
	return err
}

// reply queues a reply. It never blocks: a controller that takes no replies must not keep the agent from healing.
func (a *agent) reply(r Reply) {
	select {
	case a.replies <- r:
	default:
		a.lose()
	}
}

// notice reports that a process has exited unexpectedly. If its disk layer has ended, which may be the cause, that is
// reported first.
func (a *agent) notice(e Exited) {
	log.Printf("%s (pid %d) exited without a signal from the agent: %s", e.Process, e.Pid, e.Status)
	a.disks.awaitReport(e.Process)
	a.notify(Reply{Exited: &e})
}

func (a *agent) reportLoss(l Lost) { a.notify(Reply{Lost: &l}) }

// notify sends a reply without a request, unless the agent is about to exit.
func (a *agent) notify(r Reply) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.ctx.Err() == nil {
		a.reply(r)
	}
}

// leave undoes everything, and answers the Bye if there is one. It does not wait for requests that hang, for example on
// a disk: healing may be what ends them. It reports whether none is left.
func (a *agent) leave(bye *request) (idle bool, err error) {
	a.cancel(errors.New("the agent is about to exit"))
	over := make(chan struct{})
	go func() { // ends with the requests, or with the program
		defer close(over)
		a.work.Wait()
	}()
	select {
	case <-over:
	case <-time.After(handlerTimeout):
		log.Printf("%d requests are still being handled: healing begins without them", len(a.slots))
	}
	if bye != nil {
		err = a.answer(*bye)
	} else {
		err = a.heal(a.hello != nil && a.hello.StopOnExpiry, healTimeout)
	}
	if err != nil {
		log.Printf("healing failed: %v", err)
	}
	select {
	case <-over:
		return true, err
	case <-time.After(handlerTimeout):
		return false, errors.Join(err, fmt.Errorf("%d requests hang", len(a.slots)))
	}
}

// heal undoes everything. With end it also kills the processes that the agent has started.
func (a *agent) heal(end bool, limit time.Duration) error {
	if a.hello == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	a.mu.Lock()
	defer a.mu.Unlock()
	problems := []error{a.barrier.close()}
	for _, tool := range a.tools {
		problems = append(problems, tool.heal(ctx)) // before processes resume, so that they find a healed machine
	}
	if errors.Join(problems...) == nil {
		a.journal.end(tablesKey)
	}
	a.deposits.heal(ctx, a.supervisor)
	problems = append(problems, a.supervisor.heal(ctx, end), a.disks.leave(ctx, end))
	if a.listener != nil {
		problems = append(problems, a.listener.close())
	}
	return errors.Join(problems...)
}
