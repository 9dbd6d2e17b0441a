package histories

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"
	"strings"
)

// Exchange is a request with its answer, of which only the user's model knows the meaning. An invocation has the
// request as its [Value], and a completion has the result. A history file has both as objects.
type Exchange struct {
	// Request is the name of the request.
	Request string `json:"request,omitempty"`
	// Value and Args are what the request has carried. Either may be missing.
	Value jsontext.Value `json:"value,omitzero"`
	Args  jsontext.Value `json:"args,omitzero"`
	// Result is [Succeeded], [WasRefused] or [NotFound], or empty if the request has no answer.
	Result string `json:"result,omitempty"`
	// Answer is the body of the answer, which is a string unless it is JSON itself. It may be missing.
	Answer jsontext.Value `json:"answer,omitzero"`
	// Mistake is set in place of a request if the model has failed to choose one.
	Mistake string `json:"mistake,omitempty"`
}

// These are the results of an [Exchange].
const (
	Succeeded  = "ok"
	WasRefused = "refused"
	NotFound   = "not-found"
)

// exchangeOptions keep the text of an answer as the system has sent it.
var exchangeOptions = json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

// AsValue returns the exchange as the value of an event. Its fields must have valid JSON.
func (x Exchange) AsValue() Value {
	text, _ := json.Marshal(x, exchangeOptions)
	return exchangeIn(string(text))
}

// exchangeIn keeps the text outside of the table of [Word], which would soon be full of answers that never repeat.
func exchangeIn(text string) Value { return Value{kind: exchange, micros: &[]Micro{{Key: text}}} }

func (v Value) exchangeText() string { return (*v.micros)[0].Key }

func parseExchange(data []byte) (Value, error) {
	var x Exchange
	err := json.Unmarshal(data, &x, exchangeOptions, json.RejectUnknownMembers(true))
	return x.AsValue(), err
}

// Exchange returns the request and the result of an operation, and reports whether its argument is an exchange.
func (op *Operation) Exchange() (x Exchange, is bool) {
	if op.Input.kind != exchange {
		return x, false
	}
	for _, v := range []Value{op.Input, op.Output} {
		if v.kind == exchange {
			_ = json.Unmarshal([]byte(v.exchangeText()), &x, exchangeOptions) // AsValue has written it.
		}
	}
	return x, true
}

// String returns a text such as `ack {"id":5} → refused`.
func (x Exchange) String() string {
	parts := []string{x.Request, string(x.Value), string(x.Args)}
	switch {
	case x.Result == Succeeded && x.Answer != nil:
		parts = append(parts, "→", string(x.Answer))
	case x.Result != "":
		parts = append(parts, "→", x.Result, string(x.Answer))
	}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), " ")
}
