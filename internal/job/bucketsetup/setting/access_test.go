package setting

import (
	"strings"
	"testing"
)

// policyFrom parses a list of statements. Each is EFFECT RESOURCE, where ! negates the resource and
// EFFECT may end in a variant.
func policyFrom(t *testing.T, text string) Value {
	t.Helper()
	variants := strings.NewReplacer(
		"Allow-ann", `"Effect":"Allow","Principal":{"AWS":"ann"},"Action":"s3:Get*"`,
		"Allow-others", `"Effect":"Allow","NotPrincipal":{"AWS":"ann"},"Action":"s3:GetObject"`,
		"Allow-old", `"Effect":"Allow","Principal":"*","Action":"s3:GetObjectVersion"`,
		"Allow-writes", `"Effect":"Allow","Principal":"*","NotAction":"s3:Get*"`,
		"Deny-ann", `"Effect":"Deny","Principal":{"AWS":"ann"},"Action":"s3:GetObject"`,
		"Deny-others", `"Effect":"Deny","NotPrincipal":{"AWS":"ann"},"Action":"s3:*"`,
		"Deny-old", `"Effect":"Deny","Principal":"*","Action":"s3:GetObjectVersion"`,
		"Deny-put", `"Effect":"Deny","Principal":"*","Action":"s3:PutObject"`,
		"Allow-put", `"Effect":"Allow","Principal":"*","Action":"s3:PutObject"`,
		"Allow-rest", `"Effect":"Allow","Principal":"*","NotAction":"s3:PutObject"`,
		"Allow", `"Effect":"Allow","Principal":"*","Action":"s3:GetObject"`,
		"Deny-if", `"Effect":"Deny","Principal":"*","Action":"*","Condition":{"Bool":{"aws:SecureTransport":"false"}}`,
		"Deny", `"Effect":"Deny","Principal":"*","Action":"s3:*"`,
		" !", `,"NotResource":"arn:aws:s3:::`, " ", `,"Resource":"arn:aws:s3:::`,
	)
	var statements []string
	for s := range strings.SplitSeq(text, ", ") {
		statements = append(statements, "{"+variants.Replace(s)+`"}`)
	}
	policy, err := parsePolicy([]byte(`{"Statement":[` + strings.Join(statements, ",") + "]}"))
	if err != nil {
		t.Fatal(err)
	}
	return policy
}

func TestAccessToCopies(t *testing.T) {
	for text, want := range map[string]Access{
		"Allow b/*":                      AccessPublic,
		"Allow-rest *":                   AccessPublic,
		"Allow b/*.jpg":                  AccessPublic,
		"Allow b/*, Deny b/*.key":        AccessPublic,
		"Allow b/*, Deny-if b/*":         AccessPublic,
		"Allow b/*, Deny-if b/old/*":     AccessPublic,
		"Allow b/*, Deny b/old/*":        AccessPrivate,
		"Allow b/*, Deny !b/www/*":       AccessPrivate,
		"Allow b/*, Deny-ann b/old/*":    AccessPublic,
		"Allow b/*, Deny-others b/old/*": AccessPublic,
		"Allow b/*, Allow-ann b/*":       AccessPublic,
		"Allow b/*, Deny other/*":        AccessPublic,
		"Allow b/*, Deny-if *":           AccessPublic,
		"Allow-others b/*":               AccessPublic,
		"Allow b/o*, Allow b/*":          AccessWider,
		"Allow b/o*, Deny other/*":       AccessWider,
		"Allow b/*, Allow b/www/*":       AccessPublic,
		"Allow !b/old/*":                 AccessPrivate,
		"Allow b/old/":                   AccessPrivate,
		"Allow b/?ld/*":                  AccessWider,
		"Allow b/*, Deny b/old?":         AccessWider,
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
		if got := AccessToCopies(policyFrom(t, text), "b/", "b/old/"); got != want {
			t.Errorf("AccessToCopies(%s) = %d, want %d", text, got, want)
		}
	}
}

func TestExtendsPublicReads(t *testing.T) {
	const www, all = "Allow b/www/*", "Allow b/*"
	for name, c := range map[string]struct {
		old, next string
		want      bool
	}{
		"unchanged":                  {www, www, false},
		"widened":                    {www, all, true},
		"narrowed":                   {all, www, false},
		"versions":                   {all, "Allow-old b/*", true},
		"one user":                   {www, "Allow-ann b/*", false},
		"writes":                     {www, "Allow-writes b/*", false},
		"another bucket":             {www, "Allow other/*", false},
		"exception removed":          {"Allow-others b/*", all, true},
		"denial added":               {www, "Deny b/*", false},
		"denial kept":                {all + ", Deny b/x*", www + ", Deny b/x*", false},
		"denial removed":             {all + ", Deny-ann b/x*", all, true},
		"denial of versions removed": {all + ", Deny-old b/x*", all, true},
		"denial of writes removed":   {all + ", Deny-put b/x*", all, false},
	} {
		if got := ExtendsPublicReads(policyFrom(t, c.old), policyFrom(t, c.next), "b/"); got != c.want {
			t.Errorf("%s: ExtendsPublicReads() = %t, want %t", name, got, c.want)
		}
	}
}
