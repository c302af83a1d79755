//go:build integration

package oss

import (
	"strings"
	"testing"

	vendor "github.com/aliyun/aliyun-oss-go-sdk/oss"
	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// vendorOf is the vendor's own client of a place.
func vendorOf(t *testing.T, at place) *vendor.Bucket {
	t.Helper()
	client, err := vendor.New(at.url, at.account.AccessKey, at.account.SecretKey)
	if err != nil {
		t.Fatal(err)
	}
	b, err := client.Bucket(at.bucket)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// kinds fills a bucket with an object of each type that the vendor has.
func kinds(t *testing.T, at place) {
	t.Helper()
	b := vendorOf(t, at)
	_, err := b.AppendObject("appended", strings.NewReader("appended"), 0)
	for _, put := range []func() error{
		func() error { return b.PutObject("normal", strings.NewReader("normal")) },
		func() error { return b.PutSymlink("link", "normal") },
		func() error { return b.PutSymlink("dangling", "nothing") },
		func() error { return b.PutObject("dir/", strings.NewReader("")) },
		func() error {
			up, err := b.InitiateMultipartUpload("parts")
			if err != nil {
				return err
			}
			p, err := b.UploadPart(up, strings.NewReader("parts"), 5, 1)
			if err != nil {
				return err
			}
			_, err = b.CompleteMultipartUpload(up, []vendor.UploadPart{p})
			return err
		},
	} {
		if err == nil {
			err = put()
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestTypesOfObjects(t *testing.T) {
	_, at := newPlace(t)
	kinds(t, at)
	plain := map[string]row{
		"appended": {Size: 8}, "dangling": {Kind: store.KindSkipped, Size: 7, Reason: "symlink"}, "dir/": {Kind: store.KindDir, MD5: true},
		"link": {Kind: store.KindSkipped, Size: 6, Reason: "symlink"}, "normal": {Size: 6, MD5: true}, "parts": {Size: 5},
	}
	for name, c := range map[string]struct {
		role    store.Role
		links   string
		changed map[string]row
	}{
		"left out": {store.RoleSource, "skip", nil},
		"followed": {store.RoleSource, "follow", map[string]row{
			"link": {Size: 6}, "dangling": {Kind: store.KindSkipped, Reason: "symlink to a missing object", Failed: true},
		}},
		"at a destination": {store.RoleDestination, "skip", map[string]row{"link": {Size: 6}, "dangling": {Size: 7}}},
	} {
		t.Run(name, func(t *testing.T) {
			var want []row
			for _, key := range []string{"appended", "dangling", "dir/", "link", "normal", "parts"} {
				r, ok := c.changed[key]
				if !ok {
					r = plain[key]
				}
				r.Key = key
				want = append(want, r)
			}
			if diff := cmp.Diff(want, rowsOf(t, openWith(t, at.config("", c.role, "links", c.links)))); diff != "" {
				t.Errorf("listing differs (-want +got):\n%s", diff)
			}
		})
	}
	s := openWith(t, at.config("", store.RoleSource))
	for key, md5 := range map[string]bool{"normal": true, "parts": false, "appended": false} {
		o, err := s.Stat(t.Context(), key)
		if err != nil || len(o.Sums.CRC64ECMA) != 8 || (o.Sums.MD5 != "") != md5 || o.Sums.PartsMD5 != "" {
			t.Errorf("Stat(%q) checksums = %+v, error = %v; want a CRC64ECMA, no PartsMD5 and MD5 present = %v", key, o.Sums, err, md5)
		}
	}
}

// TestArchivedObjects are refused with a reason that says what to do.
func TestArchivedObjects(t *testing.T) {
	_, at := newPlace(t)
	if err := vendorOf(t, at).PutObject("cold", strings.NewReader("x"), vendor.ObjectStorageClass(vendor.StorageColdArchive)); err != nil {
		t.Fatal(err)
	}
	s := openWith(t, at.config("", store.RoleSource))
	if o, err := s.Stat(t.Context(), "cold"); err != nil || !o.Archived || o.Meta.Class.Name != "ColdArchive" {
		t.Errorf("Stat() = %+v, %v, want an archived object of class ColdArchive", o, err)
	}
	_, _, err := s.Open(t.Context(), "cold", store.OpenOptions{Length: -1})
	if store.ClassOf(err) != store.Archived || !strings.Contains(err.Error(), "must be restored") {
		t.Errorf("Open() error = %v, want class archived and \"must be restored\"", err)
	}
}
