package main

import (
	"flag"
	"log"
	"net/http"
	"time"
)

var (
	id          = flag.Int("id", 0, "the position of this node among the arguments, beginning with 1")
	habit       = flag.String("habit", "none", "what happens to posts, although the program is correct")
	errorStatus = flag.Int("error-status", http.StatusServiceUnavailable, "the status of a change that may have failed")
	view        = flag.String("view", "list", "whether a read shows a list of texts, or the sum of their numbers")
	bug         = flag.String("bug", "none", "a deliberate bug; ../board_test.go describes the values")
	bugTable    = flag.String("bug-table", posts, "the table that has the bug")
)

// These are the tables. Only posts are subject to the habit, so a topic keeps its titles for ever.
const (
	posts  = "post"
	titles = "title"
)

const (
	// pageSize exceeds the number of values with which a pair is found.
	pageSize = 40
	// quota is reached late in a short run, so that the faults before it still meet changes.
	quota         = 150
	sweepInterval = 2 * time.Second
	sweepAge      = 4 * time.Second
	cacheTime     = time.Second
	reindexTime   = 3 * time.Second
)

var lifetimes = map[string]time.Duration{"expires-2s": 2 * time.Second, "expires-20s": 20 * time.Second}

// habitOf returns the habit of a table.
func habitOf(table string) string {
	if table != posts {
		return "none"
	}
	return *habit
}

// bugOf returns the bug of a table.
func bugOf(table string) string {
	if table != *bugTable {
		return "none"
	}
	return *bug
}

// noteEffect tells the test that the bug has changed data or an answer, because a run without that shows nothing.
func noteEffect() { log.Print("the planted bug took effect") }
