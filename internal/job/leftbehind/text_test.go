package leftbehind

import (
	"maps"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
)

func TestEveryTextIsTranslated(t *testing.T) {
	used := slices.AppendSeq([]text{inSettings, separator, erasedListing}, maps.Values(remedies))
	for _, p := range properties {
		used = append(used, p.name)
	}
	for _, c := range slices.AppendSeq(slices.Collect(maps.Values(causes)), maps.Values(usersCauses)) {
		used = append(used, c.reason, c.remedy)
	}
	for _, l := range listings {
		used = append(used, l.text)
	}
	for _, english := range used {
		if catalog.Leftovers.Lookup(string(english)) == "" {
			t.Errorf("%q has no translation; add it to the catalog's leftovers.tsv", english)
		}
	}
	for english := range catalog.Leftovers.All() {
		if !slices.Contains(used, text(english)) {
			t.Errorf("nothing uses %q; remove it from the catalog's leftovers.tsv", english)
		}
	}
}
