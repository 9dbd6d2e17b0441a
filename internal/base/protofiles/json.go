package protofiles

import (
	"errors"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// JSON returns an encoded message in JSON, with every field under its name in the .proto file. A field that the type
// lacks is an error, because the JSON would lose it.
func (s *Set) JSON(descriptor protoreflect.MessageDescriptor, encoded []byte) ([]byte, error) {
	types := dynamicpb.NewTypes(s.Files)
	message := dynamicpb.NewMessage(descriptor)
	if err := (proto.UnmarshalOptions{Resolver: types, RecursionLimit: MaxDepth}).Unmarshal(encoded, message); err != nil {
		return nil, PlainError(err)
	}
	err := protorange.Range(message, func(at protopath.Values) error {
		if at.Index(-1).Step.Kind() == protopath.UnknownAccessStep {
			return errors.New("it has a field that the type lacks")
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return protojson.MarshalOptions{UseProtoNames: true, EmitUnpopulated: true, Resolver: types}.Marshal(message)
}
