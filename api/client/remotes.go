package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// RemoteDefinition is the body of POST /v1/remotes and PUT /v1/remotes/{name}. Secrets must be
// literal values, because nodes do not follow env: and file: references. Responses show them as ***,
// and an edit that sends *** back keeps the stored value.
type RemoteDefinition struct {
	Name     string            `json:"name"`     // Jobs refer to the remote as NAME:bucket/prefix.
	Provider string            `json:"provider"` // A URL scheme, such as s3.
	Endpoint string            `json:"endpoint,omitempty"`
	Region   string            `json:"region,omitempty"`
	Options  map[string]string `json:"options,omitempty"` // The provider's other URL options.
	// A label for the server's product, such as minio, of up to 32 lowercase letters and digits. It
	// affects only the display. An edit without one keeps it, unless the edit changes the store. It is
	// ignored below feature level 3.
	Vendor string `json:"vendor,omitempty"`

	// Without an access key, each node uses the credentials of its machine.
	AccessKey    string `json:"access_key,omitempty"`
	SecretKey    string `json:"secret_key,omitempty"`
	SessionToken string `json:"session_token,omitempty"`

	RoleARN         string `json:"role_arn,omitempty"` // The role to assume with the credentials.
	RoleExternalID  string `json:"role_external_id,omitempty"`
	RoleSessionName string `json:"role_session_name,omitempty"`

	CA          string `json:"ca,omitempty"`          // PEM certificates of the authorities to trust.
	Fingerprint string `json:"fingerprint,omitempty"` // SHA-256 fingerprint of the server's certificate.
	ClientCert  string `json:"client_cert,omitempty"` // In PEM format.
	ClientKey   string `json:"client_key,omitempty"`  // In PEM format.
	Proxy       string `json:"proxy,omitempty"`       // Responses mask the user name and password.
}

// RemoteInfo describes one of the cluster's remotes.
type RemoteInfo struct {
	// The settings, with secrets masked. Only the name is set if there is a problem.
	Definition RemoteDefinition `json:"definition"`
	// Why the definition cannot be read, for example because its cluster key is missing.
	Problem   string      `json:"problem,omitempty"`
	Revision  string      `json:"revision"` // The value for If-Match.
	UpdatedAt *time.Time  `json:"updated_at"`
	Jobs      []RemoteJob `json:"jobs"` // The jobs that use the remote, ordered by ID.
}

// RemoteJob is a job that uses a remote.
type RemoteJob struct {
	ID    string   `json:"id"`
	State JobState `json:"state"`
	// Whether the job has ended and has no pass or retry planned. Other jobs prevent the removal of
	// the remote.
	Finished bool `json:"finished"`
}

// Remote is the response to a request that reads, adds or edits a remote.
type Remote struct {
	RemoteInfo
	Changed []string `json:"changed,omitempty"` // The fields that an edit changed.
	Freshness
}

// RemoteList is the response to GET /v1/remotes, ordered by name.
type RemoteList struct {
	Remotes []RemoteInfo `json:"remotes"`
	Freshness
}

// RemoteTest is the body of POST /v1/remotes/{name}/test.
type RemoteTest struct {
	// The bucket in which to check permissions. Without one, the test ends after the credentials.
	Bucket string `json:"bucket,omitempty"`
	Prefix string `json:"prefix,omitempty"`
	// Whether to write and delete a small object under the prefix.
	Write bool `json:"write,omitempty"`
}

// RemoteTestResult is the response to POST /v1/remotes/{name}/test.
type RemoteTestResult struct {
	Node   string        `json:"node"` // ID of the node that ran the test, which is the leader.
	OK     bool          `json:"ok"`   // Whether the test ran to its end and no check failed.
	Checks []RemoteCheck `json:"checks"`
	Left   []string      `json:"left,omitempty"` // The test objects and uploads that may still exist.
	Freshness
}

// RemoteCheck is the outcome of one check of a remote.
type RemoteCheck struct {
	Name   string `json:"name"`          // Such as dns, tls, clock, credentials or list.
	Status string `json:"status"`        // One of passed, warning, failed and skipped.
	Detail string `json:"detail"`        // What was found, or why the check was skipped.
	Fix    string `json:"fix,omitempty"` // How to correct a failure or a warning.

	Message    *Message `json:"message,omitempty"`     // Detail as a code with arguments.
	FixMessage *Message `json:"fix_message,omitempty"` // Fix as a code with arguments.
	// Codes of a failure, such as wrong_secret, separated by spaces.
	Codes string `json:"codes,omitempty"`
}

// Remotes returns the cluster's remotes, without their secrets.
func (c *Client) Remotes(ctx context.Context) (*RemoteList, error) {
	return get[RemoteList](ctx, c, "/v1/remotes")
}

// Remote returns the named remote, without its secrets.
func (c *Client) Remote(ctx context.Context, name string) (*Remote, error) {
	return get[Remote](ctx, c, remotePath(name))
}

// AddRemote creates a remote.
func (c *Client) AddRemote(ctx context.Context, d RemoteDefinition) (*Remote, error) {
	return send[Remote](ctx, c, http.MethodPost, "/v1/remotes", d)
}

// EditRemote replaces the remote d.Name if it is still at the given revision, or at any revision if
// that is "*". Masked secrets keep their current values.
func (c *Client) EditRemote(ctx context.Context, revision string, d RemoteDefinition) (*Remote, error) {
	body, err := json.Marshal(d)
	if err != nil {
		return nil, fmt.Errorf("encode request: %w", err)
	}
	var r Remote
	return &r, c.call(ctx, http.MethodPut, remotePath(d.Name), http.Header{"If-Match": {revision}}, body, &r)
}

// RemoveRemote removes the named remote. It fails while an unfinished job uses it.
func (c *Client) RemoveRemote(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, remotePath(name), nil, nil, nil)
}

// TestRemote makes the leader check the named remote. A failed check is not an error.
func (c *Client) TestRemote(ctx context.Context, name string, test RemoteTest) (*RemoteTestResult, error) {
	return send[RemoteTestResult](ctx, c, http.MethodPost, remotePath(name)+"/test", test)
}

func remotePath(name string) string { return "/v1/remotes/" + url.PathEscape(name) }
