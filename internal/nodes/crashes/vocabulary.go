package crashes

import (
	"regexp"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Vocabulary returns the regular expressions by which this package tells the causes of a stop apart, besides
// [Patterns]. A password may be one of their words, and hiding it in a log must not change that cause.
func Vocabulary() []string {
	fixedWords := []string{
		regexp.QuoteMeta(tracebackHeading), regexp.QuoteMeta(uncaughtPrefix), regexp.QuoteMeta(causePrefix),
		`^  File "`, `^thread '`, `^thread 'main'`, `what\(\):`,
		`^Exception ignored `, `^Task was destroyed `, `^Exception occurred during`, `^=ERROR REPORT`, `(?i)^usage`,
		`^\s*raise`, `^\s*assert `,
	}
	return append(fixedWords, lists.Map([]*lazy.Regexp{
		assertionWord, bugWord, harmlessAssertion, brokenConnection, disconnected, erlangReport, erlangReason,
		erlangConsequence, erlangEnd, interruption, storageFailure, storageAndFailure, busError, stateClaim, failureDetail,
		twoPositions, outOfRange, stallReport, otherWait, ofWatchdog, trouble, survived, routineLevel, fatalWord,
		checksumError, exhaustedHost, consequence, exception, namesException, programError, followsPanic, ofGoRuntime,
		setupError, stackLine, aborted, quotedError, uncaughtHeading, pythonFrame,
	}, (*lazy.Regexp).String)...)
}
