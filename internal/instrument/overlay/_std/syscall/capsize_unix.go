//go:build unix

package syscall

// CapsizeFcntl is for package internal/syscall/unix, which otherwise calls fcntl through the runtime.
func CapsizeFcntl(fd, command, argument int) (int, error) { return fcntl(fd, command, argument) }
