package grpccall

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/protofiles"
)

// API holds the types of a system. It is safe for concurrent use.
type API struct {
	// Files has the types that were read from files. If it is nil, the first node that answers is asked for each type.
	Files *protofiles.Set

	mu        sync.Mutex // It is never held during a request, so a node that hangs delays no call of another node.
	reflected map[protoreflect.FullName]*protofiles.Set
}

// maxReflected bounds the cached names, because a server can name any type in its answers.
const maxReflected = 1000

// typesWith returns the set in which a service or a message must be, if it exists.
func (c Call) typesWith(name protoreflect.FullName) (*protofiles.Set, error) {
	api := c.API
	if api.Files != nil {
		return api.Files, nil
	}
	api.mu.Lock()
	set := api.reflected[name]
	api.mu.Unlock()
	if set != nil {
		return set, nil
	}
	set, err := c.reflectOn(name)
	if err != nil {
		return nil, err
	}
	api.mu.Lock()
	defer api.mu.Unlock()
	if api.reflected == nil || len(api.reflected) >= maxReflected {
		api.reflected = make(map[protoreflect.FullName]*protofiles.Set)
	}
	api.reflected[name] = set
	return set, nil
}

func (c Call) findMethod(name string) (protoreflect.MethodDescriptor, error) {
	service, _, _ := strings.Cut(name, "/")
	set, err := c.typesWith(protoreflect.FullName(service))
	if err != nil {
		return nil, err
	}
	if set.Files.NumFiles() > 0 {
		return UnaryMethod(set, name)
	}
	services, err := c.listServices()
	if err != nil {
		return nil, err
	}
	if slices.Contains(services, service) {
		return nil, fmt.Errorf("the server's reflection does not describe %s; %s", service, useFiles)
	}
	return nil, fmt.Errorf("the server has no service %q; %s", service, mistakes.Suggest(service, services))
}

// UnaryMethod returns the method with a name such as kv.Store/Get, or an error that says why it cannot be called.
func UnaryMethod(set *protofiles.Set, name string) (protoreflect.MethodDescriptor, error) {
	found, _ := set.Files.FindDescriptorByName(protoreflect.FullName(strings.Replace(name, "/", ".", 1)))
	method, isMethod := found.(protoreflect.MethodDescriptor)
	if !isMethod {
		known := lists.Map(set.Methods(), protofiles.MethodName)
		if len(known) == 0 {
			return nil, errors.New("the proto files declare no service")
		}
		return nil, fmt.Errorf("unknown gRPC method %q; %s", name, mistakes.Suggest(name, known))
	}
	if method.IsStreamingClient() || method.IsStreamingServer() {
		return nil, fmt.Errorf("%s is a streaming method, but a system file can only call unary ones; use another method "+
			"or a client program", name)
	}
	if err := protofiles.CheckComplete(method.Input(), method.Output()); err != nil {
		return nil, fmt.Errorf("%s: %w; %s", name, err, useFiles)
	}
	return method, nil
}

const useFiles = "list the server's .proto files under the key protos"
