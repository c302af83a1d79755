package setting

import (
	"strings"
	"testing"
)

// parse parses a setting from the content of its root element, or from a policy's statement.
func parse(t *testing.T, name, content string) Value {
	t.Helper()
	document := `{"Statement":` + content + `}`
	if root := formats[name].root; root != "" {
		document = "<" + root + ">" + content + "</" + root + ">"
	}
	v, err := Parse(name, []byte(document))
	if err != nil {
		t.Fatalf("Parse(%s, %s) error = %v", name, document, err)
	}
	return v
}

func TestParseComparesByMeaning(t *testing.T) {
	const (
		get, put = "<CORSRule><AllowedMethod>GET</AllowedMethod></CORSRule>", "<CORSRule><AllowedMethod>PUT</AllowedMethod></CORSRule>"
		a, b     = "<Tag><Key>a</Key><Value>1</Value></Tag>", "<Tag><Key>b</Key><Value/></Tag>"
		enabled  = "<ObjectLockEnabled>Enabled</ObjectLockEnabled>"
		retained = enabled + "<Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule>"
	)
	rule := func(more string) string { return "<Rule><Status>Enabled</Status>" + more + "</Rule>" }
	for _, c := range []struct {
		name, a, b string
		same       bool
	}{
		{"versioning", "<Status>Enabled</Status>", "\n <Status>Enabled</Status> <MfaDelete>Disabled</MfaDelete>", true},
		{"versioning", "<Status>Suspended</Status>", "", false},
		{"object_lock", enabled, retained, true},
		{"retention", enabled, retained, false},
		{"retention", enabled, "", true},
		{"cors", get, "<CORSRule><MaxAgeSeconds>0</MaxAgeSeconds><AllowedMethod>GET</AllowedMethod></CORSRule>", true},
		{"cors", get + put, put + get, false},
		{"tags", "<TagSet>" + a + b + "</TagSet>", "<TagSet>" + b + a + "</TagSet>", true},
		{"tags", "<TagSet>\n</TagSet>", "", true},
		{"lifecycle", rule("<Prefix>x</Prefix>"), rule("<ID>1</ID><Filter><And><Prefix>x</Prefix></And></Filter>"), true},
		{"lifecycle", rule("<Filter/>"), rule("<Prefix/>") + "<ExpiryUpdatedAt>now</ExpiryUpdatedAt>", true},
		{"lifecycle", rule("<Prefix> </Prefix>"), rule("<Prefix/>"), false},
		{"lifecycle", rule("<Filter><Unknown>1</Unknown></Filter>"), rule("<Filter/>"), false},
		{"lifecycle", rule("<Date>2030-01-01T00:00:00Z</Date>"), rule("<Date>2030-01-01T00:00:00.000Z</Date>"), true},
		{"policy", `{"Principal":"*","Action":["a","b"]}`, `[{"Sid":"","Action":["b","a"],"Principal":{"AWS":["*"]}}]`, true},
		{"policy", `{"Condition":{"Bool":{"k":false}}}`, `{"Condition":{"Bool":{"k":["false"]}}}`, true},
		{"policy", `{"Effect":"Allow","Condition":{"StringEquals":{"k":""}}}`, `{"Effect":"Allow"}`, false},
	} {
		if same := parse(t, c.name, c.a).Digest == parse(t, c.name, c.b).Digest; same != c.same {
			t.Errorf("%s: %s equals %s: got %t, want %t", c.name, c.a, c.b, same, c.same)
		}
	}
}

func TestParseRejectsOtherDocuments(t *testing.T) {
	for name := range formats {
		for _, document := range []string{
			"<html/>", "<a>", "</a>", "text", `{"Statement":1}`, strings.Repeat("<a>", 1000), strings.Repeat("x", maxDocument+1),
		} {
			if v, err := Parse(name, []byte(document)); err == nil {
				t.Errorf("Parse(%s, %.20q) = %s, want an error", name, document, v.Document)
			}
		}
	}
}

func TestAdapt(t *testing.T) {
	sse := func(s string) string {
		return "<Rule><ApplyServerSideEncryptionByDefault>" + s + "</ApplyServerSideEncryptionByDefault></Rule>"
	}
	aes, move := sse("<SSEAlgorithm>AES256</SSEAlgorithm>"), Move{From: "old", To: "new", Histories: true}
	for _, c := range []struct{ name, from, want string }{
		{"versioning", "<Status>Suspended</Status>", "<Status>Enabled</Status>"},
		{"versioning", "<Status>Enabled</Status><MfaDelete>Enabled</MfaDelete>", "<Status>Enabled</Status>"},
		{"encryption", aes, aes},
		{"encryption", sse("<SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>k</KMSMasterKeyID>"), aes},
		{"tags", "<TagSet><Tag><Key>aws:x</Key></Tag><Tag><Key>&lt;</Key></Tag></TagSet>", "<TagSet><Tag><Key>&lt;</Key></Tag></TagSet>"},
		{"policy", `{"NotResource":["arn:aws:s3:::old","arn:aws:s3:::old/old/*"]}`, `{"NotResource":["arn:aws:s3:::new","arn:aws:s3:::new/old/*"]}`},
	} {
		got, change, err := Adapt(c.name, parse(t, c.name, c.from), move)
		if err != nil || got.Digest != parse(t, c.name, c.want).Digest || (change == "") != (c.from == c.want) {
			t.Errorf("Adapt(%s) = %s, %q, %v; want %s", c.from, got.Document, change, err, c.want)
		}
	}
	if got, _, err := Adapt("policy", parse(t, "policy", `{"Effect":"Deny","Resource":"arn:aws:s3:::old*"}`), move); err == nil {
		t.Errorf("Adapt() of a pattern for bucket names = %s, want an error", got.Document)
	}
}

// https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketNotificationConfiguration.html
func TestEventBridgeCountsAsNotifications(t *testing.T) {
	for content, want := range map[string]bool{
		"": false, "\n": false, "<EventBridgeConfiguration/>": true,
		"<EventBridgeConfiguration>\n</EventBridgeConfiguration>": true,
	} {
		if got := parse(t, "notifications", content).IsSet(); got != want {
			t.Errorf("IsSet() of the notifications %q = %t, want %t", content, got, want)
		}
	}
}
