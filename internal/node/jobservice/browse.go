package jobservice

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/browse"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Limits on browsing.
const (
	browseTimeout = 8 * time.Second
	maxLocation   = 16 << 10 // bytes in a location or a continuation token
)

// Browse implements api.Drafts.
func (svc *Service) Browse(ctx context.Context, b client.Browse) (*client.Directory, error) {
	from, err := base64.RawURLEncoding.DecodeString(b.Continue)
	switch {
	case err != nil || len(b.Continue) > maxLocation:
		return nil, api.InvalidJob(errors.New("invalid continue token; start again at the first page"))
	case len(b.Location) > maxLocation:
		return nil, api.InvalidJob(fmt.Errorf("the location is longer than %d bytes", maxLocation))
	case b.Location == "":
		return svc.browseRoots(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, browseTimeout)
	defer cancel()
	side, err := svc.browsedSide(ctx, b)
	if err != nil {
		return nil, api.InvalidJob(err)
	}
	page, err := browse.ReadPage(ctx, svc.Env, side, string(from))
	if err != nil {
		return nil, api.InvalidJob(err)
	}
	at := side.At
	d := &client.Directory{
		Location: locationText(*side, at.Bucket, at.Path), Parent: svc.parentOf(side), Buckets: browse.IsService(at),
		Entries: []client.DirectoryEntry{}, Next: base64.RawURLEncoding.EncodeToString([]byte(page.Next)),
	}
	for _, e := range page.Entries {
		entry := client.DirectoryEntry{ObjectKey: client.NewKey(e.Name)}
		switch {
		case d.Buckets:
			entry.Location = locationText(*side, e.Name, "")
		case strings.HasSuffix(e.Name, "/"):
			entry.Location = locationText(*side, at.Bucket, at.Path+e.Name)
		default:
			entry.Size = &e.Size
		}
		d.Entries = append(d.Entries, entry)
	}
	return d, nil
}

// browsedSide resolves a location as the source of a submitted list job, so that every restriction
// on jobs also applies to browsing.
func (svc *Service) browsedSide(ctx context.Context, b client.Browse) (*job.Side, error) {
	if strings.HasPrefix(b.Location, store.ListScheme+":") {
		return nil, errors.New("a URL list cannot be browsed")
	}
	location, isService := withAnyBucket(b.Location)
	if isService {
		ctx = job.WithoutStores(ctx)
	}
	fields := conf.Fields{"type": fsm.TypeList}
	for name, value := range map[string]string{
		"url": location, job.FieldAccessKey: b.AccessKey, job.FieldSecretKey: b.SecretKey, job.FieldSessionToken: b.SessionToken,
	} {
		if value != "" {
			fields["source."+name] = display.EncodeField(value)
		}
	}
	text, err := json.Marshal(fields.Document())
	if err != nil {
		return nil, err
	}
	j, sides, err := svc.parse(ctx, text, nil)
	if err != nil {
		return nil, err
	}
	if isService {
		sides.Source.At.Bucket = ""
	}
	if at := &sides.Source.At; at.Path != "" && !strings.HasSuffix(at.Path, "/") {
		at.Path += "/"
	}
	return sides.Source, rejectMasks(j, sides)
}

// withAnyBucket adds a placeholder to a location without a bucket, because a list job needs one.
func withAnyBucket(location string) (_ string, added bool) {
	const bucket = "bucket-1250000000" // valid for every provider
	if ref, ok := remote.ParseRef(location); ok && ref.Bucket == "" {
		return ref.Name + ":" + bucket, true
	}
	if at, err := store.Parse(location); err == nil && browse.IsService(at) {
		return strings.Replace(location, "://", "://"+bucket, 1), true
	}
	return location, false
}

// browseRoots lists the cluster's remotes and the directories that jobs may use on this node.
func (svc *Service) browseRoots(ctx context.Context) (*client.Directory, error) {
	d := &client.Directory{}
	if svc.Remotes != nil {
		names, err := svc.Remotes.Remotes(ctx).Names()
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			d.Entries = append(d.Entries, client.DirectoryEntry{ObjectKey: client.NewKey(name + ":"), Location: name + ":"})
		}
	}
	roots := svc.Paths
	if len(roots) == 0 {
		roots = []string{string(os.PathSeparator)}
	}
	for _, root := range roots {
		at, err := store.Parse(root)
		if err != nil {
			return nil, err
		}
		d.Entries = append(d.Entries, client.DirectoryEntry{
			ObjectKey: client.NewKey(at.Path), Location: locationText(job.Side{At: at}, "", at.Path),
		})
	}
	return d, nil
}

// parentOf returns the location above a side, or "" if that is the list of roots.
func (svc *Service) parentOf(side *job.Side) string {
	at := side.At
	path := strings.TrimSuffix(at.Path, "/")
	if at.Scheme == "file" {
		path = filepath.ToSlash(path)
	}
	parent := path[:strings.LastIndexByte(path, '/')+1]
	switch {
	case browse.IsService(at), at.Scheme == "file" && (parent == "" || svc.Env.Own.Refuse(parent) != nil):
		return ""
	case at.Path == "":
		return locationText(*side, "", "")
	}
	return locationText(*side, at.Bucket, parent)
}

// ordinaryPath matches the paths that cannot be mistaken for a typo or a pattern.
var ordinaryPath = lazyre.New(`^/[\pL\pN_./-]*$`)

// locationText returns the text that selects a bucket and a path in the store of side, or "" if
// there is none.
func locationText(side job.Side, bucket, path string) string {
	side.At.Bucket, side.At.Path = bucket, path
	switch {
	case side.Remote != "" && (!utf8.ValidString(path) || remote.Ref{Bucket: bucket, Path: path}.Check() != nil):
		return "" // A reference to a remote has no escapes.
	case side.Remote != "":
		return side.Location()
	case side.At.Scheme == "file" && len(side.At.Options) == 0 && ordinaryPath.MatchString(path):
		return path
	}
	return side.At.Literal()
}
