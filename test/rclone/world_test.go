//go:build integration

package rclone_test

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/servers"
)

const day = 24 * time.Hour

// version is the content and age of a file on one side. The zero value means that it is absent.
type version struct {
	content string
	age     time.Duration
}

// file is an entry of the starting tree. Its base name is unique.
type file struct {
	key      string
	src, dst version
}

func startingTree() []file {
	recent := func(content string) version { return version{content, 2 * day} }
	sized := func(n int) version { return recent(strings.Repeat("x", n)) }
	return []file{
		{key: "unchanged.html", src: recent("same"), dst: recent("same")},
		{key: "stale.txt", src: recent("the new text"), dst: version{"old text", 9 * day}},
		{key: "same-size.csv", src: recent("1,2"), dst: version{"3,4", 9 * day}},
		{key: "newer-there.md", src: recent("draft"), dst: version{"final text", day}},
		{key: "cover.jpg", src: recent("cover")},
		{key: "empty.dat", src: recent("")},
		{key: "upload.tmp", src: recent("partial")},
		{key: "2023/ancient.jpg", src: version{"ancient", 400 * day}},
		{key: "2024/夏天 照片/café +1.jpg", src: recent("summer")},
		{key: "2024/logo.png", src: recent("logo")},
		{key: "2024/tmp/nested.bin", src: recent("nested")},
		{key: "2024-raw/neighbor.raw", src: recent("shares the prefix 2024")},
		{key: "tmp/deep/top.bin", src: recent("top")},
		{key: "video/below.mp4", src: sized(100<<10 - 1)},
		{key: "video/limit.mp4", src: sized(100 << 10)},
		{key: "video/above.mp4", src: sized(100<<10 + 1)},
		{key: "removed.jpg", dst: recent("removed")},
		{key: "gone/deep/extra.log", dst: recent("extra")},
		{key: "leftover.tmp", dst: recent("leftover")},
	}
}

// world holds what all command lines share: the servers, the remotes and the sources, which are
// the directory photos and the bucket aws:photos.
type world struct {
	now      time.Time
	home     string
	programs map[string]string // the path of each program, by name
	r2       *servers.S3Server
}

func newWorld(t *testing.T) *world {
	t.Helper()
	rclone := needs.Tool(t, cmp.Or(os.Getenv("BRIGADE_RCLONE"), "rclone"), "rclone")
	w := &world{
		now: time.Now().Truncate(time.Second), home: t.TempDir(), r2: servers.StartVersityGW(t),
		programs: map[string]string{"rclone": rclone, "brigade": brigadePath},
	}
	aws := servers.StartVersityGW(t)
	bucket := "photos"
	_, err := clientOf(aws).CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &bucket})
	must(t, err)
	for _, f := range startingTree() {
		w.put(t, aws, bucket, f.key, f.src)
	}
	for name, s := range map[string]*servers.S3Server{"aws": aws, "r2": w.r2} {
		w.newTrial(t).succeed("rclone config create " + name + " s3 provider=Other region=" + s.Region + " endpoint=" + s.URL +
			" access_key_id=" + s.AccessKey + " secret_access_key=" + s.SecretKey)
	}
	return w
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func clientOf(s *servers.S3Server) *s3.Client {
	return s3.New(s3.Options{
		BaseEndpoint: &s.URL, Region: s.Region, UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider(s.AccessKey, s.SecretKey, ""),
	})
}

// put stores an object as if rclone had uploaded it when it was modified.
func (w *world) put(t *testing.T, s *servers.S3Server, bucket, key string, v version) {
	t.Helper()
	if v == (version{}) {
		return
	}
	modified := w.now.Add(-v.age)
	_, err := clientOf(s).PutObject(t.Context(), &s3.PutObjectInput{
		Bucket: &bucket, Key: &key, Body: strings.NewReader(v.content),
		Metadata: map[string]string{"mtime": strconv.FormatInt(modified.Unix(), 10)},
	})
	must(t, err)
	must(t, os.Chtimes(filepath.Join(s.Dir, bucket, key), modified, modified))
}

func (w *world) write(t *testing.T, path string, v version) {
	t.Helper()
	if v == (version{}) {
		return
	}
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(v.content), 0o644))
	must(t, os.Chtimes(path, w.now.Add(-v.age), w.now.Add(-v.age)))
}

// trial is one program's working directory, and the bucket that stands for r2:backup.
type trial struct {
	*world
	t           *testing.T
	dir, bucket string
	env         []string // additional environment variables
}

func (w *world) newTrial(t *testing.T) *trial {
	return &trial{world: w, t: t, dir: t.TempDir(), bucket: w.r2.NewBucket(t)}
}

// fill creates the local source and the two destinations, restore and r2:backup/photos.
func (tr *trial) fill() *trial {
	t := tr.t
	for _, f := range startingTree() {
		tr.write(t, filepath.Join(tr.dir, "photos", f.key), f.src)
		tr.write(t, filepath.Join(tr.dir, "restore", f.key), f.dst)
		tr.put(t, tr.r2, tr.bucket, "photos/"+f.key, f.dst)
	}
	tr.put(t, tr.r2, tr.bucket, "photos-old/outside.txt", version{"shares the prefix photos", day})
	tr.write(t, filepath.Join(tr.dir, "ignore.txt"), version{"# scratch files\r\n*.tmp\r\n\r\n/video/**\r\n", day})
	tr.write(t, filepath.Join(tr.dir, "list.txt"), version{"# wanted\n/stale.txt\n2024/夏天 照片/café +1.jpg\n", day})
	return tr
}

// destinations returns the content of every object in restore and r2:backup. It reads the bucket
// from the server's directory, so that it depends on neither program.
func (tr *trial) destinations() map[string]string {
	all := map[string]string{}
	for name, dir := range map[string]string{"restore": filepath.Join(tr.dir, "restore"), "backup": filepath.Join(tr.r2.Dir, tr.bucket)} {
		must(tr.t, fs.WalkDir(os.DirFS(dir), ".", func(key string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case key == ".sgwtmp": // versitygw's own files
				return fs.SkipDir
			case d.IsDir():
				return nil
			}
			content, err := os.ReadFile(filepath.Join(dir, key))
			all[name+"/"+key] = string(content)
			return err
		}))
	}
	return all
}

// shellWord matches a word of a command line that uses only single quotes.
var shellWord = regexp.MustCompile(`'[^']*'|\S+`)

// run runs a command line, and returns its output and exit code.
func (tr *trial) run(line string) (stdout, stderr string, code int) {
	tr.t.Helper()
	var out, errs strings.Builder
	cmd := tr.command(line)
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return out.String(), errs.String(), exit.ExitCode()
	}
	must(tr.t, err)
	return out.String(), errs.String(), 0
}

// command returns the process for a command line, in which backup stands for the trial's bucket.
func (tr *trial) command(line string) *exec.Cmd {
	words := shellWord.FindAllString(strings.NewReplacer(":backup", ":"+tr.bucket, "/backup", "/"+tr.bucket, "~", tr.home).Replace(line), -1)
	for i, word := range words {
		words[i] = strings.Trim(word, "'")
	}
	cmd := exec.CommandContext(tr.t.Context(), tr.programs[words[0]], words[1:]...)
	for _, variable := range binary.Environment() {
		// Older versions of rclone fail if AWS_CA_BUNDLE is set.
		if !strings.HasPrefix(variable, "RCLONE_") && !strings.HasPrefix(variable, "XDG_") && !strings.HasPrefix(variable, "AWS_CA_BUNDLE=") {
			cmd.Env = append(cmd.Env, variable)
		}
	}
	cmd.Env = append(append(cmd.Env, tr.env...), "HOME="+tr.home, "XDG_STATE_HOME="+filepath.Join(tr.dir, "state"))
	cmd.Dir = tr.dir
	return cmd
}

// succeed runs a command line that must exit with code 0.
func (tr *trial) succeed(line string) {
	tr.t.Helper()
	if stdout, stderr, code := tr.run(line); code != 0 {
		tr.t.Fatalf("%s exited with code %d, want 0:\n%s%s", line, code, stdout, stderr)
	}
}
