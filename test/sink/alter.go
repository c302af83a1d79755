package sink

import (
	"bytes"
	"fmt"
	"time"
)

// SetTime changes the time at which an object was written.
func (s *Server) SetTime(bucket, key string, at time.Time) error {
	return s.alter(bucket, key, func(o *object) { o.at = at })
}

// HideChecksums removes an object's checksum and makes its ETag opaque, as encryption does. Clients can
// then compare it only by its size, time or content.
func (s *Server) HideChecksums(bucket, key string) error {
	return s.alter(bucket, key, func(o *object) { o.etag, o.sums = "opaque-"+bucket, checksums{} })
}

// Corrupt replaces the kept content of an object with question marks, and changes nothing else.
func (s *Server) Corrupt(bucket, key string) error {
	return s.alter(bucket, key, func(o *object) { o.data = bytes.Repeat([]byte("?"), len(o.data)) })
}

// alter replaces an object with a changed copy, because requests read objects without the lock.
func (s *Server) alter(bucket, key string, change func(*object)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.buckets[bucket]
	if b == nil || b.objects[key] == nil {
		return fmt.Errorf("bucket %s has no object %q", bucket, key)
	}
	changed := *b.objects[key]
	change(&changed)
	b.put(key, &changed)
	return nil
}
