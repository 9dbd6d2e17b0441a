package rpc

import "runtime"

// CapsizeDefaultServer returns the process's own DefaultServer.
func CapsizeDefaultServer() **Server {
	return runtime.CapsizeStandardVar(&DefaultServer, 9, func(own **Server) { *own = NewServer() })
}
