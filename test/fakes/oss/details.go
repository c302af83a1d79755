package oss

import (
	"encoding/xml"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// mostTags is the maximum number of tags on an object
// (https://www.alibabacloud.com/help/en/oss/user-guide/object-tagging-8).
const mostTags = 10

var (
	tagName  = regexp.MustCompile(`^[a-zA-Z0-9 +\-=._:/]{1,128}$`)
	tagValue = regexp.MustCompile(`^[a-zA-Z0-9 +\-=._:/]{0,256}$`)
)

// tag is a tag in an XML document.
type tag struct{ Key, Value string }

// tagsOf parses the tagging header, which has the form of a URL query.
func tagsOf(text string) (tags []tag, bad *fault) {
	query, err := url.ParseQuery(text)
	if err != nil || len(query) > mostTags {
		return nil, &fault{400, "InvalidTag", "The tags you have provided are invalid.", "0016-00000701", ""}
	}
	for name, values := range query {
		if len(values) != 1 || !tagName.MatchString(name) || !tagValue.MatchString(values[0]) {
			return nil, &fault{400, "InvalidTag", "The TagKey or TagValue you have provided is invalid.", "0016-00000702", ""}
		}
		tags = append(tags, tag{name, values[0]})
	}
	slices.SortFunc(tags, func(a, b tag) int {
		if a.Key < b.Key {
			return -1
		}
		return 1
	})
	return tags, nil
}

// details validates a write's attribute headers and returns its storage class, tags and ACL.
func details(h http.Header) (class, tags, access string, bad *fault) {
	class, tags, access = classOf(h), h.Get("X-Oss-Tagging"), h.Get("X-Oss-Object-Acl")
	if !slices.Contains([]string{"Standard", "IA", "Archive", "ColdArchive", "DeepColdArchive"}, class) {
		return "", "", "", &fault{400, "InvalidArgument", "The storage class you specified is invalid.", "0003-00000405", ""}
	}
	if !slices.Contains([]string{"", "default", "private", "public-read", "public-read-write"}, access) {
		return "", "", "", &fault{400, "InvalidArgument", "no such object access control exists", "0003-00000406", ""}
	}
	if how := h.Get("X-Oss-Server-Side-Encryption"); !slices.Contains([]string{"", "AES256", "KMS", "SM4"}, how) {
		return "", "", "", &fault{400, "InvalidEncryptionAlgorithmError", "The encryption request you specified is not valid.", "0003-00000407", ""}
	}
	_, bad = tagsOf(tags)
	return class, tags, access, bad
}

// getTags handles GetObjectTagging
// (https://www.alibabacloud.com/help/en/oss/developer-reference/getobjecttagging).
func (c *call) getTags() *fault {
	o := c.Object()
	if o == nil {
		return noSuchKey()
	}
	tags, bad := tagsOf(o.Tags)
	if bad != nil {
		return bad
	}
	return c.answer(struct {
		XMLName xml.Name `xml:"Tagging"`
		Tags    []tag    `xml:"TagSet>Tag"`
	}{Tags: tags})
}

// getACL handles GetObjectACL
// (https://www.alibabacloud.com/help/en/oss/developer-reference/getobjectacl).
func (c *call) getACL() *fault {
	o := c.Object()
	if o == nil {
		return noSuchKey()
	}
	access := o.ACL
	if access == "" {
		access = "default"
	}
	return c.answer(struct {
		XMLName xml.Name `xml:"AccessControlPolicy"`
		Owner   owner
		Grant   string `xml:"AccessControlList>Grant"`
	}{Owner: theOwner(), Grant: access})
}

// putACL handles PutObjectACL. That it keeps the object's modification time is our belief.
func (c *call) putACL() *fault {
	o := c.Object()
	if o == nil {
		return noSuchKey()
	}
	_, _, access, bad := details(c.R.Header)
	if bad == nil {
		changed := *o
		changed.ACL = access
		c.Bucket.Replace(o, &changed)
	}
	return bad
}

// thaw is a pending or completed restore.
type thaw struct {
	of    *memory.Object // the restored version; overwriting it cancels the restore
	ready time.Time
	until time.Time
}

// SetRestoreTime sets how long a restore takes. By default, restores complete immediately.
func (s *Server) SetRestoreTime(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.thaws = d
}

// thawed returns an object's restore, and reports whether one was requested and whether it is
// complete.
func (s *Server) thawed(bucket string, o *memory.Object) (t thaw, asked, ready bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t, asked = s.thawing[bucket+"/"+o.Key]
	now := s.opts.Now()
	asked = asked && t.of == o && now.Before(t.until)
	return t, asked, asked && !now.Before(t.ready)
}

// frozen reports whether an object must be restored before it can be read.
func (s *Server) frozen(bucket string, o *memory.Object) bool {
	_, _, ready := s.thawed(bucket, o)
	return isArchived(o.Class) && !ready
}

// restore handles RestoreObject
// (https://www.alibabacloud.com/help/en/oss/developer-reference/restoreobject).
func (c *call) restore() *fault {
	o := c.Object()
	if o == nil {
		return noSuchKey()
	}
	if !isArchived(o.Class) {
		return &fault{400, "OperationNotSupported", "The operation is not supported for this resource", "0016-00000703", ""}
	}
	doc := struct {
		XMLName xml.Name `xml:"RestoreRequest"`
		Days    int
		Tier    string `xml:"JobParameters>Tier"`
	}{Days: 1}
	if c.R.ContentLength != 0 {
		if bad := c.document(&doc); bad != nil {
			return bad
		}
	}
	_, asked, ready := c.s.thawed(c.BucketName, o)
	switch {
	case doc.Days < 1 || doc.Days > 365 || doc.Tier != "" && o.Class == "Archive":
		return malformed("restore of " + o.Class)
	case doc.Days > 7 && o.Class == "Archive":
		return &fault{400, "InvalidArgument", "Invalid days", "0016-00000708", ""}
	case asked && !ready:
		return &fault{409, "RestoreAlreadyInProgress", "The restore operation is in progress.", "0016-00000704", ""}
	}
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	now := c.Now()
	t := thaw{of: o, ready: now.Add(c.s.thaws), until: now.Add(c.s.thaws + time.Duration(doc.Days)*24*time.Hour)}
	if ready {
		t.ready = now
		c.s.thawing[c.BucketName+"/"+c.Key] = t
		return nil
	}
	c.s.thawing[c.BucketName+"/"+c.Key] = t
	c.W.WriteHeader(http.StatusAccepted)
	return nil
}

// restoreHeader adds the object's restore status to the response.
func (c *call) restoreHeader(o *memory.Object) {
	t, asked, ready := c.s.thawed(c.BucketName, o)
	switch {
	case ready:
		c.W.Header().Set("X-Oss-Restore", `ongoing-request="false", expiry-date="`+t.until.UTC().Format(http.TimeFormat)+`"`)
	case asked:
		c.W.Header().Set("X-Oss-Restore", `ongoing-request="true"`)
	}
}
