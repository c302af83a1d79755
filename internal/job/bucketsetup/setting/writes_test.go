package setting

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

// policyOf parses statements of the form EFFECT PRINCIPALS ACTIONS, which are separated by semicolons.
func policyOf(t *testing.T, text string) Value {
	t.Helper()
	var statements []string
	for s := range strings.SplitSeq(text, ";") {
		if f := strings.Fields(strings.ReplaceAll(s, ",", `","`)); len(f) == 3 {
			statements = append(statements,
				`{"Effect":"`+f[0]+`","Principal":{"AWS":["`+f[1]+`"]},"Action":["`+f[2]+`"],"Resource":"arn:aws:s3:::b/*"}`)
		}
	}
	v, err := Parse(fsm.SettingPolicy, []byte(`{"Statement":[`+strings.Join(statements, ",")+`]}`))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestRestrictsWrites(t *testing.T) {
	const app = "Allow app s3:GetObject,s3:PutObject"
	for _, test := range []struct {
		old, next string
		want      bool
	}{
		{app, app + "; Deny app s3:PutObject", true},
		{app, "Allow app s3:GetObject", true},
		{app, "", true},
		{"", "Deny * s3:*", true},
		{app, "Allow app,backup s3:*", false},
		{app, "Allow app s3:PutObject; Deny * s3:GetObject", false},
		{"Deny ann s3:Delete*", "Deny ann s3:Delete*; " + app, false},
		{"Allow * s3:GetObject", "", false},
	} {
		if got := RestrictsWrites(policyOf(t, test.old), policyOf(t, test.next)); got != test.want {
			t.Errorf("RestrictsWrites(%q, %q) = %t, want %t", test.old, test.next, got, test.want)
		}
	}
}

func TestLiftingAWriteFreezePublishesNothing(t *testing.T) {
	const public = "Allow * s3:GetObject"
	if ExtendsPublicReads(policyOf(t, public+"; Deny * s3:PutObject"), policyOf(t, public), "b/") {
		t.Error("ExtendsPublicReads() = true after the removal of a statement that denies only writes, want false")
	}
}

func TestWithPlainAnyone(t *testing.T) {
	v := policyOf(t, "Allow * s3:GetObject; Allow ann s3:PutObject")
	plain, differs := WithPlainAnyone(v)
	parsed, err := Parse(fsm.SettingPolicy, plain.Document)
	if !differs || err != nil || parsed.Digest != v.Digest || !strings.Contains(string(plain.Document), `"Principal":"*"`) {
		t.Errorf("WithPlainAnyone() = %s, %t, want the same policy with the principal *", plain.Document, differs)
	}
}

func TestDeniesWrites(t *testing.T) {
	for text, want := range map[string]bool{
		"Deny-put b/*": true, "Allow-put b/*": false, "Deny-if b/*": false, "Deny-old b/*": false, "Deny-put b/x*": false,
	} {
		if got := DeniesWrites(policyFrom(t, text), "b/"); got != want {
			t.Errorf("DeniesWrites(%s) = %t, want %t", text, got, want)
		}
	}
}
