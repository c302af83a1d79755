package job

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
)

var (
	// ordinaryColon matches the colons of a time of day, and a colon that a space follows.
	ordinaryColon = lazyre.New(`\d[:：][0-5]\d(?:[:：][0-5]\d)?(?:\D|$)|[:：] `)
	// bucketLike matches a typical bucket name.
	bucketLike = lazyre.New(`^[a-z0-9][a-z0-9.-]{2,62}$`)
	// connectionString matches rclone's NAME,OPTION=VALUE:PATH and :TYPE,OPTION=VALUE:PATH.
	connectionString = lazyre.New(`^:?[\pL\d_. -]+(?:,[\w-]+)*,[\w-]+=.*:`)
	// secretOption matches a secret in the options of any tool, and in Azure's connection strings.
	secretOption = lazyre.New(`(?i)(?:^|[?&;,])(?:\w*secret\w*key|account_?key|session_token)=`)
)

// isConnectionString reports whether text is a connection string with options, and not a URL or a
// local path. Such text must not become a name, because names are printed and stored.
func isConnectionString(text string) bool {
	top, _, _ := strings.Cut(text, "/")
	beforeURL, _, _ := strings.Cut(text, "://")
	// The tests for a character spare an ordinary location from compiling the expressions.
	hasOptions := strings.Contains(text, ",") && connectionString.MatchString(ordinaryColon.ReplaceAllString(text, ""))
	if hasOptions && !exists(top) {
		return true
	}
	hasSecret := strings.Contains(beforeURL, "=") && secretOption.MatchString(beforeURL)
	return hasSecret && top != "." && !exists(text)
}

// remoteLookalike explains why text, which was parsed as the location at, does not refer to a remote
// although it looks as if it did. It returns "" unless text is a relative path whose first element
// has a colon and does not exist.
func (a *Env) remoteLookalike(text string, at store.Location) string {
	top, _, _ := strings.Cut(filepath.ToSlash(text), "/")
	if at.Scheme != "file" || strings.HasPrefix(strings.ToLower(top), "file:") || filepath.VolumeName(text) != "" || exists(top) {
		return ""
	}
	hint, isTypo := a.missingRemote(text)
	if isTypo {
		return hint
	}
	// The full-width colon is common in Chinese file names, so it needs more evidence.
	if name, rest, found := strings.Cut(top, "："); found && !strings.Contains(name, ":") {
		if a.hasRemote(name) || bucketLike.MatchString(rest) {
			return "its colon is a full-width character"
		}
		return ""
	}
	name, _, _ := strings.Cut(top, ":")
	switch {
	case !strings.Contains(ordinaryColon.ReplaceAllString(top, ""), ":"):
		return ""
	case hint != "":
		return hint
	case name == "" || strings.Contains(name, ","):
		return "rclone's connection strings are not supported here"
	case remote.CheckName(name) != nil:
		return fmt.Sprintf("a remote cannot be named %q", name)
	}
	return "no remote is named " + name
}

// ResemblesRemote reports whether text, which was resolved to the side s, is a new local path that has
// the form of a remote. s may be nil.
func (a *Env) ResemblesRemote(text string, s *Side) bool {
	return s != nil && a.remoteLookalike(text, s.At) != ""
}

// warnOfMissingColon warns about a local path that starts with the name of a remote. mc writes its
// locations that way, as in nas/bucket. The directory may exist only because of the same mistake.
func (a *Env) warnOfMissingColon(key, text string, at store.Location) {
	name, rest, _ := strings.Cut(filepath.ToSlash(text), "/")
	if at.Scheme == "file" && (rest != "" || !exists(name)) && a.hasRemote(name) {
		a.Warnf("%s: %s is a local path; write %s:%s for the remote, or ./%[2]s for the path", key, text, name, rest)
	}
}

func (a *Env) hasRemote(name string) bool {
	if a.Remotes == nil {
		return false
	}
	names, _ := a.Remotes.Names() // without the names, the text is judged by its form alone
	return slices.Contains(names, name)
}

// lookalikeText describes a path for which remoteLookalike returned why. It leaves out the values
// in an rclone connection string, which may be secrets.
func (a *Env) lookalikeText(text, why string) string {
	advice := "write ./" + text + " for the path"
	if before, _, found := strings.Cut(text, "="); found && strings.Contains(before, ",") {
		text, advice = before+"=...", "write ./ before it if it is a path"
	}
	list := "see brigade remote list"
	if _, ok := a.Remotes.(ClusterRemotes); ok {
		list = "see brigade ctl remote list"
	}
	return fmt.Sprintf("%s looks like a remote but is a local path that does not exist, because %s; %s, or %s",
		text, why, list, advice)
}
