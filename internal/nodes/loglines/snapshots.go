package loglines

import (
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// These patterns recognize what a line says about a snapshot. The words "take", "load" and "restore" do not prove a
// transfer, because a node also does that with its own snapshots. Neither does a line that denies a snapshot, such as a
// dump of the node's state with "receiving snapshot: false".
var (
	receivesSnapshot = lazy.Compile(`(?i)\b(install|receiv|replac)[^/]{0,40}snapshot|` +
		`snapshot[^/]{0,40}\b(installed|received|from (the )?leader)\b`)
	sendsSnapshot  = lazy.Compile(`(?i)\b(sen[dt]|install)[^/]{0,40}snapshot|snapshot[^/]{0,40}\b(sent|installed)\b`)
	deniesSnapshot = lazy.Compile(`(?i)snapshots?\W{1,4}(false|no|none|nil|null|off|disabled|0)(\s|[,;)}]|$)|` +
		`\b(no|not|never|without|skip\w*)\b[^/]{0,30}snapshot`)
	failsSnapshot = lazy.Compile(`(?i)\b(fail\w*|abort\w*|cannot|unable)\b`)
	// deniesError matches text such as "error=nil", which a structured logger prints when no error has occurred.
	deniesError = lazy.Compile(`(?i)\b(err\w*|fail\w*|abort\w*)"?\s*[=:]\s*("?(<nil>|nil|null|none|false|0)"?|"")` +
		`(?P<next>\s*[,;)}]|\s*$|\s[\w.-]+[=:])|\b(no|0|without( an| any)?) (error|failure)s?\b`)
	// ordersSnapshot matches a request to take a snapshot, which must not be mistaken for a received snapshot.
	ordersSnapshot = lazy.Compile(`(?i)\b(request|signal|command|ask)\w*[^/]{0,30}\bto (take|create|make|save|trigger)\b|` +
		`\breceiv\w*[^/]{0,20}\b(take|create|trigger|user|manual)[ _-]?snapshot`)

	// componentName matches a field such as "pool-name":"POOL_SNAPSHOT". It names the part of the program that has logged
	// the line, which does that even if there is no snapshot.
	componentName = lazy.Compile(`name"?[=:] ?"?[A-Z_]+_SNAPSHOT\b`)

	path          = lazy.Compile(`\S*/(\S*)`)
	namesError    = lazy.Compile(`(?i)\b(error|panic|fatal|corrupt\w*|no such file)\b`)
	namesSender   = lazy.Compile(`(?i)\bsen(d|ds|ding|t)\b|snapshot (on|to):? peer\b`)
	namesAnswer   = lazy.Compile(`(?i)repl(y|ies|ied)|respon(se|d)|resp\b|\back(s|ed|nowledg\w*)?\b`)
	dropsSnapshot = lazy.Compile(`(?i)\b(ignor|reject|refus|delet|remov|reap|purg)\w*[^/]{0,30}snapshot`)
	takesSnapshot = lazy.Compile(`(?i)\b(took|tak(e|es|ing)|creat|sav(e|ing)|wr[io]t|compact|trigger|persist)` +
		`[^/]{0,40}snapshot|snapshot[^/]{0,40}\b(taken|created|saved|written|complete)|\bsnapshott(ed|ing)\b`)
	loadsSnapshot = lazy.Compile(`(?i)\b(appl(y|ie)|restor|load)[^/]{0,40}snapshot|` +
		`snapshot[^/]{0,40}\b(applied|restored|loaded)\b`)
)

// SnapshotLine is a log line that may be about a snapshot. A system file does not describe such lines, so the methods
// rely on the words that most systems use.
type SnapshotLine string

// HasWord reports whether the line has the word "snapshot", without which it has no [Action].
func (l SnapshotLine) HasWord() bool { return strings.Contains(strings.ToLower(string(l)), "snapshot") }

func (l SnapshotLine) namesSnapshot() bool {
	return l.HasWord() && !deniesSnapshot.MatchString(l.withoutDenials()) && !ordersSnapshot.MatchString(string(l))
}

// withoutDenials returns the line without the words which say that no error has occurred.
func (l SnapshotLine) withoutDenials() string {
	return deniesError.ReplaceAllString(string(l), "${next}")
}

// IsAboutTransfer reports whether the line is about a snapshot that goes from one node to another.
func (l SnapshotLine) IsAboutTransfer() bool {
	return l.namesSnapshot() && (l.MayReceive() || l.MaySend())
}

// MayReceive reports whether the receiver of a snapshot may have logged the line.
func (l SnapshotLine) MayReceive() bool { return receivesSnapshot.MatchString(string(l)) }

// MaySend reports whether the sender of a snapshot may have logged the line.
func (l SnapshotLine) MaySend() bool { return sendsSnapshot.MatchString(string(l)) }

// Fails reports whether the line says that something has failed.
func (l SnapshotLine) Fails() bool { return failsSnapshot.MatchString(l.withoutDenials()) }

// Action is what a node does with a snapshot. The values are stored in histories, so they must not change.
type Action string

const (
	Takes Action = "taken"
	// Installs means that the snapshot has come from another node.
	Installs Action = "installed"
	// Loads means that the node loads a snapshot, which may be its own, for example when it starts.
	Loads Action = "loaded"
	Sends Action = "sent"
	// Fails means that one of the other actions has failed.
	Fails Action = "failed"
)

// Action returns what the node that logged the line does with a snapshot, or "" if the line does not say.
func (l SnapshotLine) Action() Action {
	if !l.namesSnapshot() {
		return ""
	}
	// Directories are removed from paths, because a name such as /srv/install/snapshots would look like an action.
	line := path.ReplaceAllString(l.withoutDenials(), "$1")
	line = componentName.ReplaceAllString(line, "")
	switch l = SnapshotLine(line); {
	case !l.namesSnapshot():
		return ""
	case l.Fails(), namesError.MatchString(line):
		return Fails
	case namesAnswer.MatchString(line), dropsSnapshot.MatchString(line):
		return ""
	case namesSender.MatchString(line):
		return Sends
	case l.MayReceive():
		return Installs
	case takesSnapshot.MatchString(line):
		return Takes
	case loadsSnapshot.MatchString(line):
		return Loads
	}
	return ""
}

// Actions caches the action of each line. That saves time, because a node repeats a few lines with different numbers.
type Actions map[SnapshotLine]Action

// These constants limit the number of lines that [Actions] caches, and the length of each line.
const maxActions, maxActionLine = 1 << 10, 1 << 10

// Of returns the same result as [SnapshotLine.Action], from the cache if possible.
func (a Actions) Of(line SnapshotLine) Action {
	line = line.withEqualDigits()
	action, isKnown := a[line]
	if isKnown {
		return action
	}
	action = line.Action()
	if len(a) < maxActions && len(line) <= maxActionLine {
		a[line] = action
	}
	return action
}

// withEqualDigits replaces each digit with 1, so that similar lines share an entry in the cache. It keeps the number 0,
// which can change the meaning of a line, as in "0 errors".
func (l SnapshotLine) withEqualDigits() SnapshotLine {
	isDigit := func(i int) bool { return 0 <= i && i < len(l) && '0' <= l[i] && l[i] <= '9' }
	text := []byte(l)
	for i := range text {
		isZero := l[i] == '0' && !isDigit(i-1) && !isDigit(i+1)
		if isDigit(i) && !isZero {
			text[i] = '1'
		}
	}
	return SnapshotLine(text)
}
