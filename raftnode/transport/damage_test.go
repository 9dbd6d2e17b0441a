package transport

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

// firstFrame is the offset of the frame that follows the hello of a node in these tests.
const firstFrame = frameHeaderBytes + helloBytes + len("test")

// flipOnce flips the lowest bit at an offset of the first connection that gets so far.
func flipOnce(offset int, flipped *atomic.Bool) func(int, []byte) ([]byte, bool) {
	return func(total int, b []byte) ([]byte, bool) {
		if total <= offset && offset < total+len(b) && !flipped.Swap(true) {
			b[offset-total] ^= 1
		}
		return b, false
	}
}

// A receiver that believed a length of 16 MiB would take the heartbeats of several hours for the rest of the frame.
func TestMessagesFlowAgainAfterADamagedLength(t *testing.T) {
	var flipped atomic.Bool
	sender, receiver := pair(t, nil, tamper(t, flipOnce(firstFrame+3, &flipped)))
	sender.Send(2, []byte("damaged"))
	eventually(t, "the length is damaged", flipped.Load)
	eventually(t, "a later message arrives", func() bool {
		sender.Send(2, []byte("heartbeat"))
		return len(receiver.got()) > 0
	})
	if slices.Contains(receiver.got(), "1:damaged") || !strings.Contains(receiver.logs(), "damaged frame") {
		t.Errorf("the receiver got %q, and logged: %s", receiver.got(), receiver.logs())
	}
}

func TestEveryWrongBitOfAHeaderIsDetectedBeforeThePayloadIsRead(t *testing.T) {
	frame := bulk.appendFrame(nil, []byte("payload"))
	payload, err := bulk.readFrame(bytes.NewReader(frame), MaxPayloadBytes)
	if err != nil || string(payload) != "payload" {
		t.Fatalf("the intact frame gives %q, %v", payload, err)
	}
	for bit := range 8 * (frameHeaderBytes + headerCRCBytes) {
		header := slices.Clone(frame[:frameHeaderBytes+headerCRCBytes])
		header[bit/8] ^= 1 << (bit % 8)
		_, err := bulk.readFrame(bytes.NewReader(header), MaxPayloadBytes)
		if !errors.Is(err, errDamaged) {
			t.Errorf("bit %d: %v", bit, err)
		}
	}
}

// A receiver that believed the length would accept no other snapshot until its timeout.
func TestASnapshotWithADamagedLengthIsRefusedAsDamaged(t *testing.T) {
	const firstChunk = firstFrame + frameHeaderBytes + headerCRCBytes + len("message")
	sender, _ := pair(t, func(_ []byte, content io.Reader) error {
		_, err := io.ReadAll(content)
		return err
	}, tamper(t, flipOnce(firstChunk+3, new(atomic.Bool))))
	err := send(t, sender, strings.NewReader("content"))
	if !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "damaged frame") {
		t.Errorf("got %v", err)
	}
	if err := send(t, sender, strings.NewReader("content")); err != nil {
		t.Errorf("the next snapshot: %v", err)
	}
}
