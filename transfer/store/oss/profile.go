package oss

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// The file formats and variables in this file are those of aliyun/credentials-go v1.4.15
// (credentials/providers/cli_profile.go and profile.go). docs/dev/dependencies.md explains why we do
// not use that library.
const (
	variableProfile = "ALIBABA_CLOUD_PROFILE"
	variableURI     = "ALIBABA_CLOUD_CREDENTIALS_URI"

	maxProfileChain = 8 // the maximum number of profiles that are linked by source_profile
)

// profile is a profile of the Alibaba Cloud CLI, or a section of the SDKs' credentials file.
type profile struct {
	Name      string `json:"name"`
	Mode      string `json:"mode"`
	AccessKey string `json:"access_key_id"`
	SecretKey string `json:"access_key_secret"`
	Token     string `json:"sts_token"`
	Expires   int64  `json:"sts_expiration"` // when Token expires, in Unix seconds; 0 if unknown

	RoleARN     string `json:"ram_role_arn"`
	SessionName string `json:"ram_session_name"`
	Seconds     int    `json:"expired_seconds"` // the length of the role's sessions; 0 for the default
	Policy      string `json:"policy"`
	ExternalID  string `json:"external_id"`
	Source      string `json:"source_profile"`
	STSEndpoint string `json:"sts_endpoint"`
	STSRegion   string `json:"sts_region"`
	VPC         bool   `json:"enable_vpc"`

	InstanceRole string `json:"ram_role_name"`
	OIDCProvider string `json:"oidc_provider_arn"`
	OIDCFile     string `json:"oidc_token_file"`
	Command      string `json:"process_command"`
	URI          string `json:"credentials_uri"`

	file *profileFile
}

// profileFile is a parsed file of profiles.
type profileFile struct {
	Current  string     `json:"current"` // the name of the default profile
	Profiles []*profile `json:"profiles"`

	path string
}

func (f *profileFile) find(name string) *profile {
	for _, p := range f.Profiles {
		if p != nil && p.Name == name {
			p.file = f
			return p
		}
	}
	return nil
}

// configuredKeys finds the machine's profile or credentials URI. name is the job's profile option,
// and may be "".
func configuredKeys(with wire.KeyServices, name string) wire.FoundKeys {
	rank := wire.BeforeEnvironment
	if name == "" {
		name, rank = os.Getenv(variableProfile), wire.AfterNamedRole
	}
	if name == "" {
		if uri := os.Getenv(variableURI); uri != "" {
			return wire.FoundKeys{Name: variableURI, Source: uriKeys(with, variableURI, uri), Rank: rank}
		}
		p, err := loadProfile(with, "")
		if err == nil && p == nil || errors.Is(err, fs.ErrPermission) {
			return wire.FoundKeys{}
		}
		rank = wire.AfterRole
		if p != nil {
			name = p.Name // a running job must not follow "aliyun configure switch"
		}
	}
	return wire.FoundKeys{Name: "profile " + name, Rank: rank, Source: func(ctx context.Context) (store.Credentials, time.Time, error) {
		p, err := loadProfile(with, name)
		if err == nil && p == nil {
			err = fmt.Errorf("the Alibaba Cloud profile %q does not exist", name)
		}
		if err != nil {
			return store.Credentials{}, time.Time{}, &store.Error{Op: "get credentials", Class: store.Auth, Err: err, Hint: "check the profiles with aliyun configure list"}
		}
		return p.keys(ctx, with, 1)
	}}
}

// loadProfile reads a profile from the CLI's configuration or else from the credentials file. The
// name "" selects a file's default profile. It returns nil if neither file has the profile.
func loadProfile(with wire.KeyServices, name string) (*profile, error) {
	for _, kind := range []struct {
		variable, inHome string
		disabled         bool
		parse            func([]byte) (*profileFile, error)
	}{
		{"ALIBABA_CLOUD_CONFIG_FILE", ".aliyun/config.json", isTrue("ALIBABA_CLOUD_CLI_PROFILE_DISABLED"), parseCLIConfig},
		{"ALIBABA_CLOUD_CREDENTIALS_FILE", ".alibabacloud/credentials", false, parseCredentialsFile},
	} {
		path := os.Getenv(kind.variable)
		if home, err := os.UserHomeDir(); path == "" && err == nil {
			path = filepath.Join(home, kind.inHome)
		}
		if path == "" || kind.disabled {
			continue
		}
		data, err := with.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		file, err := kind.parse(fsutil.Text(data))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		file.path = path
		if p := file.find(cmp.Or(name, file.Current)); p != nil {
			return p, nil
		}
	}
	return nil, nil
}

// parseCLIConfig parses the CLI's config.json. Its error does not quote the file.
func parseCLIConfig(data []byte) (*profileFile, error) {
	file := &profileFile{}
	if json.Unmarshal(data, file) != nil {
		return nil, errors.New("not a valid configuration of the Alibaba Cloud CLI")
	}
	return file, nil
}

// parseCredentialsFile parses the SDKs' INI file. Its errors do not quote the file, unlike those of
// the INI libraries.
func parseCredentialsFile(data []byte) (*profileFile, error) {
	file := &profileFile{Current: "default"}
	p := &profile{} // ignores the settings before the first section
	for i, line := range strings.Split(string(data), "\n") {
		for _, mark := range []string{" #", "\t#", " ;", "\t;"} {
			line, _, _ = strings.Cut(line, mark)
		}
		line = strings.TrimSpace(line)
		key, value, isSetting := strings.Cut(line, "=")
		switch {
		case line == "" || line[0] == '#' || line[0] == ';':
		case line[0] == '[' && strings.HasSuffix(line, "]"):
			p = &profile{Name: strings.TrimSpace(line[1 : len(line)-1])}
			file.Profiles = append(file.Profiles, p)
		case isSetting:
			p.set(strings.TrimSpace(key), strings.Trim(strings.TrimSpace(value), "\"'`"))
		default:
			return nil, fmt.Errorf("line %d: expected [NAME] or KEY = VALUE", i+1)
		}
	}
	return file, nil
}

// set applies one setting of the credentials file. It ignores unknown keys.
func (p *profile) set(key, value string) {
	fields := map[string]*string{
		"type": &p.Mode, "access_key_id": &p.AccessKey, "access_key_secret": &p.SecretKey, "security_token": &p.Token,
		"role_arn": &p.RoleARN, "role_session_name": &p.SessionName, "policy": &p.Policy, "role_name": &p.InstanceRole,
		"oidc_provider_arn": &p.OIDCProvider, "oidc_token_file_path": &p.OIDCFile,
	}
	if field := fields[key]; field != nil {
		*field = value
	}
}

// keys fetches the profile's credentials. depth is its position in a chain of profiles.
func (p *profile) keys(ctx context.Context, with wire.KeyServices, depth int) (store.Credentials, time.Time, error) {
	switch p.Mode {
	case "AK", "access_key", "":
		return p.storedKeys("")
	case "StsToken", "sts":
		return p.storedKeys(p.Token)
	case "CloudSSO", "OAuth":
		// Only the CLI can sign in. It saves the session in the profile.
		if p.Token == "" || p.Expires > 0 && with.Clock.Now().Unix() >= p.Expires {
			return p.fail(errors.New("the session has expired; run any aliyun command with this profile to renew it"))
		}
		return p.storedKeys(p.Token)
	case "RamRoleArn", "ram_role_arn", "ChainableRamRoleArn":
		return p.roleKeys(ctx, with, depth)
	case "OIDC", "oidc_role_arn":
		token, err := with.ReadFile(p.OIDCFile)
		if err != nil {
			return p.fail(err)
		}
		form := p.roleForm()
		form.Set("OIDCProviderArn", p.OIDCProvider)
		form.Set("OIDCToken", strings.TrimSpace(string(token)))
		return p.callSTS(ctx, with, "AssumeRoleWithOIDC", form, store.Credentials{})
	case "EcsRamRole", "ecs_ram_role":
		if isTrue(variableNoRole) {
			return p.fail(errors.New("instance roles are disabled by " + variableNoRole))
		}
		return with.Role(p.InstanceRole)(ctx)
	case "External":
		return with.Program("process_command of "+p.String(), p.Command)(ctx)
	case "CredentialsURI":
		return uriKeys(with, "credentials_uri of "+p.String(), cmp.Or(p.URI, os.Getenv(variableURI)))(ctx)
	}
	return p.fail(fmt.Errorf("the mode %q is not supported", wire.Truncate(p.Mode, 40)))
}

// storedKeys returns the access key that is written in the profile, along with token.
func (p *profile) storedKeys(token string) (store.Credentials, time.Time, error) {
	if p.AccessKey == "" || p.SecretKey == "" {
		return p.fail(errors.New("access_key_id or access_key_secret is missing"))
	}
	return store.Credentials{AccessKey: p.AccessKey, SecretKey: p.SecretKey, SessionToken: token}, time.Time{}, nil
}

// roleKeys assumes the profile's role, with its own access key or with the credentials of its source
// profile.
func (p *profile) roleKeys(ctx context.Context, with wire.KeyServices, depth int) (keys store.Credentials, ends time.Time, err error) {
	switch source := p.file.find(p.Source); {
	case p.Mode != "ChainableRamRoleArn":
		keys, _, err = p.storedKeys(p.Token)
	case source == nil:
		return p.fail(fmt.Errorf("the source profile %q does not exist", p.Source))
	case depth >= maxProfileChain:
		return p.fail(fmt.Errorf("source_profile forms a loop, or a chain of more than %d profiles", maxProfileChain))
	default:
		keys, _, err = source.keys(ctx, with, depth+1)
	}
	if err != nil {
		return store.Credentials{}, ends, err
	}
	form := p.roleForm()
	if p.ExternalID != "" {
		form.Set("ExternalId", p.ExternalID)
	}
	return p.callSTS(ctx, with, "AssumeRole", form, keys)
}

// String names the profile and its file, so that its secrets are never printed.
func (p *profile) String() string { return "profile " + strconv.Quote(p.Name) + " in " + p.file.path }

func (p *profile) hint() string { return "check " + p.String() }

// fail returns the results of a wire.KeySource for a profile that cannot be used.
func (p *profile) fail(err error) (store.Credentials, time.Time, error) {
	return store.Credentials{}, time.Time{}, &store.Error{Op: "get credentials", Class: store.Auth, Hint: p.hint(), Err: err}
}
