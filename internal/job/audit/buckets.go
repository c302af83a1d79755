package audit

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// The records of a job with buckets.all are those of its children, with "BUCKET/" before each key,
// and one more record for each bucket. Sorted by key, a bucket's own record therefore comes directly
// before those of its objects.

// OutcomeBucket is the outcome of the record that describes a bucket instead of an object.
const OutcomeBucket record.Outcome = "bucket"

// BucketRecord is the record of a bucket. Its first fields are those of an object's record.
type BucketRecord struct {
	Key     string         `json:"key"` // the bucket's name at the source, and a slash
	Outcome record.Outcome `json:"outcome"`
	Size    int64          `json:"size"` // always 0
	Class   string         `json:"class,omitempty"`
	Reason  string         `json:"reason"` // Bucket as text, for the columns of a report
	Bucket  client.Bucket  `json:"bucket"`
}

// EncodeBucket returns the record of a bucket.
func EncodeBucket(b *client.Bucket) ([]byte, error) {
	var line bytes.Buffer
	r := BucketRecord{Key: b.Name + "/", Outcome: OutcomeBucket, Class: b.Class, Reason: bucketText(b), Bucket: *WithoutCodes(b)}
	if err := display.NewJSONEncoder(&line).Encode(r); err != nil {
		return nil, fmt.Errorf("encode the record of bucket %q: %w", b.Name, err)
	}
	return bytes.TrimSpace(line.Bytes()), nil
}

// WithoutCodes returns b, which may be nil, in the form that signed reports contain. Earlier releases
// must be able to verify them.
func WithoutCodes(b *client.Bucket) *client.Bucket {
	if b == nil {
		return nil
	}
	plain := *b
	plain.ReasonCodes, plain.Settings = "", slices.Clone(b.Settings)
	for i := range plain.Settings {
		plain.Settings[i].Codes = ""
	}
	return &plain
}

// DecodeBucket decodes a record whose outcome is OutcomeBucket.
func DecodeBucket(line []byte) (*client.Bucket, error) {
	var r BucketRecord
	if err := json.Unmarshal(line, &r); err != nil {
		return nil, fmt.Errorf("decode the record of a bucket: %w", err)
	}
	return &r.Bucket, nil
}

// bucketText describes a bucket in one line.
func bucketText(b *client.Bucket) string {
	parts := []string{strings.TrimSuffix(string(b.State)+": "+b.Reason, ": "), "destination " + b.Destination}
	if b.Created {
		parts[1] += " (created)"
	}
	for _, s := range b.Settings {
		parts = append(parts, SettingText(s))
	}
	return strings.Join(parts, "; ")
}

// SettingText formats the outcome of a bucket setting, such as "cors: copied".
func SettingText(s client.BucketSetting) string {
	if s.Reason == "" {
		return s.Name + ": " + s.Outcome
	}
	if reasoncode.OfSetting(s.Codes, s.Reason).Has(reasoncode.NotVisible) { // It may well have been copied.
		return s.Name + ": " + s.Reason
	}
	return s.Name + ": " + s.Outcome + " (" + s.Reason + ")"
}

// InBucket returns a record with "BUCKET/" before its key. If bucket is "", it returns line itself.
func InBucket(bucket string, line []byte) ([]byte, error) {
	const start = `{"key":"`
	if bucket == "" {
		return line, nil
	}
	needsEscape := func(c rune) bool { return c < ' ' || c > '~' || c == '"' || c == '\\' }
	rest, ok := bytes.CutPrefix(line, []byte(start))
	if ok && !bytes.Contains(line, []byte(`_base64":`)) && !strings.ContainsFunc(bucket, needsEscape) {
		return append([]byte(start+bucket+"/"), rest...), nil
	}
	r, err := record.Decode(line)
	if err != nil {
		return nil, err
	}
	r.SetKey(KeyInBucket(bucket, r.RawKey()))
	text, err := record.Append(nil, r)
	return bytes.TrimSpace(text), err
}

// KeyInBucket returns key with "BUCKET/" before it, or unchanged if bucket is "".
func KeyInBucket(bucket, key string) string {
	if bucket == "" {
		return key
	}
	return bucket + "/" + key
}

// LostInBucket returns a function for Reader.Lost that adds the bucket to the key ranges of missing
// records, and passes them to lost.
func LostInBucket(bucket string, lost func(*client.Missing)) func(*client.Missing) {
	return func(m *client.Missing) {
		for i := range m.Ranges {
			r := &m.Ranges[i]
			r.First, r.Last = KeyInBucket(bucket, r.First), KeyInBucket(bucket, r.Last)
		}
		lost(m)
	}
}

// BucketError returns the entry in a list of errors for a bucket that failed for a reason other
// than its failed objects. ok is false for any other bucket.
func BucketError(b *client.Bucket) (e client.KeyError, ok bool) {
	if b.State != fsm.BucketFailed || b.Failed > 0 && b.Class == "" {
		return e, false
	}
	e = client.NewKeyError(b.Name+"/", cmp.Or(b.Class, "bucket"), cmp.Or(b.Reason, string(b.State)))
	e.GivenUp = true
	return e, true
}

// Part is a job whose records belong to a report.
type Part struct {
	Bucket string // the bucket to put before each key; "" unless Job is a child
	Job    *fsm.Job
}

// PartsOf returns the jobs that hold the records of j: the children in buckets, or else j itself.
func PartsOf(j *fsm.Job, buckets []jobstatus.BucketJob) []Part {
	if len(buckets) == 0 {
		return []Part{{Job: j}}
	}
	var parts []Part
	for i := range buckets {
		if b := &buckets[i]; b.Child != nil {
			parts = append(parts, Part{b.Bucket.Name, b.Child})
		}
	}
	return parts
}

// EachFailed calls visit for each failed key of the parts, and then for each dead link. If lost is
// nil, missing records cause an error.
func EachFailed(ctx context.Context, spool transfer.Spool, parts []Part, lost func(*client.Missing), visit func(*record.Record) error) error {
	for _, part := range parts {
		reader := Reader{Get: spool.Get}
		if lost != nil {
			reader.Lost = LostInBucket(part.Bucket, lost)
		}
		err := reader.Lines(ctx, LinesFrom(slices.Concat(part.Job.Failed, part.Job.DeadLinks), 0), Decoding(func(r *record.Record) error {
			r.SetKey(KeyInBucket(part.Bucket, r.RawKey()))
			return visit(r)
		}))
		if err != nil {
			return err
		}
	}
	return nil
}

// segmentInBucket returns a compressed segment with the records in text, redacted and with the
// bucket before their keys.
func segmentInBucket(bucket string, text []byte) ([]byte, error) {
	all, redact := make([]byte, 0, len(text)+len(text)/4), mayHoldSecret(text)
	for line := range bytes.Lines(text) {
		line = bytes.TrimSuffix(line, []byte("\n"))
		if redact {
			line = RedactRecord(line)
		}
		line, err := InBucket(bucket, line)
		if err != nil {
			return nil, err
		}
		all = append(append(all, line...), '\n')
	}
	return record.Compress(all)
}
