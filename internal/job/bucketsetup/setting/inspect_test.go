package setting

import "testing"

func TestRulesThatUseTagsOrArePublic(t *testing.T) {
	for _, c := range []struct {
		name, rule   string
		tags, public bool
	}{
		{"policy", `"Effect":"Allow","Principal":"*"`, false, true},
		{"policy", `"Effect":"Allow","Principal":{"AWS":["a","*"]}`, false, true},
		{"policy", `"Effect":"Allow","Principal":{"AWS":"a"},"Resource":"*"`, false, false},
		{"policy", `"Effect":"Deny","Principal":"*","Condition":{"Null":{"S3:\u0045xistingobjectTag/a":true}}`, true, false},
		{"lifecycle", `<And><Tag><Key>a</Key></Tag></And>`, true, false},
		{"lifecycle", `<Prefix>Tag</Prefix><Tag/>`, false, false},
	} {
		document := `{"Statement":{` + c.rule + `}}`
		if c.name == "lifecycle" {
			document = "<LifecycleConfiguration><Rule><Filter>" + c.rule + "</Filter></Rule></LifecycleConfiguration>"
		}
		v, err := Parse(c.name, []byte(document))
		if tags, public := UsesObjectTags(c.name, v), IsPublic(v); err != nil || tags != c.tags || public != c.public {
			t.Errorf("%s: uses tags %t, public %t, error %v; want %t, %t, nil", c.rule, tags, public, err, c.tags, c.public)
		}
	}
}
