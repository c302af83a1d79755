package jobservice

import "testing"

func TestCredentialOptionsKeepTheList(t *testing.T) {
	const list = "urllist:/urls?max_size=1G"
	for other, want := range map[string]bool{
		list + "&auth_host=a":                          true,
		list + "&auth_host=a&header.secret:Cookie=***": true,
		list + "&header.Accept-Language=de":            false,
		list + "&url_column=2":                         false,
		"urllist:/other?max_size=1G":                   false,
	} {
		if got := isSameList(list, other); got != want {
			t.Errorf("isSameList(%q, %q) = %v, want %v", list, other, got, want)
		}
	}
	if isSameList("s3://a", "s3://b") {
		t.Error("isSameList() = true for two buckets, want false")
	}
}
