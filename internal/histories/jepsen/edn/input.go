package edn

import "io"

// input reads bytes and counts lines.
type input struct {
	from   io.Reader
	buffer []byte // what was read ahead is buffer[at:]
	at     int
	line   int // of the last byte read, from 1
	err    error
}

const bufferSize = 1 << 16

// fill reads until there are at least n bytes, and reports whether there are.
func (i *input) fill(n int) bool {
	for len(i.buffer)-i.at < n && i.err == nil {
		const kept = 1 // for unread
		if from := max(0, i.at-kept); cap(i.buffer)-len(i.buffer) < n {
			fresh := i.buffer[:0]
			if cap(fresh) == 0 {
				fresh = make([]byte, 0, bufferSize)
			}
			i.buffer, i.at = append(fresh, i.buffer[from:]...), i.at-from
		}
		var got int
		got, i.err = i.from.Read(i.buffer[len(i.buffer):cap(i.buffer)])
		i.buffer = i.buffer[:len(i.buffer)+got]
	}
	return len(i.buffer)-i.at >= n
}

// ready returns bytes that can be read: at least one, or an error. The caller advances at, but not over a newline.
func (i *input) ready() ([]byte, error) {
	if i.at == len(i.buffer) && !i.fill(1) {
		return nil, i.err
	}
	return i.buffer[i.at:], nil
}

func (i *input) read() (byte, error) {
	if i.at == len(i.buffer) && !i.fill(1) {
		return 0, i.err
	}
	c := i.buffer[i.at]
	i.at++
	if c == '\n' {
		i.line++
	}
	return c, nil
}

// skipBlanks skips the spaces and commas in the buffer.
func (i *input) skipBlanks() {
	for i.at < len(i.buffer) && (i.buffer[i.at] == ' ' || i.buffer[i.at] == ',') {
		i.at++
	}
}

// skipByte reads a byte that is no newline, if it is the next one in the buffer.
func (i *input) skipByte(c byte) bool {
	if i.at == len(i.buffer) || i.buffer[i.at] != c {
		return false
	}
	i.at++
	return true
}

// unread returns the last byte to the input.
func (i *input) unread() {
	if i.at--; i.buffer[i.at] == '\n' {
		i.line--
	}
}

// skip reads a text without a newline if it follows.
func (i *input) skip(text string) bool {
	if !i.fill(len(text)) || string(i.buffer[i.at:i.at+len(text)]) != text {
		return false
	}
	i.at += len(text)
	return true
}
