package harness

import (
	"fmt"
	"strings"
	"testing"
)

func mapped(t *testing.T, mapping string) FileOptions {
	t.Helper()
	if mapping == "" {
		return FileOptions{}
	}
	return FileOptions{Mapping: fileWith(t, mapping)}
}

// twoGrants returns two grants of a lock with these results, between which it is released.
func twoGrants(first, second string) string {
	return logOf("0 acquire nil => "+first, "0 release nil", "1 acquire nil => "+second)
}

func TestATokenIsJudgedUnderAnyName(t *testing.T) {
	rises := statuses{"8": StatusValid, "7": StatusInvalid, "3": StatusInvalid}
	open := statuses{"8": StatusUnknown, "3": StatusUnknown}
	for _, c := range []struct{ form, mapping string }{
		{"{:token #}", ""}, {`{:fencingToken "#", :node "n1"}`, ""}, {"nil, :fence #", ""},
		{"{:lock-id #}", "output: {lock-id: token}"},
		{"{:epoch #}", "output: {epoch: token}"}, {"nil, :generation #", "output: {generation: revision}"},
		{"{:grant {:number #}}", "output: {grant.number: token}"}, {"#", `outcomes: {"acquire value=*": token}`},
	} {
		text := ednOf("acquire nil => "+strings.ReplaceAll(c.form, "#", "7"), "release nil", "acquire nil => "+strings.ReplaceAll(c.form, "#", "%"))
		if c.mapping == "" {
			checkStatuses(t, FileOptions{}, text, rises)
			continue
		}
		checkStatuses(t, FileOptions{}, text, open)
		checkStatuses(t, mapped(t, c.mapping), text, rises)
	}
	checkStatuses(t, mapped(t, "output: {epoch: ignore}"), twoGrants("{:epoch 7}", "{:epoch %}"), statuses{"3": StatusValid})
	checkStatuses(t, FileOptions{}, twoGrants("{:token 7}", "%"), statuses{"{:token 0}": StatusUnknown, "nil": StatusUnknown})
	structs := porcupineOf(`{"Op":"lock"} => {"Epoch":7}`, `{"Op":"unlock"} => {}`, `{"Op":"lock"} => {"Epoch":%}`)
	checkStatuses(t, mapped(t, "operations: {lock: acquire, unlock: release}\noutput: {Epoch: token}"), structs,
		statuses{"8": StatusValid, "3": StatusInvalid})
}

func TestOldAndNewValuesAreChecked(t *testing.T) {
	for _, c := range []struct {
		text, right, wrong, mapping string
		want                        Status
	}{
		{ednOf("write 1 => {:old nil}", "write 2 => {:old %}"), "1", "2", "", StatusInvalid},
		{ednOf("write 1", "delete nil => {:prev %}", "write 2 => {:prev nil}"), "1", "5", "", StatusInvalid},
		{ednOf("append 1 => [1]", "append 2 => %"), "[1 2]", "[2]", "", StatusInvalid},
		{ednOf(`append "a"`, `append "b" => "ab"`, `append "c" => %`), `"abc"`, `"c"`, "", StatusInvalid},
		{ednOf("add 1 => #{1}", "add 2 => %", "read nil => #{1 2}"), "#{2 1}", "#{2}", "", StatusInvalid},
		{ednOf("add 2 => {:new 2}", "add 3 => {:new %}", "read nil => 5"), "5", "4", "", StatusInvalid},
		{ednOf("add 2", "add 3 => 3, :total %", "read nil => 5"), "5", "4", "", StatusUnknown},
		{ednOf("append 1 => []", "append 2 => %", "read nil => [1 2]"), "[1]", "[]", "", StatusUnknown},
		{ednOf("add 2", "add 3 => 3, :got %", "read nil => 5"), "5", "4", "output: {got: new}", StatusInvalid},
		{ednOf("add 2", "add 3 => %", "read nil => 5"), "5", "3", `outcomes: {"add value=*": new}`, StatusInvalid},
		{ednOf("write 1 => nil", "write 2 => %"), "1", "7", `outcomes: {"write value=*": old}`, StatusInvalid},
		{ednOf("enqueue 5 => {:at 1}", "enqueue 6 => {:at %}", "dequeue nil => 5"), "2", "1", "output: {at: revision}", StatusInvalid},
		{porcupineOf(`{"Op":"put","Value":"a"} => {"Was":""}`, `{"Op":"put","Value":"b"} => {"Was":"%"}`), "a", "c", "output: {Was: old}", StatusInvalid},
		{porcupineOf(`{"Op":"put","Value":"a"} => {}`, `{"Op":"put","Value":"b"} => {"Value":"%"}`), "a", "c", `outcomes: {"write value=*": old}`, StatusInvalid},
	} {
		checkStatuses(t, mapped(t, c.mapping), c.text, statuses{c.right: StatusValid, c.wrong: c.want})
	}
}

func TestAResultThatMayBeThePointIsAskedFor(t *testing.T) {
	for _, text := range []string{
		ednOf("enqueue 5 => {:position 9}", "dequeue nil => 5"), ednOf("enqueue 5 => 9", "dequeue nil => 5"),
		ednOf("write 1 => [4 5 6]", "read nil => 1"), ednOf("write 1", "delete nil => 7", "read nil"),
	} {
		if status, says := verdictOf(t, FileOptions{}, text); status != StatusUnknown || !strings.Contains(says, "--mapping") {
			t.Errorf("%s: %s\n%s", status, says, text)
		}
	}
	checkStatuses(t, FileOptions{}, ednOf("write 1 => %"), statuses{`"OK"`: StatusUnknown, "{:node 3}": StatusUnknown})
}

func TestARefusalInAResultIsNoSuccess(t *testing.T) {
	swap := ednOf("write 1", "cas [3 4] => %", "read nil => 1")
	checkStatuses(t, FileOptions{}, swap, statuses{
		"{:swapped false}": StatusValid, "[3 4], :applied? false": StatusValid, "[3 4], :refused true": StatusValid,
		"{:swapped true}": StatusInvalid, "[3 4], :retried false": StatusInvalid, `{:status "OK"}`: StatusInvalid,
		":mismatch": StatusUnknown, "0": StatusUnknown, "{:old 1}": StatusUnknown, "{:status 409}": StatusUnknown,
		"{:hit false}": StatusUnknown, `{:error "no"}`: StatusUnknown, "[3 4], :success false": StatusUnknown,
	})
	checkStatuses(t, mapped(t, "output: {hit: outcome}"), swap, statuses{"{:hit false}": StatusValid, "{:hit true}": StatusInvalid})
	checkStatuses(t, mapped(t, `outcomes: {"cas status=409": refused}`), swap, statuses{"{:status 409}": StatusValid})
	checkStatuses(t, mapped(t, `outcomes: {"cas value=false": refused}`), swap, statuses{"false": StatusValid})
	for _, text := range []string{
		ednOf("acquire nil", "acquire nil => %"), ednOf("enqueue 1", "enqueue 2 => %", "dequeue nil => 1", "dequeue nil"), ednOf("add 1", "add 2 => %", "read nil => #{1}"),
		ednOf("write 1", "delete nil => %", "read nil => 1"), ednOf("write 1", "write 2 => %", "read nil => 1"),
		ednOf("read nil => {0 5, 1 5}", "transfer {:from 0, :to 1, :amount 1}", "transfer {:from 0, :to 1, :amount 9} => %", "read nil => {0 4, 1 6}"),
	} {
		checkStatuses(t, FileOptions{}, text, statuses{
			"false": StatusUnknown, ":busy": StatusUnknown, "{:ok false}": StatusUnknown, "{:applied false}": StatusValid,
			":ok": StatusInvalid, `{:node "n1", :debug {:cached false}}`: StatusInvalid,
		})
	}
	checkStatuses(t, FileOptions{}, ednOf("write 1", "cas [1 2] => %", "cas [1 3] => nil"), statuses{"true": StatusUnknown, "nil": StatusInvalid})
	checkStatuses(t, FileOptions{}, ednOf("generate nil => 1", "generate nil => %", "generate nil => %"), statuses{"false": StatusUnknown, "2": StatusInvalid})
	checkStatuses(t, FileOptions{}, ednOf("txn [[:w 1 1]]", "txn [[:w 1 2]] => [[:w 1 %]]", "txn [[:r 1 nil]] => [[:r 1 1]]"),
		statuses{"false": StatusUnknown, "2 :rejected": StatusUnknown, `2 "n1"`: StatusInvalid})
	absent := ednOf("read nil => %", "write 1", "read nil => 1")
	checkStatuses(t, FileOptions{}, absent, statuses{":not-found": StatusUnknown, ":green": StatusInvalid})
	checkStatuses(t, mapped(t, `outcomes: {"read value=not-found": absent}`), absent, statuses{":not-found": StatusValid})
	checkStatuses(t, FileOptions{}, ednOf("txn [[:w 1 1]] => [[:w 1 1]], :committed %", "txn [[:r 1 nil]]"), statuses{"false": StatusUnknown, "true": StatusInvalid})
}

func TestHarmlessFieldsKeepTheVerdict(t *testing.T) {
	for _, extra := range []string{
		`:node "n1", :term 4`, `:last-error "timeout", :retries 2`, ":status 200, :response-size 512", ":debug {:ok false}", ":leader? false",
	} {
		with := func(text string) string { return strings.ReplaceAll(text, "{:type :ok,", "{:type :ok, "+extra+",") }
		checkStatuses(t, FileOptions{}, with(ednOf("write 1", "cas [1 2]", "read nil => %")), statuses{"2": StatusValid, "1": StatusInvalid})
		checkStatuses(t, FileOptions{}, with(ednOf("acquire nil", "% nil")), statuses{"release": StatusValid, "acquire": StatusInvalid})
	}
	missing := ednOf("read nil => nil, :status 404", "write 1 => {:index 7, :term 2}", "read nil => %")
	checkStatuses(t, FileOptions{}, missing, statuses{"1": StatusValid, "nil": StatusInvalid})
}

func TestALockMayHaveALease(t *testing.T) {
	// The second grant completes 3 s after the first request.
	text := eventsOf("0 invoke acquire nil, :time 0", "0 ok acquire {:owner :a, :token 5}, :time 1000000000",
		"1 invoke acquire nil, :time 2900000000", "1 ok acquire {:owner :b, :token %}, :time 3000000000")
	for lease, want := range map[string]Status{"": StatusInvalid, "3s": StatusValid, "3001ms": StatusInvalid, "unknown": StatusValid, "3": StatusUsage} {
		checkStatuses(t, FileOptions{Lease: lease}, text, statuses{"6": want})
	}
	for _, lease := range []string{"1s", "unknown"} {
		checkStatuses(t, FileOptions{Lease: lease}, text, statuses{"4": StatusInvalid, "5": StatusInvalid})
	}
	checkStatuses(t, FileOptions{}, text, statuses{
		"6, :ttl 2": StatusUnknown, "6, :leaseMs 2": StatusUnknown, "4, :ttl 2": StatusInvalid, "6, :release-host 2": StatusInvalid,
	})
	checkStatuses(t, FileOptions{}, text+eventsOf("0 invoke release nil, :time 4000000000", "0 fail release nil, :time 4000000001, :error :lease-lost"),
		statuses{"6": StatusUnknown})
	released := strings.Replace(text, "{:process 1", eventsOf("0 invoke release nil, :time 2000000000", "0 info release nil, :time 2000000001")+"{:process 1", 1)
	checkStatuses(t, FileOptions{Lease: "1m"}, released, statuses{"6": StatusValid})
	checkStatuses(t, FileOptions{Lease: "1s"}, twoGrants("{:token 1}", "{:token %}"), statuses{"2": StatusUnknown})
	checkStatuses(t, FileOptions{Lease: "unknown"}, twoGrants("%", "%"), statuses{"nil": StatusUnknown})
	checkStatuses(t, FileOptions{Lease: "1s"}, ednOf("write %"), statuses{"1": StatusUsage})
}

func TestKeywordsInJSONMayKeepTheirColon(t *testing.T) {
	const event = `{":type":":%s",":f":":txn",":process":0,":value":[[":%s",1,%s]]}` + "\n"
	text := fmt.Sprintf(event+event+event+event, "invoke", "w", "4", "ok", "w", "4", "invoke", "r", "null", "ok", "r", "%") +
		`{":type":":info",":f":":kill",":process":":nemesis"}`
	for _, text := range []string{text, strings.NewReplacer(`{":`, `{"`, `,":f`, `,"f`, `,":p`, `,"p`, `,":v`, `,"v`).Replace(text)} {
		checkStatuses(t, FileOptions{}, text, statuses{"4": StatusValid, "null": StatusInvalid})
	}
}

func TestTheHeadlineSaysIfAlmostAllOperationsFailed(t *testing.T) {
	for failed, want := range map[int]bool{5: false, 30: true} {
		text := ednOf("write 1", "read nil => 1") + strings.Repeat(eventsOf("0 invoke write 2", "0 fail write 2"), failed)
		if status, says := verdictOf(t, FileOptions{}, text); status != StatusValid || strings.Contains(says, "Almost all") != want {
			t.Errorf("%d failed: %s: %s", failed, status, says)
		}
	}
}
