package foreign

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// This file parses the locations that define their own remote. They may contain secrets, so errors
// never quote them.

// MaxInline is the maximum length of a connection string or a SAS URL, in bytes.
const MaxInline = 64 << 10

var errTooLong = fmt.Errorf("the location is longer than %d bytes", MaxInline)

var (
	// connectionStart matches :TYPE or NAME, if a path or options follow.
	connectionStart = lazyre.New(`^(?::([a-z0-9 ]+)[,:]|([\pL\pN_][\pL\pN_.-]*),[^:]+:)`)
	optionName      = lazyre.New(`^,([\w.]+)`)
	// bareEndpoint matches an endpoint whose quotes a shell has removed, and the character after it.
	bareEndpoint = lazyre.New(`^((?:https?://)?[\w.-]+(?::\d{1,5})?/?)[,:]`)
	// optionsInPath matches a path that begins in the middle of a value, because that has a colon.
	optionsInPath = lazyre.New(`^//|^[^/]*[:,=]|,[\w.]+=.*:`)

	errConnectionString = errors.New("invalid connection string: expected :TYPE,NAME=VALUE:BUCKET/PREFIX, " +
		"with quotes around a value that has a colon or a comma")
)

// ConnectionBase reports whether text starts like a connection string. name is the remote that it
// modifies, or "" for the form :TYPE.
func ConnectionBase(text string) (name string, ok bool) {
	if !strings.HasPrefix(text, ":") && !strings.Contains(text, ",") {
		return "", false // An ordinary location need not compile the expression.
	}
	m := connectionStart.FindStringSubmatch(text)
	if m == nil {
		return "", false
	}
	return m[2], true
}

// ParseConnectionString parses rclone's :TYPE,OPTION=VALUE:PATH or NAME,OPTION=VALUE:PATH.
// See https://rclone.org/docs/#connection-strings.
func ParseConnectionString(text string) (in Inline, path string, err error) {
	if len(text) > MaxInline {
		return Inline{}, "", errTooLong
	}
	m := connectionStart.FindStringSubmatch(text)
	if m == nil {
		return Inline{}, "", errConnectionString
	}
	in = Inline{Type: m[1], Base: m[2], Options: map[string]string{}}
	rest := strings.TrimPrefix(text, ":")[len(m[1])+len(m[2]):]
	for !strings.HasPrefix(rest, ":") {
		option := optionName.FindStringSubmatch(rest)
		if option == nil {
			return Inline{}, "", errConnectionString
		}
		name, value := option[1], "true"
		rest = rest[len(option[0]):]
		if strings.HasPrefix(rest, "=") {
			value, rest = cutValue(name, rest[1:])
		}
		in.Options[name] = value
	}
	path = rest[1:]
	if len(in.Options) > 0 && optionsInPath.MatchString(path) {
		return Inline{}, "", errConnectionString
	}
	return in, path, nil
}

// cutValue splits text after the value of the named option. rest is "" if the value does not end.
func cutValue(name, text string) (value, rest string) {
	if strings.HasPrefix(text, `"`) || strings.HasPrefix(text, "'") {
		return cutQuoted(text[1:], text[:1])
	}
	if m := bareEndpoint.FindStringSubmatch(text); m != nil && name == "endpoint" {
		return m[1], text[len(m[1]):]
	}
	end := strings.IndexAny(text, ",:")
	if end < 0 {
		return "", ""
	}
	return text[:end], text[end:]
}

// cutQuoted splits text at the closing quote. A doubled quote stands for itself.
func cutQuoted(text, quote string) (value, rest string) {
	var parts []string
	for {
		part, after, _ := strings.Cut(text, quote)
		parts = append(parts, part)
		if !strings.HasPrefix(after, quote) {
			return strings.Join(parts, quote), after
		}
		text = after[1:]
	}
}

var signedURL = lazyre.New(`^https?://[^?]*\?(?:.*&)?sig=`)

// IsSASURL reports whether text is a web address with a shared access signature of Azure.
func IsSASURL(text string) bool { return signedURL.MatchString(text) }

// ParseSASURL parses the URL of an account, a container, a folder or a blob in Azure. path has the
// form CONTAINER/PREFIX, without escapes.
func ParseSASURL(text string) (in Inline, path string, err error) {
	if len(text) > MaxInline {
		return Inline{}, "", errTooLong
	}
	u, err := url.Parse(text)
	if err != nil || u.User != nil || !u.Query().Has("sig") {
		return Inline{}, "", errors.New("invalid SAS URL: expected https://ACCOUNT.blob.core.windows.net/CONTAINER/PREFIX?TOKEN")
	}
	if u.Query().Has("snapshot") || u.Query().Has("versionid") {
		return Inline{}, "", errors.New("the SAS URL names a snapshot or a version, but only current blobs can be read")
	}
	account, _, _ := strings.Cut(u.Hostname(), ".")
	path, u.Path = strings.TrimPrefix(u.Path, "/"), ""
	switch {
	case strings.Contains(u.Hostname(), ".blob."):
	case hasAccountInPath(u.Hostname()):
		account, path, _ = strings.Cut(path, "/")
		u.Path = "/" + account + "/" + path
	default:
		return Inline{}, "", errors.New("the SAS URL does not name a Blob Storage account; " +
			"use the host ACCOUNT.blob.core.windows.net, or a remote of the provider azblob")
	}
	options := map[string]string{"account": account, "sas_url": u.String()}
	return Inline{Type: "azureblob", Options: options, Complete: true}, path, nil
}

// hasAccountInPath reports whether a host is that of an emulator, which has no subdomains.
func hasAccountInPath(host string) bool {
	return net.ParseIP(host) != nil || !strings.Contains(host, ".")
}
