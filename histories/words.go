package histories

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"math"
	"strconv"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// A value that is no integer, such as a string, stands for itself only: checkers compare values, and calculate with
// none but those of counters. So it is stored as an integer that no test uses, and printed as what it was.

// words has the texts of the integers that [Word] returned.
var words struct {
	sync.RWMutex
	texts map[int64]string
	lost  bool // a text did not fit
}

const (
	maxWords = 1 << 20           // texts that are kept; of others, only the integer can be shown
	lastWord = math.MinInt64 / 2 // words are the integers up to it, without the smallest of all
)

// Word returns the integer that stands for a text: the same for each equal text, in every process. Two texts with one
// integer have a probability of 2^-62.
func Word(text string) int64 {
	sum := fnv.New128a()
	_, _ = sum.Write([]byte(text)) // it never fails
	word := math.MinInt64 + max(1, int64(binary.BigEndian.Uint64(sum.Sum(nil))>>2))
	words.RLock()
	_, known := words.texts[word]
	words.RUnlock()
	if known {
		return word
	}
	words.Lock()
	defer words.Unlock()
	if words.texts == nil {
		words.texts = make(map[int64]string)
	}
	if len(words.texts) < maxWords {
		words.texts[word] = text
	} else {
		words.lost = true
	}
	return word
}

// IsWord reports whether an integer is among those that stand for texts.
func IsWord(n int64) bool { return n <= lastWord }

// WordsLost reports whether this process has met so many texts that [TextOf] does not know all of them.
func WordsLost() bool {
	words.RLock()
	defer words.RUnlock()
	return words.lost
}

// TextOf returns the text that an integer represents, and whether it represents one.
func TextOf(n int64) (text string, is bool) {
	if !IsWord(n) {
		return "", false
	}
	words.RLock()
	defer words.RUnlock()
	text, is = words.texts[n]
	return text, is
}

// wordPattern matches each integer that may be a word: all of them have 19 digits.
var wordPattern = lazy.Compile(`-\d{19}\b`)

const maxSpelt = 1000 // characters

// Spell replaces the integers in a sentence by the texts for which they stand, in quotes. It shortens a very long text.
func Spell(sentence string) string {
	return wordPattern.ReplaceAllStringFunc(sentence, func(digits string) string {
		n, err := strconv.ParseInt(digits, 10, 64)
		if text, is := TextOf(n); is && err == nil {
			if start := fmt.Sprintf("%.*s", maxSpelt, text); start != text {
				text = start + "…"
			}
			return string(appendString(nil, text))
		}
		return digits
	})
}
