package ledger

import (
	"cmp"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestDescribes(t *testing.T) {
	type rec = record.Record
	never, later := time.Time{}, epoch.Add(time.Hour)
	for name, c := range map[string]struct {
		both          func(*rec) // may be nil
		edit          func(was, now *rec)
		same, headers bool // the results of describes and knowsHeaders
	}{
		"unchanged":                 {nil, func(_, _ *rec) {}, true, true},
		"other size":                {nil, func(_, now *rec) { now.Size++ }, false, false},
		"other version":             {nil, func(_, now *rec) { now.Version = "2" }, false, false},
		"other checksum":            {nil, func(_, now *rec) { now.Sums = map[string]string{"md5": "00"} }, false, false},
		"same checksum":             {nil, func(was, now *rec) { now.Sums = was.Sums }, true, true},
		"new kind of checksum":      {nil, func(_, now *rec) { now.Sums = map[string]string{"crc32": "00"} }, true, true},
		"other ETag":                {tagged, func(_, now *rec) { now.ETag = "2" }, false, false},
		"ETag was not recorded":     {tagged, func(was, now *rec) { was.ETag, now.ETag = "", "2" }, true, true},
		"ETag was the source's":     {tagged, func(was, now *rec) { was.Outcome, was.ETag, now.ETag = record.Skipped, "", "2" }, false, false},
		"other mtime":               {nil, func(_, now *rec) { now.ModTime = later }, false, false},
		"other ctime":               {nil, func(_, now *rec) { now.SourceCtime = later }, false, false},
		"other inode":               {nil, func(_, now *rec) { now.SourceInode++ }, false, false},
		"no time or version":        {nil, func(was, now *rec) { was.ModTime, now.ModTime = never, never }, false, false},
		"only a version":            {tagged, func(was, now *rec) { was.ModTime, now.ModTime = never, never }, true, true},
		"ctime was not recorded":    {nil, func(was, _ *rec) { was.SourceCtime = never }, false, false},
		"empty, without a ctime":    {emptied, func(was, _ *rec) { was.SourceCtime = never }, true, true},
		"empty, with another ctime": {emptied, func(_, now *rec) { now.SourceCtime = later }, false, false},
		"copy was rewritten":        {nil, func(_, now *rec) { now.StoredAt = later }, false, false},
		"copy was not listed":       {nil, func(was, _ *rec) { was.StoredAt = never }, false, false},
		"not listed, same ETag":     {tagged, func(was, _ *rec) { was.StoredAt = never }, true, true},
		"not listed, and rewritten": {tagged, func(was, now *rec) { was.StoredAt, now.StoredAt = never, later }, false, false},
		"folder has changed":        {asFolder, func(_, now *rec) { now.ModTime = later }, true, false},
		"folder's copy has changed": {asFolder, func(_, now *rec) { now.StoredAt = later }, true, false},
		"folder has no copy":        {asFolder, func(_, now *rec) { now.StoredAt = never }, false, false},
		"folder with content":       {nil, func(was, now *rec) { was.Key, now.ModTime = "a/", later }, false, false},
		"was only skipped":          {nil, func(was, _ *rec) { was.Outcome = record.Skipped }, true, false},
		"headers were compared":     {(*rec).NoteEqualHeaders, func(was, _ *rec) { was.Outcome = record.Skipped }, true, true},
	} {
		was, now := seen("a", record.Copied, 0), seen("a", record.Skipped, 0)
		if c.both != nil {
			c.both(&was)
			c.both(&now)
		}
		c.edit(&was, &now)
		e := entry{seen: &was}
		if same, headers := e.describes(&now), e.knowsHeaders(&now); same != c.same || headers != c.headers {
			t.Errorf("%s: describes() = %t, knowsHeaders() = %t, want %t, %t", name, same, headers, c.same, c.headers)
		}
	}
}

func tagged(r *record.Record)   { r.Version, r.ETag = "1", "1" }
func emptied(r *record.Record)  { r.Size = 0 }
func asFolder(r *record.Record) { r.Key, r.Size = "a/", 0 }

func TestEvidenceCoversHeaders(t *testing.T) {
	for name, c := range map[string]struct {
		key, version string
		want         bool
	}{"object": {"a", "1", true}, "directory": {"a/", "", true}, "folder object": {"a/", "1", false}} {
		r := seen(c.key, record.Skipped, 0)
		r.Version = c.version
		if got := (entry{seen: &r, evidence: new(record.Evidence)}).knowsHeaders(&r); got != c.want {
			t.Errorf("%s: knowsHeaders() = %t, want %t", name, got, c.want)
		}
	}
}

func TestEntryAfterARecord(t *testing.T) {
	earlier := epoch.Add(-time.Hour)
	for name, c := range map[string]struct {
		outcome record.Outcome
		edit    func(*found)
		pass    uint64 // of the evidence afterwards: 1 for the old one, 2 for a new one, 0 for none
		lossy   bool   // the losses of pass 1 remain
		final   bool
	}{
		"copied":                    {record.Copied, func(*found) {}, 2, false, true},
		"skipped":                   {record.Skipped, func(*found) {}, 1, true, false},
		"skipped, and joined":       {record.Skipped, func(f *found) { f.Evidence = &record.Evidence{Pass: 2} }, 2, true, true},
		"skipped, but replaced":     {record.Skipped, func(f *found) { f.Size++ }, 0, true, false},
		"filtered":                  {record.Filtered, func(f *found) { f.StoredAt = time.Time{} }, 1, true, false},
		"failed":                    {record.Failed, func(*found) {}, 0, true, false},
		"changed":                   {record.Changed, func(*found) {}, 0, true, false},
		"left the source":           {record.Extra, func(*found) {}, 0, false, false},
		"recovered by its time":     {record.Copied, func(f *found) { f.Recovered = true }, 0, true, false},
		"recovered by its checksum": {record.Copied, func(f *found) { f.Recovered, f.Sent = true, "md5" }, 2, true, false},
		"recovered and empty":       {record.Copied, func(f *found) { f.Recovered, f.Size = true, 0 }, 2, true, false},
		"whole history":             {record.Copied, func(f *found) { f.History = &record.History{Written: 2, Versions: 1, Markers: 1} }, 2, false, true},
		"appended history":          {record.Copied, func(f *found) { f.History = &record.History{Written: 1, Versions: 1, Markers: 1} }, 2, true, false},
		"clock was set back":        {record.Copied, func(f *found) { f.StoredAt = earlier }, 2, false, true},
		"older change":              {record.Copied, func(f *found) { f.change, f.StoredAt = true, earlier }, 1, true, false},
		"older by the node's clock": {record.Copied, func(f *found) { f.change, f.At = true, earlier }, 1, true, false},
		"unlisted change":           {record.Copied, func(f *found) { f.change, f.StoredAt = true, time.Time{} }, 2, false, false},
		"merged":                    {record.Skipped, func(f *found) { f.merged, f.Evidence = true, &record.Evidence{Pass: 2} }, 2, false, true},
		"merged, and moved":         {record.Moved, func(f *found) { f.merged, f.Evidence = true, &record.Evidence{Pass: 2} }, 0, false, true},
		"merged, only hashed":       {record.Skipped, func(f *found) { f.merged, f.Evidence = true, &record.Evidence{Pass: 2, How: howHashed} }, 0, false, true},
		"merged, only losses":       {record.Skipped, func(f *found) { f.merged, f.Evidence, f.Size = true, &record.Evidence{Pass: 2}, -1 }, 0, false, true},
	} {
		first, next := seen("a", record.Copied, 0), found{Record: new(seen("a", c.outcome, 0)), pass: 2}
		first.Lost = []string{"tag a"}
		c.edit(&next)
		e := entry{}.after(found{Record: &first, pass: 1, change: true}).after(next)
		if pass := cmp.Or(e.evidence, &record.Evidence{}).Pass; pass != c.pass || (e.lost != nil) != c.lossy {
			t.Errorf("%s: after() has evidence of pass %d and the losses %q, want pass %d and losses: %t", name, pass, e.lost, c.pass, c.lossy)
		}
		if got := next.isFinal(); got != c.final {
			t.Errorf("%s: isFinal() = %t, want %t", name, got, c.final)
		}
	}
}

func TestEntryProof(t *testing.T) {
	skippedBy := func(sent string) entry {
		r := seen("a", record.Skipped, 0)
		r.Sent = sent
		return entry{}.after(found{Record: &r})
	}
	sums, compared := map[string]string{"md5": "00"}, record.Proof{By: "content"}
	for name, c := range map[string]struct {
		entry entry
		want  bool
	}{
		"unknown":                     {entry{}, false},
		"confirmed checksum":          {entry{evidence: &record.Evidence{Sent: "md5"}}, true},
		"hashed file":                 {entry{evidence: &record.Evidence{Sums: sums}}, true},
		"only the size":               {entry{evidence: &record.Evidence{Sent: "size", Sums: sums}}, false},
		"unchecked":                   {entry{evidence: &record.Evidence{}}, false},
		"content of a skipped object": {skippedBy("content"), true},
		"size of a skipped object":    {skippedBy("size"), false},
		"compared later":              {entry{evidence: &record.Evidence{}, compared: compared}, true},
	} {
		if _, got := c.entry.proof(); got != c.want {
			t.Errorf("%s: proof() = %t, want %t", name, got, c.want)
		}
	}
}
