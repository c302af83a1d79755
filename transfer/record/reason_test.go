package record

import "testing"

func TestCodesMatchStoredReasons(t *testing.T) {
	for _, c := range []struct {
		code         Code
		reason, rest string
		found        bool
	}{
		{CodeToDelete, "not at the source: to be deleted", "", true},
		{CodeKeptAtSource, "it exists at the source", "", true},
		{CodeKeptAtSource, "kept: it exists at the source", "", false},
		{CodeNotSelected, "kept: it is a symbolic link", "it is a symbolic link", true},
		{CodeSourceError, "source: timeout", "timeout", true},
		{CodeSourceError, "not at the source: to be deleted", "", false},
		{CodeSaved, "failed in the previous pass; the old object is saved in old/", "old/", true},
		{CodeDamagedRemoved, "verify: mismatch; what arrived was wrong, and was removed", "", true},
		{CodeKeptNewer, "newer at the destination, and different: kept", "", true},
		{CodeKeptExisting, "exists at the destination, and different: kept", "", true},
	} {
		if rest, found := c.code.Cut(c.reason); rest != c.rest || found != c.found {
			t.Errorf("code %q: Cut(%q) = %q, %v, want %q, %v", c.code.Text(), c.reason, rest, found, c.rest, c.found)
		}
	}
}

func TestParseCheck(t *testing.T) {
	for text, want := range map[string]Check{
		"": CheckNone, "size": CheckSize, "headers": CheckHeaders, "link target": CheckLinkTarget, "content": CheckContent,
		"md5": CheckStoredSum, "etag of the destination's content": CheckReadBack,
		"every byte of both sides' content": CheckReadBoth,
	} {
		if got, sum := ParseCheck(text); got != want || got.With(sum) != text {
			t.Errorf("ParseCheck(%q) = %d, %q, want %d and the same text from With", text, got, sum, want)
		}
	}
}
