package crashes

import (
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// Erlang prints the state, the last message and the arguments of a process that has crashed. These can have any words,
// such as those of an earlier error, so only the reason in a report counts as a message.

var (
	// erlangReport matches the first line of a report, in the formats of the default handler and of a logger.
	erlangReport = lazy.Compile(`^=\w+ REPORT====|\*\* (Generic server|State machine|gen_event handler) |\bcrasher:`)
	// erlangReason matches the words before the reason.
	erlangReason = lazy.Compile(`\*\* Reason for termination ==?|\bexception (error|exit|throw): |with exit value:` +
		`|^\s+reason: `)
	// erlangStack matches the beginning of a stack, or of the arguments of a call that no clause has matched.
	erlangStack = lazy.Compile(`,\s*\[\{[\w.']+,\s*[^,{]+,\s*(\d+|\[)|\bin (function|call from) |, ancestors: |\bmatching +[\w.']+:`)
	// erlangConsequence matches the reasons of processes that end because another one has.
	erlangConsequence = lazy.Compile(`^[\s*{,]*(noproc|shutdown|killed|normal|nodedown|reached_max_restart_intensity)\b` +
		`|\{error, ?closed\}`)
	// erlangEnd matches the last lines of a runtime whose application has ended. The reason is in an earlier report.
	erlangEnd = lazy.Compile(`^(\{")?Kernel pid terminated|^Crash dump is being written`)
	// erlangShutdown matches such a line if it has no reason of its own.
	erlangShutdown = lazy.Compile(`application_terminated,\w+,shutdown|^Crash dump is being written`)
)

// readErlang reads a line of a report, and reports whether the line is one.
func (p *parser) readErlang(line string) bool {
	mayBegin := line[0] == '=' || strings.Contains(line, "** ") || strings.Contains(line, "crasher:")
	begins := mayBegin && erlangReport.MatchString(line)
	if !begins && !p.inErlangReport {
		return false
	}
	if begins && !isIndented(line) {
		p.add("", heading)
		p.joinsNext = line[0] == '='
	}
	if reason := erlangReason.FindStringIndex(line); reason != nil {
		p.readErlangReason(line[reason[1]:])
		p.inErlangReport = true
		return true
	}
	p.inErlangReport = begins || isIndented(line) || strings.HasPrefix(line, "** ")
	p.joinsNext = p.joinsNext && line[0] == '=' || p.joinsNext && !p.inErlangReport
	return p.inErlangReport
}

// readErlangReason reads a reason that begins with some text, and may continue on the next lines.
func (p *parser) readErlangReason(text string) {
	const maxLines = 40
	indentation := func(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }
	end := p.at + 1
	for ; end < min(len(p.lines), p.at+maxLines); end++ {
		if strings.TrimSpace(text) != "" && indentation(p.lines[end]) <= indentation(p.lines[p.at]) {
			break
		}
		text += " " + strings.TrimSpace(p.lines[end])
	}
	reason := text
	if stack := erlangStack.FindStringIndex(text); stack != nil {
		reason = text[:stack[0]]
	}
	r := thrown
	if erlangConsequence.MatchString(reason) {
		r = harmless
	}
	p.joinsNext = true
	m := p.add(strings.TrimSpace(reason), r)
	m.end = end
	m.isUncaught = true
	m.mayBeOfError = strings.Contains(reason, "function") && faultspec.NamesInjectedError(text)
	p.at = end - 1
}

// withoutErlangStack removes the stack from the line with which Erlang reports a failed boot.
func withoutErlangStack(line string) string {
	if stack := erlangStack.FindStringIndex(line); stack != nil && strings.Contains(line, "do_boot") {
		return line[:stack[0]]
	}
	return line
}
