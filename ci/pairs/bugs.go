package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// bugs has the bugs that the flag -bug selects. Most of them need a restart or some operations, so that the cluster
// can start. front_test.go says which check must find each.
var bugs = map[string]behaviour{
	"none": {},

	"claims-to-lead": {answer: restarted("/v1/status", `"role":"follower"`, `"role":"leader"`)},
	"logs-leader":    {observe: onceRestarted(func(s status) { say("INFO", "term %d: became leader", s.Term) })},
	"votes-twice": {observe: onceRestarted(func(s status) {
		say("INFO", "term %d: voted for n1", s.Term)
		say("INFO", "term %d: voted for n2", s.Term)
	})},
	"logs-other-digest": {observe: func(status) {
		if s, ok := currentState(); ok && isRestarted {
			noteEffect()
			say("DEBUG", "applied %d digest 0bad", s.Applied)
		}
	}},
	"forgets-term": {answer: restarted("/v1/status", `"role":"follower","term":\d+`, `"role":"follower","term":1`)},
	"commits-alone": {answer: after(func(x *exchange) {
		var s status
		isStatus := x.is(http.MethodGet, "/v1/status") && json.Unmarshal(x.body, &s) == nil
		if takesEffect(isStatus && s.Role == "leader" && s.Commit < s.Last) {
			s.Commit = s.Last
			x.reply(http.StatusOK, s)
		}
	})},
	"diverges":       {answer: restarted("/v1/state", `"content":"\w\w`, `"content":"zz`)},
	"exits":          {observe: onceRestarted(func(status) { os.Exit(3) })},
	"logs-forbidden": {observe: onceRestarted(func(status) { say("ERROR", "entry 7 has a wrong checksum") })},
	"survives-nil": {observe: onceRestarted(func(status) {
		defer func() { say("ERROR", "panic serving a request: %v\n%s", recover(), debug.Stack()) }()
		var missing *status
		missing.Term++
	})},
	"fails-assertion": {observe: onceRestarted(func(status) {
		line := `{"antithesis_assert":{"assert_type":"always","message":"a term has one leader","id":"1","hit":true,` +
			`"must_hit":true,"condition":false}}` + "\n"
		file := must(os.OpenFile(os.Getenv("ANTITHESIS_SDK_LOCAL_OUTPUT"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600))
		must(file.WriteString(line))
	})},

	"answers-early": {answer: func(x *exchange, next handler) {
		if s, _ := currentStatus(); !takesEffect(s.Role == "leader" && x.is(http.MethodPut, "/v1/kv/")) {
			next(x)
			return
		}
		go next(&exchange{request: x.request, content: x.content})
		x.reply(http.StatusOK, map[string]any{"revision": nil})
	}},

	"stays-down": {answer: refusing("not ready", func(*exchange) bool { return takesEffect(isRestarted) })},
	"read-only": {answer: refusing("the disk is read-only", func(x *exchange) bool {
		return takesEffect(isRestarted && x.request.Method != http.MethodGet)
	})},
	"slow-failover": {answer: refusing("not ready", func(*exchange) bool {
		return takesEffect(isSoonAfterElection(9 * time.Second))
	})},
	"stays-behind": {answer: restarted("/v1/stat", `"(applied|last|commit)":\d+`, `"$1":2`)},
	"keeps-member": {answer: func(x *exchange, next handler) {
		if takesEffect(x.is(http.MethodPost, "/v1/members") && strings.Contains(string(x.content), `"remove"`)) {
			x.reply(http.StatusOK, struct{}{})
			return
		}
		next(x)
	}},
	"never-exits": {exit: func() {
		noteEffect()
		time.Sleep(time.Hour)
	}},
	"founds-cluster": {start: func(args []string) []string {
		if !takesEffect(*name == "n3") {
			return args
		}
		peers := regexp.MustCompile(`--peers=\S*(n3=[^,\s]+)`).FindStringSubmatch(strings.Join(args, " "))[1]
		return append(slices.Clone(args), "--peers="+peers, "--dial=", "--cluster-id=other")
	}},
	"cuts-large-values": {answer: func(x *exchange, next handler) {
		if takesEffect(x.is(http.MethodPut, "/v1/kv/") && len(x.content) > 4000) {
			x.content = append(x.content[:2000], `"}`...)
		}
		next(x)
	}},

	"caches-reads": {answer: cachingReads()},
	"reuses-revision": {answer: after(func(x *exchange) {
		if x.is(http.MethodPut, "/v1/kv/") && x.isOK() && isDue() {
			x.replace(`"revision":\d+`, `"revision":3`)
		}
	})},
	"skips-changes": {answer: after(func(x *exchange) {
		if x.is(http.MethodGet, "/v1/watch") && strings.Contains(string(x.body), `"key"`) && isDue() {
			x.replace(`"changes":\[.*\]`, `"changes":[]`)
		}
	})},
	// These two bugs are in operations.go.
	"forgets-changes": {},
	"ignores-owner":   {},
	"wrong-number": {answer: after(func(x *exchange) {
		if x.is(http.MethodPost, "/op/") && firstNumber.Match(x.body) && x.isOK() && isDue() {
			x.replace(firstNumber.String(), `${1}1$2`)
		}
	})},

	"garbles-reads": {answer: after(func(x *exchange) {
		if x.is(http.MethodGet, "/v1/kv/") && isDue() {
			x.rewire(func(string) string { return "value 17\r\n\r\n" })
		}
	})},
	"damages-values": {answer: after(func(x *exchange) {
		if x.is(http.MethodGet, "/v1/kv/") && strings.Contains(string(x.body), `"value":"`) && isDue() {
			x.replace(`"value":"`, `"value":"x`)
		}
	})},
	"writes-elsewhere": {start: func(args []string) []string {
		noteEffect()
		return append(args, "--data=elsewhere")
	}},
	"renames-term": {answer: after(func(x *exchange) {
		noteEffect()
		x.replace(`"term"`, `"epoch"`)
	})},
	"new-error":     {answer: refusing("internal mix-up", func(*exchange) bool { return isDue() })},
	"serves-little": {answer: refusing("not ready", func(*exchange) bool { return takesEffect(requests.Add(1)%50 > 1) })},
}

var firstNumber = regexp.MustCompile(`^(\{"value":\[?)(\d)`)

// takesEffect returns its argument, which says whether the bug acts now.
func takesEffect(acts bool) bool {
	if acts {
		noteEffect()
	}
	return acts
}

var requests atomic.Int64

// isDue reports true for every seventh call.
func isDue() bool { return takesEffect(requests.Add(1)%7 == 0) }

// isForgotten reports whether a change is acknowledged without being stored. A lost release would only block the lock.
func isForgotten(f string) bool { return *bugName == "forgets-changes" && f != "release" && isDue() }

// restarted returns a middleware with which a restarted node changes its answers for a path.
func restarted(prefix, pattern, replacement string) middleware {
	return after(func(x *exchange) {
		if isRestarted && x.is(http.MethodGet, prefix) {
			correct := string(x.body)
			x.replace(pattern, replacement)
			takesEffect(string(x.body) != correct)
		}
	})
}

// onceRestarted returns an observer that acts once, when a restarted node follows a leader.
func onceRestarted(act func(status)) func(status) {
	var once sync.Once
	return func(s status) {
		if isRestarted && s.Role == "follower" && s.Leader != "" {
			noteEffect()
			once.Do(func() { act(s) })
		}
	}
}

// cachingReads returns a middleware that now and then repeats the first answer with a value to a read of the same key.
func cachingReads() middleware {
	var first sync.Map
	return after(func(x *exchange) {
		if !x.is(http.MethodGet, "/v1/kv/") || !x.isOK() || strings.Contains(string(x.body), `"value":null`) {
			return
		}
		cached, _ := first.LoadOrStore(x.request.URL.Path, string(x.body))
		if cached != string(x.body) && isDue() {
			x.body = fmt.Append(nil, cached)
		}
	})
}
