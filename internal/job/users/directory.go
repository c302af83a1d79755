package users

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

// maxArchive is the maximum size of the unpacked files of an export, in bytes.
const maxArchive = 32 << 20

// directory holds the identities of one server. Its JSON form has no secrets.
type directory struct {
	Keys     map[string]key // users and service accounts, by access key
	Groups   map[string]group
	Policies map[string]policy

	external  []string        // the names that have policies but no user or group, as with LDAP
	dangling  map[string]bool // the policies that are attached to a name but do not exist
	federated map[string]bool // the owners of service accounts that came from an identity provider
	abridged  []string        // the service accounts whose expiry dates and labels the export omits
	lacks     string          // a field that decides about access, and that some entry omits; "" for none
}

// key is a user or a service account.
type key struct {
	Disabled bool      `json:",omitempty"`
	Policies []string  `json:",omitempty"` // of a user, sorted
	Parent   string    `json:",omitempty"` // the owner of a service account; "" for a user
	OfRoot   bool      `json:",omitempty"` // Parent is the root user; set only for keys of the source
	Inline   policy    `json:",omitempty"` // limits a service account; "" if it has the rights of its parent
	Expires  time.Time `json:",omitzero"`

	secret, title, description string
}

// equals reports whether two keys are the same, apart from their groups and labels.
func (k *key) equals(other key) bool {
	sameRules := k.Parent == other.Parent && k.Inline == other.Inline && slices.Equal(k.Policies, other.Policies)
	return k.signsInLike(other) && sameRules && k.Expires.Equal(other.Expires)
}

// signsInLike reports whether two keys have the same secret and status.
func (k *key) signsInLike(other key) bool {
	return k.secret == other.secret && k.Disabled == other.Disabled
}

// expiresSoon reports whether the key has expired, or expires too soon to be created.
func (k *key) expiresSoon() bool { return !k.Expires.IsZero() && time.Until(k.Expires) < minLifetime }

// isDisabledAccount reports whether k is a disabled service account, which an import would enable.
func (k *key) isDisabledAccount() bool { return k.Parent != "" && k.Disabled }

type group struct {
	Disabled bool     `json:",omitempty"`
	Members  []string `json:",omitempty"` // sorted
	Policies []string `json:",omitempty"` // sorted
}

// grantsLike reports whether two groups have the same status and policies.
func (g group) grantsLike(other group) bool {
	return g.Disabled == other.Disabled && slices.Equal(g.Policies, other.Policies)
}

// hasMembersOf reports whether every member of other is in g.
func (g group) hasMembersOf(other group) bool {
	return !slices.ContainsFunc(other.Members, func(name string) bool { return !slices.Contains(g.Members, name) })
}

func newDirectory() *directory {
	return &directory{Keys: map[string]key{}, Groups: map[string]group{}, Policies: map[string]policy{}, dangling: map[string]bool{}}
}

func (d *directory) clone() *directory {
	return &directory{Keys: maps.Clone(d.Keys), Groups: maps.Clone(d.Groups), Policies: maps.Clone(d.Policies)}
}

func (d *directory) has(name string) bool {
	_, exists := d.Keys[name]
	return exists
}

// groupsOf returns the sorted names of a user's groups.
func (d *directory) groupsOf(user string) (names []string) {
	for name, g := range d.Groups {
		if _, member := slices.BinarySearch(g.Members, user); member {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// describe returns the name of a key with its groups and policies.
func (d *directory) describe(name string) string {
	k := d.Keys[name]
	parts := slices.Clone(k.Policies)
	if k.Parent != "" {
		parts = append(parts, "key of "+k.Parent)
	}
	for _, g := range d.groupsOf(name) {
		parts = append(parts, strings.TrimSuffix("group "+g+": "+strings.Join(d.Groups[g].Policies, " "), ": "))
	}
	if k.Disabled {
		parts = append(parts, "disabled")
	}
	return strings.TrimSuffix(name+" ("+strings.Join(parts, ", ")+")", " ()")
}

// archive is the ZIP file that export-iam returns and import-iam takes, as MinIO 2025-01-20 writes it.
type archive struct {
	policies                      map[string]json.RawMessage
	users, accounts               map[string]archivedKey
	groups                        map[string]archivedGroup
	userMaps, groupMaps, tempMaps map[string]mapping
}

type archivedKey struct {
	SecretKey     string          `json:"secretKey"`
	Status        string          `json:"status,omitempty"`
	AccessKey     string          `json:"accessKey,omitempty"`
	Parent        string          `json:"parent,omitempty"`
	SessionPolicy json.RawMessage `json:"sessionPolicy,omitempty"`
	Name          string          `json:"name,omitempty"`
	Description   string          `json:"description,omitempty"`
	Expiration    *time.Time      `json:"expiration,omitzero"`
	Claims        map[string]any  `json:"claims,omitempty"`
}

type archivedGroup struct {
	Status  string   `json:"status,omitempty"`
	Members []string `json:"members"`
}

type mapping struct {
	Policy string `json:"policy"` // names, separated by commas
}

func (a *archive) files() map[string]any {
	return map[string]any{
		"iam-assets/policies.json": &a.policies, "iam-assets/users.json": &a.users, "iam-assets/groups.json": &a.groups,
		"iam-assets/svcaccts.json": &a.accounts, "iam-assets/user_mappings.json": &a.userMaps,
		"iam-assets/group_mappings.json": &a.groupMaps, "iam-assets/stsuser_mappings.json": &a.tempMaps,
	}
}

// unpack reads an export. Its errors quote nothing from the files, which hold secrets. Every file is
// required, because a server that fails during an export still completes the ZIP file.
func (a *archive) unpack(data []byte) error {
	zipped, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return errors.New("the export is not a ZIP file")
	}
	left := int64(maxArchive)
	for name, into := range a.files() {
		file, err := zipped.Open(name)
		if err != nil {
			return fmt.Errorf("the export lacks %s", name)
		}
		text, err := io.ReadAll(io.LimitReader(file, left+1))
		left -= int64(len(text))
		if left < 0 {
			return fmt.Errorf("the export is larger than %d MiB", maxArchive>>20)
		}
		if errors.Join(err, file.Close()) != nil || json.Unmarshal(text, into) != nil {
			return fmt.Errorf("%s in the export is malformed", name)
		}
	}
	return nil
}

// missingField names a field whose absence must not be taken for "no restriction", or returns "".
// MinIO's exports have always had these fields.
func (a *archive) missingField() string {
	for _, u := range a.users {
		if u.Status == "" {
			return "the status of a user"
		}
	}
	for _, g := range a.groups {
		if g.Status == "" {
			return "the status of a group"
		}
	}
	for _, s := range a.accounts {
		if s.Status == "" || s.SessionPolicy == nil { // Without a policy, the value is JSON's null.
			return "the status or the policy of a service account"
		}
	}
	return ""
}

// parse reads an export. An unknown status counts as disabled.
func parse(data []byte) (*directory, error) {
	var a archive
	if err := a.unpack(data); err != nil {
		return nil, err
	}
	d := newDirectory()
	d.lacks, d.federated = a.missingField(), map[string]bool{}
	for name, text := range a.policies {
		d.Policies[name] = canonical(text)
	}
	off := func(status string) bool { return status != "enabled" && status != "on" && status != "" }
	for name, u := range a.users {
		d.Keys[name] = key{Disabled: off(u.Status), Policies: d.attached(a.userMaps[name]), secret: u.SecretKey}
		delete(a.userMaps, name)
	}
	for name, s := range a.accounts {
		if d.has(name) || s.Parent == "" {
			return nil, errors.New("the export has a service account without an owner, or with the name of a user")
		}
		k := key{
			Disabled: off(s.Status), Parent: s.Parent, Inline: canonical(s.SessionPolicy),
			secret: s.SecretKey, title: s.Name, description: s.Description,
		}
		if s.Claims["sub"] != nil || s.Claims["roleArn"] != nil || s.Claims["ldapUser"] != nil {
			d.federated[s.Parent] = true
		}
		if s.Expiration == nil {
			d.abridged = append(d.abridged, name)
		} else {
			k.Expires = expiryOf(*s.Expiration)
		}
		d.Keys[name] = k
	}
	for name, g := range a.groups {
		d.Groups[name] = group{off(g.Status), slices.Sorted(slices.Values(g.Members)), d.attached(a.groupMaps[name])}
		delete(a.groupMaps, name)
	}
	for _, rest := range []map[string]mapping{a.userMaps, a.groupMaps, a.tempMaps} {
		for name, m := range rest {
			d.attached(m)
			d.external = append(d.external, name)
		}
	}
	return d, nil
}

// attached returns the existing policies of a mapping, and notes the others as dangling.
func (d *directory) attached(m mapping) (names []string) {
	for name := range strings.SplitSeq(m.Policy, ",") {
		name = strings.TrimSpace(name)
		if d.Policies[name] != "" {
			names = append(names, name)
		} else {
			d.dangling[name] = true
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// pack returns the archive that imports d. The server derives the claims of service accounts.
func (d *directory) pack() ([]byte, error) {
	a := archive{
		policies: map[string]json.RawMessage{}, users: map[string]archivedKey{}, accounts: map[string]archivedKey{},
		groups: map[string]archivedGroup{}, userMaps: map[string]mapping{}, groupMaps: map[string]mapping{},
	}
	status := map[bool]string{false: "enabled", true: "disabled"}
	for name, p := range d.Policies {
		a.policies[name] = json.RawMessage(p)
	}
	for name, k := range d.Keys {
		if k.Parent == "" {
			a.users[name] = archivedKey{SecretKey: k.secret, Status: status[k.Disabled]}
			a.userMaps[name] = mapping{strings.Join(k.Policies, ",")}
		} else {
			account := archivedKey{k.secret, status[k.Disabled], name, k.Parent, json.RawMessage(k.Inline), k.title, k.description, nil, nil}
			if !k.Expires.IsZero() {
				account.Expiration = &k.Expires
			}
			a.accounts[name] = account
		}
	}
	for name, g := range d.Groups {
		a.groups[name], a.groupMaps[name] = archivedGroup{status[g.Disabled], g.Members}, mapping{strings.Join(g.Policies, ",")}
	}
	var data bytes.Buffer
	zipped := zip.NewWriter(&data)
	for name, content := range a.files() {
		file, err := zipped.Create(name)
		if err != nil || json.NewEncoder(file).Encode(content) != nil {
			return nil, fmt.Errorf("cannot encode %s", name)
		}
	}
	err := zipped.Close()
	return data.Bytes(), err
}
