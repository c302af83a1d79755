package change

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// This file parses the notifications of object stores, and selects those that concern a job.
// See docs/reference/events.md.

// MaxMessage is the maximum size of a message in bytes.
const MaxMessage = 1 << 20

// The senders, which differ in how they encode keys.
const (
	AWS         = "aws"
	Ceph        = "ceph"
	COS         = "cos"
	MinIO       = "minio"        // MinIO's webhook
	MinIOStream = "minio-stream" // one line of MinIO's listen stream
	OSS         = "oss"
	Versitygw   = "versitygw"
)

// Senders returns the names that Parse accepts in addition to "", in sorted order.
func Senders() []string { return []string{AWS, Ceph, COS, MinIO, MinIOStream, OSS, Versitygw} }

// Message is a parsed notification. A test message or a ping has no records.
type Message struct {
	Records []Event
	// Malformed is the number of records that were left out because they name no object.
	Malformed int64
	// Ignored is the number of events that were left out because they change nothing.
	Ignored int64
}

// EventKind classifies a record.
type EventKind int

// The kinds of records.
const (
	ObjectChanged EventKind = iota // written, deleted, tagged and so on
	BucketCreated
	BucketRemoved
)

// Event is one event.
type Event struct {
	Kind   EventKind
	Bucket string
	// Keys holds the object's full key, or both of its readings if the encoding is not known. It is
	// empty for the events of a bucket.
	Keys []string
	// NewestOnly is change.Change.NewestOnly.
	NewestOnly bool
}

var errFormat = errors.New("the message is not an event notification in a known format")

// ParseMessage parses one message. The format is detected, and the sender determines only how keys are
// decoded. If sender is "", an ambiguous key yields both readings. Events that change nothing, such
// as downloads, are left out. Errors never quote the body, which may contain signatures.
func ParseMessage(sender string, body []byte) (Message, error) {
	if sender != "" && !slices.Contains(Senders(), sender) {
		return Message{}, fmt.Errorf("unknown sender %.40q: expected one of %s", sender, strings.Join(Senders(), ", "))
	}
	if len(body) > MaxMessage {
		return Message{}, fmt.Errorf("the message is larger than %d bytes", MaxMessage)
	}
	doc, err := unwrap(body)
	if err != nil {
		return Message{}, err
	}
	return doc.message(sender)
}

// noChange lists parts of the names of events that leave every object as it was. An unknown event
// counts as a change, because a needless lookup is harmless.
var noChange = []string{"ObjectAccessed:", "ObjectDownloaded:", ":InitiateMultipartUpload", ":UploadPart", ":AbortMultipartUpload"}

// writes lists the ends of the names of events that add or remove an entry of a history. The whole end must
// match, because MinIO reports new tags as "s3:ObjectCreated:PutTagging".
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/notification-how-to-event-types-and-destinations.html
var writes = []string{
	"ObjectCreated:Put", "ObjectCreated:Post", "ObjectCreated:Copy", "ObjectCreated:CompleteMultipartUpload",
	"ObjectRemoved:Delete", "ObjectRemoved:DeleteMarkerCreated",
	"Object Created", "Object Deleted", // EventBridge
}

func isWrite(name string) bool {
	return slices.ContainsFunc(writes, func(end string) bool { return strings.HasSuffix(name, end) })
}

// add appends the record for an event with the given name.
func (m *Message) add(name, bucket, key string, e encoding) {
	switch {
	case slices.ContainsFunc(noChange, func(part string) bool { return strings.Contains(name, part) }):
		m.Ignored++
	case bucket == "":
		m.Malformed++
	case strings.HasPrefix(name, "s3:BucketCreated"):
		m.Records = append(m.Records, Event{Kind: BucketCreated, Bucket: bucket})
	case strings.HasPrefix(name, "s3:BucketRemoved"):
		m.Records = append(m.Records, Event{Kind: BucketRemoved, Bucket: bucket})
	case key == "":
		m.Malformed++
	default:
		m.Records = append(m.Records, Event{Bucket: bucket, Keys: e.readings(key), NewestOnly: isWrite(name)})
	}
}
