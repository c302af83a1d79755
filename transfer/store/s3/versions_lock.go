package s3

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// HasObjectLock implements store.VersionLocker
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObjectLockConfiguration.html).
func (s *Store) HasObjectLock(ctx context.Context) (bool, error) {
	var doc struct {
		XMLName xml.Name `xml:"ObjectLockConfiguration"`
		Enabled string   `xml:"ObjectLockEnabled"`
	}
	r := request{op: "get object lock", method: http.MethodGet, bucket: true, query: "object-lock="}
	err := s.readLockXML(ctx, r, &doc, func(refused *responseError) bool {
		return refused.code == "ObjectLockConfigurationNotFoundError" || refused.isUnsupported()
	})
	return doc.Enabled == "Enabled", err
}

// CurrentVersion implements store.CurrentLocker.
func (s *Store) CurrentVersion(ctx context.Context, key string) (id, etag string, err error) {
	const op = "stat"
	resp, refused, err := s.exchangeRead(ctx, request{op: op, method: http.MethodHead, key: key})
	if refused != nil {
		return "", "", s.classify(op, key, refused)
	}
	if err != nil {
		return "", "", s.wrap(ctx, op, key, err)
	}
	wire.DrainAndClose(resp.Body)
	return cmp.Or(resp.Header.Get(featureHeaders.VersionID), store.NullVersion), wire.Unquote(resp.Header.Get("Etag")), nil
}

// meansNoLock reports whether an error response states that a version has no retention or legal
// hold, or that its bucket has no Object Lock.
func (r *responseError) meansNoLock() bool {
	return r.code == "NoSuchObjectLockConfiguration" || r.code == "ObjectLockConfigurationNotFoundError" ||
		r.code == "NoSuchObjectLegalHold" || // SeaweedFS 4.18
		r.code == "InvalidRequest" && r.mentions("bucket is missing object")
}

// readLockXML decodes the response to r into doc. It leaves doc unchanged if the function absent
// returns true for an error response.
func (s *Store) readLockXML(ctx context.Context, r request, doc any, absent func(*responseError) bool) error {
	resp, refused, err := s.exchange(ctx, r)
	switch {
	case refused != nil && absent(refused):
		return nil
	case refused != nil:
		return s.classify(r.op, r.key, refused)
	case err == nil:
		err = wire.ReadXML(resp, doc)
	}
	return s.wrap(ctx, r.op, r.key, err)
}

// lockDocument is the union of the responses to GetObjectRetention and GetObjectLegalHold.
type lockDocument struct {
	XMLName xml.Name
	Mode    string `xml:"Mode"`
	Until   string `xml:"RetainUntilDate"`
	Status  string `xml:"Status"`
	// EventHold is the status of the retention's event hold.
	EventHold string `xml:"EventHold"`
}

// readLockPart reads one lock subresource of a version. The name of the root element must contain
// root, because a server that ignores the subresource responds with the object's content.
func (s *Store) readLockPart(ctx context.Context, op, key, query, root string) (doc lockDocument, err error) {
	r := request{op: op, method: http.MethodGet, key: key, query: query}
	if err := s.readLockXML(ctx, r, &doc, (*responseError).meansNoLock); err != nil {
		return doc, err
	}
	if name := doc.XMLName.Local; name != "" && !strings.Contains(name, root) {
		return doc, wire.Permanent(op, key, fmt.Errorf("the server responded with %q instead of a lock", wire.Truncate(name, 50)))
	}
	return doc, nil
}

// errNoVersionID guards the lock requests, which would otherwise address the current version.
var errNoVersionID = errors.New("the version ID is empty")

// ReadLock implements store.VersionLocker. A HEAD request would be cheaper, but it silently omits
// the locks that the credentials may not read
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/object-lock-managing.html).
func (s *Store) ReadLock(ctx context.Context, key, id string) (store.VersionLock, error) {
	const opRetention, opHold = "get retention", "get legal hold"
	if id == "" {
		return store.VersionLock{}, wire.Permanent(opRetention, key, errNoVersionID)
	}
	retention, err := s.readLockPart(ctx, opRetention, key, wire.WithVersionID("retention=", id), "Retention")
	if err != nil {
		return store.VersionLock{}, err
	}
	hold, err := s.readLockPart(ctx, opHold, key, wire.WithVersionID("legal-hold=", id), "LegalHold")
	if err != nil {
		return store.VersionLock{}, err
	}
	eventHold := wire.IsEventHold(retention.EventHold)
	if eventHold && retention.Until == "" { // The release of the hold determines the date.
		retention.Mode = ""
	}
	lock, err := parseLock(retention.Mode, retention.Until, hold.Status)
	if err != nil {
		return lock, wire.Permanent("get lock", key, err)
	}
	lock.EventHold = eventHold
	return lock, nil
}

// parseLock parses the mode and the date of a retention, and the status of a legal hold. Each may be "".
func parseLock(mode, date, hold string) (store.VersionLock, error) {
	lock := store.VersionLock{Mode: strings.ToUpper(mode), LegalHold: strings.EqualFold(hold, "ON")}
	if !lock.LegalHold && hold != "" && !strings.EqualFold(hold, "OFF") {
		return store.VersionLock{}, fmt.Errorf("unknown status %q of the legal hold", wire.Truncate(hold, 50))
	}
	if lock.Mode == "" {
		return lock, nil
	}
	until, err := time.Parse(time.RFC3339Nano, date)
	if err != nil || !isLockMode(lock.Mode) {
		return store.VersionLock{}, fmt.Errorf("invalid retention: mode %q until %q", wire.Truncate(lock.Mode, 50), wire.Truncate(date, 50))
	}
	lock.Until = until.UTC()
	return lock, nil
}

func isLockMode(mode string) bool {
	return mode == store.LockGovernance || mode == store.LockCompliance
}

// SetRetention implements store.VersionLocker
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObjectRetention.html).
func (s *Store) SetRetention(ctx context.Context, key, id, mode string, until time.Time) error {
	const op = "set retention"
	if !isLockMode(mode) {
		return wire.Permanent(op, key, fmt.Errorf("invalid retention mode %q", mode))
	}
	content := "<Mode>" + mode + "</Mode><RetainUntilDate>" + until.UTC().Format(time.RFC3339Nano) + "</RetainUntilDate>"
	return s.putLockPart(ctx, request{op: op, key: key, query: "retention="}, id, "Retention", content)
}

// SetLegalHold implements store.VersionLocker
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObjectLegalHold.html).
func (s *Store) SetLegalHold(ctx context.Context, key, id string, on bool) error {
	content := "<Status>OFF</Status>"
	if on {
		content = "<Status>ON</Status>"
	}
	return s.putLockPart(ctx, request{op: "set legal hold", key: key, query: "legal-hold="}, id, "LegalHold", content)
}

// putLockPart writes the lock subresource in r for one version.
func (s *Store) putLockPart(ctx context.Context, r request, id, root, content string) error {
	if id == "" {
		return wire.Permanent(r.op, r.key, errNoVersionID)
	}
	text := []byte("<" + root + ` xmlns="http://s3.amazonaws.com/doc/2006-03-01/">` + content + "</" + root + ">")
	body, err := wire.NewPayload(ctx, store.Body{Bytes: text, Size: int64(len(text))})
	if err != nil {
		return s.wrap(ctx, r.op, r.key, err)
	}
	sum := md5.Sum(text)
	r.method, r.query, r.body = http.MethodPut, wire.WithVersionID(r.query, id), body
	r.header = http.Header{"Content-Type": {"application/xml"}, headerMD5: {base64.StdEncoding.EncodeToString(sum[:])}}
	_, err = s.do(ctx, r)
	return err
}
