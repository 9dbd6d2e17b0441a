package traceback

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Frame is a place in the code of a program. One of its fields may be empty.
type Frame struct {
	Function string
	File     string // with the line: "raft.py:81"
}

func (f Frame) String() string {
	if f.File == "" || f.Function == "" {
		return f.File + f.Function
	}
	return f.Function + " (" + f.File + ")"
}

// located is a frame with its lines, from first to before end.
type located struct {
	Frame
	first, end int
}

// framePatterns match a frame of one line. Each has some of the groups "function", "file" and "line".
var framePatterns = []*lazy.Regexp{
	// Python
	lazy.Compile(`^[ |]+File "(?P<file>[^"]+)", line (?P<line>\d+),? in (?P<function>.+)`),
	// Java
	lazy.Compile(`^\s+at (?:\S*/)?(?P<function>[^\s(/]+)\((?:(?P<file>[^:)]+):(?P<line>\d+)|[^)]*)\)`),
	// Rust
	lazy.Compile(`^thread '.* panicked at (?:'.*', )?(?P<file>[^\s:]+):(?P<line>\d+):\d+:?$`),
	// Sanitizers, with and without debugging information
	lazy.Compile(`^\s*#\d+ (?:0x\w+ in )?(?P<function>.+?) (?P<file>[^\s(]+?):(?P<line>\d+)(?::\d+)?(?: \(.*\))?$`),
	lazy.Compile(`^\s*#\d+ 0x\w+ in (?P<function>.+?) \(.*\+0x\w+\)`),
	lazy.Compile(`^(?P<file>\S+?):(?P<line>\d+):\d+: runtime error: `),
	// The assertions of glibc, of musl and BSD, and of glog
	lazy.Compile(`(?P<file>\S+):(?P<line>\d+): (?P<function>.+): Assertion .*' failed`),
	lazy.Compile(`^Assertion failed: .* \((?P<file>\S+): (?P<function>\S+): (?P<line>\d+)\)$`),
	lazy.Compile(`^F\d{4,8} [^\]]* (?P<file>[^\s\]]+):(?P<line>\d+)\] `),
}

// Go and Rust print the function on one line, and its file on the next.
var (
	goFunction   = lazy.Compile(`^\s*(\S+)\([^()]*\)$`)
	goFile       = lazy.Compile(`^\s+(\S.*\.(?:go|s):\d+)(?: |$)`)
	rustFunction = lazy.Compile(`^\s+\d+: +(?:0x\w+ - )?(.+?)(?:::h[0-9a-f]{16})?$`)
	rustFile     = lazy.Compile(`^\s+at (\S+?:\d+)(?::\d+)?$`)
)

// frameAt returns the frame that begins at a line.
func frameAt(lines []string, at int) (frame located, is bool) {
	next := ""
	if at+1 < len(lines) {
		next = lines[at+1]
	}
	if function, file := goFunction.FindStringSubmatch(lines[at]), goFile.FindStringSubmatch(next); function != nil &&
		file != nil {
		return located{Frame{function[1], file[1]}, at, at + 2}, true
	}
	if function := rustFunction.FindStringSubmatch(lines[at]); function != nil {
		if file := rustFile.FindStringSubmatch(next); file != nil {
			return located{Frame{function[1], file[1]}, at, at + 2}, true
		}
		return located{Frame{Function: function[1]}, at, at + 1}, true
	}
	for _, pattern := range framePatterns {
		match := pattern.FindStringSubmatch(lines[at])
		if match == nil {
			continue
		}
		group := func(name string) string {
			if i := pattern.SubexpIndex(name); i >= 0 {
				return match[i]
			}
			return ""
		}
		file := strings.TrimSuffix(group("file")+":"+group("line"), ":")
		return located{Frame{group("function"), file}, at, at + 1}, true
	}
	return frame, false
}

var (
	// runtimeFile matches the files of standard libraries, of sanitizers, and of Capsize's own virtual time.
	runtimeFile = lazy.Compile(`/lib(64)?/python[\d.]+/|^<|^/rustc/|(^|/)library/(std|core|alloc)/|libsanitizer/|` +
		`compiler-rt/|^/usr/include/|/include/c\+\+/|(^|/)(sysdeps|csu|nptl|stdlib)/[\w/.-]+\.[chS]:|` +
		`capsize[^/]*/internal/(virtual|base/hooks)/`)
	runtimeFunction = lazy.Compile(`^(<*(std|core|alloc)(\[\w+\])?::|<\S+ as (std|core|alloc)\b|__rust|rust_|` +
		`<unknown>|__(interceptor|[a-z]*san|sanitizer|libc|GI_|gnu_cxx|cxa|assert)|_start$|operator (new|delete)|` +
		`(java|javax|jdk|sun|kotlin|scala|clojure)\.[\w.$]+\.[\w$<>]+$|panic$)`)
	// goLibrary matches a function of Go's standard library. A module need not have a dot in its name, so they are listed.
	goLibrary = lazy.Compile(`^(archive|bufio|bytes|cmp|compress|container|context|crypto|database|encoding|errors|` +
		`flag|fmt|hash|internal|io|iter|log|maps|math|net|os|path|reflect|regexp|runtime|slices|sort|strconv|strings|sync|` +
		`syscall|testing|text|time|unicode|vendor)[./]`)
	// reporter matches a function that only reports the failure of its caller, such as that of a logger.
	reporter = lazy.Compile(`^(go\.uber\.org/zap|github\.com/(sirupsen/logrus|rs/zerolog))|` +
		`(?i:(^|[.:])_?((panic|fatal)(f|ln|w)?|assert(f|_?true|_?equals?|_?eq)?|check(state|argument|notnull)|` +
		`verify|verifier))$`)
	dependencyFile = lazy.Compile(`(site|dist)-packages/|@v\d|/\.cargo/(registry|git)/|(^|/)(vendor|third_party)/`)
	// dependencyFunction matches common libraries of Java, whose frames have no path.
	dependencyFunction = lazy.Compile(`^(io\.(netty|grpc)|com\.google\.(common|protobuf)|org\.(slf4j|rocksdb|` +
		`springframework|apache\.(commons|logging)))\.`)
)

func (f Frame) isDependency() bool {
	return dependencyFile.MatchString(f.File) || dependencyFunction.MatchString(f.Function)
}

func (f Frame) isRuntime() bool {
	ofGo := strings.Contains(f.File, ".go:") || strings.Contains(f.File, ".s:")
	return runtimeFile.MatchString(f.File) && !strings.Contains(f.File, "-packages/") ||
		runtimeFunction.MatchString(f.Function) || ofGo && goLibrary.MatchString(f.Function) ||
		reporter.MatchString(f.Function)
}

// ownFrame returns the innermost frame of the system's own code, or else of a dependency.
func (b block) ownFrame(lines []string) located {
	var frames, outer []located // innermost first
	for at, line := range lines {
		// The frames before such a line have only passed an earlier failure on.
		isEarlier := b.format == java && strings.HasPrefix(line, "Caused by: ") ||
			b.format == golang && strings.HasPrefix(line, "panic(")
		if isEarlier {
			outer = slices.Concat(frames, outer)
			frames = nil
		}
		if frame, is := frameAt(lines, at); is && !frame.isRuntime() {
			frames = append(frames, frame)
		}
	}
	frames = append(frames, outer...)
	if b.format == python {
		slices.Reverse(frames)
	}
	if len(frames) == 0 {
		return located{}
	}
	own := max(0, slices.IndexFunc(frames, func(f located) bool { return !f.isDependency() }))
	if next := own + 1; next < len(frames) && frames[own].Function == "" &&
		strings.HasSuffix(frames[next].File, frames[own].File) {
		own = next // the backtrace repeats the place of the message, with its function
	}
	return frames[own]
}
