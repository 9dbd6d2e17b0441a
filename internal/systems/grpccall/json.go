package grpccall

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/capsize-raft/capsize/internal/base/protofiles"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// fromJSON encodes the body of a request. An empty body stands for an empty message.
func (c Call) fromJSON(input protoreflect.MessageDescriptor, from io.Reader) ([]byte, error) {
	body, err := io.ReadAll(from)
	if err != nil {
		return nil, err
	}
	if len(bytes.TrimSpace(body)) == 0 {
		return nil, nil
	}
	message := dynamicpb.NewMessage(input)
	types := &resolver{call: c}
	err = protojson.UnmarshalOptions{Resolver: types}.Unmarshal(body, message)
	if types.err != nil {
		return nil, types.err
	}
	if err == nil {
		err = checkBase64(message, body, types)
	}
	if err != nil {
		return nil, fmt.Errorf("the body does not fit %s: %w", describeFields(input), protofiles.PlainError(err))
	}
	return proto.MarshalOptions{Deterministic: true}.Marshal(message)
}

// describeFields returns a type with its fields, such as "kv.Entry {string key, bytes value}".
func describeFields(message protoreflect.MessageDescriptor) string {
	var fields []string
	for i := range message.Fields().Len() {
		field := message.Fields().Get(i)
		kind := field.Kind().String()
		if field.IsList() {
			kind = "repeated " + kind
		}
		fields = append(fields, kind+" "+string(field.Name()))
	}
	return fmt.Sprintf("%s {%s}", message.FullName(), strings.Join(fields, ", "))
}

// checkBase64 rejects plain text in a field of bytes. The library would read "k1" and "k2" as unpadded base64 for the
// same byte, so a correct store would seem to confuse its keys.
func checkBase64(message protoreflect.Message, body []byte, types *resolver) error {
	return protorange.Options{Stable: true, Resolver: types}.Range(message, func(at protopath.Values) error {
		value, isBytes := at.Index(-1).Value.Interface().([]byte)
		isInBody := func(e *base64.Encoding) bool { return bytes.Contains(body, e.AppendEncode(nil, value)) }
		if !isBytes || isInBody(base64.StdEncoding) || isInBody(base64.URLEncoding) {
			return nil
		}
		return fmt.Errorf(`the field %s has bytes, which need padded base64, as in "{{base64 .Key}}"`,
			strings.TrimPrefix(at.Path[1:].String(), "."))
	}, nil)
}

// toJSON returns a message as compact JSON. It includes the fields with default values, because a rule must be able to
// see that "success" is false.
func (c Call) toJSON(output protoreflect.MessageDescriptor, encoded []byte) ([]byte, error) {
	types := &resolver{call: c}
	data, err := c.render(output, encoded, types)
	switch {
	case types.err != nil:
		return nil, types.err
	case errors.Is(err, answers.ErrTooLong) || len(data) > c.MaxBytes:
		return nil, answers.ErrTooLong
	case err != nil:
		// No rule can match such an answer. It counts as unmatched, so that a run with several of them is not valid.
		text := fmt.Sprintf("the answer does not fit %s: %v", output.FullName(), protofiles.PlainError(err))
		return nil, answers.Error{Text: text, Unmatched: answers.GRPCOK}
	}
	return data, nil
}

func (c Call) render(output protoreflect.MessageDescriptor, encoded []byte, types *resolver) ([]byte, error) {
	message := dynamicpb.NewMessage(output)
	err := proto.UnmarshalOptions{AllowPartial: true, RecursionLimit: protofiles.MaxDepth}.Unmarshal(encoded, message)
	if err != nil {
		return nil, err
	}
	if err := c.inspect(message, types); err != nil {
		return nil, err
	}
	types.fallback = new(wrapperspb.BytesValue).ProtoReflect().Type()
	options := protojson.MarshalOptions{UseProtoNames: true, EmitUnpopulated: true, AllowPartial: true, Resolver: types}
	text, err := options.Marshal(message)
	if err != nil {
		return nil, err
	}
	return spell(text, output, types)
}

// inspect rejects a message that is too large for JSON or that contradicts its type. It also wraps the content of each
// Any whose type is unknown, so that it can be shown as bytes.
func (c Call) inspect(whole protoreflect.Message, types *resolver) error {
	const minFieldBytes = len(`"a":0,`)
	fields := 0
	return protorange.Options{Stable: true, Resolver: types}.Range(whole, func(at protopath.Values) error {
		message, isMessage := at.Index(-1).Value.Interface().(protoreflect.Message)
		if !isMessage {
			return nil
		}
		fields += message.Descriptor().Fields().Len()
		if fields*minFieldBytes > c.MaxBytes || at.Len() > protofiles.MaxDepth {
			return answers.ErrTooLong
		}
		if message.Descriptor().FullName() == anyType.FullName() {
			types.wrapIfUnknown(message)
		}
		return checkWireTypes(message)
	}, nil)
}

// checkWireTypes rejects a field that has arrived with another type than it is declared with. The library would show
// its default value instead, so an outdated .proto file would make every write look lost.
func checkWireTypes(message protoreflect.Message) error {
	for unknown := message.GetUnknown(); len(unknown) > 0; {
		number, _, length := protowire.ConsumeField(unknown)
		if length < 0 {
			return protowire.ParseError(length)
		}
		if field := message.Descriptor().Fields().ByNumber(number); field != nil {
			return fmt.Errorf("the server has sent %s with another type than %s", field.FullName(), field.Kind())
		}
		unknown = unknown[length:]
	}
	return nil
}

const standardPackage = "google.protobuf"

var anyType = new(anypb.Any).ProtoReflect().Descriptor()

// errorToJSON returns an error as an object with its code, its message and its details.
func (c Call) errorToJSON(failure rawAnswer) ([]byte, error) {
	details := make([]json.RawMessage, len(failure.details))
	for i, detail := range failure.details {
		encoded, err := proto.Marshal(&anypb.Any{TypeUrl: "type.googleapis.com/" + detail.Type, Value: detail.Value})
		if err != nil {
			return nil, err
		}
		details[i], err = c.toJSON(anyType, encoded)
		if err != nil { // The code and the message decide what the answer means, so a detail must not hide them.
			details[i] = json.RawMessage("null")
		}
	}
	code := answers.StatusName(failure.Status)
	return json.Marshal(map[string]any{"code": code, "message": failure.Message, "details": details})
}

// resolver finds the types in the Any fields of one message.
type resolver struct {
	// Types is nil, and so knows no extensions.
	*protoregistry.Types
	call Call
	// fallback stands for every unknown type, unless it is nil.
	fallback protoreflect.MessageType
	// err says why the server could not be asked. The message then has no JSON form, because showing it with bytes
	// instead would look like a change of the answer.
	err error
}

// FindMessageByURL implements [protoregistry.MessageTypeResolver].
func (r *resolver) FindMessageByURL(url string) (protoreflect.MessageType, error) {
	name := protoreflect.FullName(url[strings.LastIndexByte(url, '/')+1:])
	standard, _ := protoregistry.GlobalTypes.FindMessageByName(name)
	if standard != nil && name.Parent() == standardPackage {
		return standard, nil
	}
	if r.err != nil {
		return nil, r.err
	}
	set, err := r.call.typesWith(name)
	if err != nil {
		r.err = err
		return nil, err
	}
	found, _ := set.Files.FindDescriptorByName(name)
	if message, ok := found.(protoreflect.MessageDescriptor); ok && protofiles.CheckComplete(message) == nil {
		return dynamicpb.NewMessageType(message), nil
	}
	if r.fallback == nil {
		return nil, protoregistry.NotFound
	}
	return r.fallback, nil
}

// wrapIfUnknown turns the content of an Any into a BytesValue if its type is unknown.
func (r *resolver) wrapIfUnknown(message protoreflect.Message) {
	url := message.Descriptor().Fields().ByName("type_url")
	value := message.Descriptor().Fields().ByName("value")
	if !message.Has(value) {
		return
	}
	if _, err := r.FindMessageByURL(message.Get(url).String()); err == nil {
		return
	}
	wrapped, _ := proto.Marshal(wrapperspb.Bytes(message.Get(value).Bytes())) // All bytes can be encoded.
	message.Set(value, protoreflect.ValueOfBytes(wrapped))
	if !message.Has(url) { // Some servers use an Any for plain bytes, but its JSON form needs a type.
		message.Set(url, protoreflect.ValueOfString("unknown"))
	}
}
