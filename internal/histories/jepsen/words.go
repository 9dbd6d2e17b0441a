package jepsen

import (
	"slices"
	"strings"
	"unicode"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
)

// This file has the words by which tests name the parts of a result. Only a few of them have a certain meaning. The
// others decide whether the verdict may depend on a part that is not judged.

// role is what the name of a field suggests.
type role uint8

const (
	unknownRole role = iota
	harmlessRole
	identifierRole   // harmless, unless it numbers the grants of a lock
	tokenRole        // a fencing token
	likeTokenRole    // a number that may be one
	ownerRole        // the owner of a lock
	oldRole          // the value before a change
	newRole          // the value after it
	likeOldRole      // it may be the value before a change
	likeNewRole      // it may be the value after it
	confirmationRole // false or 0 may be a refusal
	statusRole       // anything but a known success may be one
	objectionRole    // anything but false or nothing may be one
)

// rolesByName has whole names, without their separators.
var rolesByName = rolesOf(map[role]string{
	tokenRole:     "fence token fencingtoken fencetoken",
	ownerRole:     "client owner holder",
	oldRole:       "old oldvalue oldval prev prevvalue previous previousvalue",
	newRole:       "new newvalue newval newstate",
	likeOldRole:   "before was prior replaced oldstate",
	likeNewRole:   "after total sum newtotal state current currentvalue observed counter value val list elements",
	statusRole:    "msg reply",
	objectionRole: "timeout",
})

// rolesByWord has the words of other names. See [roleOf] for a name with several.
var rolesByWord = rolesOf(map[role]string{
	harmlessRole: `time timestamp ts latency duration elapsed took wall timeout ms us ns millis nanos node server host
		leader via peer endpoint debug trace span meta metadata note comment request req msg reply uuid attempt attempts
		retry retries retried cache cached redirected forwarded client process thread worker key lease ttl expires expiry`,
	likeTokenRole: "token fence fencing epoch generation version rev revision seq sequence ticket term zxid czxid stamp",
	confirmationRole: `ok success successful succeeded applied swapped acquired granted locked released unlocked committed
		accepted rows affected matched modified updated written changed won done effect`,
	statusRole: "status code result outcome type response",
	objectionRole: `error err errno failed failure refused rejected denied conflict aborted busy timed not
		errors fail exception`,
})

func rolesOf(names map[role]string) map[string]role {
	roles := make(map[string]role)
	for r, list := range names {
		for name := range strings.FieldsSeq(list) {
			roles[name] = r
		}
	}
	return roles
}

// roleOf prefers any word that objects, as in :error-msg, and then a last word that tells an outcome, as in
// :request-status. Otherwise the role that is declared first wins.
func roleOf(name string) role {
	words := wordsOf(name)
	found := rolesByName[strings.Join(words, "")]
	if found != unknownRole {
		return found
	}
	if slices.Contains(words, "token") || slices.Contains(words, "fence") { // even beside a harmless word
		return likeTokenRole
	}
	for i, word := range words {
		switch r := rolesByWord[word]; {
		case r == objectionRole, i == len(words)-1 && (r == confirmationRole || r == statusRole):
			return r
		case r != unknownRole && (found == unknownRole || r < found):
			found = r
		}
	}
	if found == unknownRole && slices.Contains(words, "id") {
		return identifierRole
	}
	return found
}

// wordsOf splits a name such as lease-ms, write_ok or FencingToken into words in lower case.
func wordsOf(name string) []string {
	var spaced strings.Builder
	var last rune
	for _, r := range name {
		if unicode.IsUpper(r) && unicode.IsLower(last) {
			spaced.WriteByte(' ')
		}
		spaced.WriteRune(unicode.ToLower(r))
		last = r
	}
	return strings.FieldsFunc(spaced.String(), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
}

// certainOutcomes has the fields whose false says that an operation had no effect, with the operation; "" for any.
var certainOutcomes = map[string]string{
	"swapped": "cas", "acquired": "acquire", "granted": "acquire", "released": "release", "applied": "",
}

// Words in the text of a result.
var (
	acknowledgements = lists.Set(strings.Fields(`ok okay true yes success successful succeeded done ack applied committed
		accepted written stored created updated added appended enqueued queued deleted swapped acquired granted released
		unlocked nil none`))
	objections = lists.Set(strings.Fields(`no not false fail failed failure error err refused rejected denied conflict
		aborted busy held mismatch exists full timeout timed unknown unavailable expired invalid`))
	// nonValues are whole results with which a read may say that it has found nothing, or has failed.
	nonValues = lists.Set(strings.Fields(`false notfound keynotfound nokey missing absent empty exhausted error failed
		timeout timedout unavailable notleader unreachable disconnected offline`))
)

// maxWorded is the length above which a text is data, and not the name of an outcome.
const maxWorded = 100

func isText(v *edn.Value) bool {
	return v.Kind == edn.String || v.Kind == edn.Keyword || v.Kind == edn.Symbol
}

func isFalse(v *edn.Value) bool { return v.Kind == edn.Bool && v.Int == 0 }

func hasWord(v *edn.Value, among map[string]bool) bool {
	return isText(v) && len(v.Text) <= maxWorded &&
		slices.ContainsFunc(wordsOf(v.Text), func(word string) bool { return among[word] })
}

// objects reports whether a value sounds like a refusal, as false, :conflict and [:error "full"] do.
func objects(v *edn.Value) bool {
	if v.Sequence() && len(v.Items) > 0 {
		v = &v.Items[0]
	}
	return isFalse(v) || hasWord(v, objections)
}

// objectsDespiteName reports whether a field with a harmless name sounds like a refusal, as {:note "no quorum"},
// {:leader false} and {:retry true} do.
func objectsDespiteName(name string, v *edn.Value) bool {
	if v.Kind != edn.Bool {
		return objects(v)
	}
	words := wordsOf(name)
	if isFalse(v) {
		return slices.Contains(words, "leader")
	}
	return slices.Contains(words, "retry") || slices.Contains(words, "timeout")
}

// acknowledges reports whether a value says nothing but that an operation has succeeded.
func acknowledges(v *edn.Value) bool {
	if v.Sequence() && len(v.Items) == 1 && isText(&v.Items[0]) {
		v = &v.Items[0]
	}
	return v.Kind == edn.Nil || v.Kind == edn.Bool && v.Int == 1 || v.Kind == edn.String && v.Text == "" ||
		hasWord(v, acknowledgements) && !objects(v)
}

func isNonValue(v *edn.Value) bool {
	return isFalse(v) || isText(v) && len(v.Text) <= len("key-not-found") && !strings.ContainsAny(v.Text, "0123456789") &&
		nonValues[strings.Join(wordsOf(v.Text), "")]
}
