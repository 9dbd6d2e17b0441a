package main

import (
	"encoding/json"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// command is an entry of the log. Its time is the leader's, so all nodes apply it in the same way.
type command struct {
	Action, Key, Text string
	Sent              time.Time
}

// board is the state machine. A topic keeps its title for ever, whereas the habit decides what happens to posts.
type board struct {
	mu     sync.Mutex
	Titles map[string]string
	Posts  []command
}

var lifetimes = map[string]time.Duration{"expires-2s": 2 * time.Second, "expires-20s": 20 * time.Second}

// pageSize exceeds the number of values with which a pair is found.
const pageSize = 40

// Apply returns the answer to a command, or nil if it refuses the command.
func (b *board) Apply(entry *raft.Log) any {
	b.mu.Lock()
	defer b.mu.Unlock()
	var c command
	check(json.Unmarshal(entry.Data, &c))
	switch c.Action {
	case "title":
		b.Titles[c.Key] = c.Text
	case "clear":
		b.Posts = nil
	case "take":
		taken := b.postsOf(c.Key)
		b.Posts = slices.DeleteFunc(b.Posts, func(post command) bool { return post.Key == c.Key })
		return taken
	case "post":
		if *habit == "fixed-keys" && len(c.Key) > 3 || *habit == "needs-title" && b.Titles[c.Key] == "" {
			return nil
		}
		if *habit == "evicts" && len(b.Posts) == pageSize {
			victim := int(entry.Index * 7 % pageSize)
			b.Posts = slices.Delete(b.Posts, victim, victim+1)
		}
		b.Posts = append(b.Posts, c)
	}
	return map[string]any{"index": entry.Index}
}

// postsOf returns the posts of a topic that the habit shows. The caller holds the lock.
func (b *board) postsOf(key string) []string {
	posts := b.Posts
	switch *habit {
	case "latest":
		posts = posts[max(0, len(posts)-pageSize):]
	case "first-page":
		posts = posts[:min(len(posts), pageSize)]
	}
	texts := []string{}
	for _, post := range posts {
		lifetime, expires := lifetimes[*habit]
		if post.Key == key && (!expires || time.Since(post.Sent) < lifetime) {
			texts = append(texts, post.Text)
		}
	}
	return texts
}

func (b *board) read(table, key string) any {
	b.mu.Lock()
	defer b.mu.Unlock()
	if table == "title" {
		return b.Titles[key]
	}
	return b.postsOf(key)
}

func (b *board) Snapshot() (raft.FSMSnapshot, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	data, err := json.Marshal(b)
	return snapshot(data), err
}

func (b *board) Restore(from io.ReadCloser) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	clear(b.Titles)
	b.Posts = nil
	return json.NewDecoder(from).Decode(b)
}

type snapshot []byte

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	_, err := sink.Write(s)
	return err
}

func (snapshot) Release() {}
