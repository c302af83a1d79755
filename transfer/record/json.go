package record

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Encoding and decoding records dominates the cost of listing and comparing, so this file has
// hand-written fast paths for typical records. Everything else falls back to encoding/json, which
// defines the format. The fast path produces identical bytes.

// knownFields is the number of Record fields that appendRecord handles. The fast path is disabled
// if Record has a different number.
const knownFields = 36

var plainRecords = reflect.TypeFor[Record]().NumField() == knownFields

// appendRecord appends the JSON encoding of r to b, without a newline. ok is false if the caller
// must use encoding/json instead. cache may be nil.
func appendRecord(b []byte, r *Record, cache *stampCache) (line []byte, ok bool) {
	if !plainRecords || r.Lost != nil || r.History != nil || r.Entry != nil {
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
	w.field(`,"fingerprint":`, r.Fingerprint)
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

func (w *recordWriter) list(name string, texts []string) {
	if len(texts) == 0 {
		return
	}
	w.b = append(append(w.b, name...), '[')
	for _, s := range texts {
		w.text(s)
		w.b = append(w.b, ',')
	}
	w.b[len(w.b)-1] = ']'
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
func isPlain[T string | []byte](s T) bool {
	var found byte
	for i := range len(s) {
		found |= byteKinds[s[i]]
	}
	return found == 0 || found == beyondASCII && utf8.ValidString(string(s))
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

// Head holds the fields of a record that a listing displays.
type Head struct {
	Key     string // the key's exact bytes
	Outcome Outcome
	Size    int64
}

// DecodeHead decodes only as much of a segment's line as it needs to return the Head.
func DecodeHead(line []byte) (Head, error) {
	s := recordScanner{left: line}
	if head, ok := s.head(); ok {
		return head, nil
	}
	r, err := Decode(line)
	if err != nil {
		return Head{}, err
	}
	return Head{r.RawKey(), r.Outcome, r.Size}, nil
}

// Decode decodes one line of a segment.
func Decode(line []byte) (*Record, error) {
	r, err := new(Decoder).Decode(line)
	if err == nil {
		r.Key = strings.Clone(r.Key) // Many callers keep only the key, which must not pin the line.
	}
	return r, err
}

// Decoder decodes lines into the same memory. The zero value is ready to use.
type Decoder struct{ record Record }

// Decode decodes one line of a segment. The next call overwrites the result and its checksums.
func (d *Decoder) Decode(line []byte) (*Record, error) {
	r := &d.record
	s := recordScanner{left: line, line: string(line), spare: r.Sums}
	if r.Evidence != nil && r.Sums == nil {
		s.spare = r.Evidence.Sums
	}
	*r = Record{}
	if s.record(r) {
		return r, nil
	}
	*r = Record{}
	if err := json.Unmarshal(line, r); err != nil {
		return nil, fmt.Errorf("decode record: %w", err)
	}
	return r, nil
}

// recordScanner parses lines in the form that appendRecord writes.
type recordScanner struct {
	left  []byte
	line  string            // a copy of the whole line, which the strings of the record share
	spare map[string]string // a map for the next checksums; may be nil
}

// string parses a string without allocating.
func (s *recordScanner) string() (string, bool) {
	text, ok := s.text()
	if !ok {
		return "", false
	}
	end := len(s.line) - len(s.left) - len(`"`)
	return s.line[end-len(text) : end], true
}

// record parses a whole line into r. It returns false if the caller must use encoding/json instead.
func (s *recordScanner) record(r *Record) bool {
	for first := true; ; first = false {
		if !s.skip(memberStart(first)) {
			return !first && string(s.left) == "}"
		}
		name, ok := s.text()
		if !ok || !s.skip(":") || !s.value(r, name) {
			return false
		}
	}
}

// head parses the first three fields. It returns false unless they are key, outcome and size.
func (s *recordScanner) head() (Head, bool) {
	if !s.skip(`{"key":`) {
		return Head{}, false
	}
	key, ok := s.text()
	if !ok || !s.skip(`,"outcome":`) {
		return Head{}, false
	}
	outcome, ok := s.outcome()
	if !ok || !s.skip(`,"size":`) {
		return Head{}, false
	}
	size, ok := s.number()
	return Head{string(key), outcome, int64(size)}, ok
}

func (s *recordScanner) value(r *Record, name []byte) bool {
	if to := r.textOf(string(name)); to != nil {
		text, ok := s.string()
		*to = text
		return ok
	}
	switch string(name) {
	case "outcome":
		outcome, ok := s.outcome()
		r.Outcome = outcome
		return ok
	case "size":
		n, ok := s.number()
		r.Size = int64(n)
		return ok
	case "task":
		n, ok := s.number()
		r.Task = n
		return ok
	case "epoch":
		n, ok := s.number()
		r.Epoch = n
		return ok
	case "attempts":
		n, ok := s.number()
		r.Attempts = int(n)
		return ok
	case "mtime":
		return s.time(&r.ModTime)
	case "at":
		return s.time(&r.At)
	case "listed":
		r.Listed = true
		return s.skip("true")
	case "created":
		r.Created = true
		return s.skip("true")
	case "fingerprint":
		text, ok := s.text()
		r.Fingerprint = string(text)
		return ok
	case "refreshed": // Other values than this usual one take the slow path.
		r.Refreshed = []string{"tag"}
		return s.skip(`["tag"]`)
	case "sums":
		return s.sums(&r.Sums)
	case "source_ctime":
		return s.time(&r.SourceCtime)
	case "source_inode":
		n, ok := s.number()
		r.SourceInode = n
		return ok
	case "stored_at":
		return s.time(&r.StoredAt)
	case "checked_at":
		return s.time(&r.CheckedAt)
	case "evidence":
		r.Evidence = new(Evidence)
		return s.evidence(r.Evidence)
	}
	return false
}

// textOf returns the string field of r with the given JSON name, or nil if there is none.
func (r *Record) textOf(name string) *string {
	switch name {
	case "key":
		return &r.Key
	case "version":
		return &r.Version
	case "etag":
		return &r.ETag
	case "source_checked":
		return &r.Source
	case "sent_checked":
		return &r.Sent
	case "how":
		return &r.How
	case "class":
		return &r.Class
	case "reason":
		return &r.Reason
	case "nonce":
		return &r.Nonce
	case "node":
		return &r.Node
	case "origin":
		return &r.Origin
	}
	return nil
}

// outcome parses an Outcome, without searching or allocating for the common values.
func (s *recordScanner) outcome() (Outcome, bool) {
	switch {
	case s.skip(`"` + string(Skipped) + `"`):
		return Skipped, true
	case s.skip(`"` + string(Copied) + `"`):
		return Copied, true
	}
	text, ok := s.text()
	return Outcome(text), ok
}

// memberStart returns the delimiter that precedes a member of a JSON object.
func memberStart(first bool) string {
	if first {
		return "{"
	}
	return ","
}

func (s *recordScanner) skip(text string) bool {
	if len(s.left) < len(text) || string(s.left[:len(text)]) != text {
		return false
	}
	s.left = s.left[len(text):]
	return true
}

func (s *recordScanner) text() ([]byte, bool) {
	if !s.skip(`"`) {
		return nil, false
	}
	end := bytes.IndexByte(s.left, '"')
	if end < 0 || !isPlain(s.left[:end]) {
		return nil, false
	}
	text := s.left[:end]
	s.left = s.left[end+1:]
	return text, true
}

// number parses a non-negative integer that is small enough for any numeric field of a Record.
func (s *recordScanner) number() (n uint64, ok bool) {
	digits := 0
	for ; digits < len(s.left) && '0' <= s.left[digits] && s.left[digits] <= '9'; digits++ {
		if digits > 18 || digits == 1 && n == 0 {
			return 0, false
		}
		n = n*10 + uint64(s.left[digits]-'0')
	}
	s.left = s.left[digits:]
	return n, digits > 0 && n <= math.MaxInt
}

func (s *recordScanner) time(t *time.Time) bool {
	text, ok := s.text()
	return ok && t.UnmarshalText(text) == nil
}

func (s *recordScanner) sums(to *map[string]string) bool {
	*to, s.spare = s.spare, nil
	clear(*to)
	if *to == nil {
		*to = map[string]string{}
	}
	for first := true; ; first = false {
		if !first && s.skip("}") {
			return true
		}
		if !s.skip(memberStart(first)) {
			return false
		}
		name, ok := s.string()
		if !ok || !s.skip(":") {
			return false
		}
		sum, ok := s.string()
		if !ok {
			return false
		}
		(*to)[name] = sum
	}
}
