package osstransfer

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/conf"
)

const (
	toArchive  = "jobType: transfer\ndes.endpoint :https://d\ndes.bucket : archive\n"
	fromPhotos = "src.endpoint : https://s\nsrc.bucket : photos\n"
)

func readApplication(text string) (*conf.Foreign, error) {
	return ReadApplication("application.yml", []byte(text), func(list string) (string, error) {
		if list != "/list" {
			return "", errors.New("no such list")
		}
		return "/数据/a/b.jpg", nil
	})
}

// jobKeys returns the job keys that an application.yml sets.
func jobKeys(t *testing.T, text string) map[string]string {
	t.Helper()
	f, err := readApplication(text)
	if err == nil {
		_, err = f.Job()
	}
	if err != nil {
		t.Fatalf("ReadApplication(%q): %v", text, err)
	}
	keys := map[string]string{}
	for _, g := range f.Given {
		keys[g.Path] = g.Text
	}
	return keys
}

func TestReadApplication(t *testing.T) {
	const (
		src, dst = "source.url", "destination.url"
		photos   = "s3://photos/?endpoint=https://s"
		archive  = "s3://archive/?endpoint=https://d"
		list     = toArchive + "sourceType: disklistfile\nfilePath: /list\n"
		disk     = toArchive + "sourceType: diskfile\nfilePath: /data/照片\n"
		files    = "file:///data/%E7%85%A7%E7%89%87/?links=follow"
	)
	type keys = map[string]string
	for text, want := range map[string]keys{
		fromPhotos: {"type": "list", src: photos},
		toArchive + fromPhotos + "src.prefix :\ndes.prefix: ~\ntransfer.coverFile: true\n": {src: photos, dst: archive},
		toArchive + fromPhotos + "src.prefix: 'a/01*' #x\ndes.prefix: old\n": {
			src: "s3://photos/a/?endpoint=https://s", "filter.include": `/01\**{,/**}`, dst: "s3://archive/old/a/?endpoint=https://d",
		},
		toArchive + fromPhotos + "task.limit.qps: 50\ntransfer.coverFile: false\ntransfer.put.maxsize: 33554432\n" +
			"transfer.multipart.partsize: 1\nsrc.access.id: a\nsrc.secret.key: b#c\ndes.access.id: d\ndes.secret.key: e=\n": {
			src: photos, dst: archive, "limits.requests": "50", "compare": "missing",
			"multipart.threshold": "32MiB", "multipart.part_size": "100KiB", "source.access_key": "a",
			"source.secret_key": "b#c", "destination.access_key": "d", "destination.secret_key": "e=",
		},
		disk + "urlFilePrefix: 1\n": {src: files, dst: "s3://archive/data/%E7%85%A7%E7%89%87/?endpoint=https://d"},
		disk + "urlFilePrefix: 8\n": {src: files, dst: archive},
		disk + "urlFilePrefix: 9\n": {src: files, dst: archive},
		list:                        {src: "file:///?links=follow", "filter.keys_from": "/list?cut=%2F", dst: archive},
		list + "urlFilePrefix: 3\n": {
			src: "file:///%E6%95%B0%E6%8D%AE/?links=follow", "filter.keys_from": "/list?cut=%2F%E6%95%B0%E6%8D%AE%2F", dst: archive,
		},
		toArchive + "sourceType: urlfile\nfilePath: /urls\nurlType: onlyUrl\nurlFilePrefix: 35\n": {
			src: "urllist:/urls?cut_length=35", "filter.keys_required": "false", dst: archive,
		},
	} {
		if diff := cmp.Diff(want, jobKeys(t, text)); diff != "" {
			t.Errorf("ReadApplication(%q) (-want +got):\n%s", text, diff)
		}
	}
}

func TestApplicationErrorsNameTheKey(t *testing.T) {
	for text, want := range map[string]string{
		"sourceType: diskfile\nfilePath: data\n":                        "2:1: filePath: is not an absolute path",
		"sourceType: diskfile\nfilePath: /data\nurlFilePrefix: 7\n":     "3:1: urlFilePrefix: would remove",
		"sourceType: disklistfile\nfilePath: /list\nurlFilePrefix: 2\n": "3:1: urlFilePrefix: would split",
		"sourceType: disklistfile\nfilePath: /none\nurlFilePrefix: 2\n": "2:1: filePath: no such list",
		fromPhotos + "src.prefx: a\n":                                   `did you mean "src.prefix"`,
		fromPhotos + "jobType: transfer\n":                              "des.endpoint: is missing",
	} {
		if _, err := readApplication(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ReadApplication(%q) error = %v, want %q", text, err, want)
		}
	}
}

func TestIsApplication(t *testing.T) {
	for text, want := range map[string]bool{
		fromPhotos: true, "src:\n  bucket: b\n": true, "jobType=import\n": false, "source:\n  url: /a\ntask:\n  objects: 1\n": false,
	} {
		if got := IsApplication("f", []byte(text)); got != want {
			t.Errorf("IsApplication(%q) = %t, want %t", text, got, want)
		}
	}
}

// TestApplicationSpellings checks that order, nesting, quotes, comments and line endings do not
// change a job, and that a damaged file causes no panic.
func TestApplicationSpellings(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(all ...string) string { return all[random.IntN(len(all))] }
	lines := strings.Split(toArchive+fromPhotos+"src.prefix: 01\ntransfer.multipart.partsize: 8388608", "\n")
	want := jobKeys(t, strings.Join(lines, "\n"))
	for range 200 {
		text := pick("", "---\n", "\ufeff")
		for _, i := range random.Perm(len(lines)) {
			key, value, _ := strings.Cut(lines[i], ":")
			for depth := 1; strings.Contains(key, ".") && random.IntN(2) == 0; depth++ {
				key = strings.Replace(key, ".", ":\n"+strings.Repeat("  ", depth), 1)
			}
			quote := pick("", "'", `"`)
			text += key + ": " + quote + strings.TrimSpace(value) + quote + pick("", " #注释", " # 'a'") + pick("\n", "\r\n", "\n\n")
		}
		if diff := cmp.Diff(want, jobKeys(t, text)); diff != "" {
			t.Fatalf("ReadApplication(%q) (-want +got):\n%s", text, diff)
		}
		damaged := []byte(text)
		damaged[random.IntN(len(damaged))] = byte(random.IntN(256))
		if f, err := readApplication(string(damaged)); (f == nil) == (err == nil) {
			t.Fatalf("ReadApplication(%q) = %v, %v; want a job or an error", damaged, f, err)
		}
	}
}
