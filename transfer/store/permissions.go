package store

import (
	"cmp"
	"errors"
	"strings"
)

// Permissions holds a provider's names for the permissions that requests need. A provider leaves a
// field empty if it has no such operation, or if the field's default applies.
type Permissions struct {
	List, ListBuckets string
	Read              string
	Stat              string // defaults to Read
	Write             string
	Delete            string
	Restore           string
	BucketSettings    string
	CreateBucket      string

	// The steps of a multipart upload. Each defaults to Write.
	CreateUpload, UploadPart, CompleteUpload, AbortUpload, ListUploads, ListParts string

	// ReadVersion is needed instead of Read to read an object by its version ID.
	ListVersions, ReadVersion, ReadVersioning string
	// These replace ReadTags, ReadACL, Delete and Restore in a request with a version ID. Each
	// defaults to the permission that it replaces.
	ReadVersionTags, ReadVersionACL, DeleteVersion, RestoreVersion string
	// The permissions for Object Lock.
	ReadObjectLock, ReadRetention, WriteRetention, ReadLegalHold, WriteLegalHold string

	ReadTags, ReadACL string
	// A write that sets tags, an ACL or KMS encryption needs these in addition to Write.
	WriteTags, WriteACL, UseKey string
	// Overwrite is needed in addition to Write to replace an object on a condition.
	Overwrite string

	// ByOp returns the permissions for configuring a bucket, by Error.Op. It may be nil.
	ByOp func() map[string]string

	// HidesMissing is set if the provider denies reads of keys that do not exist, unless the
	// credentials may list the bucket.
	HidesMissing bool
}

// denial describes the permissions that a denied request needs.
type denial struct {
	names       *Permissions
	extras      string // further permissions that the options of a write need; "" for none
	remedy      string // if not "", replaces the permissions, because none would help
	unexplained bool   // the response does not show that a permission is missing
}

// Deny marks e as the error of a request that valid credentials were not permitted to make, and
// returns e. Its message then names the permission that its operation needs.
func (p *Permissions) Deny(e *Error) *Error {
	e.denied = &denial{names: p}
	return e
}

// Block is like Permissions.Deny, for a request that a setting forbids whatever the permissions. The
// message of e then names the cause and the remedy instead of a permission.
func Block(e *Error, cause, remedy string) *Error {
	e.Hint, e.denied = cause, &denial{names: new(Permissions), remedy: remedy}
	return e
}

// DenyUnexplained is like Permissions.Deny, for a request that was refused for an unknown reason. A
// job that can do without the request continues, but the message of e names no permission.
func DenyUnexplained(e *Error) *Error {
	e.denied = &denial{names: new(Permissions), unexplained: true}
	return e
}

// IsUnexplained reports whether err comes from DenyUnexplained.
func IsUnexplained(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.denied != nil && e.denied.unexplained
}

// IsDenied reports whether err means that a permission is missing. It returns false for other errors
// of class Auth, such as invalid or expired credentials, as far as the response distinguishes them.
func IsDenied(err error) bool {
	if err == nil {
		return false
	}
	e, ok := errors.AsType[*Error](err)
	return ok && e.denied != nil && e.Class == Auth
}

// ExplainWrite returns err, which is the result of a write with the given options. If the write was
// denied, the message of err then also names the permissions that those options need.
func ExplainWrite(err error, opts PutOptions) error {
	if !IsDenied(err) {
		return err
	}
	e, _ := errors.AsType[*Error](err)
	names := e.denied.names
	var extras []string
	for _, extra := range []struct {
		used          bool
		name, purpose string
	}{
		{len(opts.Meta.Tags) > 0, names.WriteTags, " to set tags"},
		{opts.Meta.Access != "", names.WriteACL, " to set the ACL"},
		{opts.Meta.Encryption == EncryptionKMS, names.UseKey, " to encrypt with a KMS key"},
		{opts.Condition.ETag != "", names.Overwrite, " to replace the object"},
	} {
		if extra.used && extra.name != "" {
			extras = append(extras, extra.name+extra.purpose)
		}
	}
	e.denied.extras = strings.Join(extras, ", and ")
	return err
}

// ExplainVersion returns err, which is the result of a request with a version ID. If the request was
// denied, the message of err then names the permission for versions.
func ExplainVersion(err error) error {
	if !IsDenied(err) {
		return err
	}
	e, _ := errors.AsType[*Error](err)
	p := *e.denied.names
	p.Read, p.Delete, p.Restore = cmp.Or(p.ReadVersion, p.Read), cmp.Or(p.DeleteVersion, p.Delete), cmp.Or(p.RestoreVersion, p.Restore)
	p.ReadTags, p.ReadACL = cmp.Or(p.ReadVersionTags, p.ReadTags), cmp.Or(p.ReadVersionACL, p.ReadACL)
	e.denied.names = &p
	return err
}

// describe returns a phrase that names op and the permissions that it needs, or the remedy.
func (d *denial) describe(op string) string {
	if d.remedy != "" {
		return d.remedy
	}
	if op == "check" { // a store is checked by listing one key
		op = "list"
	}
	text := op + " needs " + cmp.Or(d.names.neededFor(op), "a permission on the bucket")
	if d.extras != "" {
		text += ", and " + d.extras
	}
	return text
}

// neededFor returns the permissions for an Error.Op, or "" if the provider has no name for them.
func (p *Permissions) neededFor(op string) string {
	if p.ByOp != nil {
		if name := p.ByOp()[op]; name != "" {
			return name
		}
	}
	switch op {
	case "stat", "count tags":
		return p.toRead(cmp.Or(p.Stat, p.Read))
	case "open", "read", "get":
		return p.toRead(p.Read)
	case "read version":
		return cmp.Or(p.ReadVersion, p.Read)
	case "copy", "copy part":
		return p.Read + " on the source and " + p.Write + " on the destination"
	}
	if name, isWrite := map[string]string{
		"put": p.Write, "create upload": p.CreateUpload, "upload part": p.UploadPart, "complete upload": p.CompleteUpload,
		"abort upload": p.AbortUpload, "list uploads": p.ListUploads, "list parts": p.ListParts,
	}[op]; isWrite {
		return cmp.Or(name, p.Write)
	}
	return map[string]string{
		"list": p.List, "list buckets": p.ListBuckets, "delete": p.Delete, "restore": p.Restore, OpCreateBucket: p.CreateBucket,
		"list versions": p.ListVersions, "get versioning": p.ReadVersioning, "get object lock": p.ReadObjectLock,
		"get retention": p.ReadRetention, "set retention": p.WriteRetention,
		"get legal hold": p.ReadLegalHold, "set legal hold": p.WriteLegalHold,
		"get tags": p.ReadTags, "read tags": p.ReadTags, "tags": p.ReadTags, "set tags": p.WriteTags,
		"get ACL": p.ReadACL, "get access": p.ReadACL, "read access": p.ReadACL,
		"get bucket": p.BucketSettings, "get bucket setting": p.BucketSettings, "get container properties": p.BucketSettings,
	}[op]
}

func (p *Permissions) toRead(name string) string {
	if p.HidesMissing {
		return name + " (without " + p.List + ", a key that does not exist is denied too)"
	}
	return name
}
