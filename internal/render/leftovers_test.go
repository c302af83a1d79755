package render

import (
	"testing"

	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
)

func TestGroupTextCountsDirectories(t *testing.T) {
	for want, g := range map[string]leftbehind.Group{
		"attributes of directories (2 directories)": {Code: "object.directory_attributes", What: "attributes of directories", Count: 2},
		"owners of 2 objects":                       {Code: "object.owner", What: "owners", Count: 2},
	} {
		if got := groupText(&g); got != want {
			t.Errorf("groupText(%s) = %q, want %q", g.Code, got, want)
		}
	}
}
