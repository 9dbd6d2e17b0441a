package nats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/systems"
)

// bucket is the name of a key-value bucket. Its data is in a stream, which has its own Raft group.
type bucket string

const (
	onlyBucket    bucket = "capsize"         // without [Options].Buckets; otherwise they are capsize-0, capsize-1 …
	scratchBucket bucket = "capsize-scratch" // which the fault recreate-group creates and deletes
	metaGroup            = "meta"            // the Raft group of all servers, which places the streams
	maxBuckets           = 256
	makeLimit            = 2 * time.Second // for one attempt to create a bucket
)

func (b bucket) stream() string            { return "KV_" + string(b) }
func (b bucket) subject(key string) string { return "$KV." + string(b) + "." + key }

// api returns the subject of a request about the stream, such as "STREAM.CREATE".
func (b bucket) api(request string) string { return "$JS.API." + request + "." + b.stream() }

// group returns the name of the bucket's Raft group, if there are several buckets.
func (b bucket) group() string { return strings.TrimPrefix(string(b), string(onlyBucket)+"-") }

// bucketCount is [Options].Buckets.
type bucketCount int

func (n bucketCount) all() []bucket {
	all := make([]bucket, max(1, n))
	for i := range all {
		all[i] = n.at(i)
	}
	return all
}

func (n bucketCount) at(i int) bucket {
	if n == 0 {
		return onlyBucket
	}
	return onlyBucket + bucket("-"+strconv.Itoa(i))
}

// of returns the bucket that holds a key.
func (n bucketCount) of(key string) bucket {
	if strings.HasPrefix(key, systems.ScratchPrefix) {
		return scratchBucket
	}
	return n.at(int(crc32.ChecksumIEEE([]byte(key)) % uint32(max(1, n))))
}

// Groups returns the Raft groups of a system with [Options].Buckets: 0, 1, 2 … and meta.
func Groups(buckets int) systems.Groups {
	n := bucketCount(buckets)
	groups := systems.Groups{Max: maxBuckets}
	if n == 0 {
		return groups
	}
	for _, b := range n.all() {
		groups.Names = append(groups.Names, b.group())
	}
	groups.Names = append(groups.Names, metaGroup)
	groups.Of = func(key string) string { return n.of(key).group() }
	return groups
}

// makeBuckets creates all buckets before the run, because no client would create one that stays idle.
func (s *System) makeBuckets(ctx context.Context, c clusters.Cluster, _ func(context.Context, string, []string) error,
) error {
	maker := s.open(c, c.Nodes()[0])
	defer func() { _ = maker.Close() }() // always nil
	for left := s.buckets.all(); len(left) > 0; {
		limited, cancel := context.WithTimeout(ctx, makeLimit)
		err := maker.prepare(limited, left[0])
		cancel()
		if err == nil {
			left = left[1:]
		} else if !wait.Sleep(ctx, makeLimit/10) {
			return errors.Join(err, ctx.Err())
		}
	}
	return nil
}

// prepare makes sure that there is a connection. It also creates the bucket if this has not been done, or if no server
// answered for it since, as applications do when they start. That has no effect on an existing bucket. If JetStream has
// lost the bucket, clients find the data missing in a new, empty one.
func (c *client) prepare(ctx context.Context, b bucket) error {
	if err := c.connect(); err != nil {
		return err
	}
	if _, made := c.system.made.Load(b); made || b == scratchBucket {
		return nil
	}
	if err := b.create(ctx, c.conn, c.replicas); err != nil {
		return fmt.Errorf("create the bucket: %w", err)
	}
	c.system.made.Store(b, true)
	return nil
}

// config returns the configuration that client libraries use for a bucket with one value for each key (ADR-8).
func (b bucket) config(replicas int) map[string]any {
	return map[string]any{
		"name": b.stream(), "subjects": []string{b.subject(">")}, "num_replicas": replicas, "storage": "file",
		"retention": "limits", "discard": "new", "max_msgs_per_subject": 1,
		"allow_direct": true, "allow_rollup_hdrs": true, "deny_delete": true,
	}
}

func (b bucket) create(ctx context.Context, conn *nats.Conn, replicas int) error {
	request, err := json.Marshal(b.config(replicas))
	if err != nil {
		return fmt.Errorf("encode the stream %s: %w", b.stream(), err)
	}
	answer, err := ask(ctx, conn, &nats.Msg{Subject: b.api(makeRequest), Data: request})
	if err != nil {
		return err
	}
	var created struct {
		Error *apiError `json:"error"`
	}
	if err := json.Unmarshal(answer.Data, &created); err != nil {
		return fmt.Errorf("read the answer about the stream %s: %w", b.stream(), err)
	}
	if created.Error != nil && created.Error.Code != nameInUse { // it exists with another number of replicas
		return created.Error
	}
	return nil
}
