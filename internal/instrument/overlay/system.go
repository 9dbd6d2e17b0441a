package overlay

import "slices"

// ProcessVariables lists the exported variables of the standard library that each simulated process needs its own copy
// of. The overlay adds a function that returns the address of that copy, such as os.CapsizeArgs for os.Args.
var ProcessVariables = []string{
	"os.Args", "flag.CommandLine", "flag.Usage", "net/http.DefaultServeMux", "net/http.DefaultClient",
	"net/http.DefaultTransport", "net/rpc.DefaultServer",
}

// programEdits give the processes of a simulated program their own variables, system calls and network. They have no
// effect in other binaries.
var programEdits = slices.Concat(variableEdits, systemEdits, signalEdits, pollEdits, networkEdits)

// first returns an edit that inserts a statement at the beginning of a function.
func first(file, function, statement string) edit {
	return edit{file: file, old: "\nfunc " + function + " {\n", new: "\nfunc " + function + " { " + statement + "\n"}
}

// every returns an edit that replaces all occurrences of old. There must be at least one.
func every(file, old, replacement string) edit {
	return edit{file: file, old: old, new: replacement, times: anyNumber}
}

var variableEdits = []edit{
	first("runtime/proc.go", "doInit1(t *initTask)", "if capsizeIsCopy(t) { return }"),
	every("flag/flag.go", "CommandLine.", "(*CapsizeCommandLine())."),
	every("flag/flag.go", "os.Args", "(*os.CapsizeArgs())"),
	every("flag/flag.go", "\n\tUsage()\n", "\n\t(*CapsizeUsage())()\n"),
	every("log/log.go", "\tstd.", "\tcapsizeStd()."),
	every("log/log.go", "return std", "return capsizeStd()"),
	every("log/slog/logger.go", "defaultLogger.", "capsizeDefault()."),
	every("regexp/regexp.go", "return compile(expr, syntax.Perl, false)", "return capsizeCompile(expr)"),
	every("expvar/expvar.go", "vars.", "capsizeVars()."),
	every("net/http/server.go", "\tDefaultServeMux.", "\t(*CapsizeDefaultServeMux())."),
	every("net/http/server.go", "handler = DefaultServeMux", "handler = *CapsizeDefaultServeMux()"),
	every("net/http/client.go", "return DefaultClient.", "return (*CapsizeDefaultClient())."),
	every("net/http/client.go", "return DefaultTransport", "return *CapsizeDefaultTransport()"),
	every("net/http/httputil/reverseproxy.go", "= http.DefaultTransport", "= *http.CapsizeDefaultTransport()"),
	every("net/rpc/server.go", "DefaultServer.", "(*CapsizeDefaultServer())."),
	every("database/sql/sql.go", "drivers[", "capsizeDrivers()["),
	every("database/sql/sql.go", "Keys(drivers)", "Keys(capsizeDrivers())"),
	every("math/rand/rand.go", "globalRandGenerator.", "capsizeGenerator()."),
	every("math/rand/v2/rand.go", "globalRand.", "capsizeGenerator()."),
}

const (
	inProgram = "if runtime.CapsizeInProgram() { "
	inProcess = "if p := runtime.CapsizeCurrent(); p != nil { "
	results   = " uintptr) (r1, r2 uintptr, err Errno)"
)

var systemEdits = []edit{
	first("syscall/syscall_linux.go", "Syscall(trap, a1, a2, a3"+results,
		inProgram+"return capsizeCall(trap, a1, a2, a3, 0, 0, 0) }"),
	first("syscall/syscall_linux.go", "Syscall6(trap, a1, a2, a3, a4, a5, a6"+results,
		inProgram+"return capsizeCall(trap, a1, a2, a3, a4, a5, a6) }"),
	first("syscall/syscall_linux.go", "RawSyscall6(trap, a1, a2, a3, a4, a5, a6"+results,
		inProgram+"return capsizeCall(trap, a1, a2, a3, a4, a5, a6) }"),
	first("syscall/env_unix.go", "Getenv(key string) (value string, found bool)",
		inProcess+"return capsizeGetenv(p, key) }"),
	first("syscall/env_unix.go", "Setenv(key, value string) error",
		inProcess+`return capsizeSetenv(p, key, key+"="+value) }`),
	first("syscall/env_unix.go", "Unsetenv(key string) error", inProcess+"return capsizeSetenv(p, key) }"),
	first("syscall/env_unix.go", "Clearenv()", inProcess+"p.SetEnviron(nil); return }"),
	first("syscall/env_unix.go", "Environ() []string", inProcess+"return append([]string{}, p.Environ()...) }"),
	first("syscall/exec_unix.go", "forkExec(argv0 string, argv []string, attr *ProcAttr) (pid int, err error)",
		`if capsizeRefuses("a child process") { return 0, ENOSYS }`),
	first("os/exec.go", "StartProcess(name string, argv []string, attr *ProcAttr) (*Process, error)",
		inProgram+"return nil, capsizeRefuseProcess(name) }"),
	// The process ID is constant, so that it cannot make two runs differ.
	after("os/exec.go", "func Getpid() int {", inProgram+"return 1000 };"),
	first("os/proc.go", "Exit(code int)", inProcess+"p.Exit(code) }"),
	first("os/file_posix.go", "(f *File) write(b []byte) (n int, err error)",
		"if f.capsizeIsOutput() { return syscall.Write(f.pfd.Sysfd, b) }"),
	first("os/file_posix.go", "(f *File) read(b []byte) (n int, err error)",
		"if f.capsizeIsInput() { return capsizeReadInput(b) }"),
	// A process must not close os.Stdin, os.Stdout or os.Stderr, because all simulated processes share them.
	first("os/file_unix.go", "(file *file) close() error",
		"if file != nil && (file.stdoutOrErr || file.pfd.Sysfd == syscall.Stdin) && runtime.CapsizeInProgram() "+
			"{ return nil }"),
	// The following system calls need their own edits, because they bypass Syscall, Syscall6 and RawSyscall6.
	every("syscall/zsyscall_linux_amd64.go", "rawSyscallNoError(", "capsizeCallNoError("),
	every("syscall/zsyscall_linux_arm64.go", "rawSyscallNoError(", "capsizeCallNoError("),
	every("syscall/syscall_linux_amd64.go", ":= gettimeofday(", ":= capsizeGettimeofday("),
	first("internal/syscall/unix/fcntl_unix.go", "Fcntl(fd int, cmd int, arg int) (int, error)",
		inProgram+"return syscall.CapsizeFcntl(fd, cmd, arg) }"),
	after("internal/syscall/unix/fcntl_unix.go", "\nimport (", `"runtime"`),
}

const withSignals = "if p := capsizeProcess(); p != nil { "

var signalEdits = []edit{
	first("os/signal/signal.go", "Notify(c chan<- os.Signal, sig ...os.Signal)",
		withSignals+"p.NotifySignals(c, sig); return }"),
	first("os/signal/signal.go", "Stop(c chan<- os.Signal)", withSignals+"p.StopSignals(c); return }"),
	first("os/signal/signal.go", "Ignore(sig ...os.Signal)", withSignals+"p.IgnoreSignals(sig); return }"),
	first("os/signal/signal.go", "Reset(sig ...os.Signal)", withSignals+"p.ResetSignals(sig); return }"),
	first("os/signal/signal.go", "Ignored(sig os.Signal) bool", withSignals+"return p.IgnoresSignal(sig) }"),
}

const (
	pollFile  = "internal/poll/fd_poll_runtime.go"
	simulated = "if pd.capsize != nil { "
)

// pollEdits replace the runtime's poller with a simulated one. Packages net and os work on top of it as usual, and
// still make their system calls.
var pollEdits = []edit{
	after(pollFile, "\ntype pollDesc struct {", " capsize capsizePoller"),
	first(pollFile, "(pd *pollDesc) init(fd *FD) error", "if capsizeInProgram() { return pd.capsizeInit(fd) }"),
	first(pollFile, "(pd *pollDesc) close()", simulated+"pd.runtimeCtx = 0; return }"),
	first(pollFile, "(pd *pollDesc) evict()", simulated+"pd.capsize.Evict(); return }"),
	first(pollFile, "(pd *pollDesc) prepare(mode int, isFile bool) error",
		simulated+"return convertErr(pd.capsize.Prepare(mode), isFile) }"),
	first(pollFile, "(pd *pollDesc) wait(mode int, isFile bool) error",
		simulated+"return convertErr(pd.capsize.Wait(mode), isFile) }"),
	before(pollFile, "runtime_pollSetDeadline(fd.pd.runtimeCtx, d, mode)",
		"if fd.pd.capsize != nil { fd.pd.capsize.SetDeadline(d, mode); return nil };"),
	// Splice is turned off, because its pool of pipes would pass descriptors from one node to another.
	first("internal/poll/splice_linux.go", "Splice(dst, src *FD, remain int64) (written int64, handled bool, err error)",
		"if capsizeInProgram() { return 0, false, nil }"),
}

// networkEdits keep package net from asking the real machine about interfaces, protocols and host names.
var networkEdits = []edit{
	first("net/interface_linux.go", "interfaceTable(ifindex int) ([]Interface, error)",
		"if capsizeInProgram() { return capsizeSystem().Interfaces(ifindex), nil }"),
	first("net/interface_linux.go", "interfaceAddrTable(ifi *Interface) ([]Addr, error)",
		"if capsizeInProgram() { return capsizeSystem().InterfaceAddrs(ifi), nil }"),
	first("net/interface_linux.go", "interfaceMulticastAddrTable(ifi *Interface) ([]Addr, error)",
		"if capsizeInProgram() { return nil, nil }"),
	first("net/mptcpsock_linux.go", "supportsMultipathTCP() bool", "if capsizeInProgram() { return false }"),
	first("net/ipsock_posix.go", "(p *ipStackCapabilities) probe()",
		"if capsizeInProgram() { p.ipv4Enabled, p.ipv6Enabled, p.ipv4MappedIPv6Enabled = true, true, true; return }"),
	first("net/lookup.go",
		"(r *Resolver) lookupIPAddr(ctx context.Context, network, host string) ([]IPAddr, error)",
		"if capsizeIsName(host) { return capsizeLookup(host) }"),
	first("net/lookup.go", "(r *Resolver) LookupHost(ctx context.Context, host string) (addrs []string, err error)",
		"if capsizeIsName(host) { return capsizeLookupHost(host) }"),
	first("net/lookup_unix.go", "(r *Resolver) lookupAddr(ctx context.Context, addr string) ([]string, error)",
		"if capsizeInProgram() { return nil, capsizeNoSuchHost(addr) }"),
	first("net/dnsclient_unix.go", "(r *Resolver) lookup(ctx context.Context, name string, qtype dnsmessage.Type, "+
		"conf *dnsConfig) (dnsmessage.Parser, string, error)",
		`if capsizeInProgram() { return dnsmessage.Parser{}, "", capsizeNoSuchHost(name) }`),
}
