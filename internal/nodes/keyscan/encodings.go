package keyscan

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"strconv"
)

// encoding is a format in which programs commonly store a key, its number, or a command that contains one of them.
type encoding struct {
	// anchor holds two bytes that all keys, or a range of keys, contain in this format. The search calls decode only
	// where it finds them.
	anchor string
	// before is the number of bytes before the anchor that decode needs.
	before int
	decode func(data []byte) Key
}

const (
	digits = 7
	// maxReach bounds the distance between an anchor and the bytes that decide whether a key is there.
	maxReach = 32
)

var encodings = []encoding{
	{"70", 1, fromText},
	{"37", 2, fromHex},
	{"55", 0, fromByteList},
	// Base64 needs three anchors, because the first digit can be at any position in a group of three bytes.
	{"Nz", 4, func(data []byte) Key { return fromBase64(data, 2) }},
	{"cw", 2, func(data []byte) Key { return fromBase64(data, 0) }},
	{"3M", 3, func(data []byte) Key { return fromBase64(data, 1) }},

	// The binary formats are integers of 32 or 64 bits, the unsigned and signed varints of Protocol Buffers, and the
	// integers of gob.
	{"\x6a\x00", 2, fromFixed(binary.LittleEndian)},
	{"\x00\x6a", 0, fromFixed(binary.BigEndian)},
	{"\xab\x03", 2, fromUvarint},
	{"\xd6\x06", 2, fromVarint},
	{"\xd7\x06", 2, fromVarint},
	{"\xfd\xd5", 0, fromGob},
}

// encodingAt maps each anchor to its index in [encodings] plus one. It is 0 for any other pair of bytes.
var encodingAt [1 << 16]uint8

func init() {
	for i, e := range encodings {
		encodingAt[uint16(e.anchor[0])<<8|uint16(e.anchor[1])] = uint8(i + 1)
	}
}

// find calls found for each key in data, with the position of the key's anchor.
func find(data []byte, found func(at int, key Key)) {
	var pair uint16
	for i := 0; i < len(data); i++ {
		pair = pair<<8 | uint16(data[i])
		if pair == 0 {
			i += leadingZeros(data[i+1:])
			continue
		}
		if encodingAt[pair] == 0 || i == 0 {
			continue
		}
		e, at := &encodings[encodingAt[pair]-1], i-1
		window := data[max(0, at-e.before):min(len(data), at+maxReach)]
		if at < e.before {
			// The data begins too close to the anchor. It is padded with "A", which is neutral in every text encoding.
			window = append(bytes.Repeat([]byte{'A'}, e.before-at), window...)
		}
		if key := e.decode(window); key.IsValid() {
			found(at, key)
		}
	}
}

// leadingZeros counts the zero bytes at the beginning of data, in whole words. Skipping them saves much time, because
// zeros fill most pages of a database.
func leadingZeros(data []byte) (count int) {
	const wordSize = 8
	for len(data) >= wordSize && binary.LittleEndian.Uint64(data) == 0 {
		data = data[wordSize:]
		count += wordSize
	}
	return count
}

func isDigit(b byte) bool { return '0' <= b && b <= '9' }

// fromText decodes the digits that follow the first byte, and returns 0 if there are too few. Unless that byte is the
// "k" of a key's name, it also rejects digits that are part of a longer number, such as a timestamp.
func fromText(text []byte) (key Key) {
	if len(text) < 1+digits {
		return 0
	}
	continues := len(text) > 1+digits && isDigit(text[1+digits])
	if text[0] != 'k' && (isDigit(text[0]) || text[0] == '.' || continues) {
		return 0
	}
	for _, digit := range text[1 : 1+digits] {
		if !isDigit(digit) {
			return 0
		}
		key = 10*key + Key(digit-'0')
	}
	return key
}

func fromHex(data []byte) Key {
	var text [2 + digits]byte
	n, _ := hex.Decode(text[:], data[:min(len(data), 2*len(text))]) // The bytes before an error are still valid.
	return fromText(text[:n])
}

// fromBase64 decodes base64, drops the first skipped bytes of the result, and passes the rest to [fromText].
func fromBase64(data []byte, skipped int) Key {
	var text [12]byte
	data = data[:min(len(data), 16)]
	if end := bytes.IndexFunc(data, isNotBase64); end >= 0 {
		data = data[:end]
	}
	n, _ := base64.RawStdEncoding.Decode(text[:], data) // The bytes before an error are still valid.
	return fromText(text[min(skipped, n):n])
}

func isNotBase64(r rune) bool {
	return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '+' || r == '/')
}

// fromByteList decodes text that is a list of bytes in JSON, such as [55,48,48].
func fromByteList(data []byte) Key {
	const width = len("55,")
	if len(data) < digits*width-1 || !bytes.HasPrefix(data, []byte("55,48,")) {
		return 0
	}
	text := []byte{'k'}
	for i := range digits {
		digit, _ := strconv.ParseUint(string(data[i*width:i*width+2]), 10, 8) // An error gives 0, a non-digit.
		text = append(text, byte(digit))
	}
	return fromText(text)
}

func fromFixed(order binary.ByteOrder) func([]byte) Key {
	return func(data []byte) Key {
		if len(data) < 4 {
			return 0
		}
		return Key(order.Uint32(data))
	}
}

func fromUvarint(data []byte) Key {
	n, _ := binary.Uvarint(data) // An error gives 0, which is not a valid key.
	return Key(n)
}

func fromVarint(data []byte) Key {
	n, _ := binary.Varint(data) // An error gives 0, which is not a valid key.
	return Key(n)
}

// fromGob decodes an integer of package gob: a length byte, followed by three bytes whose lowest bit is the sign.
func fromGob(data []byte) Key {
	n := fromFixed(binary.BigEndian)(data) & (1<<24 - 1)
	if n%2 != 0 {
		return 0
	}
	return n / 2
}
