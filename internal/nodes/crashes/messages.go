package crashes

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// This file has the patterns for the words that the author of a program chooses, whatever its runtime is.

const (
	failureWord = `(fail\w*|cannot|can't|could not|couldn't|unable|err(or)?|short|partial|incomplete)`
	storageVerb = `(p?writ(e|ev|ing)|f?(data)?sync(ing)?|flush(ing)?|sav(e|ing)|persist(ing)?|renam(e|ing)|fallocate)`
	storageNoun = `(disk|wal|files?|storage|database|backend|io error)`
	storageWord = `(` + storageVerb + `|` + storageNoun + `)`

	// failedOperation matches "cannot write", "failed to open" and "error while saving".
	failedOperation = `\b(cannot|can't|(could|can) ?not|couldn't|(unable|fail\w*) to|err(or)?( while| when| on| in| during)?` +
		`|failed) (\w+ly )?(` + storageVerb + `|open(ing)?|read(ing)?|creat(e|ing)|stor(e|ing)|append(ing)?|truncat(e|ing)` +
		`|commit (the |a )?(tx|transaction|batch))\b`
	// operationFailed matches "fsync failed", "write to the log has failed" and "disk error".
	operationFailed = `\b` + storageVerb + `(\(\))?( (of|to|on|for))?( [^\s:,;]+){0,3}:? (fail(ed|s|ure)|error)\b` +
		`|(^|[^\w\s]\s*|\b(the|a|fatal|unrecoverable|log|raft|my|our) )` + storageNoun +
		`( (has|is|read|append|commit|operation))? (fail(ed|s|ure|ing)|error|broken|unavailable|unusable)\b`
	// shortWrite matches the report of a write that took only some of its bytes.
	shortWrite = `\b(short|partial|incomplete) p?write|\bWriteZero\b|\bwrote (only )?\d+ (of|bytes)`
	// storageError matches the types and codes with which runtimes and libraries report a failure of the storage.
	storageError = `IOException|IOError|OSError|\bio error\b|SQLITE_(IOERR|FULL)|disk (is )?full` +
		`|ios(_base::|_)failure|\biostream(_category| error| stream error)|\bfilesystem[_ ]error` +
		`|(SyncFailed|FileSystem)Exception`

	storagePhrase = failedOperation + `|` + operationFailed + `|` + shortWrite + `|` + storageError
)

var (
	// storageFailure matches a phrase which says that an operation of the storage has failed.
	storageFailure = lazy.Compile(`(?i)` + storagePhrase)
	// storageAndFailure matches a message that merely has both kinds of words, and may be about anything.
	storageAndFailure = lazy.Compile(`(?i)\b` + failureWord + `\b.*\b` + storageWord + `\b|\b` + storageWord + `\b.*\b` +
		failureWord + `\b|\b(to|cannot|not) (open|read|create|store)\b|\bappend(ing)? (has )?failed`)
	busError = lazy.Compile(`SIGBUS|\bBus error\b`)
)

func reportsStorage(message string) bool { return storageFailure.MatchString(message) }

var (
	// stateClaim matches the words with which a program compares its state with what that should be.
	stateClaim = lazy.Compile(`(?i)\s([<>]=?|[!=]=)\s|\w([<>!=]=)\w|\b(beyond|behind|ahead of|exceeds|past the)\b` +
		`|\b(greater|less|lower|higher|larger|smaller|newer|older|shorter) than\b|\bout of (range|bounds?|order|sync)\b` +
		`|\b(mismatch|inconsisten|diverge|conflict|regress|decreas|violat|duplicate|non-?contiguous|non-?monotonic)` +
		`|\b(differs?|gap|hole|missing|not found|went back\w*|backwards?|twice|impossible|illegal state)\b` +
		`|\b(compacted|two (leaders|votes)|split.?brain)\b` +
		`|\b(not (match|equal|contiguous|monotonic|consistent)|(must|should) (not|never|equal|match))\b` +
		`|\bexpected\b.*\b(got|found|but)\b|\bgot\b.*\b(want|expected)\b`)
	// failureDetail matches the words of a claim that only describe a stall, a short write or another failed call.
	failureDetail = lazy.Compile(`(?i)([<>]=?|exceeds|beyond|greater than)[^,;:]{0,40}?` +
		`(\d ?(ms|s|secs?|seconds?)\b|timeout|deadline|threshold)|(` + shortWrite + `).*` +
		`|\bexpected (nil|no error|success)|\b(may|might) be missing`)
	// twoPositions matches two terms or two indexes, which a message names in order to compare them.
	twoPositions = lazy.Compile(`(?i)\bterm\W+\d.*\bterm\W+\d|\b(index|entry|commit)\W+\d.*\b(index|entry|commit)\W+\d`)
	// outOfRange matches the most common failed check of a log, however the program ends with it.
	outOfRange = lazy.Compile(`out of (range|bound)`)
)

// claimsWrongState reports whether a message says more than that an operation has failed.
func claimsWrongState(message string) bool {
	return stateClaim.MatchString(failureDetail.ReplaceAllString(message, ""))
}

const (
	waitedTooLong = `\b(stuck|pending|hung|hangs?|hanging|blocked|frozen|unresponsive|time[d ]*out|too (slow|long)|deadline exceeded` +
		`|(took|taking|takes) (more|longer|over|\d)|(not|n't) (respond|return|complete|finish)\w*|no progress` +
		`|(slowness|latency|duration)\b.*\b(detected|exceed\w*))`
	waitedFor = `\b(` + storageWord + `|store|writes|i/?o|append)\b`
)

// stallReport matches the message of a watchdog. A timeout alone is none, because it may be about a peer or a lock.
var stallReport = lazy.Compile(`(?i)\bstall(s|ed)?\b.*(\bdetected\b|\d ?(ms|s|seconds?)\b|` + waitedFor + `)` +
	`|(\bdetected\b|` + waitedFor + `).*\bstall(s|ed)?\b` +
	`|\bwatchdog\b.*(` + waitedTooLong + `|\b(expired|fired|triggered|stall))` +
	`|` + waitedFor + `.*` + waitedTooLong + `|` + waitedTooLong + `.*` + waitedFor)

var (
	// otherWait matches a message about a connection or the protocol, which have writes and timeouts too.
	otherWait = lazy.Compile(`(?i)\b(tcp|udp|dial|socket|connection|rpc|peer|lease|election|quorum|proposal|replication` +
		`|apply|lock)\b`)
	// ofWatchdog matches the words that leave no doubt about who has ended the process.
	ofWatchdog = lazy.Compile(`(?i)\bwatchdog\b|\bdisk stall`)
)

func isStallReport(line string) bool {
	isAboutDisk := ofWatchdog.MatchString(line) || !otherWait.MatchString(line)
	return stallReport.MatchString(line) && isAboutDisk && !routineLevel.MatchString(line) && !claimsWrongState(line)
}

var (
	// trouble matches the errors that programs print before they exit.
	trouble = lazy.Compile(`(?i)error|fatal|fail|panic|abort|cannot|could not|unable|unknown|unrecognized|invalid` +
		`|missing|required|denied|refused|in use|no such|not (found|defined|exist)|exception|\berr(no)?\b` +
		`|out of (range|bounds|memory)|corrupt|(?-i:\bE(CONN[A-Z]+|NO[A-Z]{3,}|IO|PIPE|INVAL|ACCES|PERM|BADF)\b)`)
	// survived matches a line after which a program goes on, although it may have the words of an error.
	survived = lazy.Compile(`(?i)\b(retrying|will retry)\b|\blevel["']?[=:] ?["']?(trace|debug|info)` +
		`|(?-i:^[^a-z]*\b(TRACE|DEBUG|INFO)\b)`)
	// routineLevel matches a line that a logger does not report as an error.
	routineLevel = lazy.Compile(`(?i:` + belowError + `)|` + belowError + `|^[IW]\d{4} `)
	// loggerPrefix matches the time or the level with which a logger begins a line.
	loggerPrefix = lazy.Compile(`^(\[[A-Z]+\]|\d{4}[-/]\d\d|\{"|time=)`)
	// fatalWord matches the line with which a program ends on purpose.
	fatalWord = lazy.Compile(`(?i)fatal|panic|^F\d{4} |^\S+\.(c|cc|cpp|h):\d+\W+err`)
)

const belowError = `\blevel["']?[=:] ?["']?(trace|debug|info|notice|warn)|^[^a-z]*\b(TRACE|DEBUG|INFO|NOTICE|WARN|WARNING)\b`

func isTrouble(line string) bool { return trouble.MatchString(line) && !survived.MatchString(line) }

// IsError reports whether a line of a log reads like an error, and its logger has not given it a lower level.
func IsError(line string) bool { return isTrouble(line) && !routineLevel.MatchString(line) }

// IsFatal reports whether a line is one with which a program ends, by a crash or on purpose. Its stack may follow, or
// older lines that it had buffered, as C does with its standard output.
func IsFatal(line string) bool { return EndsProcess(line) || fatalWord.MatchString(line) }

var (
	checksumError = lazy.Compile(`(?i)checksum|\bcrc|(hash|digest) mismatch|\bcorrupt(ion)?\b`)
	exhaustedHost = lazy.Compile(`no space left on device|cannot allocate memory`)
)

// NamesDamage reports whether some lines have the words with which a node refuses damaged data.
func NamesDamage(lines []string) bool { return slices.ContainsFunc(lines, checksumError.MatchString) }

// NamesExhaustedHost reports whether some lines have the error of a machine without memory or disk space.
func NamesExhaustedHost(lines []string) bool {
	return slices.ContainsFunc(lines, exhaustedHost.MatchString)
}
