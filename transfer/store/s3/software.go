package s3

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Brigade finds most capabilities by trying them. A few behaviors have no harmless test, so they
// follow from the server's software. This file recognizes it from responses that arrive anyway, also
// through a proxy that replaces the Server header.

// serverFacts is what one response shows about the server.
type serverFacts struct {
	header   string // the Server header, which may be that of a proxy
	software string // see store.Recognizer
	// resemblesMinIO is set if the response has a header that MinIO always sends, but a proxy may too.
	resemblesMinIO bool
	inheritsACLs   bool // see Store.inheritsACLs
}

// Software implements store.Recognizer.
func (s *Store) Software() string { return s.serverFacts().software }

func (s *Store) isMinIO() bool { return s.Software() == store.SoftwareMinIO }

// isAmazon reports whether the server is Amazon's, which may be behind a proxy.
func (s *Store) isAmazon() bool { return s.aws || s.Software() == softwareAmazon }

// serverFacts returns the facts of the first response, or zero before it.
func (s *Store) serverFacts() serverFacts {
	if facts := s.server.Load(); facts != nil {
		return *facts
	}
	return serverFacts{}
}

func (s *Store) noteServer(h http.Header) {
	if s.server.Load() == nil {
		facts := s.recognize(h)
		facts.inheritsACLs = s.inheritsACLs(h)
		s.server.Store(&facts)
	}
}

func (s *Store) recognize(h http.Header) serverFacts {
	name := h.Get("Server")
	if s.isPublicCloud() { // Some clouds run MinIO's front end on other storage.
		return serverFacts{header: name, software: name}
	}
	software := softwareOf(h)
	return serverFacts{header: name, software: software, resemblesMinIO: software == "" && h.Get("X-Xss-Protection") != ""}
}

// isPublicCloud reports whether the endpoint belongs to a known vendor.
func (s *Store) isPublicCloud() bool {
	v, _ := vendorOf(s.identity.endpoint)
	return v != nil || s.aws || s.cfg.Location.Scheme != "s3"
}

// The request IDs of MinIO are the time in nanoseconds, in hexadecimal (mustGetRequestID in
// https://github.com/minio/minio). SeaweedFS 4.18 appends eight random digits.
const minioIDLength, seaweedIDLength = 16, 24

// softwareAmazon is the Server header of Amazon S3.
const softwareAmazon = "AmazonS3"

// softwareOf returns the software that has sent a response, or "" if it is unknown.
func softwareOf(h http.Header) string {
	for _, name := range []string{
		store.SoftwareMinIO, store.SoftwareSeaweedFS, "Ceph", "VERSITYGW", softwareAmazon, "AliyunOSS", "tencent-cos",
		"Storj",
	} {
		if strings.HasPrefix(h.Get("Server"), name) {
			return name
		}
	}
	switch id := h.Get("X-Amz-Request-Id"); {
	case len(id) == minioIDLength && isTimeOf(id, h):
		return store.SoftwareMinIO
	case len(id) == seaweedIDLength && isTimeOf(id[:minioIDLength], h):
		return store.SoftwareSeaweedFS
	}
	return ""
}

// isTimeOf reports whether digits encode the time of a response. The Date may come from a proxy's clock.
func isTimeOf(digits string, h http.Header) bool {
	nanos, err := strconv.ParseInt(digits, 16, 64)
	if err != nil {
		return false
	}
	date, err := http.ParseTime(h.Get("Date"))
	return err == nil && date.Sub(time.Unix(0, nanos)).Abs() < time.Hour
}
