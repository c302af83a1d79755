//go:build integration

package tree_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/conf/osstransfer"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/output"
)

// application writes an application.yml that copies to the site's bucket, and returns its path.
func (s *site) application(lines string) string {
	return s.text("application.yml", "jobType: transfer\ndes.access.id : key\ndes.secret.key: secret\ndes.endpoint :"+
		s.job["des-endpoint"]+"\ndes.bucket : archive\ndes.prefix: old\n"+lines)
}

func (s *site) text(name, text string) string {
	name = filepath.Join(s.Dir, name)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		s.T.Fatal(err)
	}
	return name
}

// TestApplicationFile runs an application.yml with each kind of source, locally and on a node.
func TestApplicationFile(t *testing.T) {
	t.Parallel()
	for name, setUp := range map[string]func(s *site) (lines string, copied, skipped []string){
		"diskfile": func(s *site) (string, []string, []string) {
			return "sourceType: diskfile\nfilePath: " + s.Src + "\nurlFilePrefix: 1\n", []string{s.Src[1:] + "/d/1"}, nil
		},
		"disklistfile": func(s *site) (string, []string, []string) {
			lines := fmt.Sprintf("sourceType: disklistfile\nfilePath: %s\nurlFilePrefix: %d\n", s.text("list", s.Src+"/d/1\n"), len(s.Src))
			return lines, []string{"d/1"}, []string{"d/2"}
		},
		"disklistfile with whole paths": func(s *site) (string, []string, []string) {
			return "sourceType: disklistfile\nfilePath: " + s.text("list", s.Src+"/d/1\n"), []string{s.Src[1:] + "/d/1"}, nil
		},
		"urlfile": func(s *site) (string, []string, []string) {
			web := s.web()
			list := s.text("list", web+"/d/1\n"+strings.ToUpper(web)+"/d/2\n")
			return fmt.Sprintf("sourceType: urlfile\nurlType: onlyUrl\nfilePath: %s\nurlFilePrefix: %d\n", list, len(web+"/d/")),
				[]string{"1", "2"}, nil
		},
		"s3file": func(s *site) (string, []string, []string) {
			_, endpoint := fakes3.Start(s.T, fakes3.Habits{})
			copied, skipped := []string{"a/0[1", "a/0[1.jpg", "a/0[12/b/c"}, []string{"a/02", "a/b/0[1", "0[1"}
			for _, key := range slices.Concat(copied, skipped) {
				s.Write("more/"+key, key)
			}
			s.Run(exitcode.OK, "import", s.Src+"/more", "s3://photos/?region=us-east-1&anonymous=true&endpoint="+endpoint)
			return "src.access.id : k\nsrc.secret.key: s\nsrc.endpoint : " + endpoint + "\nsrc.bucket : photos\nsrc.prefix : a/0[1\n",
				copied, skipped
		},
	} {
		for _, onNode := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/node=", onNode), func(t *testing.T) {
				t.Parallel()
				s := newSite(t, osstransfer.Tool, onNode)
				lines, copied, skipped := setUp(s)
				if onNode {
					s.Run(exitcode.OK, "ctl", "add", "--yes", "--id", "j", s.application(lines))
					s.node.Reaches("j", fsm.Succeeded)
				} else {
					s.Run(exitcode.OK, "import", s.application(lines))
				}
				for _, key := range copied {
					s.object(key)
				}
				for _, key := range skipped {
					s.want("a copy of "+key, s.bucket.Get("old/"+key) != nil, false)
				}
			})
		}
	}
}

func TestApplicationFileOptions(t *testing.T) {
	t.Parallel()
	s := newSite(t, osstransfer.Tool, false)
	disk := fmt.Sprintf("sourceType: diskfile\nfilePath: %s\nurlFilePrefix: %d\n", s.Src, len(s.Src))
	s.Run(exitcode.OK, "import", s.application(disk))
	s.Write("d/1", "changed")
	s.Run(exitcode.OK, "import", s.application(disk+"transfer.coverFile: false\n"))
	s.want("the copy with coverFile: false", string(s.object("d/1").Data), "content 1")
	s.Run(exitcode.OK, "import", s.application(disk+"transfer.coverFile: true\n"))
	s.want("the copy with coverFile: true", string(s.object("d/1").Data), "changed")

	out, _ := s.Run(exitcode.OK, "import", s.application(disk+"jobType: listObject\n"))
	output.Contains(t, "listObject", out, "d/2\t9\n")

	for _, key := range osstransfer.ApplicationKeys() {
		if key.Why != "" {
			out, _ := s.Run(exitcode.OK, "convert", s.application(disk+key.Name+": 7\n"))
			output.Contains(t, "convert", out, key.Name+": has no effect")
		}
	}
}
