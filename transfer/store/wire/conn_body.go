package wire

import (
	"cmp"
	"io"
	"time"
)

// ReadFrom implements io.ReaderFrom. net/http calls it to send a request body without TLS, and
// would otherwise copy the body in pieces of 32 KiB.
func (c *conn) ReadFrom(body io.Reader) (sent int64, err error) {
	sender := newBodySender(c, body)
	defer sender.release()
	began := time.Now()
	for {
		size := slowWriteSize
		if isFast(sent, began) {
			size = gatherSize
		}
		n, err := sender.sendPiece(size)
		sent += int64(n)
		if err == io.EOF {
			return sent, nil
		}
		if err != nil {
			return sent, err
		}
	}
}

// isFast reports whether an upload has sent more than gatherSize bytes per second. On a slower
// network, a write of that size could outlast the watchdog.
func isFast(sent int64, began time.Time) bool {
	return time.Since(began) < time.Duration(sent/gatherSize)*time.Second
}

// bodySender writes a request body to a connection with as few copies as possible.
type bodySender struct {
	to   *conn
	body io.Reader
	buf  *[]byte // from gatherBuffers; nil until a piece has to be read

	// The next three fields are the layers of body, from the outside in. payload is nil unless body
	// comes from a Payload.
	limited *io.LimitedReader // net/http limits a body to its Content-Length
	watched *watchedRequest
	payload *payloadReader
}

func newBodySender(to *conn, body io.Reader) *bodySender {
	s := &bodySender{to: to, body: body}
	s.limited, _ = body.(*io.LimitedReader)
	if s.limited != nil {
		s.watched, _ = s.limited.R.(*watchedRequest)
	}
	if s.watched != nil {
		s.payload, _ = s.watched.ReadCloser.(*payloadReader)
	}
	return s
}

func (s *bodySender) release() {
	if s.buf != nil {
		gatherBuffers.Put(s.buf)
	}
}

// sendPiece sends up to size bytes, and returns io.EOF at the end of the body.
func (s *bodySender) sendPiece(size int) (int, error) {
	if s.payload == nil || s.payload.memory == nil {
		return s.copyPiece(size)
	}
	s.watched.w.sending()
	n, err := s.payload.writeNext(s.to, int(min(int64(size), s.limited.N)))
	s.limited.N -= int64(n)
	return n, err
}

// copyPiece makes one read from the body, and sends the result.
func (s *bodySender) copyPiece(size int) (int, error) {
	if s.buf == nil {
		s.buf = gatherBuffers.Get().(*[]byte)
	}
	buf := (*s.buf)[:size]
	n, readErr := s.body.Read(buf)
	if n == 0 {
		return 0, readErr
	}
	sent, err := s.to.Write(buf[:n])
	return sent, cmp.Or(err, readErr)
}
