package usertext

import (
	"bufio"
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"
)

func TestOnlyAByteOrderMarkChangesAText(t *testing.T) {
	for data, want := range map[string]string{
		"": "", "a\r\xfc\x00": "a\r\xfc\x00", "\xef\xbb": "\xef\xbb", "\xff\x01\ufffe": "\xff\x01\ufffe",
		"\ufeffa\xfc\ufffd": "a\xfc\ufffd", "\xff\xfe\xfc\x00": "ü", "\xfe\xff\xd8\x3d\xde\x00": "😀",
	} {
		if text, err := Decode([]byte(data)); err != nil || string(text) != want {
			t.Errorf("%q: %q, %v, want %q", data, text, err, want)
		}
	}
	for _, damaged := range []string{"\xff\xfe\x00\xd8a\x00", "\xff\xfe\x01\xdc", "\xff\xfea\x00b"} {
		if text, err := Decode([]byte(damaged)); err == nil {
			t.Errorf("%q is read as %q", damaged, text)
		}
	}
}

func TestAShortMessageIsReadWithoutWaitingForMore(t *testing.T) {
	stream := io.MultiReader(strings.NewReader("1\n"), readerFunc(func([]byte) (int, error) {
		t.Error("the reader waits for a third byte")
		return 0, io.EOF
	}))
	if line, err := NewReader(stream).ReadString('\n'); line != "1\n" || err != nil {
		t.Errorf("%q, %v", line, err)
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func TestARefusalNamesTheLineAndTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"a\r\nü\r\r\n\r": "", "a\nb\x00": "line 2 has zero bytes", "a\n\n\xfcb": "line 3 is not in UTF-8",
		"a\r\n# b\rc": "line 2 has a carriage return",
	} {
		if err := Check([]byte(text)); (err == nil) != (want == "") || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestACrashMayCutTheLastCharacterOfALongText(t *testing.T) {
	const cut = "a\n\xc3"
	if text, err := io.ReadAll(Checked(bufio.NewReader(strings.NewReader(cut)))); string(text) != cut || err != nil {
		t.Errorf("%q, %v", text, err)
	}
}

// A stream has the same text and the same refusal as its bytes, wherever the buffers end.
func FuzzStream(f *testing.F) {
	for shift := range 18 {
		for _, end := range []string{"😀ü\r\n", "\rb", "\xf0\x9fa", "\x80\x80\x80\x80\x80"} {
			f.Add([]byte(strings.Repeat("a", shift) + end))
		}
	}
	f.Add([]byte("\xff\xfe\x3d\xd8\x00\xde\x00\xd8"))
	f.Fuzz(func(t *testing.T, data []byte) {
		want, wantErr := Decode(data)
		got, err := io.ReadAll(NewReader(iotest.OneByteReader(bytes.NewReader(data))))
		if (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(got, want) {
			t.Fatalf("the stream has %q, %v; want %q, %v", got, err, want, wantErr)
		}
		text := append(bytes.ReplaceAll(data, []byte{0}, nil), '\n')
		got, err = io.ReadAll(Checked(bufio.NewReaderSize(bytes.NewReader(text), 16)))
		if (err == nil) != (Check(text) == nil) || err == nil && (!bytes.Equal(got, text) || !utf8.Valid(got)) {
			t.Fatalf("the checked stream has %q, %v; want %q, %v", got, err, text, Check(text))
		}
	})
}
