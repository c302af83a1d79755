package account

import (
	"context"
	"crypto/sha256"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// NullID is the ID of a version that was written while versioning was off or suspended.
const NullID = "null"

// versionPage is a ListObjectVersions response. The SDK's own type loses the order between versions
// and delete markers.
type versionPage struct {
	IsTruncated   bool
	NextKeyMarker string
	NextIDMarker  string `xml:"NextVersionIdMarker"`
	Elements      []struct {
		XMLName      xml.Name
		Key          string
		ID           string `xml:"VersionId"`
		IsLatest     bool
		LastModified time.Time
		Size         int64
	} `xml:",any"`
}

// List returns the history of each key in a bucket, oldest first. It sets only the fields of
// Version that a listing has: ID, Modified, Marker and Size.
func (c *Client) List(ctx context.Context, bucket string) (map[string][]Version, error) {
	keys, latest := map[string][]Version{}, map[string]string{}
	seen := map[[2]string]bool{} // versitygw repeats entries
	query := url.Values{"versions": {""}}
	for {
		page, err := c.listPage(ctx, bucket, query)
		if err != nil && ignoreStatus(err, http.StatusNotImplemented) == nil {
			return c.listCurrent(ctx, bucket)
		}
		if err != nil {
			return nil, fmt.Errorf("list versions of %s: %w", bucket, err)
		}
		before := len(seen)
		for _, e := range page.Elements {
			marker := e.XMLName.Local == "DeleteMarker"
			if !marker && e.XMLName.Local != "Version" || seen[[2]string{e.Key, e.ID}] {
				continue
			}
			seen[[2]string{e.Key, e.ID}] = true
			keys[e.Key] = append(keys[e.Key], Version{ID: e.ID, Modified: e.LastModified, Marker: marker, Size: e.Size})
			if e.IsLatest {
				latest[e.Key] = e.ID
			}
		}
		if !page.IsTruncated {
			break
		}
		if len(seen) == before {
			return nil, fmt.Errorf("list versions of %s: the listing does not advance", bucket)
		}
		query.Set("key-marker", page.NextKeyMarker)
		query.Set("version-id-marker", page.NextIDMarker)
	}
	for key, history := range keys {
		slices.Reverse(history)
		keys[key] = orderByULID(history, latest[key])
	}
	return keys, nil
}

// listCurrent is List for a server without versions.
func (c *Client) listCurrent(ctx context.Context, bucket string) (map[string][]Version, error) {
	keys := map[string][]Version{}
	for pages := s3.NewListObjectsV2Paginator(c.S3, &s3.ListObjectsV2Input{Bucket: &bucket}); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", bucket, err)
		}
		for _, o := range page.Contents {
			keys[*o.Key] = []Version{{ID: NullID, Modified: aws.ToTime(o.LastModified), Size: aws.ToInt64(o.Size)}}
		}
	}
	return keys, nil
}

func (c *Client) listPage(ctx context.Context, bucket string, query url.Values) (*versionPage, error) {
	body, err := c.send(ctx, http.MethodGet, bucket+"?"+query.Encode(), "")
	if err != nil {
		return nil, err
	}
	page := new(versionPage)
	return page, xml.Unmarshal(body, page)
}

// send sends a request that the SDK cannot express, and returns the body of the response.
func (c *Client) send(ctx context.Context, method, target, document string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.server.URL+"/"+target, strings.NewReader(document))
	if err != nil {
		return nil, err
	}
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte(document)))
	req.Header.Set("X-Amz-Content-Sha256", sum)
	keys := aws.Credentials{AccessKeyID: c.server.AccessKey, SecretAccessKey: c.server.SecretKey}
	if err := v4.NewSigner().SignHTTP(ctx, keys, req, sum, "s3", c.server.Region, time.Now()); err != nil {
		return nil, err
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%w: %s", statusError(resp.StatusCode), body)
	}
	return body, err
}

// statusError is the HTTP status of a failed request.
type statusError int

func (e statusError) Error() string { return fmt.Sprint("status ", int(e)) }

// HTTPStatusCode returns the status, as the SDK's errors do.
func (e statusError) HTTPStatusCode() int { return int(e) }

const ulidLength = 26

// orderByULID restores the order of a history from versitygw, which lists markers and versions
// separately. Its IDs are ULIDs, which sort by time. Histories with other IDs are left unchanged.
//
// A null version that is not the latest is placed by its time. versitygw lists times in whole
// seconds, so the version is taken to be the oldest of its second.
func orderByULID(history []Version, latest string) []Version {
	if slices.ContainsFunc(history, func(v Version) bool { return v.ID != NullID && len(v.ID) != ulidLength }) {
		return history
	}
	slices.SortFunc(history, func(a, b Version) int { return strings.Compare(a.ID, b.ID) }) // NullID is last
	null, others := history[len(history)-1], history[:len(history)-1]
	if null.ID != NullID || latest == NullID {
		return history
	}
	second := null.Modified.Truncate(time.Second)
	at := slices.IndexFunc(others, func(v Version) bool { return v.ID == latest || !v.Modified.Before(second) })
	return slices.Insert(others, max(at, 0), null)
}

// Written returns the time at which an entry was written. versitygw changes Modified when an entry
// is superseded, but the first ten digits of its IDs are the time in milliseconds.
func (v Version) Written() time.Time {
	if len(v.ID) != ulidLength {
		return v.Modified
	}
	var millis int64
	for _, digit := range v.ID[:10] {
		millis = 32*millis + int64(strings.IndexRune("0123456789ABCDEFGHJKMNPQRSTVWXYZ", digit))
	}
	return time.UnixMilli(millis)
}
