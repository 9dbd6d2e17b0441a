package stores

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/histories/porcupinejson"
)

func judge(t *testing.T, text string) checkers.Result {
	t.Helper()
	events, err := porcupinejson.Read(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return EtcdCheckers(events, checkers.Limits{})[0].Check(t.Context(), &checkers.Run{History: events})
}

func line(client, call, end int, input, output string) string {
	return fmt.Sprintf(`{"ClientId":%d,"Input":%s,"Call":%d,"Output":%s,"Return":%d}`+"\n", client, input, call, output, end)
}

func put(key, value string, lease int) string {
	return fmt.Sprintf(`{"Type":"put-operation","Put":{"Key":%q,"Value":{"Value":%q},"LeaseID":%d}}`, key, value, lease)
}

func txn(conditions, success, failure string) string {
	return fmt.Sprintf(`{"Type":"txn","Txn":{"Conditions":[%s],"OperationsOnSuccess":[%s],"OperationsOnFailure":[%s]}}`,
		conditions, success, failure)
}

func kv(key, value string, revision int) string {
	return fmt.Sprintf(`{"Key":%q,"Value":{"Value":%q},"ModRevision":%d}`, key, value, revision)
}

func listed(revision, count int, kvs ...string) string {
	return fmt.Sprintf(`{"Range":{"KVs":[%s],"Count":%d},"Revision":%d}`, strings.Join(kvs, ","), count, revision)
}

// Each request follows a put of a at revision 2, and one of b with a lease at revision 3.
func TestResponsesOfEtcdAreChecked(t *testing.T) {
	before := line(0, 1, 2, txn("", put("a", "1", 0), ""), `{"Revision":2}`) + line(1, 3, 4, txn("", put("b", "2", 7), ""), `{"Revision":3}`)
	ranged := func(options string) string { return `{"Type":"range","Range":{` + options + `}}` }
	const all, done, failed = `"Start":"a","End":"z"`, `{"Txn":{},"Revision":4}`, `{"Txn":{"Failure":true},"Revision":3}`
	a, b := kv("a", "1", 2), kv("b", "2", 3)
	for name, c := range map[string]struct{ request, right, wrong string }{
		"a range":           {ranged(all), listed(3, 2, a, b), listed(3, 1, b)},
		"the end":           {ranged(`"Start":"a","End":"b"`), listed(3, 1, a), listed(3, 2, a, b)},
		"a limit":           {ranged(all + `,"Limit":1`), listed(3, 2, a), listed(3, 1, a)},
		"only keys":         {ranged(all + `,"KeysOnly":true`), listed(3, 2, kv("a", "", 2), kv("b", "", 3)), listed(3, 2, kv("a", "", 1), kv("b", "", 3))},
		"an old revision":   {ranged(all + `,"Revision":2`), listed(3, 1, a), listed(3, 2, a, b)},
		"the revision":      {ranged(`"Start":"a"`), listed(3, 1, a), listed(2, 1, a)},
		"a true condition":  {txn(`{"Key":"a","ExpectedRevision":2}`, put("c", "3", 0), ""), done, failed},
		"a false condition": {txn(`{"Key":"a","ExpectedRevision":0}`, put("c", "3", 0), ""), failed, done},
		"a version":         {txn(`{"Key":"b","ExpectedVersion":2}`, "", put("c", "3", 0)), `{"Txn":{"Failure":true},"Revision":4}`, failed},
		"a delete": {
			txn("", `{"Type":"delete-operation","Delete":{"Key":"a"}}`, ""),
			`{"Txn":{"Results":[{"Deleted":1}]},"Revision":4}`, `{"Txn":{"Results":[{"Deleted":0}]},"Revision":3}`,
		},
		"a lease": {`{"Type":"leaseRevoke","LeaseRevoke":{"LeaseID":7}}`, `{"Revision":4}`, `{"Revision":3}`},
		"a grant": {`{"Type":"leaseGrant","LeaseGrant":{"LeaseID":8}}`, `{"Revision":3}`, `{"Revision":2}`},
	} {
		for response, want := range map[string]checkers.Verdict{c.right: checkers.Valid, c.wrong: checkers.Invalid} {
			if got := judge(t, before+line(0, 5, 6, c.request, response)); got.Verdict != want {
				t.Errorf("%s, %s: %s, want %s: %s", name, response, got.Verdict, want, got.Summary)
			}
		}
	}
}

// Each request follows puts at the revisions 2, 3 and 4, and a compaction at 3.
func TestCompactionsOfEtcdAreChecked(t *testing.T) {
	compact := func(revision int) string {
		return fmt.Sprintf(`{"Type":"compact","Compact":{"Revision":%d}}`, revision)
	}
	get := func(revision int) string {
		return fmt.Sprintf(`{"Type":"range","Range":{"Start":"k","Revision":%d}}`, revision)
	}
	found := func(revision int) string { return listed(4, 1, kv("k", fmt.Sprint(revision), revision)) }
	const (
		done, timeout = `{"Compact":{},"Revision":-1}`, `{"Error":"context deadline exceeded"}`
		gone, failed  = `{"ClientError":"mvcc: required revision has been compacted"}`, `{"Error":"etcdserver: mvcc: required revision has been compacted"}`
		future        = `{"ClientError":"mvcc: required revision is a future revision"}`
	)
	puts := ""
	for revision := 2; revision <= 4; revision++ {
		puts += line(revision%2, 2*revision, 2*revision+1, txn("", put("k", fmt.Sprint(revision), 0), ""), fmt.Sprintf(`{"Revision":%d}`, revision))
	}
	for name, c := range map[string]struct {
		compaction, request, response string // an empty compaction: none
		want                          checkers.Verdict
	}{
		"a read below":                     {done, get(2), found(2), checkers.Invalid},
		"a refused read below":             {done, get(2), gone, checkers.Valid},
		"a failed read below":              {done, get(2), failed, checkers.Valid},
		"a read at the compaction":         {done, get(3), found(3), checkers.Valid},
		"a refused read at the compaction": {done, get(3), gone, checkers.Invalid},
		"a failed read at the compaction":  {done, get(3), failed, checkers.Invalid},
		"the same compaction":              {done, compact(3), done, checkers.Invalid},
		"the same one, refused":            {done, compact(3), gone, checkers.Valid},
		"a later one":                      {done, compact(4), done, checkers.Valid},
		"a later one, refused":             {done, compact(4), gone, checkers.Invalid},
		"one of the future":                {done, compact(5), done, checkers.Invalid},
		"one of the future, refused":       {done, compact(5), future, checkers.Valid},
		"a read after a timeout":           {timeout, get(2), found(2), checkers.Valid},
		"a refused read after a timeout":   {timeout, get(2), gone, checkers.Valid},
		"a refusal without a compaction":   {"", get(2), gone, checkers.Invalid},
		"a failure without a compaction":   {"", get(2), failed, checkers.Valid},
	} {
		text := puts
		if c.compaction != "" {
			text += line(2, 20, 21, compact(3), c.compaction)
		}
		if got := judge(t, text+line(0, 30, 31, c.request, c.response)); got.Verdict != c.want {
			t.Errorf("%s: %s, want %s: %s", name, got.Verdict, c.want, got.Summary)
		}
	}
}

// A fifth of the puts time out, and half of those take effect. The last range returns all keys, or lacks one.
func TestManyIndeterminatePutsToEtcdAreDecided(t *testing.T) {
	testenv.Slow(t)
	random := rand.New(rand.NewPCG(1, 1))
	state, revision := make(map[string]string), 1
	list := func(skipped int) string {
		var kvs []string
		for _, key := range slices.Sorted(maps.Keys(state))[skipped:] {
			kvs = append(kvs, state[key])
		}
		return listed(revision, len(kvs), kvs...)
	}
	const all = `{"Type":"range","Range":{"Start":"k","End":"l"}}`
	var text strings.Builder
	for i := range 300 {
		request, response := all, list(0)
		if key, value := fmt.Sprint("k", random.IntN(5)), fmt.Sprint(i); i%2 == 0 {
			luck := random.IntN(10)
			if luck > 0 {
				revision++
				state[key] = kv(key, value, revision)
			}
			if request, response = txn("", put(key, value, 0), ""), fmt.Sprintf(`{"Revision":%d}`, revision); luck < 2 {
				response = `{"Error":"context deadline exceeded"}`
			}
		}
		text.WriteString(line(i%8, 10*i-random.IntN(30), 10*i+random.IntN(30), request, response))
	}
	for skipped, want := range []checkers.Verdict{checkers.Valid, checkers.Invalid} {
		if got := judge(t, text.String()+line(0, 9000, 9001, all, list(skipped))); got.Verdict != want {
			t.Errorf("%s, want %s: %.300s", got.Verdict, want, got.Summary)
		}
	}
}
