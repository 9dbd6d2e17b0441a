package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"strconv"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/systems"
)

// client is the client of one process, of one node. ZooKeeper's own Go client reconnects, but sends each
// request at most once.
type client struct {
	address string
	conn    *zk.Conn // nil if there is none
}

const (
	sessionLimit = 4 * time.Second // the maximum, twenty ticks
	connectLimit = time.Second
)

// Client returns a client without a connection. A type assertion on it shows what the clients of Open can do.
func Client() systems.KV { return new(client) }

// turn is written before a linearizable read: the server that answers the write has seen all earlier writes.
// A sync alone does not guarantee that (https://issues.apache.org/jira/browse/ZOOKEEPER-1675).
const turn = "/turn"

// Get reads a key after a write to another one.
func (c *client) Get(ctx context.Context, key string) (histories.Reply, error) {
	return c.do(ctx, func(conn *zk.Conn) (histories.Reply, error) {
		if _, err := write(conn, turn, nil); err != nil {
			return histories.Reply{}, err
		}
		reply, _, err := read(conn, key)
		return reply, err
	})
}

// GetStale reads a key from the server's own state.
func (c *client) GetStale(ctx context.Context, key string) (histories.Reply, error) {
	return c.do(ctx, func(conn *zk.Conn) (histories.Reply, error) {
		reply, _, err := read(conn, key)
		return reply, err
	})
}

// read returns the value of a key, and the version that a conditional change must name. The revision is the
// ID of the last transaction that changed the key.
func read(conn *zk.Conn, key string) (histories.Reply, int32, error) {
	data, stat, err := conn.Get("/" + key)
	if errors.Is(err, zk.ErrNoNode) {
		return histories.Reply{}, 0, nil
	}
	if err != nil {
		return histories.Reply{}, 0, err
	}
	value, err := strconv.ParseInt(string(data), 10, 64)
	if err != nil {
		return histories.Reply{}, 0, answers.Unreadable{Err: fmt.Errorf("the value is not a number: %w", err)}
	}
	return histories.Reply{Value: histories.Int(value), Revision: stat.Mzxid}, stat.Version, nil
}

// Put writes a key.
func (c *client) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	return c.do(ctx, func(conn *zk.Conn) (histories.Reply, error) {
		return write(conn, "/"+key, strconv.AppendInt(nil, value, 10))
	})
}

// write sets the value of a path, or creates the path if it does not exist. Another client may create it
// meanwhile. A request that ZooKeeper refuses has no effect.
func write(conn *zk.Conn, path string, data []byte) (histories.Reply, error) {
	stat, err := conn.Set(path, data, -1)
	if errors.Is(err, zk.ErrNoNode) {
		_, err = conn.Create(path, data, 0, zk.WorldACL(zk.PermAll))
		if err == nil {
			return histories.Reply{}, nil
		}
	}
	if errors.Is(err, zk.ErrNodeExists) {
		stat, err = conn.Set(path, data, -1) // keys are never deleted
	}
	if err != nil {
		return histories.Reply{}, err
	}
	return histories.Reply{Revision: stat.Mzxid}, nil
}

// CompareAndSwap replaces the value of a key if it is the expected one and has not changed since it was read.
func (c *client) CompareAndSwap(ctx context.Context, key string, expected, replacement int64) (histories.Reply, error) {
	return c.do(ctx, func(conn *zk.Conn) (histories.Reply, error) {
		if _, err := write(conn, turn, nil); err != nil {
			return histories.Reply{}, histories.Definite(err)
		}
		found, version, err := read(conn, key)
		if err != nil {
			return histories.Reply{}, histories.Definite(err)
		}
		if !found.Value.Equal(histories.Int(expected)) {
			return histories.Reply{}, &histories.Refusal{Found: found.Value, Said: true, Revision: found.Revision}
		}
		stat, err := conn.Set("/"+key, strconv.AppendInt(nil, replacement, 10), version)
		if errors.Is(err, zk.ErrBadVersion) {
			return histories.Reply{}, &histories.Refusal{}
		}
		if err != nil {
			return histories.Reply{}, err
		}
		return histories.Reply{Revision: stat.Mzxid}, nil
	})
}

// do executes an operation within ctx, which ZooKeeper's client does not support.
func (c *client) do(ctx context.Context, operation func(*zk.Conn) (histories.Reply, error)) (histories.Reply, error) {
	conn, err := c.connected(ctx)
	if err != nil {
		return histories.Reply{}, histories.Definite(fmt.Errorf("not sent: %w", err))
	}
	type answer struct {
		reply histories.Reply
		err   error
	}
	answers := make(chan answer, 1)
	go func() { // ends with the connection
		reply, err := operation(conn)
		answers <- answer{reply, err}
	}()
	select {
	case a := <-answers:
		return a.reply, a.err
	case <-ctx.Done():
		c.drop()
		return histories.Reply{}, ctx.Err()
	}
}

// connected returns a connection with a session.
func (c *client) connected(ctx context.Context) (*zk.Conn, error) {
	if c.conn != nil && c.conn.State() == zk.StateHasSession {
		return c.conn, nil
	}
	c.drop()
	conn, events, err := zk.Connect([]string{c.address}, sessionLimit, zk.WithLogInfo(false),
		zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		return nil, err
	}
	c.conn = conn
	ctx, cancel := context.WithTimeout(ctx, connectLimit)
	defer cancel()
	for {
		select {
		case event := <-events:
			if event.State == zk.StateHasSession {
				return conn, nil
			}
		case <-ctx.Done():
			c.drop()
			return nil, errors.New("the server gives no session")
		}
	}
}

// Close ends the session.
func (c *client) Close() error {
	c.drop()
	return nil
}

// drop closes the connection without waiting for the server, which may be paused.
func (c *client) drop() {
	if c.conn != nil {
		go c.conn.Close() // takes up to three seconds
		c.conn = nil
	}
}

// Capabilities returns the capabilities of the client.
func (c *client) Capabilities() systems.ClientCapabilities {
	return systems.ClientCapabilities{Documented: documented}
}

// documented reports whether an error is one of ZooKeeper's own.
func documented(text string) bool {
	return strings.Contains(text, "zk: ") || strings.Contains(text, "the server gives no session")
}
