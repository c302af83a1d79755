package change

import "testing"

func TestOnlyWritesSpareOlderVersions(t *testing.T) {
	for name, want := range map[string]bool{
		"s3:ObjectCreated:Put":                  true,
		"ObjectCreated:CompleteMultipartUpload": true,
		"ObjectRemoved:DeleteMarkerCreated":     true,
		"s3:ObjectCreated:PutTagging":           false,
		"s3:ObjectCreated:DeleteTagging":        false,
		"ObjectTagging:Put":                     false,
		"ObjectTagging:Delete":                  false,
		"an unknown event":                      false,
	} {
		body := records(s3Record(name, "b", "k"))
		m, err := ParseMessage(AWS, []byte(body))
		got, _ := Scope{Bucket: "b"}.Changes(m)
		if err != nil || len(got) != 1 || got[0].NewestOnly != want {
			t.Errorf("%s: Changes() = %+v, %v, want one with NewestOnly = %t", name, got, err, want)
		}
	}
}
