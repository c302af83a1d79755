package record

import (
	"bytes"
	"encoding/base64"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Encoding and decoding records dominates the cost of listing and comparing, so this file and decode.go
// have hand-written fast paths for typical records. Everything else falls back to encoding/json, which
// defines the format. The fast path produces identical bytes.

// knownFields is the number of Record fields that appendRecord handles. The fast path is disabled
// if Record has a different number.
const knownFields = 41

var plainRecords = reflect.TypeFor[Record]().NumField() == knownFields

// appendRecord appends the JSON encoding of r to b, without a newline. ok is false if the caller
// must use encoding/json instead. cache may be nil.
func appendRecord(b []byte, r *Record, cache *stampCache) (line []byte, ok bool) {
	if !plainRecords || r.History != nil || r.Entry != nil {
		return b, false
	}
	w := recordWriter{b: b, ok: true}
	w.b = append(w.b, `{"key":`...)
	w.text(r.Key)
	w.bytes(`,"key_base64":`, r.KeyBase64)
	w.b = append(w.b, `,"outcome":`...)
	w.text(string(r.Outcome))
	w.b = strconv.AppendInt(append(w.b, `,"size":`...), r.Size, 10)
	w.time(`,"mtime":`, r.ModTime)
	w.field(`,"version":`, r.Version)
	w.sums(r.Sums)
	w.field(`,"etag":`, r.ETag)
	w.field(`,"source_checked":`, r.Source)
	w.field(`,"sent_checked":`, r.Sent)
	w.flag(`,"listed":true`, r.Listed)
	w.flag(`,"recovered":true`, r.Recovered)
	w.field(`,"how":`, r.How)
	w.field(`,"class":`, r.Class)
	w.field(`,"reason":`, r.Reason)
	w.stamp(stamp{nonce: r.Nonce, node: r.Node, task: r.Task, epoch: r.Epoch, at: r.At}, cache)
	if r.Attempts != 0 {
		w.b = strconv.AppendInt(append(w.b, `,"attempts":`...), int64(r.Attempts), 10)
	}
	w.flag(`,"grew":true`, r.Grew)
	w.list(`,"lost":`, r.Lost)
	w.field(`,"origin":`, r.Origin)
	if r.WantSize != nil {
		w.b = strconv.AppendInt(append(w.b, `,"want_size":`...), *r.WantSize, 10)
	}
	w.bytes(`,"want_md5":`, r.WantMD5)
	w.time(`,"source_ctime":`, r.SourceCtime)
	w.number(`,"source_inode":`, r.SourceInode)
	w.time(`,"stored_at":`, r.StoredAt)
	w.time(`,"checked_at":`, r.CheckedAt)
	w.flag(`,"created":true`, r.Created)
	w.flag(`,"own_copy":true`, r.OwnCopy)
	w.field(`,"former":`, string(r.Former))
	w.lastCopy(r.LastCopy)
	w.field(`,"fingerprint":`, r.Fingerprint)
	w.field(`,"sighting":`, string(r.Sighting))
	w.time(`,"moved_at":`, r.MovedAt)
	w.list(`,"refreshed":`, r.Refreshed)
	w.evidence(r.Evidence)
	return append(w.b, '}'), w.ok
}

// recordWriter appends JSON fields, omitting empty ones. ok becomes false if it meets a value that
// it cannot encode.
type recordWriter struct {
	b  []byte
	ok bool
}

// stamp holds the fields that identify who wrote a record and when. A scan writes hundreds of
// consecutive records with the same stamp.
type stamp struct {
	nonce, node string
	task, epoch uint64
	at          time.Time
}

// stampCache holds the most recent stamp and its encoding. The zero value is valid, because the
// zero stamp is encoded as no text.
type stampCache struct {
	stamp stamp
	text  []byte
}

// stamp appends the fields of s, and encodes them only if they are not in cache, which may be nil.
func (w *recordWriter) stamp(s stamp, cache *stampCache) {
	if cache != nil && cache.stamp == s {
		w.b = append(w.b, cache.text...)
		return
	}
	start := len(w.b)
	w.field(`,"nonce":`, s.nonce)
	w.number(`,"task":`, s.task)
	w.number(`,"epoch":`, s.epoch)
	w.field(`,"node":`, s.node)
	w.time(`,"at":`, s.at)
	if cache != nil && w.ok {
		cache.stamp, cache.text = s, append(cache.text[:0], w.b[start:]...)
	}
}

func (w *recordWriter) text(s string) {
	w.ok = w.ok && isPlain(s)
	w.b = append(append(append(w.b, '"'), s...), '"')
}

func (w *recordWriter) field(name, s string) {
	if s != "" {
		w.b = append(w.b, name...)
		w.text(s)
	}
}

func (w *recordWriter) lastCopy(c *Copy) {
	if c == nil {
		return
	}
	w.b = strconv.AppendInt(append(w.b, `,"last_copy":{"size":`...), c.Size, 10)
	w.time(`,"mtime":`, c.ModTime)
	w.field(`,"etag":`, c.ETag)
	w.time(`,"stored_at":`, c.StoredAt)
	w.b = append(w.b, '}')
}

func (w *recordWriter) list(name string, texts []string) {
	if len(texts) == 0 {
		return
	}
	w.b = append(append(w.b, name...), '[')
	for _, s := range texts {
		w.textWithQuotes(s)
		w.b = append(w.b, ',')
	}
	w.b[len(w.b)-1] = ']'
}

// textWithQuotes is like text, but s may have quotation marks, as most losses do.
func (w *recordWriter) textWithQuotes(s string) {
	separator := `"`
	for part := range strings.SplitSeq(s, `"`) {
		w.ok = w.ok && isPlain(part)
		w.b = append(append(w.b, separator...), part...)
		separator = `\"`
	}
	w.b = append(w.b, '"')
}

func (w *recordWriter) bytes(name string, p []byte) {
	if len(p) > 0 {
		w.b = append(append(w.b, name...), '"')
		w.b = append(base64.StdEncoding.AppendEncode(w.b, p), '"')
	}
}

func (w *recordWriter) flag(whole string, set bool) {
	if set {
		w.b = append(w.b, whole...)
	}
}

func (w *recordWriter) number(name string, n uint64) {
	if n != 0 {
		w.b = strconv.AppendUint(append(w.b, name...), n, 10)
	}
}

func (w *recordWriter) time(name string, t time.Time) {
	if t.IsZero() {
		return
	}
	b := append(append(w.b, name...), '"')
	if year, month, day := t.Date(); t.Location() == time.UTC && year >= 0 && year <= 9999 {
		w.b = append(appendClock(appendDate(b, year, int(month), day), t), 'Z', '"')
		return
	}
	b, err := t.AppendText(b)
	if err != nil {
		w.ok = false
		return
	}
	b = append(b, '"')
	w.b = b
}

// appendDate appends a date as in RFC 3339. A record has up to four times, and formatting them with
// package time would be half the cost of encoding it.
func appendDate(b []byte, year, month, day int) []byte {
	b = appendTwoDigits(appendTwoDigits(b, year/100), year%100)
	b = appendTwoDigits(append(b, '-'), month)
	return appendTwoDigits(append(b, '-'), day)
}

// appendClock appends "T" and the time of day as in time.RFC3339Nano, without the zone.
func appendClock(b []byte, t time.Time) []byte {
	hour, minute, second := t.Clock()
	b = appendTwoDigits(append(b, 'T'), hour)
	b = appendTwoDigits(append(b, ':'), minute)
	b = appendTwoDigits(append(b, ':'), second)
	if t.Nanosecond() == 0 {
		return b
	}
	point := len(b)
	b = strconv.AppendInt(b, int64(1e9+t.Nanosecond()), 10) // the leading 1 keeps the zeros after it
	b[point] = '.'
	return bytes.TrimRight(b, "0")
}

func appendTwoDigits(b []byte, n int) []byte { return append(b, byte('0'+n/10), byte('0'+n%10)) }

func (w *recordWriter) sums(sums map[string]string) {
	if len(sums) == 0 {
		return
	}
	names := make([]string, 0, 8)
	for name := range sums {
		names = append(names, name)
	}
	slices.Sort(names)
	w.b = append(w.b, `,"sums":`...)
	for i, name := range names {
		w.b = append(w.b, "{,"[min(i, 1)])
		w.text(name)
		w.b = append(w.b, ':')
		w.text(sums[name])
	}
	w.b = append(w.b, '}')
}

// isPlain reports whether s can be written as a JSON string without escaping.
func isPlain(s string) bool {
	var found byte
	for i := range len(s) {
		found |= byteKinds[s[i]]
	}
	return found == 0 || found == beyondASCII && utf8.ValidString(s)
}

// The byte classes used by isPlain.
const (
	beyondASCII = 1 << iota
	mayBeEscaped
)

var byteKinds = func() (kinds [256]byte) {
	for c := range kinds {
		switch {
		case c < ' ', c == '"', c == '\\', c == 0xe2:
			// U+2028 and U+2029 are escaped, and both begin with 0xe2
			kinds[c] = mayBeEscaped
		case c >= utf8.RuneSelf:
			kinds[c] = beyondASCII
		}
	}
	return kinds
}()
