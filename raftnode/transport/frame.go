package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
)

// A frame is the payload's length and CRC-32C, the CRC-32C of these two, and the payload. Each number
// has 4 bytes and is little-endian. TCP's own checksum has 16 bits, which is too weak for a log that
// must be identical on all nodes.
const (
	frameHeaderBytes = 8
	headerCRCBytes   = 4
	// MaxPayloadBytes is the maximum size of a message.
	MaxPayloadBytes = 64 << 20
)

// version is the version of the protocol, which each hello names.
const version = 3

// framing is the layout of a frame's header.
type framing int

const (
	// control frames are the hello and the responses. They lack the checksum of the header, because
	// their small limits already reveal most damage to a length.
	control framing = iota
	// bulk frames carry messages and snapshots. If damage increased a length unnoticed, the receiver
	// would take all later messages for the rest of the frame, and with only heartbeats that can last
	// for hours.
	bulk
)

// greeting names the version of the protocol. A node writes it when it accepts a connection for
// messages, and when it rejects the version of a hello. As a length it is too large for any response,
// even with a wrong bit.
const greeting = "cap3"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errDamaged: the data is not a frame, so the connection cannot be trusted.
var errDamaged = errors.New("damaged frame")

// errVersion means that a hello names another version of the protocol.
var errVersion = errors.New("protocol version")

func (f framing) appendFrame(b, payload []byte) []byte {
	start := len(b)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(payload)))
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(payload, castagnoli))
	if f == bulk {
		b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b[start:], castagnoli))
	}
	return append(b, payload...)
}

// readFrame reads a frame whose payload has at most limit bytes.
func (f framing) readFrame(in io.Reader, limit uint32) ([]byte, error) {
	length, crc, err := f.readHeader(in)
	if err != nil {
		return nil, err
	}
	if length > limit {
		return nil, fmt.Errorf("%w: payload of %d bytes, want at most %d", errDamaged, length, limit)
	}
	payload, err := readExactly(in, int(length))
	if err != nil {
		return nil, err
	}
	if crc32.Checksum(payload, castagnoli) != crc {
		return nil, fmt.Errorf("%w: CRC mismatch in a payload of %d bytes", errDamaged, length)
	}
	return payload, nil
}

// readHeader reads the length and the CRC of a payload.
func (f framing) readHeader(in io.Reader) (length, crc uint32, err error) {
	header := make([]byte, frameHeaderBytes+headerCRCBytes)
	if f == control {
		header = header[:frameHeaderBytes]
	}
	if _, err := io.ReadFull(in, header); err != nil {
		return 0, 0, err
	}
	fields, check := header[:frameHeaderBytes], header[frameHeaderBytes:]
	if f == bulk && crc32.Checksum(fields, castagnoli) != binary.LittleEndian.Uint32(check) {
		return 0, 0, fmt.Errorf("%w: CRC mismatch in a header", errDamaged)
	}
	return binary.LittleEndian.Uint32(fields), binary.LittleEndian.Uint32(fields[4:]), nil
}

// readExactly reads length bytes. It allocates memory for the bytes that arrive, not for the length
// that the sender claims.
func readExactly(in io.Reader, length int) ([]byte, error) {
	const step = 1 << 20
	b := make([]byte, min(length, step))
	for at := 0; ; {
		if _, err := io.ReadFull(in, b[at:]); err != nil {
			return nil, err
		}
		if at = len(b); at == length {
			return b, nil
		}
		b = append(b, make([]byte, min(length-at, max(at, step)))...)
	}
}

// kind is the purpose of a connection.
type kind uint8

const (
	forMessages kind = iota
	forSnapshot
	kinds
)

// hello is the first frame of a connection: magic 8 | version 4 | kind 1 | from 8 | to 8 | length
// of cluster 1 | cluster | address of the sender, or nothing.
type hello struct {
	kind      kind
	cluster   string
	from, to  uint64
	advertise string
}

const (
	helloMagic = "capspeer"
	helloBytes = 30
	// maxAdvertised is the maximum length of the address in a hello.
	maxAdvertised = 255
	maxHelloBytes = helloBytes + math.MaxUint8 + maxAdvertised
)

func (h hello) encode() []byte {
	b := append(make([]byte, 0, helloBytes+len(h.cluster)+len(h.advertise)), helloMagic...)
	b = binary.LittleEndian.AppendUint32(b, version)
	b = append(b, byte(h.kind))
	b = binary.LittleEndian.AppendUint64(b, h.from)
	b = binary.LittleEndian.AppendUint64(b, h.to)
	b = append(b, byte(len(h.cluster)))
	return append(append(b, h.cluster...), h.advertise...)
}

func decodeHello(b []byte) (hello, error) {
	if len(b) < helloBytes || string(b[:8]) != helloMagic {
		return hello{}, errors.New("not a node: no hello")
	}
	if v := binary.LittleEndian.Uint32(b[8:]); v != version {
		return hello{}, fmt.Errorf("%w %d, want %d", errVersion, v, version)
	}
	cluster := int(b[helloBytes-1])
	if kind(b[12]) >= kinds || len(b) < helloBytes+cluster || len(b) > helloBytes+cluster+maxAdvertised {
		return hello{}, errors.New("not a node: malformed hello")
	}
	return hello{
		kind: kind(b[12]), from: binary.LittleEndian.Uint64(b[13:]), to: binary.LittleEndian.Uint64(b[21:]),
		cluster: string(b[helloBytes : helloBytes+cluster]), advertise: string(b[helloBytes+cluster:]),
	}, nil
}
