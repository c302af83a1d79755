package s3

import (
	"slices"
	"sync"
)

// MayIgnoreHeaders implements store.Compatible. Garage 2.2 and "rclone serve s3" ignore all write
// conditions, and Ceph 16.2 those of copies and multipart uploads.
func (s *Store) MayIgnoreHeaders() bool { return !s.aws }

// Workarounds implements store.Compatible.
func (s *Store) Workarounds() []string {
	s.noted.mu.Lock()
	all := slices.Clone(s.noted.texts)
	s.noted.mu.Unlock()
	for _, w := range []struct {
		applies bool
		text    string
	}{
		{s.route.Load().virtual != nil, usesVirtualHost},
		{s.conditions.state.Load() == headerRejected, "the server rejects conditional writes, so each key is checked just before its write"},
		{s.reads.versions.Load() == versionsRefused, "the server rejects If-Match on reads, so the ETag of each response is compared"},
		{s.reads.firstVersion.Load(), "the server lacks ListObjectsV2, so ListObjects is used"},
		{s.reads.sums.Load() == sumsRefused, "the server rejects x-amz-checksum-mode, so it is omitted"},
		{s.sums.md5.Load() == headerRejected, "the server rejects Content-MD5, so writes are verified by their ETags"},
		{s.sums.crc64.Load() == headerRejected, "the server does not check CRC64NVME, so writes are verified by MD5"},
		{s.sums.second.Load() == headerRejected || s.sums.secondParts.Load() == headerRejected, "the server rejects two checksums in one request, so only the CRC64NVME is sent"},
		{s.trials.expect.Load() == headerRejected, "the server rejects Expect: 100-continue, so it is omitted"},
	} {
		if w.applies {
			all = append(all, w.text)
		}
	}
	return all
}

// notedWorkarounds holds the workarounds for faults of the server, as opposed to missing features.
type notedWorkarounds struct {
	mu    sync.Mutex
	texts []string
}

// workAround records a workaround, and logs it the first time.
func (s *Store) workAround(text string) {
	s.noted.mu.Lock()
	defer s.noted.mu.Unlock()
	if slices.Contains(s.noted.texts, text) {
		return
	}
	s.noted.texts = append(s.noted.texts, text)
	if log := s.cfg.Diagnostics.Log; log != nil {
		log.Warn(text, "server", s.base.Host)
	}
}
