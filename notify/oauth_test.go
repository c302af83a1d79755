package notify

import "testing"

func TestDefaultTokenEndpoints(t *testing.T) {
	for want, o := range map[string]*OAuth{
		"https://login.microsoftonline.com/example.com/oauth2/v2.0/token": {ClientSecret: "s", Tenant: "example.com"},
		"https://oauth2.googleapis.com/token":                             {ClientSecret: "s", RefreshToken: "r"},
		"https://id.example.com/token":                                    {ClientSecret: "s", Tenant: "t", TokenURL: "https://id.example.com/token"},
		"":                                                                {ClientSecret: "s"},
	} {
		if got, err := o.endpoint(); got != want || (err != nil) != (want == "") {
			t.Errorf("endpoint() = %q, %v, want %q", got, err, want)
		}
	}
}
