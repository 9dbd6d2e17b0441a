//go:build !capsize_no_grpc

package command

import (
	"fmt"
	"net/http"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/capsize-raft/capsize/internal/base/protofiles"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/systems/grpccall"
	"github.com/capsize-raft/capsize/internal/systems/web"
)

// grpcAPI implements [grpcTransport].
type grpcAPI struct{ grpccall.API }

// newGRPCTransport reads the proto files, and checks that they have the methods. It returns nil if the file needs none.
func (s *Spec) newGRPCTransport() (grpcTransport, error) {
	if !s.UsesProtos() {
		return nil, nil
	}
	if len(s.Protos) == 0 {
		return new(grpcAPI), nil
	}
	set, err := protofiles.Load(s.Directory, s.Protos, s.ProtoPaths)
	if err != nil {
		return nil, fmt.Errorf("protos: %w", err)
	}
	for _, r := range s.grpcRequests() {
		if _, err := grpccall.UnaryMethod(set, r.grpc.name); err != nil {
			return nil, fmt.Errorf("%s.method: %w", r.where, err)
		}
	}
	if _, err := s.snapshotType(set); err != nil {
		return nil, err
	}
	return &grpcAPI{grpccall.API{Files: set}}, nil
}

// snapshotType returns nil if the file names no message for its snapshots.
func (s *Spec) snapshotType(set *protofiles.Set) (protoreflect.MessageDescriptor, error) {
	name := s.Traits.SnapshotMessage
	found, _ := set.Files.FindDescriptorByName(protoreflect.FullName(name)) // It is nil after an error.
	message, isMessage := found.(protoreflect.MessageDescriptor)
	if name != "" && !isMessage {
		return nil, fmt.Errorf("snapshot-message: the files in protos have no message %q: want its full name", name)
	}
	return message, nil
}

// SnapshotAsJSON returns the function that decodes the message of the key snapshot-message, or nil without that key.
func (s *Spec) SnapshotAsJSON() (func(snapshot []byte) ([]byte, error), error) {
	if s.Traits.SnapshotMessage == "" {
		return nil, nil
	}
	set, err := protofiles.Load(s.Directory, s.Protos, s.ProtoPaths)
	if err != nil {
		return nil, fmt.Errorf("protos: %w", err)
	}
	descriptor, err := s.snapshotType(set)
	return func(snapshot []byte) ([]byte, error) {
		text, err := set.JSON(descriptor, snapshot)
		if err != nil {
			return nil, fmt.Errorf("snapshot-message: a snapshot is no single %s: %w", descriptor.FullName(), err)
		}
		return text, nil
	}, err
}

func (g *grpcAPI) callOf(client *web.Client, method *grpcMethod, request *http.Request) grpccall.Call {
	return grpccall.Call{
		API: &g.API, Request: request, Exchange: client.ExchangeHTTP2, Spellings: method.words,
		MaxBytes: answers.MaxBytes + int(web.ValueAllowance(request.Context())),
	}
}

// exchange returns an error of the server with its message as the body, so that a regular expression sees plain text.
func (g *grpcAPI) exchange(client *web.Client, method *grpcMethod, request *http.Request) (httpAnswer, error) {
	got, err := g.callOf(client, method, request).Do()
	if err != nil {
		return httpAnswer{}, err
	}
	answer := httpAnswer{data: got.JSON, header: got.Metadata, status: got.Status}
	if got.Status != answers.GRPCOK {
		answer.data = []byte(got.Message)
		answer.decoded = decode(got.JSON)
	}
	return answer, nil
}

func (g *grpcAPI) frame(client *web.Client, method *grpcMethod, request *http.Request) ([]byte, error) {
	return g.callOf(client, method, request).Frame()
}

func (g *grpcAPI) files() []string {
	if g.Files == nil {
		return nil
	}
	return g.Files.Paths
}
