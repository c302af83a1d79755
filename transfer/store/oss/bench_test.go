package oss

import (
	"bytes"
	"crypto/md5"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
)

// BenchmarkPage reads pages of 1,000 names as OSS writes them.
func BenchmarkPage(b *testing.B) {
	const names = 1000
	var items []string
	for _, name := range storetest.PageNames(names) {
		items = append(items, `<Contents><Key>`+name+`</Key><LastModified>2026-01-02T03:04:05.000Z</LastModified><ETag>"0123456789ABCDEF0123456789ABCDEF"</ETag>`+
			`<Type>Normal</Type><Size>123456</Size><StorageClass>Standard</StorageClass></Contents>`)
	}
	_, at := newPlace(b)
	s := openWith(b, at.config("", store.RoleSource))
	storetest.BenchPage(b, s.Client.Transport, s, `<?xml version="1.0" encoding="UTF-8"?>
<ListBucketResult><Name>bucket</Name><Prefix></Prefix><MaxKeys>1000</MaxKeys><EncodingType>url</EncodingType><IsTruncated>false</IsTruncated><KeyCount>1000</KeyCount>`+
		strings.Join(items, "")+`</ListBucketResult>`, names)
}

// BenchmarkPut4K writes objects of 4 KiB over each other.
func BenchmarkPut4K(b *testing.B) {
	_, at := newPlace(b)
	s := openWith(b, at.config("folder/", store.RoleDestination))
	content := bytes.Repeat([]byte("0123456789abcdef"), 256)
	sum := md5.Sum(content)
	body := store.Body{Bytes: content, Size: int64(len(content)), Sums: store.Checksums{MD5: string(sum[:])}}
	opts := store.PutOptions{Meta: store.Metadata{User: map[string]string{store.MTimeKey: "1700000000"}}}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := s.Put(b.Context(), "key", body, opts); err != nil {
			b.Fatal(err)
		}
	}
}
