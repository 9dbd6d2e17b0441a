package stores

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/histories/files"
	"github.com/capsize-raft/capsize/internal/histories/porcupinejson"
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
	for word := range strings.FieldsSeq(words) {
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
		if _, err := new(files.Reader).Scan(dir, collect(&events)); err != nil {
			t.Fatal(err)
		}
		results := judging.JudgeAll(t.Context(), &checkers.Run{History: events}, EtcdCheckers(events, checkers.Limits{}))
		last := results[len(results)-1]
		found := checkers.Find[*checkers.FindingsEvidence](last)
		switch {
		case c.violation == "" && judging.Overall(results) == checkers.Valid:
		case results[0].Verdict != checkers.Valid || found == nil || found.Counts[c.violation] == 0:
			t.Errorf("%+v: %s; %s", c, results[0].Summary, last.Summary)
		}
	}
}

func TestAnEmptyFileOfWatchesIsRefused(t *testing.T) {
	for text, isRefused := range map[string]bool{"": true, "\n": true, watchJSON(`"Key":"k"`, ""): false} {
		reader := porcupinejson.Reader{Watches: map[string]io.Reader{"watch.json": strings.NewReader(text)}}
		_, err := reader.Scan(strings.NewReader(watchedRequests), collect(new([]histories.Event)))
		if (err != nil) != isRefused || isRefused && !strings.Contains(err.Error(), "watch.json is empty") {
			t.Errorf("%q: %v", text, err)
		}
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
		for _, c := range EtcdCheckers(events, checkers.Limits{}) {
			c.Check(t.Context(), &checkers.Run{History: events})
		}
	})
}

// judgeReport returns the results for requests with one file of watches.
func judgeReport(t *testing.T, requests, watches string) []checkers.Result {
	t.Helper()
	var events []histories.Event
	reader := porcupinejson.Reader{AllClients: true, Watches: map[string]io.Reader{"watch.json": strings.NewReader(watches)}}
	if _, err := reader.Scan(strings.NewReader(requests), collect(&events)); err != nil {
		t.Fatal(err)
	}
	all := EtcdCheckers(events, checkers.Limits{Memory: 1 << 30})
	return judging.JudgeAll(t.Context(), &checkers.Run{History: events}, all)
}

// violationOf returns the kind of the first violation of the watches, which must be the only reason for the verdict.
func violationOf(t *testing.T, results []checkers.Result) string {
	t.Helper()
	if results[0].Verdict != checkers.Valid || results[1].Verdict == checkers.Unknown {
		t.Errorf("%.500s; %s", results[0].Summary, results[1].Summary)
	}
	violations := checkers.Find[*checkers.FindingsEvidence](results...).Violations
	if len(violations) == 0 {
		return ""
	}
	if key := violations[0].Key; key != "" {
		t.Errorf("the violation names the key %s", key)
	}
	return violations[0].Kind
}

func TestWatchesMustShowWhatTheModelDerives(t *testing.T) {
	const lost = `{"Error":"timeout"}`
	requests := watchedRequests + line(1, 11, 12, txn("", put("k3", "v6", 0), ""), `{"Revision":6}`) +
		line(3, 13, 14, txn(`{"Key":"k3","ExpectedRevision":6}`, put("k4", "v7", 0), ""), lost) +
		line(4, 15, 16, txn(`{"Key":"k3","ExpectedRevision":2}`, put("k5", "v7", 0), ""), lost)
	for responses, want := range map[string]string{
		"k1@4 -k2@5 k3@6": "", "k1@4 k3@6": "missed change", "k3@6 k4@7": "", "k3@6 k5@7": "unexpected change",
	} {
		if got := violationOf(t, judgeReport(t, requests, watchJSON(`"Key":"k","WithPrefix":true`, responses))); got != want {
			t.Errorf("%s: %q, want %q", responses, got, want)
		}
	}
}

func TestTheDetailsOfEventsAreChecked(t *testing.T) {
	const wrong = "wrong previous value"
	previous := func(value string, revision, version int) string {
		return fmt.Sprintf(`,"PrevValue":{"Value":{"Value":%q},"ModRevision":%d,"Version":%d}`, value, revision, version)
	}
	for _, c := range []struct{ first, second, want string }{
		{`,"IsCreate":true`, previous("v2", 2, 1), ""},
		{`,"IsCreate":true`, "", ""},
		{"", previous("v2", 2, 0), ""},
		{`,"IsCreate":false`, "", wrong},
		{`,"IsCreate":true`, `,"IsCreate":true`, wrong},
		{previous("v2", 2, 1), "", wrong},
		{"", previous("v1", 2, 1), wrong},
		{"", previous("v2", 3, 1), wrong},
		{"", previous("v2", 2, 2), wrong},
	} {
		watch := strings.NewReplacer(`"Revision":2}`, `"Revision":2`+c.first+"}", `"Revision":4}`, `"Revision":4`+c.second+"}").
			Replace(watchJSON(`"Key":"k1","WithPrevKV":true`, "k1@2 k1@4"))
		if got := violationOf(t, judgeReport(t, watchedRequests, watch)); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// unansweredReport returns the requests of a correct store and its events. A third of the requests have no answer, and
// half of those have taken effect.
func unansweredReport(random *rand.Rand) (requests string, events []string) {
	exists, revision := make(map[string]bool), 1
	for i := range 300 {
		key, luck := fmt.Sprint("k", random.IntN(4)), random.IntN(6)
		value := fmt.Sprint("v", revision+1)
		if luck == 0 {
			value = fmt.Sprint("lost", i)
		}
		operation, event, deleted := put(key, value, 0), key, 0
		deletes := random.IntN(3) == 0
		if deletes {
			operation, event = `{"Type":"delete-operation","Delete":{"Key":"`+key+`"}}`, "-"+key
		}
		if luck > 0 && (!deletes || exists[key]) {
			revision++
			exists[key], deleted = !deletes, 1
			events = append(events, fmt.Sprint(event, "@", revision))
		}
		response := fmt.Sprintf(`{"Txn":{"Results":[{"Deleted":%d}]},"Revision":%d}`, deleted, revision)
		if luck < 2 {
			response = `{"Error":"timeout"}`
		}
		requests += line(i, 10*i-random.IntN(30), 10*i+random.IntN(30), txn("", operation, ""), response)
	}
	return requests, events
}

func TestAReportThatLacksItsFirstRevisionsIsRecognized(t *testing.T) {
	const lost = `{"Error":"timeout"}`
	second := line(1, 3, 4, txn("", put("b", "2", 0), ""), `{"Revision":3}`)
	for first, isCut := range map[string]bool{"": true, line(0, 1, 2, txn("", put("a", "1", 0), ""), lost): false} {
		var events []histories.Event
		if _, err := (porcupinejson.Reader{AllClients: true}).Scan(strings.NewReader(first+second), collect(&events)); err != nil {
			t.Fatal(err)
		}
		if gap := EtcdGap(events); (gap != "") != isCut {
			t.Errorf("after %q: %q", first, gap)
		}
	}
}

func TestEventsSettleUnansweredRequests(t *testing.T) {
	for seed := range uint64(2) {
		random := rand.New(rand.NewPCG(seed, 1))
		requests, events := unansweredReport(random)
		gap := len(events) - 2 - random.IntN(50)
		for want, received := range map[string][]string{"": events, "missed change": slices.Delete(slices.Clone(events), gap, gap+1)} {
			watch := strings.ReplaceAll(watchJSON(`"Key":"k","WithPrefix":true`, strings.Join(received, " ")), `"Time":20`, `"Time":9000`)
			if got := violationOf(t, judgeReport(t, requests, watch)); got != want {
				t.Errorf("seed %d: %q, want %q", seed, got, want)
			}
		}
	}
}
