package redis

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/systems"
)

// client is the client of one process. As Redis recommends to clients
// (https://redis.io/docs/latest/develop/reference/sentinel-clients/), it gets the master's address from a
// sentinel, and verifies that the server there is a master. It asks the sentinel before each operation, so
// that it notices a failover as soon as the sentinel does. It sends each request at most once.
type client struct {
	cluster  clusters.Cluster
	node     string // the node whose sentinel the client asks
	sentinel *connection
	master   *connection
}

// Client returns a client without a connection. A type assertion on it shows what the clients of Open can do.
func Client() systems.KV { return new(client) }

// Get reads a key from the master.
func (c *client) Get(ctx context.Context, key string) (histories.Reply, error) {
	answer, err := c.do(ctx, "GET", key)
	if err != nil {
		return histories.Reply{}, err
	}
	value, err := valueOf(answer)
	return histories.Reply{Value: value}, err
}

func valueOf(answer any) (histories.Value, error) {
	if answer == nil {
		return histories.Nil, nil
	}
	value, err := redis.Int64(answer, nil)
	if err != nil {
		return histories.Nil, fmt.Errorf("the value is not a number: %w", err)
	}
	return histories.Int(value), nil
}

// Put writes a key to the master, which acknowledges the write without waiting for its replicas.
func (c *client) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	_, err := c.do(ctx, "SET", key, value)
	return histories.Reply{}, err
}

// CanDelete returns true.
func (c *client) CanDelete() bool { return true }

// Delete deletes a key on the master.
func (c *client) Delete(ctx context.Context, key string) (histories.Reply, error) {
	_, err := c.do(ctx, "DEL", key)
	return histories.Reply{}, err
}

// swap is executed atomically (https://redis.io/docs/latest/develop/programmability/eval-intro/). It returns
// whether it swapped, and the value found, which is omitted if there was none.
const swap = `local found = redis.call('GET', KEYS[1])
if found == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) return {1} end
return {0, found}`

// CompareAndSwap replaces the value of a key if it is the expected one, with a script on the master.
func (c *client) CompareAndSwap(ctx context.Context, key string, expected, replacement int64) (histories.Reply, error) {
	answer, err := redis.Values(c.do(ctx, "EVAL", swap, 1, key, expected, replacement))
	if err != nil {
		return histories.Reply{}, err
	}
	if len(answer) == 1 && answer[0] == int64(1) {
		return histories.Reply{}, nil
	}
	if len(answer) != 2 || answer[0] != int64(0) {
		return histories.Reply{}, fmt.Errorf("the script returned %v", answer)
	}
	if answer[1] == nil {
		return histories.Reply{}, &histories.Refusal{Said: true}
	}
	found, err := valueOf(answer[1])
	return histories.Reply{}, &histories.Refusal{Found: found, Said: err == nil}
}

// Close closes the connections.
func (c *client) Close() error {
	c.sentinel.close()
	c.master.close()
	c.sentinel, c.master = nil, nil
	return nil
}

// do sends one command to the master. Before that nothing is sent that could have an effect, so an error of
// findMaster is definite.
func (c *client) do(ctx context.Context, command string, args ...any) (any, error) {
	if err := c.findMaster(ctx); err != nil {
		return nil, histories.Definite(err)
	}
	answer, err := c.master.do(ctx, command, args...)
	if replyErr := redis.Error(""); errors.As(err, &replyErr) && refused.MatchString(string(replyErr)) {
		return nil, histories.Definite(err)
	}
	return answer, err
}

// refused matches the errors that Redis returns instead of executing a command (processCommand in its
// server.c). For a script they can occur only before its first write, and this one has a single write.
var refused = lazy.Compile(`^(READONLY|LOADING|MASTERDOWN|NOREPLICAS|MISCONF|OOM|BUSY|NOSCRIPT|NOAUTH|NOPERM) `)

// Capabilities returns the capabilities of the client.
func (c *client) Capabilities() systems.ClientCapabilities {
	return systems.ClientCapabilities{Documented: documented.MatchString}
}

// documented matches the errors of Redis itself, which begin with a code, and those of a sentinel or server
// without a master.
var documented = lazy.Compile(`: (READONLY|LOADING|MASTERDOWN|NOREPLICAS|MISCONF|OOM|BUSY|UNBLOCKED|UNKILLABLE|IDONTKNOW|NOGOODSLAVE) |no master`)

// findMaster asks the sentinel for the master, and connects to it if necessary.
func (c *client) findMaster(ctx context.Context) (err error) {
	if c.sentinel.broken() {
		c.sentinel.close()
		if c.sentinel, err = connect(ctx, c.cluster, c.node, sentinelPort); err != nil {
			return err
		}
	}
	fields, err := redis.Strings(c.sentinel.do(ctx, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", group))
	if err != nil && !errors.Is(err, redis.ErrNil) {
		return err
	}
	if len(fields) != 2 {
		return fmt.Errorf("the sentinel of %s reports no master: %q", c.node, fields)
	}
	node := nodeAt(c.cluster, net.JoinHostPort(fields[0], fields[1]))
	if node == "" {
		return fmt.Errorf("the sentinel of %s reports a master that is none of the nodes: %q", c.node, fields)
	}
	if !c.master.broken() && c.master.node == node {
		return nil
	}
	c.master.close()
	if c.master, err = connect(ctx, c.cluster, node, serverPort); err != nil {
		return err
	}
	role, err := c.master.role(ctx)
	if err == nil && role != "master" {
		err = fmt.Errorf("%s is no master but a %s, although the sentinel of %s reports it as the master", node, role, c.node)
	}
	if err != nil {
		c.master.close()
		c.master = nil
	}
	return err
}

// connection is a connection to a server or a sentinel. It is not used concurrently. A nil connection counts
// as broken.
type connection struct {
	conn redis.Conn
	node string
	port string
}

const (
	dialLimit   = time.Second
	answerLimit = time.Minute // if the context has no deadline
)

func connect(ctx context.Context, c clusters.Cluster, node, port string) (*connection, error) {
	ctx, cancel := context.WithTimeout(ctx, dialLimit)
	defer cancel()
	conn, err := redis.DialContext(ctx, "tcp", c.Dial(clusters.Client, node, port))
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", node, err)
	}
	return &connection{conn, node, port}, nil
}

// do sends a command once and waits for its answer. After any error that is not the server's own the
// connection is broken.
func (c *connection) do(ctx context.Context, command string, args ...any) (any, error) {
	limit := answerLimit
	if deadline, ok := ctx.Deadline(); ok {
		limit = max(time.Until(deadline), time.Nanosecond) // 0 means no limit
	}
	answer, err := redis.DoWithTimeout(c.conn, limit, command, args...)
	if err != nil {
		return nil, fmt.Errorf("%s to the %s of %s: %w", command, c.what(), c.node, err)
	}
	return answer, nil
}

func (c *connection) what() string {
	if c.port == sentinelPort {
		return "sentinel"
	}
	return "server"
}

// role returns "master", "slave" or "sentinel".
func (c *connection) role(ctx context.Context) (string, error) {
	answer, err := redis.Values(c.do(ctx, "ROLE"))
	if err != nil {
		return "", err
	}
	if len(answer) == 0 {
		return "", errors.New("ROLE: empty answer")
	}
	return redis.String(answer[0], nil)
}

// fields sends a command whose answer is a list of names and values.
func (c *connection) fields(ctx context.Context, command string, args ...any) (map[string]string, error) {
	return redis.StringMap(c.do(ctx, command, args...))
}

func (c *connection) broken() bool { return c == nil || c.conn.Err() != nil }

func (c *connection) close() {
	if c != nil {
		_ = c.conn.Close() // no answer is expected
	}
}
