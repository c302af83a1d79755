//go:build integration

package matrix_test

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
	fakecos "github.com/bucketbrigade/brigade/test/fakes/cos"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/gcs"
	fakeoss "github.com/bucketbrigade/brigade/test/fakes/oss"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sdkThing is an object, as the scripts in test/clients know it.
type sdkThing struct {
	Key   string            `json:"key"`
	Size  int               `json:"size"` // its content is its key, again and again
	Type  string            `json:"type"`
	Meta  map[string]string `json:"meta"`
	Parts bool              `json:"parts,omitempty"`
}

func (o *sdkThing) content() []byte { return bytes.Repeat([]byte(o.Key), o.Size/len(o.Key)+1)[:o.Size] }

// sdkThings are written by either side into a folder. Headers sort otherwise than their names where a name continues another one.
func sdkThings(scheme, folder string) []sdkThing {
	joint, marks := "-", " #?"
	switch scheme {
	case "azblob":
		joint = "_" // its names are identifiers
	case "uss", "kodo":
		marks = "" // the SDKs leave them in URLs, where they end the name
	}
	meta := map[string]string{"who": "me", "who" + joint + "else": "you"}
	var all []sdkThing
	for _, key := range []string{"plain.txt", "a b+c&d=100%" + marks + ".txt", "中文/ü 🪣.txt", "it's (1)~*!", "dots.d/..x", "much"} {
		all = append(all, sdkThing{Key: folder + key, Size: 1000, Type: "text/x-odd", Meta: meta})
	}
	last := &all[len(all)-1]
	last.Size, last.Parts = 6<<20+7, true
	if scheme == "gs" {
		last.Type = "application/octet-stream" // fake-gcs-server does not keep the X-Upload-Content-Type of uploads in pieces
	}
	return all
}

// sdkSeen is what an SDK sees.
type sdkSeen struct {
	Error   string
	Objects []struct {
		Key, Type, Sum, ByURL string
		Meta                  map[string]string
	}
	Keys, Folders []string
}

// sdk is a vendor's own SDK in a process of Node.js.
type sdk struct {
	t       *testing.T
	in      io.Writer
	answers *bufio.Scanner
	log     *bytes.Buffer
}

// startSDK starts the script that drives an SDK.
func startSDK(t *testing.T, packages, vendor string, s *stand) *sdk {
	t.Helper()
	cmd := exec.Command("node", filepath.Join("..", "clients", "main.js")) // it ends with its input
	cmd.Env = append(os.Environ(), "NODE_PATH="+packages, "NODE_NO_WARNINGS=1", "HTTP_PROXY=", "http_proxy=")
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	c := &sdk{t: t, in: in, answers: bufio.NewScanner(out), log: new(bytes.Buffer)}
	c.answers.Buffer(nil, 1<<20)
	cmd.Stderr = c.log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(in.Close(), cmd.Wait()); err != nil && !t.Failed() {
			t.Errorf("the SDK's process: %v\n%s", err, c.log)
		}
	})
	endpoint := s.options.Get("endpoint")
	if vendor == "oss" || vendor == "cos" {
		endpoint = strings.Replace(endpoint, "127.0.0.1", "localhost", 1)
	}
	c.ask(map[string]any{
		"vendor": vendor, "endpoint": endpoint, "domain": s.options.Get("domain"), "region": s.options.Get("region"), "bucket": s.bucket,
		"accessKey": s.account.AccessKey, "secretKey": s.account.SecretKey, "token": s.account.SessionToken,
	})
	return c
}

// ask sends a command and gives its answer.
func (c *sdk) ask(command map[string]any) *sdkSeen {
	c.t.Helper()
	line, err := json.Marshal(command)
	if err == nil {
		_, err = c.in.Write(append(line, '\n'))
	}
	if err != nil {
		c.t.Fatalf("cannot send the command to the client process: %v\n%s", err, c.log)
	}
	if !c.answers.Scan() {
		c.t.Fatalf("no answer: %v\n%s", c.answers.Err(), c.log)
	}
	seen := new(sdkSeen)
	if err := json.Unmarshal(c.answers.Bytes(), seen); err != nil || seen.Error != "" {
		c.t.Fatalf("client command %v failed: %v %s\n%s", command["do"], err, seen.Error, c.log)
	}
	return seen
}

// startGCSWithToken starts the servers of Cloud Storage; the account's session token is an access token, for the SDK.
func startGCSWithToken(t *testing.T) spot {
	server := servers.StartFakeGCS(t)
	front := gcs.Start(t, server)
	front.Open = true // the SDK sends no token with uploads in pieces to a host that is not the vendor's
	return spot{
		bucket: server.NewBucket(t), options: url.Values{"endpoint": {front.URL}, "multipart": {"true"}},
		account: store.Credentials{AccessKey: front.Email(), SecretKey: front.Key(t), SessionToken: front.NewToken(time.Hour)},
	}
}

// startBoundCOS and startBoundOSS start servers where "localhost" stands for the bucket, as the SDKs want it; by the address it is in the path.
func startBoundCOS(t *testing.T) spot {
	const bucket, region = "matrix-1250000000", "ap-guangzhou"
	account := store.Credentials{AccessKey: "AKIDtest", SecretKey: "secret-of-the-test"}
	server := fakecos.New(fakecos.Options{
		AccessKey: account.AccessKey, SecretKey: account.SecretKey, Region: region, Bound: map[string]string{"localhost": bucket},
	})
	server.NewBucket(bucket)
	return spot{bucket: bucket, options: url.Values{"endpoint": {fakehttp.Start(t, server)}, "region": {region}}, account: account}
}

func startBoundOSS(t *testing.T) spot {
	const bucket, region = "matrix", "cn-hangzhou"
	account := store.Credentials{AccessKey: "LTAItest", SecretKey: "secret-of-the-test"}
	server := fakeoss.New(fakeoss.Options{
		AccessKey: account.AccessKey, SecretKey: account.SecretKey, Region: region, Bound: map[string]string{"localhost": bucket},
	})
	server.NewBucket(bucket)
	return spot{bucket: bucket, options: url.Values{"endpoint": {fakehttp.Start(t, server)}, "region": {region}}, account: account}
}

// TestVendorsOwnClients: what a vendor's own SDK for JavaScript writes, Brigade reads, and the reverse: odd keys, metadata, uploads in
// parts, copies, folders and signed URLs. It is a client of our test servers that knows nothing of us.
func TestVendorsOwnClients(t *testing.T) {
	busy.Parallel(t)
	packages := findPackages(t)
	for _, p := range places() {
		if p.scheme == "file" {
			continue
		}
		t.Run(p.scheme, func(t *testing.T) {
			busy.Parallel(t)
			switch p.scheme {
			case "gs":
				p.start = startGCSWithToken
			case "cos":
				p.start = startBoundCOS
			case "oss":
				p.start = startBoundOSS
			}
			s := &stand{p, p.start(t)}
			client := startSDK(t, packages, p.scheme, s)
			if p.scheme == "gs" {
				s.account.SessionToken = ""
			}
			theirs, ours := sdkThings(p.scheme, "theirs/"), sdkThings(p.scheme, "ours/")
			client.ask(map[string]any{"do": "write", "things": theirs, "copy": "theirs/a copy+1.txt"})
			s.holdsTheirs(t, theirs)
			s.writeOurs(t, ours)
			seesOurs(t, client, p.scheme, ours)
		})
	}
}

// holdsTheirs reads what the SDK wrote.
func (s *stand) holdsTheirs(t *testing.T, want []sdkThing) {
	d := s.open(t, "theirs", store.RoleSource)
	copied := want[0]
	copied.Key = "theirs/a copy+1.txt"
	var keys []string
	for _, o := range everything(t, d) {
		if o.Kind == store.KindObject {
			keys = append(keys, "theirs/"+o.Key)
		}
	}
	for _, o := range append(want, copied) {
		if !slices.Contains(keys, o.Key) {
			t.Errorf("%q of the SDK is not listed", o.Key)
		}
		body, got, err := d.Open(t.Context(), strings.TrimPrefix(o.Key, "theirs/"), store.OpenOptions{Length: -1})
		if err != nil {
			t.Errorf("%q of the SDK: %v", o.Key, err)
			continue
		}
		data, err := io.ReadAll(body)
		content := o.content()
		if o.Key == copied.Key {
			content = want[0].content()
		}
		if err := errors.Join(err, body.Close()); err != nil || !bytes.Equal(data, content) {
			t.Errorf("%q of the SDK has %d bytes of %d, or others: %v", o.Key, len(data), o.Size, err)
		}
		if got.Meta == nil || got.Meta.ContentType != o.Type || !maps.Equal(got.Meta.User, o.Meta) {
			t.Errorf("%q of the SDK has metadata %+v", o.Key, got.Meta)
		}
	}
	if len(keys) != len(want)+1 {
		t.Errorf("listed keys = %q, want %d keys", keys, len(want)+1)
	}
}

func everything(t *testing.T, d store.Source) (all []store.Object) {
	for l := d.List(store.ListOptions{}); ; {
		page, err := l.Next(t.Context())
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, page...)
	}
}

// writeOurs writes by the provider, large objects in parts.
func (s *stand) writeOurs(t *testing.T, things []sdkThing) {
	d := s.open(t, "ours", store.RoleDestination)
	for _, o := range things {
		key, data := strings.TrimPrefix(o.Key, "ours/"), o.content()
		opts := store.PutOptions{Meta: store.Metadata{ContentType: o.Type, User: o.Meta}, Size: int64(len(data)), PartSize: 5 << 20}
		if !o.Parts {
			if _, err := d.Put(t.Context(), key, store.Body{Bytes: data, Size: int64(len(data))}, opts); err != nil {
				t.Fatalf("write %q: %v", key, err)
			}
			continue
		}
		m := d.(store.MultipartUploader)
		id, err := m.CreateUpload(t.Context(), key, opts)
		var parts []store.Part
		for n, piece := range slices.Collect(slices.Chunk(data, 5<<20)) {
			if err == nil {
				var part store.Part
				part, err = m.UploadPart(t.Context(), key, id, n+1, store.Body{Bytes: piece, Size: int64(len(piece))})
				parts = append(parts, part)
			}
		}
		if err == nil {
			_, err = m.CompleteUpload(t.Context(), key, id, parts, opts)
		}
		if err != nil {
			t.Fatalf("write %q in parts: %v", key, err)
		}
	}
}

// seesOurs lets the SDK read what Brigade wrote.
func seesOurs(t *testing.T, client *sdk, scheme string, want []sdkThing) {
	seen := client.ask(map[string]any{"do": "read", "folder": "ours/", "things": want})
	for i, got := range seen.Objects {
		o := &want[i]
		sum := sha256.Sum256(o.content())
		text := hex.EncodeToString(sum[:])
		byURL := text
		if scheme == "uss" {
			byURL = "" // its SDK signs no URLs
		}
		if got.Sum != text || got.ByURL != byURL || got.Type != o.Type || !maps.Equal(got.Meta, o.Meta) {
			t.Errorf("the SDK sees %q as %+v, want %s", o.Key, got, text)
		}
	}
	var keys []string
	folders := []string{"ours/dots.d/", "ours/中文/"}
	for _, o := range want {
		if strings.Count(o.Key, "/") == 1 {
			keys = append(keys, o.Key)
		}
	}
	slices.Sort(keys)
	slices.Sort(seen.Keys)
	slices.Sort(seen.Folders)
	if len(seen.Objects) != len(want) || !slices.Equal(seen.Keys, keys) || !slices.Equal(seen.Folders, folders) {
		t.Errorf("the SDK sees %d objects, lists %q and folders %q", len(seen.Objects), seen.Keys, seen.Folders)
	}
}

// findPackages finds the SDKs, as `make test-integration` installs them.
func findPackages(t *testing.T) string {
	t.Helper()
	needs.Tool(t, "node", "nodejs") // the vendors' SDKs for JavaScript need it
	packages, err := servers.Packages()
	if err != nil {
		needs.Lacks(t, "the vendors' SDKs for JavaScript (package npm)")
	}
	return packages
}
