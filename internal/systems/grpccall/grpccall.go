// Package grpccall calls unary gRPC methods with a request and an answer in JSON.
//
// An [API] holds the types, which come from files or from the reflection of a server. The caller provides the
// connection, so this package never dials, waits or retries. An [Answer] always has a status that the server has sent.
// Unlike other gRPC clients, the package never turns a lost connection or a timeout into a status, because a rule for
// UNAVAILABLE could then declare that a call has failed although it was executed.
package grpccall

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/protofiles"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// Call is one call of a method.
type Call struct {
	API *API
	// Request has the method as the path of its URL, the metadata as its headers, and a body in JSON.
	Request *http.Request
	// Exchange sends a request over HTTP/2 at most once, and reads the whole answer.
	Exchange func(*http.Request) (*http.Response, []byte, error)
	// MaxBytes bounds the answer, both as a message and in JSON.
	MaxBytes int
	// Spellings has the names by which the caller looks for fields. An answer uses the names of the .proto file, except
	// for the fields whose JSON names are among these.
	Spellings map[string]bool
}

// Answer is what a server has answered.
type Answer struct {
	// Status is a result of [answers.GRPCStatus].
	Status int
	// Message is the text of an error.
	Message string
	// JSON is the response. For an error, it is an object with the fields code, message and details.
	JSON []byte
	// Metadata has both the headers and the trailers.
	Metadata http.Header
}

// Do makes the call once. The error is a [histories.HarnessError] if the call does not fit the API, and
// [histories.ErrNotSent] if it was not sent for another reason. After any other error it may have been executed.
func (c Call) Do() (Answer, error) {
	method, request, err := c.encode()
	if err != nil {
		return Answer{}, err
	}
	got, err := c.send(c.Request.URL.Path, request)
	if err != nil {
		return Answer{}, err
	}
	answer := got.Answer
	if answer.Status == answers.GRPCOK {
		answer.JSON, err = c.toJSON(method.Output(), got.response)
	} else {
		answer.JSON, err = c.errorToJSON(got)
	}
	return answer, err
}

// Frame returns the body with which a plain HTTP/2 client can make the call later.
func (c Call) Frame() ([]byte, error) {
	_, request, err := c.encode()
	const uncompressed = 0
	prefix := binary.BigEndian.AppendUint32([]byte{uncompressed}, uint32(len(request)))
	return append(prefix, request...), err
}

// encode returns the method and its request in the binary format.
func (c Call) encode() (method protoreflect.MethodDescriptor, request []byte, err error) {
	method, err = c.findMethod(strings.TrimPrefix(c.Request.URL.Path, "/"))
	if err == nil {
		request, err = c.fromJSON(method.Input(), c.Request.Body)
	}
	if errors.Is(err, errReflection) {
		return nil, nil, fmt.Errorf("%w: %w", histories.ErrNotSent, err)
	}
	if err != nil {
		return nil, nil, histories.InHarness(err)
	}
	return method, request, nil
}

// rawAnswer is an answer whose messages are not decoded yet.
type rawAnswer struct {
	Answer
	response []byte
	details  []*connect.ErrorDetail
}

// send sends an encoded message to the method at a path of the call's server.
func (c Call) send(path string, message []byte) (rawAnswer, error) {
	server := *c.Request.URL
	server.Path = ""
	link := &transport{call: c}
	client := connect.NewClient(connecthttp.NewTransport(link, server.String(), connecthttp.WithGRPC(),
		connecthttp.WithReadMaxBytes(c.MaxBytes)))
	// The unknown fields of an empty message can carry any message.
	request, response := new(emptypb.Empty), new(emptypb.Empty)
	request.ProtoReflect().SetUnknown(message)
	// Only the transport gets the context. The library would pass its deadline to the server, and a timeout would then
	// sometimes arrive as an answer.
	err := client.CallUnary(context.Background(), connect.Spec{Procedure: path}, request, response)
	got := rawAnswer{Status: answers.GRPCOK, Metadata: link.metadata}
	// Only the trailers say what the server has answered. The library gives codes to its own errors too, and it prefers
	// the details to the trailers, although a server may put any bytes there.
	code, badCode := strconv.ParseUint(link.metadata.Get("Grpc-Status"), 10, 32)
	switch {
	case link.err != nil:
		return got, link.err
	case badCode == nil && code != 0:
		got.Status = answers.GRPCStatus(uint32(code))
		got.Message = decodeMessage(link.metadata.Get("Grpc-Message"))
		if failure, is := errors.AsType[*connect.Error](err); is && uint64(failure.Code()) == code && failure.IsRemote() {
			got.Message = cmp.Or(got.Message, failure.Message())
			got.details = failure.Details()
		}
	case err == nil:
		got.response = response.ProtoReflect().GetUnknown()
	case connect.CodeOf(err) == connect.CodeResourceExhausted:
		return got, answers.ErrTooLong
	case link.status != http.StatusOK: // A proxy has answered in place of the server.
		err = fmt.Errorf("the answer is not valid gRPC, but has the HTTP status %d", link.status)
		return got, answers.Unread{Status: answers.Incomplete, Err: err}
	default:
		err = fmt.Errorf("the answer is not valid gRPC: %w", protofiles.PlainError(err))
		return got, answers.Unread{Status: answers.Malformed, Err: err}
	}
	return got, nil
}

// decodeMessage undoes the percent-encoding of a message. By the specification, a wrong encoding must lose nothing.
func decodeMessage(encoded string) string {
	if message, err := url.PathUnescape(encoded); err == nil {
		return message
	}
	return encoded
}

// transport sends the one request of the library, and keeps its error, which the library would turn into a status.
type transport struct {
	call Call
	// status is the HTTP status of the answer, and metadata has its headers and trailers.
	status   int
	metadata http.Header
	err      error
}

// Do implements [connecthttp.HTTPClient].
func (t *transport) Do(framed *http.Request) (*http.Response, error) {
	request := framed.WithContext(t.call.Request.Context())
	request.Host = t.call.Request.Host
	request.Header = t.call.Request.Header.Clone()
	maps.Copy(request.Header, framed.Header)
	response, body, err := t.call.Exchange(request)
	if err != nil {
		t.err = err
		return nil, err
	}
	t.status = response.StatusCode
	t.metadata = response.Header.Clone()
	maps.Copy(t.metadata, response.Trailer)
	read := *response
	read.Body = io.NopCloser(bytes.NewReader(body))
	return &read, nil
}
