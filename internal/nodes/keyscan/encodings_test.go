package keyscan

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/gob"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func keysIn(data []byte) Keys {
	var keys []Key
	find(data, func(_ int, key Key) { keys = append(keys, key) })
	return KeysOf(keys...)
}

func TestAKeyIsFoundInEveryEncoding(t *testing.T) {
	for key := FirstKey; key <= LastKey; key += 4999 {
		var gobbed bytes.Buffer
		if err := gob.NewEncoder(&gobbed).Encode(int64(key)); err != nil {
			t.Fatal(err)
		}
		forms := map[string][]byte{
			"name": []byte(key.String()), "name before a digit": []byte(key.String() + "5"),
			"number": fmt.Appendf(nil, `{"key":%d}`, key), "number at the beginning": fmt.Appendf(nil, "%d=1", key),
			"hexadecimal":   hex.AppendEncode(nil, []byte("put "+key.String())),
			"list of bytes": []byte(strings.ReplaceAll(fmt.Sprint([]byte(key.String())), " ", ",")),
			"little endian": binary.LittleEndian.AppendUint64(nil, uint64(key)),
			"big endian":    binary.BigEndian.AppendUint32(nil, uint32(key)),
			"varint":        binary.AppendUvarint(nil, uint64(key)), "signed varint": binary.AppendVarint(nil, int64(key)),
			"gob": gobbed.Bytes(),
		}
		for _, before := range []string{"", "p", "pu", "put"} {
			for _, after := range []string{"", "=1"} {
				text := base64.StdEncoding.EncodeToString([]byte(before + key.String() + after))
				forms["base64 between "+before+" and "+after] = []byte(`"` + text + `"`)
			}
		}
		for name, data := range forms {
			if got := keysIn(data); !slices.Equal(got, KeysOf(key)) {
				t.Errorf("%s: found %v in %q, want %d", name, got, data, key)
			}
		}
	}
}

func TestAKeyIsFoundAfterAnyNumberOfZeros(t *testing.T) {
	for count := range 40 {
		for _, order := range []binary.AppendByteOrder{binary.BigEndian, binary.LittleEndian} {
			data := order.AppendUint64(make([]byte, count), uint64(FirstKey))
			if got := keysIn(append(data, zeros[:count]...)); !slices.Equal(got, KeysOf(FirstKey)) {
				t.Errorf("%s after %d zeros: found %v", order, count, got)
			}
		}
	}
}

func TestAPartOfAnotherNumberIsNoKey(t *testing.T) {
	for _, text := range []string{"17000001", "70000012", "0.7000001", "k700000", "k7000000", "k7100001", "k70a0001"} {
		for _, data := range []string{text, hex.EncodeToString([]byte(text)), base64.StdEncoding.EncodeToString([]byte(text))} {
			if got := keysIn([]byte(data)); got != nil {
				t.Errorf("found %v in %q", got, data)
			}
		}
	}
}

func FuzzANameIsFoundBetweenAnyBytes(f *testing.F) {
	f.Add([]byte("\x00\x6aNz55,48,3M"), []byte("37cw\xfd\xd5"))
	f.Fuzz(func(t *testing.T, before, after []byte) {
		if !keysIn(slices.Concat(before, []byte(FirstKey.String()), after)).Has(FirstKey) {
			t.Error("the key was not found")
		}
	})
}
