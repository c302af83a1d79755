package redact

import "testing"

func TestSecretNamesDependOnThePlace(t *testing.T) {
	for name, want := range map[string][4]bool{ // in text, as a parameter, as a header, in a URL
		"x-amz-signature":      {true, true, true, true},
		"x-amz-security-token": {true, true, true, true},
		"continuation-token":   {false, true, true, true},
		"signatureprovided":    {true, true, true, false},
		"q-ak":                 {true, true, true, false},
		"qak":                  {true, false, false, false},
		"password":             {false, true, true, true},
		"design":               {false, false, false, true},
		"policy":               {false, false, false, true},
		"x-api-key":            {false, false, true, false},
		"cookie":               {false, false, true, false},
		"prefix":               {},
	} {
		got := [4]bool{isSecretName(name), IsSecretParameter(name), IsSecretHeader(name), HasSecretParameter(name + "=1")}
		if got != want {
			t.Errorf("%q is secret in text, parameters, headers and URLs: %v, want %v", name, got, want)
		}
	}
}
