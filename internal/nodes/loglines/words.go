package loglines

import (
	"strings"
	"unicode"
)

const (
	// maxWords limits the number of words that [Words] returns.
	maxWords    = 12
	maxWordSize = 40
)

// Words returns the first words of a log line that have no digit. They are the same in all lines that differ only in
// numbers, times, addresses and identifiers.
func Words(line string) (words []string) {
	for word := range strings.FieldsFuncSeq(line, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-./", r)
	}) {
		if len(word) < 2 || len(word) > maxWordSize || strings.ContainsFunc(word, unicode.IsDigit) ||
			!strings.ContainsFunc(word, unicode.IsLetter) {
			continue
		}
		words = append(words, word)
		if len(words) == maxWords {
			break
		}
	}
	return words
}
