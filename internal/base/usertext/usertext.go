// Package usertext turns the bytes of users' files and programs into text in UTF-8.
//
// [NewReader] and [Decode] remove a byte order mark, and convert UTF-16 if it has one. They guess nothing and replace
// nothing, so all other bytes remain as they are. [Check] then refuses a text that a parser could misread, with an
// error that names the cause.
package usertext

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns the text of a stream. It waits for the first byte, and for further ones only if that may begin a
// byte order mark. Text without a mark is not copied if r is a [bufio.Reader].
func NewReader(r io.Reader) *bufio.Reader {
	buffered := bufio.NewReader(r)
	first, _ := buffered.Peek(1) // The next read gets the error again.
	decoder := decoderFor(first)
	if decoder == nil {
		return buffered
	}
	return bufio.NewReaderSize(transform.NewReader(buffered, decoder), buffered.Size())
}

// Decode returns the text of data, which may be data itself. Only damaged UTF-16 gives an error.
func Decode(data []byte) ([]byte, error) {
	decoder := decoderFor(data)
	if decoder == nil {
		return data, nil
	}
	text, _, err := transform.Bytes(decoder, data)
	return text, err
}

// ReadFile is like [os.ReadFile], followed by [Decode].
func ReadFile(path string) ([]byte, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	text, err := Decode(data)
	if err != nil {
		return nil, &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return text, nil
}

// decoderFor returns the decoder for a text with that beginning, or nil if its first byte rules out a byte order mark.
func decoderFor(start []byte) transform.Transformer {
	switch {
	case len(start) == 0 || start[0] < 0xef:
		return nil
	case start[0] < 0xfe: // It is not UTF-16.
		return unicode.BOMOverride(transform.Nop)
	}
	return transform.Chain(unicode.BOMOverride(transform.Nop), lossless{})
}

var errDamaged = errors.New("the text is in UTF-16, and has a damaged character (U+FFFD): save it as UTF-8")

// lossless refuses the character by which the decoder of UTF-16 replaces every invalid one. Two different values would
// otherwise become equal.
type lossless struct{ transform.NopResetter }

func (lossless) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	if bytes.Contains(src, []byte("\ufffd")) {
		return 0, 0, errDamaged
	}
	return transform.Nop.Transform(dst, src, atEOF)
}
