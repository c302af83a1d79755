//go:build integration

package objectcopy

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const encryptionHeader = "X-Amz-Server-Side-Encryption"

func TestOnlyRejectedPartsAreLeftOut(t *testing.T) {
	t.Parallel()
	parts := []struct {
		header, loss string
		deniable     bool // it is left out after a 403 or 404 too
	}{
		{tagsHeader, "tag", true}, {"X-Amz-Storage-Class", "storage class", false},
		{"X-Amz-Website-Redirect-Location", "website redirect", false}, {"If-None-Match", "", false},
		{"Expect", "", true}, {"X-Amz-Checksum-Crc64nvme", "", true}, {"Content-Md5", "", false},
	}
	for i, a := range parts {
		for j, b := range parts[i:] {
			for k, with := range plausibleRejections {
				if (with.status == 403 || with.status == 404) && !(a.deniable && b.deniable) || with.status == 403 && a.header == tagsHeader {
					continue
				}
				t.Run(fmt.Sprint(a.header, "+", b.header, with), func(t *testing.T) {
					p := newPickyServer(t, with, hasAnyHeader(a.header, b.header))
					p.onlyMD5 = b.header == "Content-Md5"
					for n := range 3 {
						method := (i + j + k + n) % 3 // each method is the first in some cases
						how := []string{"put", "stream", "multipart"}[method]
						res := p.send(how, []int{10, 500, 1500}[method], "v")
						if res.Err != nil || res.How != how || !bytes.Equal(p.server.Get(how).Data, p.src.Data(how)) {
							t.Fatalf("copy = %q, %v; want an equal copy by %s", res.How, res.Err, how)
						}
						for _, part := range parts[:4] {
							want := part != a && part != b
							lost := slices.ContainsFunc(res.Lost, func(l store.Loss) bool {
								return l.What == part.loss && strings.HasPrefix(l.Reason, properties.ReasonRejected)
							})
							if got := p.wrote(how, part.header); got != want || part.loss != "" && lost == want {
								t.Errorf("%s: wrote %s = %v with the losses %v, want %v", how, part.header, got, res.Lost, want)
							}
						}
						if !p.wrote(how, encryptionHeader) || !p.wrote(how, "X-Amz-Acl") {
							t.Errorf("%s: the copy lacks its encryption or its ACL", how)
						}
					}
					if n, _ := p.rejections(""); n == 0 {
						t.Error("no request had a rejected header")
					}
				})
			}
		}
	}
}

func TestRequiredPartsAreNeverLeftOut(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		header string
		change func(*Options)
	}{
		"encryption":    {encryptionHeader, func(*Options) {}},
		"ACL":           {"X-Amz-Acl", func(*Options) {}},
		"named class":   {"X-Amz-Storage-Class", func(j *Options) { j.Keep.Class = "GLACIER" }},
		"required tags": {tagsHeader, func(j *Options) { j.Keep.OptionalTags = false }},
		"requested tags": {tagsHeader, func(j *Options) {
			j.Requested = &properties.Requested{Meta: store.Metadata{Tags: map[string]string{"a": "b"}}}
		}},
	} {
		for _, with := range plausibleRejections {
			p := newPickyServer(t, with, hasAnyHeader(c.header))
			c.change(p.job)
			for _, size := range []int{10, 500, 1500} {
				if res := p.send("k", size, "v"); res.Outcome != record.Failed || p.server.Get("k") != nil {
					t.Errorf("%s, %v, %d bytes: outcome = %s, want a failure and no copy", name, with, size, res.Outcome)
				}
			}
		}
	}
}
