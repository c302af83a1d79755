package objectcopy

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestNeedsRecheck(t *testing.T) {
	needsRecheck := func(pieces int, checked string) func(*scene) any {
		return func(s *scene) any {
			c := s.copier()
			c.res.SourceChecked = checked
			return c.source.needsRecheck(pieces)
		}
	}
	t.Run("one piece", func(t *testing.T) {
		sceneRows{
			{"pinned", nil, false},
			{"not pinned", given(srcIgnoresETags, theDst.isMissing), true},
			{"web server", theSrc.isURL, true},
			{"web server, new key", given(theSrc.isURL, theDst.isMissing), false},
		}.check(t, nil, needsRecheck(1, ""))
	})
	t.Run("ranges", func(t *testing.T) {
		sceneRows{
			{"existing key", nil, true},
			{"new key", theDst.isMissing, false},
		}.check(t, nil, needsRecheck(2, ""))
	})
	t.Run("a checksum has matched", func(t *testing.T) {
		sceneRows{
			{"pinned", nil, false},
			{"not pinned", srcIgnoresETags, true},
		}.check(t, nil, needsRecheck(2, "md5"))
	})
}

func TestDoubtsListedMD5(t *testing.T) {
	for _, row := range []struct {
		name, read          string
		provisional, noETag bool
		want                bool
	}{
		{"differs", "other", true, true, true},
		{"equal", "listed", true, true, false},
		{"not computed", "", true, true, false},
		{"known to be an MD5", "other", false, true, false},
		{"the response had an ETag", "other", true, false, false},
	} {
		listed := store.Checksums{MD5: "listed", Provisional: row.provisional}
		if got := doubtsListedMD5(&listed, row.read, row.noETag); got != row.want {
			t.Errorf("%s: doubtsListedMD5() = %t, want %t", row.name, got, row.want)
		}
	}
}

func TestMatchSums(t *testing.T) {
	sceneRows{
		{"equal", nil, "md5"},
		{"different", theSrc.differs, store.Mismatch},
		{"no checksum", theSrc.hasNoSums, ""},
		{"the listed ETag may not be an MD5", given(theSrc.differs, theSrc.hasListedMD5), ""},
	}.check(t, nil, func(s *scene) any {
		c := s.copier()
		err := c.source.matchSums(memstore.Sums([]byte("data")))
		return valueOr(c.res.SourceChecked, err)
	})
}

func TestAllHashed(t *testing.T) {
	hashed := readPiece{length: 4, sums: memstore.Sums([]byte("data"))}
	for _, row := range []struct {
		name   string
		second readPiece
		want   bool
	}{
		{"hashed", hashed, true},
		{"not hashed", readPiece{length: 4}, false},
		{"empty", readPiece{}, true},
	} {
		if got := allHashed([]readPiece{hashed, row.second}); got != row.want {
			t.Errorf("%s: allHashed() = %t, want %t", row.name, got, row.want)
		}
	}
}

func TestMatchesBaseline(t *testing.T) {
	sceneRows{
		{"same content", nil, nil},
		{"rewritten", theSrc.differs, errRewritten},
	}.check(t, nil, func(s *scene) any {
		source, read := s.copier().source, []byte(s.sides[theSrc].data)
		source.changes.baseline = memstore.Sums([]byte("data")).CRC64NVME
		return source.matchesBaseline([]readPiece{
			{length: 2, sums: memstore.Sums(read[:2])}, {off: 2, length: 2, sums: memstore.Sums(read[2:])},
		})
	})
}

func TestComparesMultipartETags(t *testing.T) {
	for _, row := range []struct {
		verify, read, reported string
		want                   bool
	}{
		{"checksum", "a-2", "b-2", true},
		{"size", "a-2", "b-2", false},
		{"checksum", "a-3", "b-2", false},
		{"checksum", "", "", false},
	} {
		read, reported := store.Checksums{PartsMD5: row.read}, store.Checksums{PartsMD5: row.reported}
		if got := comparesMultipartETags(row.verify, &read, &reported); got != row.want {
			t.Errorf("comparesMultipartETags(%q, %q, %q) = %t, want %t",
				row.verify, row.read, row.reported, got, row.want)
		}
	}
}

func TestMultipartETagRaisesDoubt(t *testing.T) {
	keepsETags := given(jobMigrates, theDst.isS3)
	for _, row := range []struct {
		name     string
		fact     sceneFact
		partSize int64
		checked  string
		want     bool
	}{
		{name: "unexplained", want: true},
		{name: "another checksum has matched", checked: "crc32c"},
		{name: "KMS", fact: given(theSrc.usesKMS, theSrc.isStatted)},
		{name: "odd first part", fact: keepsETags, partSize: 15},
		{name: "odd first part, ETags are not kept", partSize: 15, want: true},
		{name: "round first part", fact: keepsETags, partSize: 20, want: true},
		{name: "the only part is odd", fact: keepsETags, partSize: 35, want: true},
	} {
		c := newScene(t, theSrc.size(35), row.fact).copier()
		c.Node.Tuning.PartUnit, c.source.partSize, c.res.SourceChecked = 10, row.partSize, row.checked
		if got := c.source.multipartETagRaisesDoubt(); got != row.want {
			t.Errorf("%s: multipartETagRaisesDoubt() = %t, want %t", row.name, got, row.want)
		}
	}
}

func TestRereadPolicyAllows(t *testing.T) {
	for _, row := range []struct {
		futile       int64
		useful, want bool
	}{
		{maxFutileRereads - 1, false, true},
		{maxFutileRereads, false, false},
		{maxFutileRereads, true, true},
	} {
		var policy rereadPolicy
		policy.futile.Store(row.futile)
		policy.useful.Store(row.useful)
		if got := policy.allows(); got != row.want {
			t.Errorf("allows() = %t with %d futile reads and useful = %t, want %t",
				got, row.futile, row.useful, row.want)
		}
	}
}
