//go:build integration

package rclone_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/servers"
)

// state maps paths to contents. A path is disk/FILE or SERVER/BUCKET/KEY. It ends with a slash for a
// bucket, a folder marker or a directory.
type state map[string]string

func isFolder(path string) bool { return strings.HasSuffix(path, "/") }

// stage is where generated lines run, one at a time: a working directory, and the servers nas and far.
type stage struct {
	dir      string
	now      time.Time
	programs map[string]string
	env      []string
	servers  map[string]*servers.S3Server
	clients  map[string]*s3.Client
	objects  map[string]storedObject // by path; saves the requests for objects that have not changed
}

type storedObject struct {
	meta    string  // MinIO's file xl.meta, which changes with every write
	content string  // the entry in a state
	filled  version // the zero value if a program wrote the object
}

// pinnedTool returns the program that a variable names, or else the one that make installs. The mc on
// PATH may be a file manager.
func pinnedTool(t *testing.T, variable, name string) string {
	pinned, err := filepath.Abs("../../bin/tools/" + name)
	must(t, err)
	path, err := exec.LookPath(cmp.Or(os.Getenv(variable), pinned))
	if err != nil {
		needs.Lacks(t, "%s (make tools, with micromamba)", name)
	}
	return path
}

func newStage(t *testing.T) *stage {
	s := &stage{
		dir: t.TempDir(), now: time.Now().Truncate(time.Second),
		programs: map[string]string{
			"rclone": pinnedTool(t, "BRIGADE_RCLONE", "rclone-serve"), "mc": pinnedTool(t, "BRIGADE_MC", "mc"),
			"aws": needs.Tool(t, cmp.Or(os.Getenv("BRIGADE_AWS"), "aws"), "awscli"), "brigade": brigadePath,
		},
		servers: map[string]*servers.S3Server{"nas": servers.StartMinIO(t), "far": servers.StartMinIO(t)},
		clients: map[string]*s3.Client{}, objects: map[string]storedObject{},
	}
	nas := s.servers["nas"]
	s.env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + s.dir + "/home", "XDG_STATE_HOME=" + s.dir + "/state", "TMPDIR=" + t.TempDir(),
		"LC_ALL=C.UTF-8", "MC_UPDATE=off", "RCLONE_RETRIES=1", "RCLONE_LOW_LEVEL_RETRIES=2", "AWS_EC2_METADATA_DISABLED=true",
		"AWS_ENDPOINT_URL=" + nas.URL, "AWS_DEFAULT_REGION=" + nas.Region,
		"AWS_ACCESS_KEY_ID=" + nas.AccessKey, "AWS_SECRET_ACCESS_KEY=" + nas.SecretKey,
	}
	must(t, os.Mkdir(s.dir+"/disk", 0o755))
	prepare := func(line string) {
		words := strings.Fields(line)
		if r := s.run(t, words[0], words[1:]); r.code != 0 {
			t.Fatalf("%s, want code 0", r)
		}
	}
	for name, server := range s.servers {
		s.clients[name] = clientOf(server)
		prepare(fmt.Sprintf("mc alias set %s %s %s %s --api s3v4", name, server.URL, server.AccessKey, server.SecretKey))
		prepare(fmt.Sprintf("rclone config create %s s3 provider=Minio endpoint=%s access_key_id=%s secret_access_key=%s",
			name, server.URL, server.AccessKey, server.SecretKey))
	}
	prepare("brigade remote import --rclone ../home/.config/rclone/rclone.conf nas far")
	return s
}

func splitPath(path string) (server, bucket, key string) {
	server, rest, _ := strings.Cut(path, "/")
	bucket, key, _ = strings.Cut(rest, "/")
	return server, bucket, key
}

// fill replaces everything on the stage, and returns the new state.
func (s *stage) fill(t *testing.T, contents map[string]version) state {
	must(t, errors.Join(os.RemoveAll(s.dir+"/disk"), os.RemoveAll(s.dir+"/state"), os.Mkdir(s.dir+"/disk", 0o755)))
	present := s.read(t)
	for _, path := range slices.Backward(slices.Sorted(maps.Keys(present))) {
		server, bucket, key := splitPath(path)
		v, wanted := contents[path]
		var err error
		switch {
		case wanted && (key == "" || s.objects[path].filled == v):
			continue
		case key == "":
			_, err = s.clients[server].DeleteBucket(t.Context(), &s3.DeleteBucketInput{Bucket: &bucket})
		default:
			_, err = s.clients[server].DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &bucket, Key: &key})
		}
		must(t, err)
		delete(present, path)
	}
	for _, path := range slices.Sorted(maps.Keys(contents)) {
		if _, ok := present[path]; !ok {
			must(t, s.create(t.Context(), path, contents[path]))
		}
	}
	return s.read(t)
}

// create writes one entry. An object looks as if rclone had uploaded it when it was modified.
func (s *stage) create(ctx context.Context, path string, v version) error {
	server, bucket, key := splitPath(path)
	modified, file := s.now.Add(-v.age), filepath.Join(s.dir, path)
	switch {
	case s.servers[server] == nil && isFolder(path):
		return os.MkdirAll(file, 0o755)
	case s.servers[server] == nil:
		return errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(v.content), 0o644),
			os.Chtimes(file, modified, modified))
	case key == "":
		_, err := s.clients[server].CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &bucket})
		return err
	}
	_, err := s.clients[server].PutObject(ctx, &s3.PutObjectInput{
		Bucket: &bucket, Key: &key, Body: strings.NewReader(v.content),
		Metadata: map[string]string{"mtime": strconv.FormatInt(modified.Unix(), 10)},
	}, s3.WithAPIOptions(smithyhttp.SetHeaderValue("X-Minio-Source-Mtime", modified.UTC().Format(time.RFC3339))))
	if err != nil {
		return err
	}
	if isFolder(key) {
		key = strings.TrimSuffix(key, "/") + markerSuffix
	}
	meta, err := os.ReadFile(filepath.Join(s.servers[server].Dir, bucket, key, "xl.meta"))
	s.objects[path] = storedObject{string(meta), v.content, v}
	return err
}

// markerSuffix replaces the final slash of a key in MinIO's directory.
const markerSuffix = "__XLDIR__"

// read returns the current state. It finds the keys in the servers' directories, because MinIO's
// listings omit a/b if there is an object a.
func (s *stage) read(t *testing.T) state {
	all := state{}
	must(t, fs.WalkDir(os.DirFS(s.dir), "disk", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || path == "disk":
		case d.IsDir():
			all[path+"/"] = ""
		default:
			var content []byte
			content, err = os.ReadFile(filepath.Join(s.dir, path))
			all[path] = string(content)
		}
		return err
	}))
	for name, server := range s.servers {
		must(t, fs.WalkDir(os.DirFS(server.Dir), ".", func(file string, d fs.DirEntry, err error) error {
			switch {
			case err != nil || file == ".":
			case file == ".minio.sys":
				return fs.SkipDir
			case file == d.Name():
				all[name+"/"+file+"/"] = ""
			case d.Name() == "xl.meta":
				path := name + "/" + strings.Replace(filepath.Dir(file), markerSuffix, "/", 1)
				all[path] = s.readObject(t, path, filepath.Join(server.Dir, file))
			}
			return err
		}))
	}
	return all
}

// readObject returns an object's content, followed by the properties that generated flags set.
func (s *stage) readObject(t *testing.T, path, metaFile string) string {
	meta, err := os.ReadFile(metaFile)
	must(t, err)
	if known := s.objects[path]; known.meta == string(meta) {
		return known.content
	}
	server, bucket, key := splitPath(path)
	o, err := s.clients[server].GetObject(t.Context(), &s3.GetObjectInput{Bucket: &bucket, Key: &key})
	must(t, err)
	defer o.Body.Close()
	body, err := io.ReadAll(o.Body)
	must(t, err)
	content := string(body)
	if properties := aws.ToString(o.CacheControl) + o.Metadata["team"] + string(o.StorageClass); properties != "" && !isFolder(key) {
		content += ";" + properties
	}
	s.objects[path] = storedObject{meta: string(meta), content: content}
	return content
}

// result is the outcome of one command.
type result struct {
	line           string
	code           int
	stdout, stderr string
	after          state
}

func (r result) String() string {
	return fmt.Sprintf("%s exited with code %d:\n%s%s", r.line, r.code, r.stdout, r.stderr)
}

// run runs a program in the working directory. It expands $PWD, and $URL, $KEY and $SECRET of nas.
func (s *stage) run(t *testing.T, program string, args []string, env ...string) result {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	nas := s.servers["nas"]
	variables := strings.NewReplacer("$PWD", s.dir+"/disk", "$URL", nas.URL, "$KEY", nas.AccessKey, "$SECRET", nas.SecretKey)
	cmd := exec.CommandContext(ctx, s.programs[program])
	for _, arg := range args {
		cmd.Args = append(cmd.Args, variables.Replace(arg))
	}
	var stdout, stderr strings.Builder
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = s.dir+"/disk", slices.Concat(s.env, env), &stdout, &stderr
	cmd.Stdin = strings.NewReader(standardInput)
	line := program + " " + strings.Join(args, " ")
	if err := cmd.Run(); cmd.ProcessState == nil || ctx.Err() != nil {
		t.Fatalf("%s did not finish: %v\n%s%s", line, err, &stdout, &stderr)
	}
	must(t, os.MkdirAll(cmd.Dir, 0o755)) // mc removes the directories that it has emptied.
	return result{line, cmd.ProcessState.ExitCode(), stdout.String(), stderr.String(), s.read(t)}
}
