package faultspec

import "github.com/capsize-raft/capsize/internal/base/lazy"

// injectedError matches the errors in [Errnos] and the errors that resource limits cause. It knows their messages in
// glibc, musl and libuv, their names in C and Erlang, and their numbers on Linux.
var injectedError = lazy.Compile(`(?i)input/output error|\bi/o error|no space left on device|read-only file system` +
	`|quota exceeded|too many open files|no file descriptors available|(cannot|could not) allocate memory` +
	`|out of memory|resource temporarily unavailable|\b(EIO|ENOSPC|EROFS|EDQUOT|EMFILE|ENOMEM|EAGAIN)\b` +
	`|\b(err(no)?|os error)\W{1,3}(5|11|12|24|28|30|122)\b`)

// InjectedErrorPattern returns the regular expression of [NamesInjectedError].
func InjectedErrorPattern() string { return injectedError.String() }

// NamesInjectedError reports whether the output of a program mentions an error of the operating system that an injected
// fault can cause.
func NamesInjectedError(text string) bool { return injectedError.MatchString(text) }
