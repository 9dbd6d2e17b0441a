package main

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"
)

// habits has all habits that the flag -habit selects.
var habits = merged(map[string]behaviour{"none": {}}, protocolHabits, contentHabits, logHabits, nodeHabits)

func merged(all map[string]behaviour, tables ...map[string]behaviour) map[string]behaviour {
	for _, table := range tables {
		maps.Copy(all, table)
	}
	return all
}

// protocolHabits change how an answer is sent, but not what an HTTP client makes of it.
var protocolHabits = map[string]behaviour{
	"gzip-if-asked": {source: "nginx with gzip on", answer: func(x *exchange, next handler) {
		next(x)
		if strings.Contains(x.request.Header.Get("Accept-Encoding"), "gzip") {
			compress(x, "gzip")
		}
	}},
	"gzip":    {source: "nginx with gzip_static always", answer: compressing("gzip")},
	"deflate": {source: "an object in S3 with Content-Encoding", answer: compressing("deflate")},
	"zstd":    {source: "an object in S3 with Content-Encoding", answer: compressing("zstd")},
	"chunks":  {source: "Node.js", answer: after(chunk)},
	"trailers": {source: "Envoy", answer: after(func(x *exchange) {
		chunk(x)
		x.response.Trailer = http.Header{"Server-Timing": {"total;dur=1"}}
	})},
	"no-length": {source: "Python's http.server", answer: after(func(x *exchange) {
		x.lacksLength, x.response.Close, x.response.ProtoMinor = true, true, 0
	})},
	"one-request": {source: "Gunicorn's sync worker", answer: after(func(x *exchange) { x.response.Close = true })},
	"few-requests": {
		source: "nginx with keepalive_requests", answer: after(func(x *exchange) { x.response.Close = x.number == 5 }),
	},
	"idle-timeout": {source: "Node.js with keepAliveTimeout", answer: after(func(x *exchange) {
		send := x.send
		x.send = func(conn net.Conn, wire []byte) error {
			_ = conn.SetReadDeadline(time.Now().Add(150 * time.Millisecond)) // The write fails too if this does.
			return send(conn, wire)
		}
	})},
	"late-body": {source: "Python's http.server", answer: after(func(x *exchange) {
		send := x.send
		x.send = func(conn net.Conn, wire []byte) error {
			end := len(wire) - len(x.body)
			_ = send(conn, wire[:end]) // The second write fails too if this does.
			time.Sleep(40 * time.Millisecond)
			return send(conn, wire[end:])
		}
	})},
	"early-hints": {source: "Puma", answer: onWire(func(head string) string {
		return "HTTP/1.1 103 Early Hints\r\nLink: </style.css>; rel=preload\r\n\r\n" + head
	})},
	"no-reason": {source: "Tomcat", answer: onWire(func(head string) string {
		return regexp.MustCompile(`^(\S+ \d+ )[^\r]*`).ReplaceAllString(head, "$1")
	})},
	"small-letters": {source: "hyper and Uvicorn", answer: onWire(func(head string) string {
		return regexp.MustCompile(`\n[\w-]+:`).ReplaceAllStringFunc(head, strings.ToLower)
	})},
	"large-header": {source: "ASP.NET Core's cookies", answer: after(func(x *exchange) {
		x.response.Header["Set-Cookie"] = slices.Repeat([]string{"session=" + strings.Repeat("a", 4000)}, 4)
	})},
	"continues": {source: "IIS", answer: onWire(func(head string) string {
		return "HTTP/1.1 100 Continue\r\n\r\n" + head
	})},
	"bare-line-feeds": {source: "CGI scripts of BusyBox", answer: onWire(func(head string) string {
		return strings.ReplaceAll(head, "\r\n", "\n")
	})},
	"two-lengths": {source: "a proxy that repeats a header", answer: onWire(func(head string) string {
		return regexp.MustCompile(`\r\nContent-Length: \d+`).ReplaceAllString(head, "$0$0")
	})},
	"chunk-extensions": {source: "the signed chunks of S3", answer: after(func(x *exchange) {
		chunk(x)
		x.rewire(func(wire string) string {
			return regexp.MustCompile(`\r\n([0-9a-f]+)\r\n`).ReplaceAllString(wire, "\r\n$1;chunk-signature=ad80\r\n")
		})
	})},
	"extra-line": {source: "PHP with text after its closing tag", answer: after(func(x *exchange) {
		x.rewire(func(wire string) string { return wire + "\r\n" })
	})},
	"slash-307": {source: "FastAPI", answer: addingSlash(http.StatusTemporaryRedirect)},
	"slash-308": {source: "Flask", answer: addingSlash(http.StatusPermanentRedirect)},
	"slash-301": {source: "Django", answer: addingSlash(http.StatusMovedPermanently)},
}

func compress(x *exchange, encoding string) {
	var packed bytes.Buffer
	var writer io.WriteCloser
	switch encoding {
	case "gzip":
		writer = gzip.NewWriter(&packed)
	case "deflate":
		writer = zlib.NewWriter(&packed)
	default:
		writer = must(zstd.NewWriter(&packed, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(zstd.MinWindowSize)))
	}
	must(writer.Write(x.body))
	_ = writer.Close() // A buffer cannot fail.
	x.body = packed.Bytes()
	x.response.Header.Set("Content-Encoding", encoding)
}

func compressing(encoding string) middleware {
	return after(func(x *exchange) { compress(x, encoding) })
}

func chunk(x *exchange) { x.lacksLength, x.response.TransferEncoding = true, []string{"chunked"} }

// addingSlash redirects to the path with a slash at its end. With 301 it leaves out the requests that would become GET.
func addingSlash(code int) middleware {
	return func(x *exchange, next handler) {
		target := *x.request.URL
		path, hasSlash := strings.CutSuffix(target.Path, "/")
		rawPath := strings.TrimSuffix(target.EscapedPath(), "/")
		wouldChangeMethod := code == http.StatusMovedPermanently && x.request.Method != http.MethodGet
		if hasSlash || wouldChangeMethod {
			x.request.URL.Path, x.request.URL.RawPath = path, rawPath
			next(x)
			return
		}
		target.Path, target.RawPath = path+"/", rawPath+"/"
		x.redirect(code, target.String())
	}
}

// contentHabits change the text of an answer.
var contentHabits = map[string]behaviour{
	"indented": {source: "Flask in debug mode", answer: after(func(x *exchange) {
		x.body = append(must(json.MarshalIndent(json.RawMessage(x.body), "", "  ")), '\n')
	})},
	"byte-order-mark": {source: ".NET's Encoding.UTF8", answer: after(func(x *exchange) {
		x.body = append([]byte("\ufeff"), x.body...)
	})},
	"quoted-numbers": {source: "grpc-gateway", answer: after(func(x *exchange) { x.replace(`":(\d+)`, `":"$1"`) })},
	"floats":         {source: "Gson's maps", answer: after(func(x *exchange) { x.replace(`":(\d+)`, `":$1.0`) })},
	"exponents":      {source: "Jackson's doubles", answer: after(func(x *exchange) { x.replace(`":(\d)(\d\d)\b`, `":$1.${2}E2`) })},
	"omitted-zeros": {source: "the JSON of protobuf", answer: after(func(x *exchange) {
		x.replace(`,"\w+":(0|""|false|null)([,}])`, `$2`)
	})},
	"error-details": {source: "Spring's ProblemDetail", answer: after(func(x *exchange) {
		if !x.isOK() {
			x.response.Header.Set("Content-Type", "application/problem+json")
			x.replace(`^\{`, `{"type":"about:blank","errors":[{"value":0,"trace":"at Api.handle(Api.java:7)"}],`)
		}
	})},
	"error-pages": {source: "nginx as a proxy", answer: after(func(x *exchange) {
		if x.response.StatusCode >= http.StatusInternalServerError {
			x.response.Header.Set("Content-Type", "text/html")
			x.body = []byte("<html>\r\n<body><center><h1>Bad Gateway</h1></center></body>\r\n</html>\r\n")
		}
	})},
}

var numbers = regexp.MustCompile(`\d+`)

// logHabits change the lines of the log.
var logHabits = map[string]behaviour{
	"coloured-level": {source: "zerolog's ConsoleWriter", format: func(level, message string) string {
		return plainLine("\x1b[32m"+level+"\x1b[0m", "\x1b[1m"+message+"\x1b[0m")
	}},
	"coloured-numbers": {source: "Python's rich", format: func(level, message string) string {
		return plainLine(level, numbers.ReplaceAllString(message, "\x1b[1;38:5:36m$0\x1b[m"))
	}},
	"hyperlinks": {source: "Python's rich", format: func(level, message string) string {
		return plainLine(level, strings.Replace(message, " ", " \x1b]8;id=1;file:///raft.py\x1b\\", 1)+"\x1b]8;;\x1b\\")
	}},
	"json-lines": {source: "zap", format: func(level, message string) string {
		return string(must(json.Marshal(map[string]any{"level": level, "ts": time.Now().Unix(), "msg": message}))) + "\n"
	}},
	"logfmt": {source: "logrus and slog", format: func(level, message string) string {
		return fmt.Sprintf("time=%s level=%s msg=%s\n", time.Now().Format(time.RFC3339), level, strconv.Quote(message))
	}},
	"klog": {source: "klog", format: func(level, message string) string {
		return fmt.Sprintf("%.1s%s       1 raft.go:81] %s\n", level, time.Now().Format("0102 15:04:05.000000"), message)
	}},
	"priorities": {source: "sd-daemon", format: prefixing("<6>")},
	"labels":     {source: "Foreman", format: prefixing("12:00:00 web.1  | ")},
	"crlf": {source: "a program under a terminal", format: func(level, message string) string {
		return strings.ReplaceAll(plainLine(level, message), "\n", "\r\n")
	}},
	"progress-bar": {source: "tqdm", format: func(level, message string) string {
		return "\r 40%|████      | 4/10\r\x1b[K" + plainLine(level, message)
	}},
	"octal-escapes": {source: "rsyslog", format: func(level, message string) string {
		return plainLine(level, strings.NewReplacer("\n", "#012", "\t", "#011").Replace(message))
	}},
	"wrapped": {source: "Python's rich without a terminal", format: func(level, message string) string {
		return plainLine(level, regexp.MustCompile(`(.{40,}?) `).ReplaceAllString(message, "$1\n                         "))
	}},
	"zero-bytes": {source: "logrotate with copytruncate", format: func(level, message string) string {
		return strings.Repeat("\x00", 64) + plainLine(level, message)
	}},
	"latin-1": {source: "Java with an old locale", format: func(level, message string) string {
		return plainLine(level, "[M\xe4rz] "+message)
	}},
	"long-fields":  {source: "etcd's slow requests", format: lengthening("%s request=%s")},
	"long-context": {source: "Rust's tracing", format: lengthening("span{%[2]s}: %[1]s")},
	"stack-traces": {source: "zap's AddStacktrace", format: func(level, message string) string {
		return plainLine(level, message) + plainLine("ERROR", "peer is unreachable\n"+string(debug.Stack()))
	}},
	"printed-options": {source: "Kafka's printed configuration", format: func(level, message string) string {
		return plainLine("INFO", "options: panic-on-error=false abort_on_assertion = no") + plainLine(level, message)
	}},
}

// lengthening returns a format that adds 100 KiB to each message but the frequent ones.
func lengthening(layout string) func(level, message string) string {
	return func(level, message string) string {
		if level != "DEBUG" {
			message = fmt.Sprintf(layout, message, strings.Repeat("x", 100<<10))
		}
		return plainLine(level, message)
	}
}

// prefixing returns the format of a supervisor that puts a text before each line of a program.
func prefixing(prefix string) func(level, message string) string {
	return func(level, message string) string {
		return regexp.MustCompile(`(?m)^(.)`).ReplaceAllString(plainLine(level, message), prefix+"$1")
	}
}

// nodeHabits change when a node serves. Further habits of this kind have flags of their own.
var nodeHabits = map[string]behaviour{
	"waits-after-election": {
		source: "YugabyteDB's leader leases",
		answer: refusing("the lease of the last leader has not ended", func(*exchange) bool {
			return isSoonAfterElection(time.Second)
		}),
	},
	"redirects-to-leader": {source: "Vault", answer: func(x *exchange, next handler) {
		s, ok := currentStatus()
		if !ok || !x.isOperation() || s.Leader == "" || s.Leader == *name {
			next(x)
			return
		}
		front := regexp.MustCompile(s.Leader + `=([^,]+)`).FindStringSubmatch(*otherFronts)[1]
		x.redirect(http.StatusTemporaryRedirect, "http://"+front+x.request.URL.RequestURI())
	}},
	"rate-limit": {source: "Consul's request limits", answer: func(x *exchange, next handler) {
		if !x.isOperation() || x.number%9 != 0 {
			next(x)
			return
		}
		x.response.Header.Set("Retry-After", "1")
		x.reply(http.StatusTooManyRequests, map[string]string{"error": "too many requests"})
	}},
	"group-commit": {source: "PostgreSQL's commit_delay", answer: after(func(x *exchange) {
		if x.isOperation() {
			time.Sleep(100 * time.Millisecond)
		}
	})},
	"slow-voter": {source: "a member of etcd in another region", start: func(args []string) []string {
		if *name == "n2" {
			return append(args, "--tick=100ms", "--inflight-messages=1", "--message-bytes=256")
		}
		return args
	}},
	"slow-start": {source: "Spring Boot", start: func(args []string) []string {
		time.Sleep(3 * time.Second)
		return args
	}},
	"graceful-exit": {source: "Kubernetes' preStop", exit: func() {
		say("INFO", "draining the connections")
		time.Sleep(2 * time.Second)
	}},
}
