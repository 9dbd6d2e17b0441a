package pairs

import (
	"testing"

	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

func ok(text string) declared.Answer {
	return declared.Answer{Found: true, Status: 200, Data: []byte(text)}
}

func TestAValueIsShownAnywhereButNotInsideALongerNumber(t *testing.T) {
	for text, want := range map[string]bool{
		"1201000001":                          true,
		"first line\nuser-1201000001x":        true,
		`{"a":[{"b":"say 1201000001!"}]}`:     true,
		`{"guest-1201000001":true}`:           true,
		`{"data":"di0xMjAxMDAwMDAx"}`:         true,
		`{"balance":2402000002}`:              true,
		`[91201000001, 1201000001]`:           true,
		`{"key":"k1000001"}`:                  false,
		`{"time":1201000001000}`:              false,
		`{"time":946681201000001}`:            false,
		`{"seen":{"last":"user-1201000001"}}`: false,
	} {
		if got := find(declared.Request{Ignore: []string{"seen"}}, ok(text), FirstOfDiscovery.Value()).copies > 0; got != want {
			t.Errorf("%s: %t", text, got)
		}
	}
}

func TestAValueIsCountedInListsAndInSums(t *testing.T) {
	for text, want := range map[string]sighting{
		`["a-1201000001"]`:                 {copies: 1, multiple: 1},
		`["a-1201000001", "a-1201000001"]`: {copies: 2, multiple: 1},
		`{"sum":3603000003}`:               {copies: 1, multiple: 3},
		`{"sum":0}`:                        {},
	} {
		if got := find(declared.Request{}, ok(text), FirstOfDiscovery.Value()); got != want {
			t.Errorf("%s: %+v", text, got)
		}
	}
}

func TestOnlyWordsThatAnAcknowledgementLacksReportAnError(t *testing.T) {
	for _, test := range []struct {
		usual, answer string
		want          bool
	}{
		{`{"id":1}`, `{"error":"no quorum"}`, true},
		{`{"ok":true}`, `{"ok": false}`, true},
		{`{"code":200}`, `{"code":503}`, true},
		{`{"id":1}`, `{"message":"not the leader"}`, true},
		{"done", "timeout", true},
		{`{"id":1,"error":""}`, `{"id":0,"error":""}`, false},
		{`{"id":1,"errors":[]}`, `{"id":0,"errors":[]}`, false},
		{`{"id":1,"timeout":30}`, `{"id":0,"timeout":30}`, false},
		{`{"result":"stored"}`, `{"result":"stored","warning":"replication timeout, will retry"}`, false},
		{"1 stored, 0 failed", "0 stored, 0 failed", false},
	} {
		usual := FormOf(ok(test.usual))
		if got := usual.reportsError(ok(test.answer)) || usual.mentionsError(ok(test.answer)); got != test.want {
			t.Errorf("%+v: %t", test, got)
		}
	}
}

func TestAValueIsReplacedInAnEncodedID(t *testing.T) {
	if got := replaceValue("di0xMjAxMDAwMDAx", 1201000001, 1201000002); got != "di0xMjAxMDAwMDAy" {
		t.Error(got)
	}
}

func TestAFormFitsAnotherSuccessButNoError(t *testing.T) {
	for _, test := range []struct{ first, second, success, failure string }{
		{`{"id":1,"term":2}`, `{"id":2,"term":2}`, `{"id":9,"term":3}`, `{"id":0,"term":2}`},
		{`{"by":"n1"}`, `{"by":"n1"}`, `{"by":"n2"}`, `{"by":"n1","error":"lost"}`},
		{`{"ok":true}`, `{"ok":true}`, `{"ok": true}`, `{"ok":false}`},
		{`{"code":200}`, `{"code":200}`, `{"code":200}`, `{"code":500}`},
		{`{"err":"","id":"abc"}`, `{"err":"","id":"xyz"}`, `{"err":"","id":"q"}`, `{"err":"timeout","id":"q"}`},
		{`{"errors":[]}`, `{"errors":[]}`, `{"errors":[]}`, `{"errors":["timeout"]}`},
		{`{"results":[{"rows":1}]}`, `{"results":[{"rows":1}]}`, `{"results":[{"rows":1}]}`, `{"results":[{"error":"x"}]}`},
		{"stored k1", "stored k2", "stored k3", "not stored k3"},
		{"", "", "", "timeout"},
	} {
		var form Form
		form.Add(ok(test.first))
		form.Add(ok(test.second))
		if !form.Fits(ok(test.success)) || form.Fits(ok(test.failure)) {
			t.Errorf("%+v", test)
		}
	}
}

func FuzzAnAnswerFitsItsOwnFormAndShowsAnAddedValue(f *testing.F) {
	f.Add(`{"a":[1,{"b":"c d"}],"e":null}`)
	f.Fuzz(func(t *testing.T, text string) {
		var form Form
		form.Add(ok(text))
		find(declared.Request{}, ok(text), 17)
		replaceValue(text, 17, 18)
		if !form.Fits(ok(text)) || find(declared.Request{}, ok(text+" 17"), 17).copies == 0 {
			t.Error(text)
		}
	})
}
