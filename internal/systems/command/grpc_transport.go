//go:build !capsize_no_grpc

package command

import (
	"fmt"
	"net/http"

	"github.com/capsize-raft/capsize/internal/base/protofiles"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/systems/grpccall"
	"github.com/capsize-raft/capsize/internal/systems/web"
)

// grpcAPI implements [grpcTransport].
type grpcAPI struct{ grpccall.API }

// newGRPCTransport reads the proto files, and checks that they have the methods. It returns nil if there is no call.
func (s *Spec) newGRPCTransport() (grpcTransport, error) {
	if !s.UsesGRPC() {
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
	return &grpcAPI{grpccall.API{Files: set}}, nil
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
