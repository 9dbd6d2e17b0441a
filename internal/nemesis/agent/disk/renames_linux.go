package disk

import (
	"context"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/nemesis/agent/syncs"
)

// Getattr lets [syncs.RenameWatch] see each call whose path leads through a directory of the layer.
func (n *node) Getattr(ctx context.Context, fh fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	e := n.LoopbackNode.Getattr(ctx, fh, out)
	if caller, ok := fuse.FromContext(ctx); ok && n.IsDir() {
		n.l.renames.Inspect(caller.Pid)
	}
	return e
}

// Getxattr answers the question of [syncs.ReportRename].
func (n *node) Getxattr(ctx context.Context, name string, value []byte) (uint32, syscall.Errno) {
	if name != syncs.Renamed {
		return n.LoopbackNode.Getxattr(ctx, name, value)
	}
	found := n.l.renames.Found()
	if len(found) > len(value) {
		return uint32(len(found)), unix.ERANGE
	}
	return uint32(copy(value, found)), 0
}
