package disk

import (
	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// mountLayer is like [fs.Mount], but the writes with which the kernel saves the pages of a mapped file have no caller.
func mountLayer(dir string, top *node, options *fs.Options) (*fuse.Server, error) {
	server, err := fuse.NewServer(anonymousWriteback{fs.NewNodeFS(top, options)}, dir, &options.MountOptions)
	if err != nil {
		return nil, err
	}
	go server.Serve()
	return server, server.WaitMount()
}

// anonymousWriteback removes the caller from writes that come from the page cache. The layer recognizes such a write by
// the missing caller, because package fs does not pass on its flags. Older kernels name no caller for it, but Linux 7.3
// names one.
type anonymousWriteback struct{ fuse.RawFileSystem }

func (a anonymousWriteback) Write(cancel <-chan struct{}, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	return a.RawFileSystem.Write(cancel, withoutCallerOfWriteback(in), data)
}

func (a anonymousWriteback) Writev(cancel <-chan struct{}, in *fuse.WriteIn, data [][]byte) (uint32, fuse.Status) {
	return a.RawFileSystem.Writev(cancel, withoutCallerOfWriteback(in), data)
}

func withoutCallerOfWriteback(in *fuse.WriteIn) *fuse.WriteIn {
	if in.WriteFlags&fuse.WRITE_CACHE != 0 {
		in.Pid = 0
	}
	return in
}
