package change

import (
	"cmp"
	"encoding/json"
	"strings"
)

// document has the top-level fields of all formats. JSON names match in any case.
type document struct {
	Message string // the content of an envelope
	Event   string // "s3:TestEvent" in the first message of Amazon S3 and versitygw
	Key     string // BUCKET/KEY, which only MinIO's webhook sends

	Records json.RawMessage // S3 and COS; null in MinIO's pings
	Events  json.RawMessage // OSS

	// EventBridge: https://docs.aws.amazon.com/AmazonS3/latest/userguide/ev-events.html
	Source     string
	DetailType string `json:"detail-type"`
	Detail     entity
}

// entity names an object in the formats of S3, EventBridge and OSS.
type entity struct {
	Bucket struct{ Name, ARN string }
	Object struct{ Key string }
}

// object returns the bucket and the key of an S3 record.
//
// versitygw 1.8 encodes both from a buffer that the next request may already have overwritten
// (createEventSchema in s3event/event.go). Unlike other senders, it also puts a copy of the request's
// path in the ARN. That has no key for DeleteObjects, whose keys are intact.
func (e *entity) object() (bucket, key string) {
	path, found := strings.CutPrefix(e.Bucket.ARN, "arn:aws:s3:::/")
	if !found {
		return e.Bucket.Name, e.Object.Key
	}
	bucket, key, _ = strings.Cut(path, "/")
	return bucket, cmp.Or(key, e.Object.Key)
}

// entry is an element of Records or Events.
type entry struct {
	EventName string
	S3        entity
	// https://alibabacloud.com/help/en/mns/user-guide/create-a-rule-to-generate-oss-event-notifications
	OSS *entity
	// https://tencentcloud.com/document/product/583/9707
	COS   *cosEntity
	Event struct{ EventName string } // COS only
}

type cosEntity struct {
	COSBucket struct{ Name, AppID string }
	COSObject struct{ Key string }
}

// object returns the bucket as NAME-APPID, and the key. COS writes "/APPID/NAME/KEY", and its older
// examples have "/KEY".
func (c *cosEntity) object() (bucket, key string) {
	b := c.COSBucket
	key, found := strings.CutPrefix(c.COSObject.Key, "/"+b.AppID+"/"+b.Name+"/")
	if !found {
		key = strings.TrimPrefix(key, "/")
	}
	if b.Name == "" || b.AppID == "" {
		return b.Name, key
	}
	return b.Name + "-" + b.AppID, key
}

// message extracts the records. We have not confirmed how EventBridge, OSS and COS encode keys, so
// their keys are always read both ways.
func (d *document) message(sender string) (Message, error) {
	var m Message
	switch {
	case d.Event == "s3:TestEvent":
		return Message{Ignored: 1}, nil
	case d.Source == "aws.s3":
		m.add(d.DetailType, d.Detail.Bucket.Name, d.Detail.Object.Key, unknownEncoding)
		return m, nil
	case d.Events != nil:
		return parseEntries(d.Events, unknownEncoding)
	case sender == "" && d.Key != "":
		sender = MinIO
	}
	return parseEntries(d.Records, encodingOf(sender))
}

// parseEntries parses a JSON array, in which a malformed element does not affect the others.
func parseEntries(array json.RawMessage, s3 encoding) (Message, error) {
	var m Message
	var elements []json.RawMessage
	if json.Unmarshal(array, &elements) != nil {
		return m, errFormat
	}
	for _, element := range elements {
		var e entry
		err := json.Unmarshal(element, &e)
		switch {
		case err != nil:
			m.Malformed++
		case e.COS != nil:
			bucket, key := e.COS.object()
			m.add(e.Event.EventName, bucket, key, unknownEncoding)
		case e.OSS != nil:
			m.add(e.EventName, e.OSS.Bucket.Name, e.OSS.Object.Key, unknownEncoding)
		default:
			bucket, key := e.S3.object()
			m.add(e.EventName, bucket, key, s3)
		}
	}
	return m, nil
}
