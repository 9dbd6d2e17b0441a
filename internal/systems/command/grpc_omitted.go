//go:build capsize_no_grpc

package command

import "errors"

// newGRPCTransport has no transport in the simulator of a system without gRPC calls, which is built with this file's
// tag so that it need not compile the libraries.
func (s *Spec) newGRPCTransport() (grpcTransport, error) {
	if s.UsesProtos() {
		return nil, errors.New("this simulation was built without gRPC")
	}
	return nil, nil
}

// SnapshotAsJSON returns nil, because a file with the key snapshot-message gets a simulator with those libraries.
func (*Spec) SnapshotAsJSON() (func(snapshot []byte) ([]byte, error), error) { return nil, nil }
