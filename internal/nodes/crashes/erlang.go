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
	erlangReport = lazy.Compile(`^=\w+ REPORT====|\*\* (Generic server|State machine|gen_event handler) |\bcrasher:` +
		`|^Error in process |(Generic server|State machine) \S+ terminating\. |\bSupervisor: .*\. Context: `)
	// erlangReason matches the words before the reason.
	erlangReason = lazy.Compile(`\*\* Reason for termination ==?|\bexception (error|exit|throw): |with exit value:` +
		`|^\s+reason: |\. Reason: |, (error|exit|throw): `)
	// erlangStack matches the beginning of a stack, or of the arguments of a call that no clause has matched.
	erlangStack = lazy.Compile(`,\s*\[\{[\w.']+,\s*[^,{]+,\s*(\d+|\[)|\bin (function|call from) ` +
		`|, ancestors: |\. (Last message|Last event|State|Stack|Offender): |\bmatching +[\w.']+:`)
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
	mayBegin := line[0] == '=' ||
		containsAny(line, "** ", "crasher:", " terminating. ", "Supervisor: ", "Error in process")
	begins := mayBegin && erlangReport.MatchString(line)
	if !begins && !p.inErlangReport {
		return false
	}
	if begins && !isIndented(line) {
		p.add("", heading)
	}
	reason := erlangReason.FindStringIndex(line)
	switch {
	case strings.HasPrefix(line, "=ERROR REPORT"): // The program's own errors have this heading too.
		p.inErlangReport = false
		p.joinsNext = true
		return true
	case reason != nil:
		p.readErlangReason(line[reason[1]:])
	}
	p.inErlangReport = begins || reason != nil || isIndented(line) || strings.HasPrefix(line, "** ")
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
	p.hasStack = true
}

// withoutErlangStack removes the stack from the line with which Erlang reports a failed boot.
func withoutErlangStack(line string) string {
	if stack := erlangStack.FindStringIndex(line); stack != nil && strings.Contains(line, "do_boot") {
		return line[:stack[0]]
	}
	return line
}
