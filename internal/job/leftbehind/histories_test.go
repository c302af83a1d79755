package leftbehind

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestHardLinksAreAdvisedOnlyForFiles(t *testing.T) {
	for url, want := range map[string]string{"file:///d": CauseNotRequested, "s3://b/": CauseUnsupported} {
		spec := &fsm.Spec{Type: fsm.TypeCopy, Destination: &fsm.Side{URL: url}}
		if list := List(spec, Facts{Features: []string{"hard link"}}); len(list) != 1 || list[0].Cause != want {
			t.Errorf("%s: List() = %+v, want one entry with the cause %s", url, list, want)
		}
	}
}

func TestVersionsAreAdvisedOnlyIfTheJobTakesThem(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fsm.Spec)
		want   string
	}{
		"to a bucket":    {func(*fsm.Spec) {}, CauseNotRequested},
		"with a pattern": {func(s *fsm.Spec) { s.Filter.Include = []string{"*.jpg"} }, CauseNotRequested},
		"to a directory": {func(s *fsm.Spec) { s.Destination.URL = "file:///d" }, CauseUnsupported},
		"to Azure":       {func(s *fsm.Spec) { s.Destination.URL = "azblob://c/" }, CauseUnsupported},
		"by checksum":    {func(s *fsm.Spec) { s.Compare = "checksum" }, CauseNotStored},
		"from a list":    {func(s *fsm.Spec) { s.Filter.KeysFrom = "keys" }, CauseNotStored},
		"by age":         {func(s *fsm.Spec) { s.Filter.MaxAge.Nanos = 1 }, CauseNotStored},
		"by size":        {func(s *fsm.Spec) { s.Filter.MaxSize = new(int64(0)) }, CauseNotStored},
	} {
		spec := &fsm.Spec{Type: fsm.TypeCopy, Compare: "default", Destination: &fsm.Side{URL: "s3://b/"}}
		c.change(spec)
		list := List(spec, Facts{Features: []string{"older versions", "retention"}})
		if len(list) != 2 || list[0].Cause != c.want || list[1].Cause != c.want {
			t.Errorf("%s: List() = %+v, want two entries with the cause %s", name, list, c.want)
		}
	}
}
