package client

import (
	"context"
	"net/http"
	"net/url"
)

// JobKeys is the response to GET /v1/job-keys.
type JobKeys struct {
	Keys      []JobKey `json:"keys"`      // In the order of the job file reference.
	Providers []string `json:"providers"` // The URL schemes of the supported object stores.
}

// JobKey describes one key of a job file.
type JobKey struct {
	Key     string   `json:"key"`               // The dotted path.
	Help    string   `json:"help,omitempty"`    // Code is in backquotes. Empty for a key that only programs set.
	Choices []string `json:"choices,omitempty"` // The allowed values, if there are only a few.
	Default string   `json:"default,omitempty"` // The value or the behavior if the key is not set.
	Example string   `json:"example,omitempty"` // A valid field text.
	List    bool     `json:"list,omitempty"`    // Whether the key takes a list or a mapping.
	Secret  bool     `json:"secret,omitempty"`
	Live    bool     `json:"live,omitempty"` // Whether the key can be changed while the job is running.
}

// Draft is the body of POST /v1/convert. It holds a job that may be incomplete, in one of two forms.
type Draft struct {
	File string `json:"file,omitempty"` // A job file in YAML or JSON.
	// The text of each key, by dotted path. A list has one entry per line, and a mapping one
	// KEY=VALUE per line. A line in double quotes may contain backslash escapes.
	Fields map[string]string `json:"fields,omitempty"`
}

// Converted is the response to POST /v1/convert. It contains any secrets that the request did.
type Converted struct {
	Draft
	Job    map[string]any    `json:"job"`              // The job file as JSON.
	Errors map[string]string `json:"errors,omitempty"` // The problem with each invalid key.
	// The values that the job's preset gives to keys that are not set, as field texts.
	Preset map[string]string `json:"preset,omitempty"`
}

// Browse is the body of POST /v1/browse.
type Browse struct {
	// A location as in source.url. One without a bucket lists buckets, and an empty one lists the
	// remotes and the node's paths.
	Location     string `json:"location,omitempty"`
	AccessKey    string `json:"access_key,omitempty"`
	SecretKey    string `json:"secret_key,omitempty"`
	SessionToken string `json:"session_token,omitempty"`
	Continue     string `json:"continue,omitempty"` // The value of next in the previous page.
}

// Directory is the response to POST /v1/browse: one page of the entries directly below a location.
type Directory struct {
	Location string           `json:"location"`
	Parent   string           `json:"parent"`            // The location one level up.
	Buckets  bool             `json:"buckets,omitempty"` // Whether the entries are buckets.
	Entries  []DirectoryEntry `json:"entries"`           // A page may be short, or empty, before the last one.
	Next     string           `json:"next,omitempty"`    // Empty on the last page.
}

// DirectoryEntry is a remote, a bucket, a directory or an object.
type DirectoryEntry struct {
	ObjectKey
	// The value for source.url or destination.url. It is empty for an object, and for a directory
	// whose name a job cannot express.
	Location string `json:"location,omitempty"`
	Size     *int64 `json:"size,omitempty"` // In bytes. Set only for an object.
}

// PlanRequest is the body of POST /v1/plan.
type PlanRequest struct {
	Job    map[string]any    `json:"job"`              // The job file as JSON.
	Prices map[string]string `json:"prices,omitempty"` // The keys of a price file.
	// The bandwidth to assume, in bytes per second. If it is 0, the node measures it.
	Rate int64 `json:"rate,omitempty"`
	// The number of objects in flight to assume. If it is 0, the node's limit is used.
	Concurrency int `json:"concurrency,omitempty"`
	// Whether the plan should have the field forecast.
	Forecast bool `json:"forecast,omitempty"`
}

// Plan is the response to POST /v1/plan. It describes what a job's first pass would do.
type Plan struct {
	ID     string `json:"id"`
	Type   string `json:"type"`
	Node   string `json:"node"`             // Name or ID of the node that made the plan.
	Exists bool   `json:"exists,omitempty"` // Whether a job has this ID already. Nothing is planned then.
	// Why the node could not plan the job. Another node may still be able to run it.
	Problem string `json:"problem,omitempty"`
	Field   string `json:"field,omitempty"` // The job key that the problem concerns, if known.
	// Whether the time ran out. All figures then cover only the objects that were examined.
	Partial bool `json:"partial,omitempty"`

	Source   PlanAmount `json:"source"`
	Copy     PlanAmount `json:"copy"` // To be copied, compared or listed, depending on the type.
	Skip     PlanAmount `json:"skip"`
	Filtered PlanAmount `json:"filtered"`
	Rejected PlanAmount `json:"rejected"` // The destination cannot store these.
	Archived PlanAmount `json:"archived"` // The part of copy that is in archive storage.
	Extra    PlanAmount `json:"extra"`    // Only at the destination.
	Delete   PlanAmount `json:"delete"`   // The part of extra that is selected for deletion.
	// Number of existing objects at the destination that would be overwritten.
	Overwrite int64 `json:"overwrite"`
	// Number of versions that would get a compliance lock, which cannot be undone.
	Locked int64 `json:"locked,omitempty"`

	DeleteRefused string           `json:"delete_refused,omitempty"` // Why nothing would be deleted.
	FirstDeleted  []ObjectKey      `json:"first_deleted,omitempty"`
	Reasons       map[string]int64 `json:"reasons,omitempty"`     // Objects by the reason for their outcome.
	LeftBehind    []string         `json:"left_behind,omitempty"` // Bucket features and metadata that are not copied.
	Warnings      []string         `json:"warnings,omitempty"`
	Leftovers     []Leftover       `json:"leftovers,omitempty"` // Everything that would stay behind; see Job.

	// Why the job would fail, prove nothing, or not become safe to switch. See also DeleteRefused.
	Guards []Doubt `json:"guards,omitempty"`
	// Number of entries in the job's list that cannot be read, including dead links.
	Unreadable      int64      `json:"unreadable,omitempty"`
	FirstUnreadable []KeyError `json:"first_unreadable,omitempty"` // The first 20 of them.

	// The first 1,000 buckets of a job with buckets.all, ordered by name.
	Buckets     []PlanBucket `json:"buckets,omitempty"`
	MoreBuckets int64        `json:"more_buckets,omitempty"` // Number of buckets that are not listed.
	// The destination bucket that a job without buckets.all would create.
	CreateBucket string `json:"create_bucket,omitempty"`
	// Number of versions in the source's histories, if the job handles them.
	Versions int64 `json:"versions,omitempty"`

	Seconds  int64     `json:"seconds"` // Estimated duration on one node.
	Requests int64     `json:"requests"`
	Cost     *PlanCost `json:"cost,omitempty"` // Set if the request had prices.
	Text     string    `json:"text,omitempty"` // The plan as brigade plan prints it.
	// The plan as brigade plan prints it in JSON. Set if the request asked for it.
	Forecast map[string]any `json:"forecast,omitempty"`

	Messages []*Message `json:"messages,omitempty"` // Those Warnings that have a code.
}

// PlanBucket describes what a job's first pass would do with one bucket.
type PlanBucket struct {
	Name        string     `json:"name"`
	Destination string     `json:"destination"`
	Create      bool       `json:"create,omitempty"`  // Whether the job would create the destination bucket.
	Problem     string     `json:"problem,omitempty"` // Why the bucket would fail. Its objects are then not counted.
	Source      PlanAmount `json:"source"`
	Copy        PlanAmount `json:"copy"`
}

// PlanRun is a plan that a node makes in the background. It is the response to POST /v1/plans and
// GET /v1/plans/{id}. The node discards it if it is not requested for three minutes.
type PlanRun struct {
	ID       string     `json:"id"`
	Done     bool       `json:"done"`
	Examined PlanAmount `json:"examined"` // The objects that have been examined so far, on either side.
	Seconds  int64      `json:"seconds"`  // The time since the run started.
	Plan     Plan       `json:"plan"`     // Its figures are zero until the run is done.
}

// PlanAmount is a number of objects and their total size.
type PlanAmount struct {
	Objects int64 `json:"objects"`
	Bytes   int64 `json:"bytes"`
}

// PlanCost is the estimated cost of a pass.
type PlanCost struct {
	Currency string  `json:"currency"`
	Once     float64 `json:"once"`    // For requests, traffic, retrievals and restores.
	Monthly  float64 `json:"monthly"` // For storing the copies.
}

// JobKeys returns the keys of a job file, with help in the language "en" or "zh".
func (c *Client) JobKeys(ctx context.Context, lang string) (*JobKeys, error) {
	return get[JobKeys](ctx, c, "/v1/job-keys?lang="+url.QueryEscape(lang))
}

// Convert converts between a job file and form fields, and checks the values.
func (c *Client) Convert(ctx context.Context, d Draft) (*Converted, error) {
	return send[Converted](ctx, c, http.MethodPost, "/v1/convert", d)
}

// Browse returns one page of the buckets, directories and objects at a location.
func (c *Client) Browse(ctx context.Context, b Browse) (*Directory, error) {
	return send[Directory](ctx, c, http.MethodPost, "/v1/browse", b)
}

// Plan predicts a job's first pass without submitting the job.
func (c *Client) Plan(ctx context.Context, r PlanRequest) (*Plan, error) {
	return send[Plan](ctx, c, http.MethodPost, "/v1/plan", r)
}

// StartPlan is like Plan, but the node continues in the background until the plan is complete. Call
// PlanRun until the run is done.
func (c *Client) StartPlan(ctx context.Context, r PlanRequest) (*PlanRun, error) {
	return send[PlanRun](ctx, c, http.MethodPost, "/v1/plans", r)
}

// PlanRun returns a run that this client's token has started. It waits up to a second for its end.
func (c *Client) PlanRun(ctx context.Context, id string) (*PlanRun, error) {
	return get[PlanRun](ctx, c, "/v1/plans/"+url.PathEscape(id))
}

// CancelPlan stops and discards a run that this client's token has started.
func (c *Client) CancelPlan(ctx context.Context, id string) error {
	return c.call(ctx, http.MethodDelete, "/v1/plans/"+url.PathEscape(id), nil, nil, nil)
}
