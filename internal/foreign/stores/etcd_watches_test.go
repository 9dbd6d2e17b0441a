package stores

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/histories/files"
	"github.com/capsize-raft/capsize/histories/porcupinejson"
)

// watchedRequests put k1 at revision 2, k2 with a lease and x at 3, and k1 without an answer at 4. The lease ends at 5.
var watchedRequests = line(0, 1, 2, txn("", put("k1", "v2", 0), ""), `{"Revision":2}`) +
	line(1, 3, 4, txn("", put("k2", "v3", 7)+","+put("x", "v3", 0), ""), `{"Revision":3}`) +
	line(2, 5, 6, txn("", put("k1", "v4", 0), ""), `{"Error":"timeout"}`) +
	line(0, 7, 8, `{"Type":"range","Range":{"Start":"k1"}}`, listed(4, 1, kv("k1", "v4", 4))) +
	line(0, 9, 10, `{"Type":"leaseRevoke","LeaseRevoke":{"LeaseID":7}}`, `{"Revision":5}`)

// watchJSON returns a watch. Each word is a response: "k@2" for a put, "-k@2" for a deletion, and "@2" for progress.
func watchJSON(request, words string) string {
	var responses []string
	for _, word := range strings.Fields(words) {
		key, revision, _ := strings.Cut(word, "@")
		kind := "put"
		if strings.HasPrefix(key, "-") {
			kind, key = "delete", key[1:]
		}
		response := fmt.Sprintf(`{"Events":[{"Type":"%s-operation","Key":%q,"Value":{"Value":"v%s"},"Revision":%[3]s}],`+
			`"Revision":5,"Time":20}`, kind, key, revision)
		if key == "" {
			response = `{"IsProgressNotify":true,"Time":20,"Revision":` + revision + `}`
		}
		responses = append(responses, response)
	}
	return fmt.Sprintf(`{"Request":{%s},"Responses":[%s]}`+"\n", request, strings.Join(responses, ","))
}

func collect(events *[]histories.Event) func(*histories.Event) error {
	return func(e *histories.Event) error {
		*events = append(*events, *e)
		return nil
	}
}

func TestTheWatchesInAReportOfEtcdAreChecked(t *testing.T) {
	const fromNow, fromStart = `"Key":"k","WithPrefix":true`, `"Key":"k","WithPrefix":true,"Revision":1`
	for _, c := range []struct{ request, responses, violation string }{
		{fromStart, "k1@2 k2@3 k1@4 -k2@5 @5", ""},
		{fromStart, "k1@2", ""},
		{fromNow, "k1@4 -k2@5", ""},
		{`"Key":"k1","Revision":2`, "k1@2 k1@4 @5", ""},
		{`"Key":"k1","Revision":9`, "@5", ""},
		{fromStart, "k2@3", "missed change"},
		{fromStart, "k1@2 @3", "missed change"},
		{fromNow, "@3 -k2@5", "missed change"},
		{fromStart, "k1@2 k1@2", "change out of bounds"},
		{fromNow, "k1@4 @3", "watch went back"},
		{fromNow, "k1@4 -k1@5", "unexpected change"},
		{fromNow, "x@3", "change of another key"},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{
			"client-0/operations.json": watchedRequests, "client-3/watch.json": "\ufeff" + watchJSON(c.request, c.responses),
		} {
			path := filepath.Join(dir, name)
			_ = os.Mkdir(filepath.Dir(path), 0o700) // the write reports an error
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var events []histories.Event
		if _, err := files.Scan(dir, collect(&events)); err != nil {
			t.Fatal(err)
		}
		results := checkers.JudgeAll(t.Context(), &checkers.Run{History: events}, EtcdCheckers(events, checkers.Limits{}))
		last := results[len(results)-1]
		found := checkers.Find[*checkers.FindingsEvidence](last)
		switch {
		case c.violation == "" && checkers.Overall(results) == checkers.Valid:
		case results[0].Verdict != checkers.Valid || found == nil || found.Counts[c.violation] == 0:
			t.Errorf("%+v: %s; %s", c, results[0].Summary, last.Summary)
		}
	}
}

func TestAnEmptyFileOfWatchesIsNamed(t *testing.T) {
	reader := porcupinejson.Reader{Watches: map[string]io.Reader{
		"cut.json": strings.NewReader(""), "idle.json": strings.NewReader(watchJSON(`"Key":"k"`, "")),
	}}
	report, err := reader.Scan(strings.NewReader(watchedRequests), collect(new([]histories.Event)))
	if notes := fmt.Sprint(report.Notes); err != nil || !strings.Contains(notes, "cut.json") || strings.Contains(notes, "idle") {
		t.Error(notes, err)
	}
}

func FuzzWatchesOfEtcd(f *testing.F) {
	f.Add(watchJSON(`"Key":"k","WithPrefix":true`, "k1@2 @3 -k2@5"))
	f.Add(`[{"Request":{"Revision":"2"},"Responses":[{"Events":[{}]}]}]`)
	f.Fuzz(func(t *testing.T, text string) {
		var events []histories.Event
		reader := porcupinejson.Reader{Watches: map[string]io.Reader{"watch.json": strings.NewReader(text)}}
		if _, err := reader.Scan(strings.NewReader(watchedRequests), collect(&events)); err != nil {
			return
		}
		if err := histories.Validate(events); err != nil {
			t.Fatal(err)
		}
		etcdWatches{}.Check(t.Context(), &checkers.Run{History: events})
	})
}
