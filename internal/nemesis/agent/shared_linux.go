package agent

import (
	"context"
	"errors"
	"io"
	"log"
	"os"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

// ServeShared is like [Serve] for many sessions at a time, each on a connection that it receives over a Unix socket.
// It is for the nodes of many short tests on one machine, whose own agents would take more processor time than the
// nodes. It returns at the end of that socket or of ctx, when the sessions have ended. The journal must not be nil.
func ServeShared(ctx context.Context, socket *os.File, notes io.Writer) error {
	receiver, err := newSessionReceiver(socket)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, receiver.Close)()
	journal := newJournal(notes)
	stopBeats := journal.startBeats()
	defer stopBeats()
	var spares tree.Spares
	defer spares.Close()

	var sessions sync.WaitGroup
	for number := 1; ; number++ {
		conn, err := receiver.Receive()
		if err != nil {
			log.Printf("it takes no more sessions: %v", err)
			break
		}
		sessions.Go(func() { newAgent(journal.forSession(number), &spares).serveShared(ctx, conn) })
	}
	late := time.AfterFunc(leaveTimeout, stopBeats) // the guardian then takes over
	defer late.Stop()
	sessions.Wait()
	return nil
}

// serveShared runs a session. It then undoes what is left, as the guardian would after the exit of the process.
func (a *agent) serveShared(ctx context.Context, conn io.ReadWriteCloser) {
	defer func() { _ = conn.Close() }() // the controller may have closed it
	err := a.serve(ctx, conn, conn, func() { log.Print("a session does not end") })
	left := a.journal.left()
	err = errors.Join(err, revertAll(lists.Map(left, func(n note) Undo { return *n.Undo })))
	if err != nil {
		log.Print(err) // the guardian tries again at the end
		return
	}
	for _, n := range left {
		a.journal.end(n.Key)
	}
	if a.supervisor != nil {
		a.supervisor.returnKeepers()
	}
}
