package grpccall

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/protofiles"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

func echoAPI(t testing.TB) *API {
	t.Helper()
	set, err := protofiles.Load("testdata", []string{"echo.proto"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return &API{Files: set}
}

// callWith returns a call whose server answers with an encoded message, or with the request if that is empty.
func callWith(api *API, body, message string) Call {
	exchange := func(request *http.Request) (*http.Response, []byte, error) {
		response := &http.Response{
			StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"application/grpc"}},
			Trailer: http.Header{"Grpc-Status": {"0"}},
		}
		data, err := io.ReadAll(request.Body)
		if message != "" {
			data = append([]byte{0, 0, 0, byte(len(message) >> 8), byte(len(message))}, message...)
		}
		return response, data, err
	}
	request := httptest.NewRequest(http.MethodPost, "http://127.0.0.1:1/Echo/Echo", strings.NewReader(body))
	return Call{API: api, Request: request, Exchange: exchange, MaxBytes: 1000, Spellings: make(map[string]bool)}
}

// unknownAny is a message whose field "any" has the type x/Y and the bytes "hi".
const unknownAny = "\x0a\x09\x0a\x03x/Y\x12\x02hi"

func TestAnAnswerHasEveryFieldInTheSpellingOfItsReader(t *testing.T) {
	api := echoAPI(t)
	for _, c := range []struct{ body, message, spellings, want string }{
		{want: `{"any":null,"data":"","ok":false,"term":"0","role":"FOLLOWER","list":[],"nodes":{},"free":null}`},
		{body: `{"term": 18446744073709551615, "role": 1}`, want: `"term":"18446744073709551615","role":"LEADER"`},
		{body: `{"data": "azE="}`, want: `"data":"azE="`},
		{body: `{"list": [{"leaderId": "a, <b>"}, {}]}`, want: `[{"leader_id":"a, <b>"},{"leader_id":null}]`},
		{body: `{"list": [{}]}`, spellings: "leaderId leader_id", want: `[{"leaderId":null,"leader_id":null}]`},
		{body: `{"nodes": {"leader_id": {}}}`, spellings: "leaderId", want: `"nodes":{"leader_id":{"leaderId":null}}`},
		{body: `{"free": {"leader_id": [{}]}}`, spellings: "leaderId", want: `"free":{"leader_id":[{}]}`},
		{body: `{"any": {"@type": "x/Node"}}`, spellings: "leaderId", want: `{"@type":"x/Node","leaderId":null}`},
		{body: `{"any": {"@type": "x/google.protobuf.Duration", "value": "2s"}}`, want: `"value":"2s"}`},
		{message: unknownAny, want: `{"@type":"x/Y","value":"aGk="}`},
		{message: "\x28\x09\x78\x01", want: `"role":9`}, // A newer server has another role and another field.
	} {
		call := callWith(api, c.body, c.message)
		for name := range strings.FieldsSeq(c.spellings) {
			call.Spellings[name] = true
		}
		if got, err := call.Do(); !strings.Contains(string(got.JSON), c.want) {
			t.Errorf("got %s and %v, want %s", got.JSON, err, c.want)
		}
	}
}

func TestPlainTextInAFieldOfBytesIsRefused(t *testing.T) {
	_, err := callWith(echoAPI(t), `{"data": "k1"}`, "").Do()
	if !errors.As(err, new(*histories.HarnessError)) || !strings.Contains(err.Error(), "the field data has bytes") {
		t.Errorf("got %v", err)
	}
}

func TestTheLimitAppliesToTheMessageAndToItsJSON(t *testing.T) {
	for _, elements := range []int{100, 400, 600} {
		_, err := callWith(echoAPI(t), "", strings.Repeat("\x32\x00", elements)).Do()
		if !errors.Is(err, answers.ErrTooLong) {
			t.Errorf("%d elements give %v", elements, err)
		}
	}
}

func TestAnExecutedCallStaysIndeterminateIfTheTypeOfItsAnswerCannotBeFetched(t *testing.T) {
	api := &API{reflected: map[protoreflect.FullName]*protofiles.Set{"Echo": echoAPI(t).Files}}
	call := callWith(api, "", unknownAny)
	answer := call.Exchange
	call.Exchange = func(request *http.Request) (*http.Response, []byte, error) {
		if request.URL.Path != "/Echo/Echo" {
			return nil, nil, histories.ErrNotSent
		}
		return answer(request)
	}
	if _, err := call.Do(); histories.Outcome(err) != histories.Info {
		t.Errorf("the call is %s: %v", histories.Outcome(err), err)
	}
}

func FuzzCall(f *testing.F) {
	f.Add(`{"nodes": {"a": {}}, "any": {"@type": "x/All", "free": {"a": null}}}`, "")
	f.Add("", unknownAny)
	f.Add("", "\x22\x08\x0a\x06\x0a\x01a\x1a\x01b")
	files := echoAPI(f)
	f.Fuzz(func(t *testing.T, body, message string) {
		for _, api := range []*API{files, new(API)} { // The second one gets the message from reflection too.
			if got, err := callWith(api, body, message).Do(); err == nil && !json.Valid(got.JSON) {
				t.Errorf("the answer is %s", got.JSON)
			}
		}
	})
}
