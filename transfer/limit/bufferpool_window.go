package limit

import "context"

// maxWindows is the most memory, in bytes, that read-ahead windows may use together. Windows matter
// only while few objects are in flight, so a larger budget does not raise it.
const maxWindows = 64 << 20

// TryWindow returns a buffer of n bytes for reading ahead, or nil if none is available now. The
// buffer must be released with PutWindow. A window is held for a whole object, even during an
// outage, so windows count as parts and get at most a third of the budget.
func (m *BufferPool) TryWindow(ctx context.Context, n int64) []byte {
	_, rounded := classOf(int(n))
	size := int64(rounded)
	if m.windows.Add(size) <= min(maxWindows, m.Total()/3) && m.parts.tryAcquire(m.job, size) {
		if b, err := m.Get(ctx, int(n)); err == nil {
			return b
		}
		m.parts.release(m.job, size)
	}
	m.windows.Add(-size)
	return nil
}

// PutWindow releases a buffer that was returned by TryWindow.
func (m *BufferPool) PutWindow(b []byte) {
	m.PutPart(b)
	m.windows.Add(-int64(cap(b)))
}
