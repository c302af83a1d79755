package page

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestFileTermsLeaveNamesAlone(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{fileText(english, "Look up an object"), "Look up a file"},
		{fileText(chinese, "Key"), "路径"},
		{fileText(english, "Waiting for job %s, which checks all objects.", "objects"), "Waiting for job objects, which checks all files."},
		{withFileTerms("job key task.objects, access key, object store"), "job key task.objects, access key, object store"},
		{fileMessage("1,200 objects failed"), "1,200 files failed"},
		{fileMessage(`cannot read "the 3 objects here"`), `cannot read "the 3 objects here"`},
	} {
		if c.got != c.want {
			t.Errorf("the text for a directory is %q, want %q", c.got, c.want)
		}
	}
}

func TestPagesOfADirectorySpeakOfFiles(t *testing.T) {
	bucketWord := regexp.MustCompile(`(?i)\bobjects?\b|对象`)
	for source, want := range map[string]bool{"file:///data/": false, "s3://data/": true} {
		s := newStory(t)
		s.addJob("j", specBetween(source, "s3://to/"))
		s.finishPass(fsm.Counts{Listed: 2, Copied: 1, Failed: 1})
		b := s.browser().in(s.token("bob", fsm.Operator, 0))
		for _, b.lang = range languages() {
			for _, path := range []string{"", "/cancel", "/remove", "/verify", "/reports"} {
				a := b.get("/jobs/j" + path)
				a.expect(t, http.StatusOK, "")
				if got := bucketWord.MatchString(a.text); got != want {
					t.Errorf("the page %s for %s mentions objects: %t, want %t:\n%s", path, source, got, want, a.text)
				}
			}
		}
	}
}
