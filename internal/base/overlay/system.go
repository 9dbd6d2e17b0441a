package overlay

import (
	"runtime"
	"slices"
)

// ProcessVariables are the exported variables of the standard library of which each process of a simulated program has
// its own. For os.Args the function os.CapsizeArgs returns its address, and so on.
var ProcessVariables = []string{
	"os.Args", "flag.CommandLine", "flag.Usage", "net/http.DefaultServeMux", "net/http.DefaultClient",
	"net/http.DefaultTransport", "net/rpc.DefaultServer",
}

// programEdits give the processes of a simulated program their own variables, system calls and network. They have no
// effect in other binaries.
var programEdits = programEditsFor(runtime.GOOS)

func programEditsFor(goos string) []edit {
	if goos == "windows" { // its package net has other internals, and only Linux simulates whole programs
		return slices.Concat(variableEdits, systemEdits)
	}
	return slices.Concat(variableEdits, systemEdits, networkEdits)
}

// first puts a statement at the beginning of a function.
func first(file, function, statement string) edit {
	return edit{file: file, old: "\nfunc " + function + " {\n", new: "\nfunc " + function + " { " + statement + "\n"}
}

// every replaces a text that occurs at least once.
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
	after("os/exec.go", "func Getpid() int {", inProgram+"return 1000 };"), // the same in every run
	first("os/proc.go", "Exit(code int)", inProcess+"p.Exit(code) }"),
	first("os/file_posix.go", "(f *File) write(b []byte) (n int, err error)",
		"if f.capsizeIsOutput() { return syscall.Write(f.pfd.Sysfd, b) }"),
	// No signal reaches a simulated process.
	first("os/signal/signal.go", "Notify(c chan<- os.Signal, sig ...os.Signal)", inProgram+"return }"),
	first("os/signal/signal.go", "cancel(sigs []os.Signal, action func(int))", inProgram+"return }"),
	{file: "os/signal/signal.go", old: "\nimport (\n", new: "\nimport (\"runtime\"\n"},
}

const (
	simulated = "if fd.capsize != nil { return "
	unhandled = "if c.capsize != nil { return 0, nil, false }"
	copied    = ") (written int64, err error, handled bool)"
)

var networkEdits = []edit{
	{file: "net/fd_posix.go", old: "\ntype netFD struct {\n", new: "\ntype netFD struct { capsize capsizeSocket\n"},
	{
		file: "net/sock_posix.go", old: "\ts, err := sysSocket(",
		new: "\tif capsizeInProgram() { return capsizeOpen(ctx, net, family, laddr, raddr) }; s, err := sysSocket(",
	},
	first("net/fd_posix.go", "(fd *netFD) Close() error", simulated+"fd.capsize.Close() }"),
	first("net/fd_posix.go", "(fd *netFD) shutdown(how int) error", simulated+"fd.capsizeShutdown(how) }"),
	first("net/fd_posix.go", "(fd *netFD) Read(p []byte) (n int, err error)",
		simulated+"capsizeCount(fd.capsizeConn().Read(p)) }"),
	first("net/fd_posix.go", "(fd *netFD) Write(p []byte) (nn int, err error)",
		simulated+"capsizeCount(fd.capsizeConn().Write(p)) }"),
	first("net/fd_posix.go", "(fd *netFD) SetDeadline(t time.Time) error",
		simulated+"capsizeCause(fd.capsize.SetDeadline(t)) }"),
	first("net/fd_posix.go", "(fd *netFD) SetReadDeadline(t time.Time) error",
		simulated+"capsizeCause(fd.capsizeConn().SetReadDeadline(t)) }"),
	first("net/fd_posix.go", "(fd *netFD) SetWriteDeadline(t time.Time) error",
		simulated+"capsizeCause(fd.capsizeConn().SetWriteDeadline(t)) }"),
	first("net/fd_unix.go", "(fd *netFD) accept() (netfd *netFD, err error)", simulated+"fd.capsizeAccept() }"),
	first("net/writev_unix.go", "(fd *netFD) writeBuffers(v *Buffers) (n int64, err error)",
		simulated+"fd.capsizeWriteBuffers(v) }"),
	first("net/splice_linux.go", "spliceFrom(c *netFD, r io.Reader"+copied, unhandled),
	first("net/sendfile.go", "sendFile(c *netFD, r io.Reader"+copied, unhandled),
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
