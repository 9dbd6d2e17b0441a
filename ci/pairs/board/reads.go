package main

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// cached is an entry of the read cache.
type cached struct {
	texts []string
	since time.Time
}

// read returns the texts of a topic from the state of this node.
func (b *board) read(table, key string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch habitOf(table) {
	case "reindexes":
		if time.Since(b.restored) < reindexTime {
			return []string{}
		}
	case "caches":
		if time.Since(b.cache[key].since) >= cacheTime {
			b.cache[key] = cached{b.textsOf(table, key), time.Now()}
		}
		return b.cache[key].texts
	}
	return b.textsOf(table, key)
}

// textsOf returns the texts of a topic that the habit shows. The caller holds the lock.
func (b *board) textsOf(table, key string) []string {
	records := b.readable(table)
	switch habitOf(table) {
	case "latest":
		records = newest(records, pageSize)
	case "first-page":
		records = records[:min(len(records), pageSize)]
	}
	lifetime, expires := lifetimes[habitOf(table)]
	texts := []string{}
	for _, r := range records {
		if r.Key != key || expires && time.Since(r.Sent) >= lifetime {
			continue
		}
		if bugOf(table) == "expires-early" && b.isRestarted && time.Since(r.Sent) > time.Second/2 {
			noteEffect()
			continue
		}
		texts = append(texts, shownText(table, r))
	}
	return texts
}

// shownText returns what a read shows of a record.
func shownText(table string, r record) string {
	switch {
	case r.IsDeleted:
		return "[deleted]"
	case habitOf(table) == "hashes":
		return fmt.Sprintf("%x", sha256.Sum256([]byte(r.Text)))
	}
	return r.Text
}

// readable returns the records on which reads work.
func (b *board) readable(table string) []record {
	if *bug == "shows-nothing" {
		noteEffect()
		return nil
	}
	records := b.Tables[table]
	if bugOf(table) != "frozen-reads" || b.restored.IsZero() {
		return records
	}
	if len(records) > 0 && records[len(records)-1].Sent.After(b.restored) {
		noteEffect()
	}
	return b.atRestore
}

// render returns the body of the answer to a read.
func render(table string, texts []string) any {
	if *view == "sum" {
		sum := 0
		for _, text := range texts {
			// A text without a number adds nothing.
			number, _ := strconv.Atoi(strings.TrimPrefix(text, table+"-"))
			sum += number
		}
		return sum
	}
	if table == titles {
		return strings.Join(texts, ", ")
	}
	return texts
}
