package grpccall

import (
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/capsize-raft/capsize/internal/base/protofiles"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// These are the numbers of fields in grpc/reflection/v1/reflection.proto, which are the same in v1alpha.
const (
	requestFileByName   protowire.Number = 3
	requestFileOfSymbol protowire.Number = 4
	requestServices     protowire.Number = 7
	responseFiles       protowire.Number = 4
	responseServices    protowire.Number = 6
	// onlyField is the field of a list of files, of a list of services, and of a service.
	onlyField protowire.Number = 1
)

// errReflection marks a failure that may pass, as when the node is down.
var errReflection = errors.New("ask the server's reflection for the types")

// reflectOn returns the file that declares a name, with its imports. The set is empty if the server lacks the name.
func (c Call) reflectOn(name protoreflect.FullName) (*protofiles.Set, error) {
	r := reflection{call: c, isKnown: make(map[string]bool)}
	if err := r.fetch(requestFileOfSymbol, string(name)); err != nil {
		return nil, err
	}
	// Most servers send the imports with the first file, but some must be asked for each.
	for i := 0; i < len(r.files); i++ {
		for _, imported := range r.files[i].GetDependency() {
			if r.isKnown[imported] || protofiles.IsStandard(imported) {
				continue
			}
			if err := r.fetch(requestFileByName, imported); err != nil {
				return nil, err
			}
			r.isKnown[imported] = true
		}
	}
	set, err := protofiles.Link(r.files)
	if err != nil {
		return nil, unusableReflection(err)
	}
	return set, nil
}

func unusableReflection(err error) error {
	return fmt.Errorf("the server's reflection is unusable: %w; %s", protofiles.PlainError(err), useFiles)
}

// reflection collects the files that a server sends about one name.
type reflection struct {
	call  Call
	files []*descriptorpb.FileDescriptorProto
	// isKnown has the files that have arrived, and those that the server does not have.
	isKnown map[string]bool
	bytes   int
}

func (r *reflection) fetch(question protowire.Number, name string) error {
	response, err := r.call.askReflection(question, name)
	if err != nil {
		return err
	}
	for _, encoded := range valuesAt(response, responseFiles, onlyField) {
		file := new(descriptorpb.FileDescriptorProto)
		err := proto.UnmarshalOptions{RecursionLimit: protofiles.MaxDepth}.Unmarshal(encoded, file)
		if err != nil {
			return unusableReflection(err)
		}
		if !r.isKnown[file.GetName()] {
			r.isKnown[file.GetName()] = true
			r.files = append(r.files, file)
			r.bytes += len(encoded)
		}
	}
	if len(r.isKnown) > protofiles.MaxFiles || r.bytes > protofiles.MaxBytes {
		return unusableReflection(fmt.Errorf("it exceeds %d files or %d MiB", protofiles.MaxFiles, protofiles.MaxBytes>>20))
	}
	return nil
}

func (c Call) listServices() (names []string, err error) {
	response, err := c.askReflection(requestServices, "*")
	for _, name := range valuesAt(response, responseServices, onlyField, onlyField) {
		names = append(names, string(name))
	}
	slices.Sort(names)
	return names, err
}

// askReflection sends one question. The method streams, but with one message each way it is like a unary one.
func (c Call) askReflection(question protowire.Number, name string) (response []byte, err error) {
	request := protowire.AppendString(protowire.AppendTag(nil, question, protowire.BytesType), name)
	for _, version := range []string{"v1", "v1alpha"} {
		got, err := c.send("/grpc.reflection."+version+".ServerReflection/ServerReflectionInfo", request)
		switch {
		case errors.Is(err, answers.ErrTooLong):
			return nil, unusableReflection(err)
		case err != nil:
			// Only the text is kept. A call that has been executed may ask for a type, and must not count as not sent.
			return nil, fmt.Errorf("%w: %s", errReflection, err.Error())
		case got.Status == answers.GRPCOK || got.Status == answers.GRPCNotFound:
			return got.response, nil
		case got.Status != answers.GRPCUnimplemented:
			return nil, fmt.Errorf("%w: %s: %s", errReflection, answers.StatusName(got.Status), got.Message)
		}
	}
	return nil, errors.New("the server has no gRPC reflection; " + useFiles)
}

// valuesAt returns the strings or messages at a path of field numbers in an encoded message.
func valuesAt(message []byte, path ...protowire.Number) (values [][]byte) {
	if len(path) == 0 {
		return [][]byte{message}
	}
	for {
		number, kind, length := protowire.ConsumeField(message)
		if length < 0 {
			return values
		}
		if number == path[0] && kind == protowire.BytesType {
			_, _, tagLength := protowire.ConsumeTag(message)
			value, _ := protowire.ConsumeBytes(message[tagLength:])
			values = append(values, valuesAt(value, path[1:]...)...)
		}
		message = message[length:]
	}
}
