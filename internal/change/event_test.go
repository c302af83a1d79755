package change

import (
	"encoding/base64"
	"encoding/json"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var photos = Scope{Bucket: "photos", Prefix: "in/"}

// recorded maps the files in testdata to their senders. They are written by:
//
//	go test -tags integration,moto ./test/feeds -record
var recorded = map[string]string{
	"minio": MinIO, "minio-stream": MinIOStream, "versitygw": Versitygw, "moto-sqs": AWS, "moto-sns": AWS, "moto-eventbridge": AWS,
}

func quote(text string) string {
	quoted, _ := json.Marshal(text)
	return string(quoted)
}

func s3Record(name, bucket, key string) string {
	return `{"eventName":"` + name + `","s3":{"bucket":{"name":"` + bucket + `"},"object":{"key":` + quote(key) + `}}}`
}

func records(all ...string) string { return `{"Records":[` + strings.Join(all, ",") + `]}` }

func changesOf(t rapid.TB, scope Scope, sender, body string) ([]Change, int64) {
	t.Helper()
	m, err := ParseMessage(sender, []byte(body))
	if err != nil {
		t.Fatalf("Parse(%q, %s) = %v, want nil", sender, body, err)
	}
	changes, dropped := scope.Changes(m)
	for i := range changes {
		changes[i].NewestOnly = false // TestOnlyWritesSpareOlderVersions covers it.
	}
	return changes, dropped
}

func TestRecordedMessagesYieldTheirKey(t *testing.T) {
	for name, sender := range recorded {
		body, err := os.ReadFile("testdata/" + name + ".json")
		if err != nil {
			t.Fatal(err)
		}
		for _, given := range []string{sender, ""} {
			readings := 1
			if given == "" && sender != MinIO || name == "moto-eventbridge" {
				readings = 2
			}
			got, _ := changesOf(t, Scope{Bucket: "photos"}, given, string(body))
			if want := (Change{Key: "in/a b+c%41é"}); !slices.Contains(got, want) || len(got) != readings {
				t.Errorf("%s from sender %q = %+v, want %+v among %d readings", name, given, got, want, readings)
			}
		}
	}
}

// These messages follow the sources and beliefs in formats.go and envelope.go, and were not recorded.
func TestOSSAndCOSMessagesYieldTheirKey(t *testing.T) {
	oss := `{"events":[{"eventName":"ObjectCreated:PutObject","oss":{"bucket":{"name":"b-125"},"object":{"key":"d/k"}}}]}`
	encoded := base64.StdEncoding.EncodeToString([]byte(oss))
	cos := func(key string) string {
		return records(`{"event":{"eventName":"cos:ObjectRemove:Delete"},"cos":{"cosBucket":{"name":"b","appid":"125"},"cosObject":{"key":"` + key + `"}}}`)
	}
	for _, body := range []string{
		oss, encoded, `{"Message":"` + encoded + `"}`, cos("/125/b/d/k"), cos("/d/k"),
		`<?xml version="1.0" encoding="utf-8"?><Notification xmlns="urn:x"><Message>` + encoded + `</Message></Notification>`,
	} {
		if got, _ := changesOf(t, Scope{Bucket: "b-125"}, "", body); !slices.Equal(got, []Change{{Key: "d/k"}}) {
			t.Errorf("changes in %s = %+v, want d/k", body, got)
		}
	}
}

func TestScopeSelectsAndCounts(t *testing.T) {
	put := func(bucket, key string) string { return s3Record("ObjectCreated:Put", bucket, key) }
	all := Scope{Selects: func(name string) bool { return name != "other" }}
	created := s3Record("s3:BucketCreated:*", "photos", "")
	for name, c := range map[string]struct {
		scope   Scope
		body    string
		want    []Change
		dropped int64
	}{
		"test event":         {photos, `{"Event":"s3:TestEvent","Bucket":"x"}`, nil, 0},
		"ping":               {photos, `{"Records":null}`, nil, 0},
		"outside the prefix": {photos, records(put("photos", "inside"), put("photos", "in/"), created), nil, 0},
		"download":           {photos, records(s3Record("s3:ObjectAccessed:Get", "photos", "in/k")), nil, 0},
		"other bucket":       {photos, records(put("other", "in/k")), nil, 1},
		"empty scope":        {Scope{}, records(put("photos", "k")), nil, 1},
		"long key":           {photos, records(put("photos", "in/"+strings.Repeat("k", MaxKey+1))), nil, 1},
		"bad neighbors":      {photos, records("7", "null", put("photos", ""), put("photos", "in/k")), []Change{{Key: "k"}}, 3},
		"impossible reading": {photos, records(put("photos", "in/%ff")), []Change{{Key: "%ff"}}, 0},
		"all buckets":        {all, records(created, put("b", "k"), put("other", "k")), []Change{{Bucket: "photos"}, {Bucket: "b", Key: "k"}}, 1},
	} {
		if got, dropped := changesOf(t, c.scope, "", c.body); !slices.Equal(got, c.want) || dropped != c.dropped {
			t.Errorf("%s: Changes() = %+v, %d, want %+v, %d", name, got, dropped, c.want, c.dropped)
		}
		m, _ := ParseMessage("", []byte(c.body))
		if got, want := c.scope.Gap(m), name == "long key" || name == "bad neighbors"; (got != "") != want {
			t.Errorf("%s: Gap() = %q, want a gap: %t", name, got, want)
		}
	}
}

func TestParseRejectsOtherInput(t *testing.T) {
	nested := records()
	for range maxLayers {
		nested = `{"Message":` + quote(nested) + `}`
	}
	for _, body := range []string{"", "{}", "[]", "null", "text", "<a>", `{"Records":7}`, `{"Records":[`, nested, records(strings.Repeat(" ", MaxMessage))} {
		if m, err := ParseMessage("", []byte(body)); err == nil {
			t.Errorf("Parse(%.40q) = %v, want an error", body, m)
		}
	}
	if _, err := ParseMessage("amazon", []byte(records())); err == nil || !strings.Contains(err.Error(), AWS) {
		t.Errorf("Parse() with an unknown sender = %v, want the list of senders", err)
	}
}

func TestEveryKeySurvivesItsSendersEncoding(t *testing.T) {
	text := rapid.StringOfN(rapid.RuneFrom([]rune("a +%%2F04/é文\"\\\n<")), 1, 20, -1)
	rapid.Check(t, func(t *rapid.T) {
		scope := Scope{Bucket: "b", Prefix: text.Draw(t, "prefix") + "/"}
		key, sender := text.Draw(t, "key"), rapid.SampledFrom(Senders()).Draw(t, "sender")
		encodes, known := map[string]bool{AWS: true, MinIO: true, MinIOStream: false, Versitygw: false}[sender]
		sent := scope.Prefix + key
		if encodes || !known && rapid.Bool().Draw(t, "encoded") {
			sent = url.QueryEscape(sent)
		}
		body := records(s3Record("ObjectRemoved:Delete", "b", sent))
		if rapid.Bool().Draw(t, "SNS") {
			body = `{"Type":"Notification","Message":` + quote(body) + `}`
		}
		for _, given := range []string{sender, ""} {
			got, dropped := changesOf(t, scope, given, body)
			if !slices.Contains(got, Change{Key: key}) || dropped != 0 || known && given != "" && len(got) != 1 {
				t.Fatalf("changes in %s from %q = %+v, %d, want %q", body, given, got, dropped, key)
			}
		}
	})
}

func TestVersitygwsOverwrittenNamesAreTakenFromTheARN(t *testing.T) {
	for arn, want := range map[string]string{"/photos/inside": "inside", "/photos": "in/pla", "/photos/": "in/pla"} {
		body := records(`{"s3":{"bucket":{"name":"videos","arn":"arn:aws:s3:::` + arn + `"},"object":{"key":"in/pla"}}}`)
		if got, _ := changesOf(t, Scope{Bucket: "photos"}, Versitygw, body); !slices.Equal(got, []Change{{Key: want}}) {
			t.Errorf("changes in %s = %+v, want %q", body, got, want)
		}
	}
}
