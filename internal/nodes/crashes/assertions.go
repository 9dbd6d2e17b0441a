package crashes

import (
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

var (
	// assertionWord matches the words that make any line an assertion, in whichever runtime or macro.
	assertionWord = lazy.Compile(`(?i)\b(\w+_)?assert(s|ed|ion|ions)?\b|Assertion(Error|Exception|Failed|Failure)` +
		`|\binvariants?\b|\b(pre|post)-?condition (fail|violat)|\b(sanity|consistency|safety) check\b` +
		`|(?-i:\b(D?CHECK|Check|VERIFY|Verify|[Rr]equirement) failed\b)`)
	// bugWord matches the words that make the last words of a process an assertion.
	bugWord = lazy.Compile(`\bBUG\b|(?i:\bbug:|(^|[:\]] )(check|verification|expectation) failed\b|\bfailed (check|expectation)\b` +
		`|\bunreachable code\b|(^|: )unreachable\b|\b(should|can|must) ?(not|never) happen\b)`)
	// preamble matches what stands between such a word and the condition or the message of the assertion.
	preamble = lazy.Compile("(?i)^( `left [!=]= right`)?" +
		"(\\s*\\b(failed|failure|violated|violation|error)\\b)?[\\s:=`'\"(!-]*")
)

const (
	arguments = `\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)`
	receiver  = `(?:\w+(?:\(\))?(?:\.|->|::))*`
	// endOfCondition keeps a pattern from matching only the beginning of a longer condition.
	endOfCondition = `(?: && "[^"]*")?\)*(?:$|['"` + "`" + `,:;]|\s+[^\s&|<>=!+*/-])`
	// succeeded matches the comparison of a result with success.
	succeeded = `(?:\s*(?:==\s*(?:0|nil|None|true|\w*(?:OK|SUCCESS))|!=\s*(?:-1|NULL|nullptr)|>=?\s*0)|\.(?:is_ok|ok|isOk|IsOK)\(\))`
	// wroteAll matches the comparison of a result with the number of bytes that were to be written.
	wroteAll = `\s*==\s*(?:\(\w+\)\s*)?` + receiver + `(?:n|\d+|\w*(?:len|length|size|sizeof|count|bytes))(?:` + arguments + `)?`

	syncCall = `(?:f(?:data)?sync|msync|sync(?:_all|_data|_file_range)?|f?flush|rename(?:at)?|f?truncate|(?:posix_)?fallocate` +
		`|f?close|mkdir|unlink|write_all|save|persist)`
	writeCall    = `(?:[fp]?writev?(?:64)?|pread(?:64)?|fread|f?open(?:at)?)`
	resourceCall = `(?:[mc]alloc|realloc|mmap|socket|accept4?|pipe2?|dup2?|eventfd|epoll_create1?|fork|pthread_create)`
)

var (
	// ofStorageCall matches a condition such as fsync(fd) == 0, file.sync_all().is_ok() or "fsync succeeded".
	ofStorageCall = lazy.Compile(`^(?:0\s*==\s*)?` + receiver + `(?i:` + syncCall + `)` + arguments + succeeded + `?` +
		endOfCondition + `|^` + receiver + `(?i:` + writeCall + `)` + arguments + `(?:` + succeeded + `|` + wroteAll + `)` +
		endOfCondition + `|^(?:the )?` + storageVerb + ` (?:succeed(?:s|ed)|must succeed)` + endOfCondition)
	// ofResourceCall matches a condition such as pthread_create(&t, 0, run, 0) == 0.
	ofResourceCall = lazy.Compile(`^` + resourceCall + arguments + succeeded + endOfCondition)
	// ofResult matches a condition such as err == nil, which does not say which call has failed.
	ofResult = lazy.Compile(`^(?:n|r[cv]?|ret|res|result|err|error|errno|s|st|status|fd)` + succeeded + endOfCondition)
	// ofStream matches a condition such as out.good(), which does not say whether the stream is a file.
	ofStream = lazy.Compile(`^` + receiver + `(good|fail|bad|is_open)\(\)` + endOfCondition)
	// ofFailure matches a message that begins with the failure, such as "cannot write the log" or "sync /data/wal: EIO".
	ofFailure = lazy.Compile(`(?i)^(?:the )?(?:[\w.]+\.)?(?:(?:` + failedOperation + `(?: \S+){0,4}|` + operationFailed +
		`|` + shortWrite + `|` + storageError + `)\s*(?:$|[:,.('"])|` + storageVerb + `(?: \S+)?: [\w /-]+$)`)
	// furtherCondition matches the words with which Python continues a condition.
	furtherCondition = lazy.Compile(`^\s*(and|or)\b`)
)

// readAssertions returns the cause of a stop if the output has a failed assertion. An assertion on the result of the
// failed call is a deliberate stop, but any other one in the same output outweighs it.
func (o output) readAssertions() (cause Cause, found bool) {
	for i := range o.lines {
		statement, isAssertion := o.assertionAt(i)
		if !isAssertion {
			continue
		}
		own := o.readAssertion(statement)
		isReason := o.isCrash && (o.isInChain(i) || i == o.at+1) || !o.isCrash && i == len(o.lines)-1
		switch {
		case own.Kind == FailedAssertion && isReason:
			return own, true
		case own.Kind == FailedAssertion: // The process may have survived it, or it may follow from the real reason.
			cause = Cause{FailedAssertion, o.isCrash && !o.namesError() && !o.isNearError() && !reportsStorage(o.message)}
			found = true
		case isReason && !found:
			cause = own
			found = true
		}
	}
	return cause, found
}

// assertionAt returns the condition or the message of the assertion that a line reports.
func (o output) assertionAt(at int) (statement string, isAssertion bool) {
	line := o.lines[at]
	text := o.messageAt(at)
	isLastWords := o.lastWords != "" && text == o.lastWords || o.isCrash && o.isInChain(at)
	word := assertionWord.FindStringIndex(text)
	if word == nil && isLastWords {
		word = bugWord.FindStringIndex(text)
	}
	if word == nil {
		return "", false
	}
	isQuotedSource := strings.HasPrefix(line, "    ")
	isHarmless := harmlessAssertion.MatchString(text[:word[1]]) || routineLevel.MatchString(text[:word[1]])
	if !isLastWords && (isQuotedSource || isHarmless) {
		return "", false
	}
	return strings.TrimSpace(preamble.ReplaceAllString(text[word[1]:], "")), true
}

// readAssertion tells an assertion about the failed call from any other. The condition must be only about that call.
func (o output) readAssertion(statement string) Cause {
	namesError := faultspec.NamesInjectedError(statement)
	isOnly := func(condition *lazy.Regexp) bool {
		match := condition.FindStringIndex(statement)
		if match == nil {
			return false
		}
		rest := statement[match[1]-1:] // The match has taken the first character after the condition.
		return !claimsWrongState(rest) && !furtherCondition.MatchString(rest)
	}
	isOfStorage := isOnly(ofStorageCall)
	isOfResource := isOnly(ofResourceCall)
	isOfResult := isOnly(ofResult)
	isOfFailure := ofFailure.MatchString(statement) && !claimsWrongState(statement)
	switch {
	case namesError && (isOfStorage || isOfResource || isOfResult || isOfFailure):
		return Cause{InjectedError, true}
	case isOfStorage, isOfFailure && reportsStorage(statement), isOfResult && reportsStorage(statement):
		return Cause{FailedStorage, true}
	case isOfResource:
		return Cause{OtherCrash, !o.isNearError()}
	}
	mayBeOfStorage := isOnly(ofStream) || isOfResult && storageAndFailure.MatchString(o.message) ||
		reportsStorage(statement) && !claimsWrongState(statement)
	return Cause{FailedAssertion, !namesError && !mayBeOfStorage && !o.namesError() && !o.isNearError()}
}
