package store

import (
	"context"
	"encoding/gob"
	"errors"
	"net"
	"time"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"github.com/capsize-raft/capsize/simulation"
)

const networkTimeout = 2 * time.Second

// transport sends the library's messages over the simulated network. It is its own factory.
type transport struct {
	net.Listener
	node   *simulation.Node
	handle raftio.MessageHandler
}

func (t *transport) Create(_ config.NodeHostConfig, h raftio.MessageHandler, _ raftio.ChunkHandler) raftio.ITransport {
	t.handle = h
	return t
}

func (*transport) Validate(string) bool { return true }
func (*transport) Name() string         { return "simulation" }

func (t *transport) Start() error {
	t.Listener = t.node.Listen()
	go func() {
		for conn, err := t.Accept(); err == nil; conn, err = t.Accept() {
			go t.receive(conn)
		}
	}()
	return nil
}

func (t *transport) receive(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	for in := gob.NewDecoder(conn); ; {
		var data []byte
		var batch raftpb.MessageBatch
		if in.Decode(&data) != nil || batch.Unmarshal(data) != nil {
			return
		}
		t.handle(batch)
	}
}

func (t *transport) GetConnection(_ context.Context, to string) (raftio.IConnection, error) {
	conn, err := t.node.DialTimeout(to, networkTimeout)
	if err != nil {
		return nil, err
	}
	return connection{conn, gob.NewEncoder(conn)}, nil
}

func (*transport) GetSnapshotConnection(context.Context, string) (raftio.ISnapshotConnection, error) {
	return nil, errors.ErrUnsupported
}

type connection struct {
	conn net.Conn
	out  *gob.Encoder
}

func (c connection) Close() { _ = c.conn.Close() }

func (c connection) SendMessageBatch(batch raftpb.MessageBatch) error {
	return errors.Join(c.conn.SetWriteDeadline(time.Now().Add(networkTimeout)), c.out.Encode(raftpb.MustMarshal(&batch)))
}
