package command

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

const watchedFile = `
name: x
ports: {client: {number: 1}}
start: [node]
client:
  get: {method: GET, path: '/{{.Key}}', answers: [{status: 200, means: ok, value: body}]}
  put: {method: PUT, path: '/{{.Key}}', answers: [{status: 200, means: ok, revision: body}]}
  delete:
    method: DELETE
    path: /{{.Key}}
    answers: [{status: 200, means: ok, revision: body}, {status: 404, means: not-found}]
  watch:
    method: GET
    path: /watch?prefix={{.Key}}&end={{.End}}&from={{.From}}
    answers:
      - {match: oldest, means: compacted, revision: oldest}
      - {match: canceled, means: fail}
      - {status: 421, means: not-leader}
      - {match: created, means: ok}
      - {match: progress, means: ok, revision: progress}
      - {match: events, means: ok, value: events}
      - {if: '{{eq .Event "put" "delete"}}', means: ok, value: body}
    change: {key: k, value: v, revision: r, deleted: '{{or (eq .Event "delete") .Change.gone}}'}
`

// watched returns a client of a node that handles its watches.
func watched(t *testing.T, file string, handle http.HandlerFunc) *client {
	t.Helper()
	server := httptest.NewServer(handle)
	t.Cleanup(server.Close)
	kv, err := (&System{spec: loaded(t, file)}).Open(pair{client: strings.TrimPrefix(server.URL, "http://")}, "n1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = kv.Close() })
	return kv.(*client)
}

// watchAll watches from the revision 10 on until an error. It returns the changes, the last revision and the error.
func watchAll(t *testing.T, c *client) string {
	t.Helper()
	var seen []string
	for after := int64(10); ; {
		reply, err := c.PerformByName(t.Context(), "watch", "watch", "s", histories.Int(after))
		if err != nil {
			return fmt.Sprintf("%v up to %d, %s: %v", seen, after, histories.Outcome(err), err)
		}
		changes, _ := reply.Value.Micros()
		for _, m := range changes {
			seen = append(seen, fmt.Sprintf("%s=%s@%d", m.Key, m.Value, m.Revision))
		}
		after = reply.Revision
	}
}

func TestAWatchReadsTheMessagesOfAStream(t *testing.T) {
	const (
		one, two = `{"k":"s/1","v":5,"r":11}`, `{"k":"s/2","r":12,"gone":true}`
		end      = `{"canceled":true}`
		both     = "[1=5@11 2=null@12] up to 12, fail"
		events   = "text/event-stream; charset=utf-8"
	)
	for name, c := range map[string]struct {
		status           int
		kind, body, want string
	}{
		"JSON lines":          {200, "", `{"created":true}` + "\r\n" + `{"events":[` + one + "]}\r\n\n" + `{"events":` + two + "}\n" + end, both},
		"concatenated JSON":   {200, "", "\ufeff" + `{"events":[` + one + "]}{\n" + `"events":[` + two + "]}" + end, both},
		"several in one":      {200, "", `{"events":[` + one + "," + two + "]}" + end, both},
		"server-sent events":  {200, events, ": hello\n\nevent: put\ndata: " + one + "\n\nevent:delete\r\ndata:{\"k\":\"2\",\rdata: \"r\":12}\r\rdata: " + end + "\n\n", both},
		"progress":            {200, "", `{"events":[` + one + `]}{"progress":20}` + end, "[1=5@11] up to 20, fail"},
		"a node that lags":    {200, "", `{"progress":3}{"events":null}` + end, "[] up to 10, fail"},
		"progress goes back":  {200, "", `{"progress":20}{"progress":15}` + end, "[] up to 15, fail"},
		"compaction":          {200, "", `{"created":true}{"oldest":40}`, "[] up to 10, fail: refused: found 39"},
		"compaction as error": {410, "", `{"oldest":40}`, "[] up to 10, fail: refused: found 39"},
		"a follower":          {421, "", "ask another node", "ask another node"},
		"a cut message":       {200, "", `{"events":[` + one + `]}{"events":[` + two, "[1=5@11] up to 11, info: watch s/: unexpected EOF"},
		"a cut event":         {200, events, "event: put\ndata: " + one + "\n", "[] up to 10, info: watch s/: unexpected EOF"},
		"no rule":             {200, "", `{"other":1}`, "info: no answer rule matches"},
		"no JSON":             {200, "", "data: 1\n\n", "neither JSON nor of the type text/event-stream"},
		"a put without value": {200, "", `{"events":[{"k":"s/1","r":11}]}`, "info: value of a change at v"},
		"another key":         {200, "", `{"events":[{"k":"cy8x","v":5,"r":11}]}{"canceled":1}`, "[cy8x=5@11] up to 11"},
		"the directory":       {200, "", `{"events":[{"k":"/s","r":11}]}`, `the key "/s", which no client writes`},
		"too long":            {200, "", `{"events":"` + strings.Repeat("x", 2*answers.MaxBytes), answers.ErrTooLong.Error()},
	} {
		client := watched(t, watchedFile, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.RawQuery != "prefix=s/&end=s0&from=11" {
				t.Errorf("%s: a request with %s", name, r.URL.RawQuery)
			}
			w.Header().Set("Content-Type", c.kind)
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		})
		if got := watchAll(t, client); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestANodeThatAnswersWithOneMessageIsAskedAgain(t *testing.T) {
	bodies := map[string]string{
		"10": `{"events":[{"k":"s/1","v":5,"r":11}]}`, "11": `{"progress":15}`, "15": `{"oldest":40}`,
	}
	c := watched(t, strings.Replace(watchedFile, ".From", ".After", 1), func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, bodies[r.FormValue("from")])
	})
	if got, want := watchAll(t, c), "[1=5@11] up to 15, fail: refused: found 40"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestASilentStreamStaysOpenUntilTheClientIsClosed(t *testing.T) {
	opened, closed := make(chan struct{}, 3), make(chan struct{}, 3)
	c := watched(t, watchedFile, func(_ http.ResponseWriter, r *http.Request) {
		opened <- struct{}{}
		<-r.Context().Done()
		closed <- struct{}{}
	})
	for i := range 3 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		reply, err := c.watch(ctx, "s/", 10)
		cancel()
		if changes, _ := reply.Value.Micros(); err != nil || len(changes) > 0 || reply.Revision != 10 {
			t.Fatalf("%+v, %v", reply, err)
		}
		if i == 0 {
			<-opened
		}
	}
	if len(opened)+len(closed) > 0 {
		t.Error("the stream was replaced")
	}
	_ = c.Close()
	<-closed
}

// The checker could not tell that a change came after the promise that there are no more up to a later revision.
func TestChangesAreNotJoinedAcrossProgress(t *testing.T) {
	change := func(revision int64) update {
		return update{changes: []histories.Micro{{F: "delete", Key: "1", Revision: revision}}, revision: revision}
	}
	s := &stream{updates: make(chan update, maxUpdates)}
	for _, u := range []update{change(1), change(2), {revision: 9}, change(3), {err: io.ErrUnexpectedEOF}} {
		s.updates <- u
	}
	for _, want := range []string{"2 9 <nil>", "1 3 <nil>", "0 0 unexpected EOF"} {
		u, _ := s.next(nil)
		if got := fmt.Sprint(len(u.changes), u.revision, u.err); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestAMistakeInAWatchOrADeleteIsNamed(t *testing.T) {
	for _, c := range []struct{ old, new, want string }{
		{"{{.From}}", "1", "want either {{.After}} or {{.From}}"},
		{"{{.From}}", "{{.From}}{{.Form}}", "unknown name .Form"},
		{"means: ok, revision: body}]}", "means: ok}]}", "want a revision in the answers to put"},
		{", revision: oldest", "", "answers[0].revision: want the path"},
		{"means: fail", "means: refused", "want ok, compacted"},
		{"{key: k, ", "{", "client.watch.change: want the paths"},
		{`, deleted: '{{or (eq .Event "delete") .Change.gone}}'`, "", "change.deleted: want a template"},
		{", {status: 404, means: not-found}", "", "only the delete of an existing key has a revision"},
		{"status: 404, means: not-found", "status: 404, means: compacted", "only an answer to client.watch"},
		{"client:\n", "client:\n  watches: true\n", "only a program has the keys"},
	} {
		_, err := load(t, strings.Replace(watchedFile, c.old, c.new, 1))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %q for %q: %v, want %s", c.new, c.old, err, c.want)
		}
	}
}

func TestAProgramWatchesAndDeletes(t *testing.T) {
	const script = `
echo ready
while read -r line; do
	id=${line#*'"id":'}; id=${id%%,*}
	case $line in
	*'"f":"delete","key":"s/3"'*) said='"ok","revision":4' ;;
	*'"f":"write","key":"s/3","value":5'*) said='"ok","revision":3' ;;
	*'"f":"read","key":"s/3"'*) said='"ok","value":5,"revision":3' ;;
	*'"key":"s/","value":1,"args":{"wait":'*) said='"compacted","revision":2' ;;
	*'"key":"s/","value":2,'*) said='"ok","changes":[{"key":"s/3","value":5,"revision":3},{"key":"s/3","revision":4}]' ;;
	*'"key":"s/","value":4,'*) said='"ok"' ;;
	*'"key":"s/","value":5,'*) said='"ok","revision":9' ;;
	*) said='"ok","changes":[{"key":"s/3"}]' ;;
	esac
	echo "{\"id\":$id,\"type\":$said}"
done
`
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "client.sh"), []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	spec, err := Parse("x.yaml", []byte("name: x\nports: {client: {number: 1}}\nstart: [node]\n"+
		"client: {program: [sh, client.sh], deletes: true, watches: true}\n"), dir)
	if err != nil {
		t.Fatal(err)
	}
	c := (&System{spec: spec}).newProgram(pair{}, "n1")
	defer func() { _ = c.Close() }()
	put := histories.Micro{F: "put", Key: "3", Value: histories.Int(5), Revision: 3}
	read := histories.Micro{F: "r", Key: "3", Value: histories.Int(5), Revision: 3}
	for _, step := range []struct {
		f         string
		in, out   histories.Value
		revision  int64
		complaint string
	}{
		{"put", histories.Ints(3, 5), histories.Nil, 3, ""},
		{"range", histories.Ints(3, 4), histories.Micros(read), 0, ""},
		{"delete", histories.Int(3), histories.Nil, 4, ""},
		{"watch", histories.Int(1), histories.Nil, 0, "refused: found 2"},
		{"watch", histories.Int(2), histories.Micros(put, histories.Micro{F: "delete", Key: "3", Revision: 4}), 4, ""},
		{"watch", histories.Int(4), histories.Micros(), 4, ""},
		{"watch", histories.Int(5), histories.Micros(), 9, ""},
		{"watch", histories.Int(9), histories.Nil, 0, "want the revision of each change"},
	} {
		reply, err := c.PerformByName(t.Context(), "watch", step.f, "s", step.in)
		if !reply.Value.Equal(step.out) || reply.Revision != step.revision || (err == nil) != (step.complaint == "") ||
			!strings.Contains(fmt.Sprint(err), step.complaint) {
			t.Errorf("%s %s: %s at %d, %v", step.f, step.in, reply.Value, reply.Revision, err)
		}
	}
}

// allMessages returns the messages of a successful answer, and the error after them.
func allMessages(events bool, body io.Reader) (messages []message, err error) {
	response := &http.Response{StatusCode: http.StatusOK, Header: make(http.Header), Body: io.NopCloser(body)}
	if events {
		response.Header.Set("Content-Type", "text/event-stream")
	}
	for next := messagesOf(response); ; {
		m, err := next()
		if err != nil {
			return messages, err
		}
		messages = append(messages, m)
	}
}

func TestOnlyAMessageIsLimitedAndNotTheStream(t *testing.T) {
	text := `"` + strings.Repeat("x", answers.MaxBytes/4) + `"`
	for _, c := range []struct {
		events   bool
		part     string
		messages int
		want     error
	}{
		{false, text, 8, io.EOF},
		{false, "[" + text + ",", 0, answers.ErrTooLong},
		{true, "data: " + text + "\n\n", 8, io.EOF},
		{true, ": " + text + "\n", 0, io.EOF},
		{true, "data: " + text + "\n", 0, answers.ErrTooLong},
		{true, text, 0, answers.ErrTooLong},
	} {
		messages, err := allMessages(c.events, strings.NewReader(strings.Repeat(c.part, 8)))
		if len(messages) != c.messages || !errors.Is(err, c.want) {
			t.Errorf("%.10q: %d messages, then %v", c.part, len(messages), err)
		}
	}
}

// The messages of a stream do not depend on the pieces in which it arrives, and no message makes the rules panic.
func FuzzWatchStream(f *testing.F) {
	f.Add(false, []byte(`{"created":true} {"events":[{"k":"s/1","v":5,"r":11},null]}{"oldest":4}12 "x"`))
	f.Add(true, []byte("\ufeff: x\r\nid: 7\revent: put\ndata: {\"k\":\"s/1\",\ndata\ndata:\"v\":5,\"r\":11}\r\n\r\ndata"))
	spec, err := Parse("x.yaml", []byte(watchedFile), f.TempDir())
	if err != nil {
		f.Fatal(err)
	}
	c := &client{spec: spec, nodeAt: func(string) string { return "" }}
	f.Fuzz(func(t *testing.T, events bool, data []byte) {
		whole, _ := allMessages(events, bytes.NewReader(data))
		pieces, _ := allMessages(events, iotest.OneByteReader(bytes.NewReader(data)))
		if !slices.EqualFunc(whole, pieces, func(a, b message) bool { return fmt.Sprint(a) == fmt.Sprint(b) }) {
			t.Errorf("%q at once, but %q byte by byte", whole, pieces)
		}
		for _, m := range whole {
			u := c.interpret(&http.Response{StatusCode: http.StatusOK}, m, operation{Key: "s/"})
			if u.err != nil && len(u.changes) > 0 {
				t.Errorf("%q is used in part: %v", m.data, u.err)
			}
		}
	})
}
