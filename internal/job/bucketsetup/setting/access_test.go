package setting

import (
	"strings"
	"testing"
)

func TestAccessToCopies(t *testing.T) {
	// Each statement is EFFECT RESOURCE, where ! negates the resource and EFFECT may end in a variant.
	variants := strings.NewReplacer(
		"Allow-ann", `"Effect":"Allow","Principal":{"AWS":"ann"},"Action":"s3:Get*"`,
		"Allow-put", `"Effect":"Allow","Principal":"*","Action":"s3:PutObject"`,
		"Allow-rest", `"Effect":"Allow","Principal":"*","NotAction":"s3:PutObject"`,
		"Allow", `"Effect":"Allow","Principal":"*","Action":"s3:GetObject"`,
		"Deny-if", `"Effect":"Deny","Principal":"*","Action":"*","Condition":{"Bool":{"aws:SecureTransport":"false"}}`,
		"Deny", `"Effect":"Deny","Principal":"*","Action":"s3:*"`,
		" !", `,"NotResource":"arn:aws:s3:::`, " ", `,"Resource":"arn:aws:s3:::`,
	)
	for text, want := range map[string]Access{
		"Allow b/*":                      AccessPublic,
		"Allow-rest *":                   AccessPublic,
		"Allow b/*.jpg":                  AccessPublic,
		"Allow b/*, Deny b/*.key":        AccessPublic,
		"Allow b/*, Deny-if b/*":         AccessPublic,
		"Allow b/*, Deny-if b/old/*":     AccessPublic,
		"Allow b/*, Deny b/old/*":        AccessPrivate,
		"Allow b/*, Deny !b/www/*":       AccessPrivate,
		"Allow b/www/*":                  AccessPrivate,
		"Allow b/older/*":                AccessPrivate,
		"Allow b":                        AccessPrivate,
		"Allow-put b/*":                  AccessPrivate,
		"Allow-ann b/*":                  AccessPrivate,
		"Deny b/private/*":               AccessPrivate,
		"Allow b/*, Deny b/private/*":    AccessWider,
		"Allow b/*, Deny b/secret.txt":   AccessWider,
		"Allow-ann b/*, Deny b/priv/*":   AccessWider,
		"Allow !b/private/*":             AccessWider,
		"Allow b/o*":                     AccessWider,
		"Allow b/*/www/*":                AccessWider,
		"Allow-ann b/${aws:username}/*":  AccessWider,
		"Allow b/*, Deny-if b/private/*": AccessWider,
	} {
		var statements []string
		for s := range strings.SplitSeq(text, ", ") {
			statements = append(statements, "{"+variants.Replace(s)+`"}`)
		}
		policy, err := parsePolicy([]byte(`{"Statement":[` + strings.Join(statements, ",") + "]}"))
		if got := AccessToCopies(policy, "b/", "b/old/"); err != nil || got != want {
			t.Errorf("AccessToCopies(%s) = %d (error %v), want %d", text, got, err, want)
		}
	}
}
