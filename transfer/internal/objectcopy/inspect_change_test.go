package objectcopy

import (
	"os"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestChangeByCopy(t *testing.T) {
	adds, drops := PropertyChange{Adds: true}, PropertyChange{Drops: true}
	html := func(o *sceneSide) { o.Meta.ContentType = "text/html" }
	binary := func(o *sceneSide) { o.Meta.ContentType = "application/octet-stream" }
	jobDropsMetadata := func(s *scene) { s.job.Metadata, s.job.RecordsTime = false, true }
	fileOf := func(owner *store.Owner) sceneFact {
		return func(s *scene) { s.job.Destination = ownedStore{s.sides[theDst].mem, owner} }
	}
	shared := given(jobMoves, bothStatted, theSrc.mtime(-10), theDst.mtime(-10))
	sceneRows{
		{"equal", given(theSrc.hasHeader, theDst.hasHeader, theSrc.with(html), theDst.with(html)), PropertyChange{}},
		{"missing header", theSrc.hasHeader, adds},
		{"own header", theDst.hasHeader, drops},
		{"other value", given(theSrc.meta("a", "1"), theDst.meta("a", "2")), PropertyChange{Adds: true, Drops: true}},
		{"own empty value", theDst.meta("a", ""), drops},
		{"recorded MD5", theDst.meta(store.MD5Key, "x"), PropertyChange{}},
		{"missing type", given(theSrc.with(html), theDst.with(binary)), adds},
		{"own type", given(theSrc.with(binary), theDst.with(html)), drops},
		{"own tags", theDst.with(func(o *sceneSide) { o.Features = store.FeatureTags }), drops},
		{"missing encryption", given(theSrc.usesKMS, jobKeepsEncryption), adds},
		{"own encryption", theDst.usesKMS, PropertyChange{}},
		{"link", theDst.isLink, drops},
		{"the source is a link", theSrc.isLink, drops},
		{"an MD5 that the job adds", func(s *scene) { s.job.Keep.MD5, s.job.Keep.MD5Hex = true, true }, PropertyChange{}},
		{"types are not copied", given(theSrc.with(html), theDst.with(binary), jobDropsMetadata), PropertyChange{}},
		{"unreadable copy", theDst.fails("stat"), store.Changed},
		{"a file of an unknown user", fileOf(nil), PropertyChange{}},
		{"a file of another user", fileOf(&store.Owner{UID: os.Geteuid() + 1}), drops},
		{"unknown metadata", theDst.hasNoMetadata, drops},
		{"the option sse", given(theSrc.usesKMS, jobKeepsEncryption, dstHasOptionSSE), PropertyChange{}},
	}.check(t, shared, func(s *scene) any { return valueOr(CompareProperties(s.ctx, s.Env, s.src, s.dst, false)) })
}

func TestOwnerChange(t *testing.T) {
	self, other := store.Owner{UID: 1}, store.Owner{UID: 2}
	for name, c := range map[string]struct {
		have      store.Owner
		preserved *store.Owner
		want      PropertyChange
	}{
		"own file":             {self, nil, PropertyChange{}},
		"file of another user": {other, nil, PropertyChange{Drops: true}},
		"already preserved":    {other, &other, PropertyChange{}},
		"not yet preserved":    {self, &other, PropertyChange{Adds: true}},
		"another owner":        {other, &self, PropertyChange{Adds: true, Drops: true}},
	} {
		if got := ownerChange(c.have, c.preserved, self.UID); got != c.want {
			t.Errorf("%s: ownerChange = %v, want %v", name, got, c.want)
		}
	}
}

func TestTagsThatAreSetInPlaceNeedNoCopy(t *testing.T) {
	tagged := theDst.with(func(o *sceneSide) { o.Meta.Tags = map[string]string{"a": "1"} })
	for name, row := range map[string]struct {
		fact   sceneFact
		retags bool
		want   PropertyChange
	}{
		"tags":                   {tagged, false, PropertyChange{Drops: true}},
		"tags, set in place":     {tagged, true, PropertyChange{}},
		"a header, beside those": {given(tagged, theSrc.hasHeader), true, PropertyChange{Adds: true}},
	} {
		s := newScene(t, bothStatted, row.fact)
		if got, err := CompareProperties(s.ctx, s.Env, s.src, s.dst, row.retags); got != row.want || err != nil {
			t.Errorf("%s: CompareProperties() = %+v, %v; want %+v", name, got, err, row.want)
		}
	}
}
