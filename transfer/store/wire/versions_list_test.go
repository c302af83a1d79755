package wire_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// versionsPage parses a version listing of the prefix "p/", given the content of its root element.
func versionsPage(content string) (store.VersionPage, error) {
	doc, err := wire.ParseVersions([]byte("<ListVersionsResult><EncodingType>url</EncodingType>" + content + "</ListVersionsResult>"))
	if err != nil {
		return store.VersionPage{}, err
	}
	return doc.Page("p/", func(key string, _ *wire.Entry) (store.Object, error) { return store.Object{Key: key}, nil })
}

func TestVersionPageKeepsTheOrderOfItsEntries(t *testing.T) {
	for _, key := range []string{"p/a+b", "<![CDATA[p/a%20b]]>"} {
		page, err := versionsPage(fmt.Sprintf(`<Name>bucket</Name>
			<Version><Key>%[1]s</Key><VersionId>3</VersionId><IsLatest>true</IsLatest></Version>
			<DeleteMarker><Key>%[1]s</Key><VersionId>2</VersionId></DeleteMarker>
			<Version><Key>%[1]s</Key><VersionId/></Version>`, key))
		got := ""
		for _, v := range page.Entries {
			got += fmt.Sprintf("[%s %s %t %t]", v.Key, v.ID, v.Marker, v.Latest)
		}
		if want := "[a b 3 false true][a b 2 true false][a b null false false]"; got != want || err != nil {
			t.Errorf("Page with the key %s = %s, %v; want %s", key, got, err, want)
		}
	}
}

func TestMalformedVersionPageIsRejected(t *testing.T) {
	for want, content := range map[string]string{
		"not a version listing": "<Version><Key>p/a</Key>",
		"outside the prefix":    "<Version><Key>q/a</Key></Version>",
		"invalid URL escape":    "<Version><Key>p/%zz</Key></Version>",
		"no NextKeyMarker":      "<IsTruncated>true</IsTruncated>",
		"common prefix":         "<CommonPrefixes><Prefix>p/a/</Prefix></CommonPrefixes>",
		"ID of 1025 bytes":      "<Version><Key>p/a</Key><VersionId>" + strings.Repeat("x", 1025) + "</VersionId></Version>",
	} {
		if _, err := versionsPage(content); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Page of %.60s: %v, want an error with %q", content, err, want)
		}
	}
}
