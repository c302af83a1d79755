package page

import (
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
)

func TestLeftoversCountDirectoriesAsDirectories(t *testing.T) {
	list := leftbehind.List(&fsm.Spec{}, leftbehind.Facts{Lost: map[string]int64{"directory attributes": 1, "owner": 2}})
	row := newRow(&client.Job{ID: "j", Leftovers: list})
	wantVisible(t, rendered(t, "leftovers", row), "of directories 1 directory", "2 objects")
}
