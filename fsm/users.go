package fsm

// The values of MigrationSpec.UsersRevoked. With "", a migration does not finish until one is chosen.
const (
	RevokedRestore = "restore" // install the rights that keys had before they lost write access
	RevokedKeep    = "keep"    // install their present rights
)

// The values of MigrationSpec.UsersRootKeys, which concerns the access keys of the source's root user that
// would gain access at the destination. With "", such keys keep a migration from finishing.
const (
	RootKeysCarry = "carry"
	RootKeysLeave = "leave"
)

// MaxUsersBaseline is the maximum length of Users.Baseline in bytes.
const MaxUsersBaseline = 24 << 10

// MaxUsersShared is the maximum length of Users.Shared in bytes.
const MaxUsersShared = 8 << 10

// Users is what a migration of a whole server knows about the source's identities. It holds no secrets, and
// is immutable. Package internal/job/users computes it before each pass, and when it installs them.
type Users struct {
	// Attempt is the Attempt.Began of the attempt in which the record was made, or 0.
	Attempt int64 `json:"attempt,omitempty" level:"4"`
	// Installed is set if that attempt has installed and verified the keys. Once it has been set, Ever is too.
	Installed bool `json:"installed,omitempty" level:"4"`
	Ever      bool `json:"ever,omitempty" level:"4"`

	Unread      bool `json:"unread,omitempty" level:"4"`      // the source's identities could not be read
	Unsupported bool `json:"unsupported,omitempty" level:"4"` // the destination lacks the admin API
	Keys        int  `json:"keys,omitempty" level:"4"`        // the carried keys, without the Restored ones
	// The following fields are lists of names for the operator.
	Missing  string `json:"missing,omitempty" level:"4"`  // keys that have yet to be created
	Left     string `json:"left,omitempty" level:"4"`     // identities that stay behind
	Revoked  string `json:"revoked,omitempty" level:"4"`  // keys carried without their earlier write access
	Restored string `json:"restored,omitempty" level:"4"` // keys carried with their earlier rights
	Extra    string `json:"extra,omitempty" level:"4"`    // keys with access that only the destination has
	// NoAccess names the keys that cannot use their buckets at a destination that lacks the admin API.
	NoAccess string `json:"no_access,omitempty" level:"5"`
	// RootKeys names the keys that wait for MigrationSpec.UsersRootKeys, with the access that each would gain.
	RootKeys string `json:"root_keys,omitempty" level:"5"`
	// Expiry warns after the switch that carried keys may stay valid for too long.
	Expiry string `json:"expiry,omitempty" level:"5"`
	// Problem describes what keeps the migration from finishing, and the remedies. Advice holds those that
	// are assignments of job keys.
	Problem string   `json:"problem,omitempty" level:"4"`
	Advice  []string `json:"advice,omitempty" level:"4"`
	// Revives is set if going back would undo a revocation. Problem then applies even without
	// MigrationSpec.Users.
	Revives bool `json:"revives,omitempty" level:"7"`
	// Shared identifies the keys, groups and policies that both servers have had.
	Shared []byte `json:"shared,omitempty" level:"7"`

	// Baseline holds the source's rules from before writes were stopped. Only StartPass changes it.
	Baseline []byte `json:"baseline,omitempty" level:"4"`
	// Pending identifies what an unfinished installation may have written in part, and Created the keys of
	// the latest installation. Only SetUsers changes them.
	Pending []byte `json:"pending,omitempty" level:"4"`
	Created []byte `json:"created,omitempty" level:"4"`
}

// CarriesUsers returns the job's MigrationSpec.Users, which applies only to a parent.
func (j *Job) CarriesUsers() bool { return j.IsParent() && j.migratesUsers() }

// VerifiedKeys returns the number of access keys that were verified on both servers before the switch.
func (j *Job) VerifiedKeys() int {
	if !j.carriesUsersAtSwitch() || !j.hasInstalledUsers() {
		return 0
	}
	return j.Users.Keys
}

// carriesUsersAtSwitch reports whether the job is meant to carry users, and its cutover has become
// ready.
func (j *Job) carriesUsersAtSwitch() bool { return j.Cutover().Ready != 0 && j.CarriesUsers() }

// hasInstalledUsers reports whether any attempt has installed and verified the users.
func (j *Job) hasInstalledUsers() bool { return j.Users != nil && j.Users.Ever }

// usersOfAttempt returns the record that the open attempt has made, which may be empty.
func (j *Job) usersOfAttempt() Users {
	if a := j.OpenAttempt(); a != nil && j.Users != nil && j.Users.Attempt == a.Began {
		return *j.Users
	}
	return Users{}
}

// awaitsUsers reports whether the open attempt has yet to install the users.
func (j *Job) awaitsUsers() bool {
	return j.OpenAttempt() != nil && j.CarriesUsers() && !j.usersOfAttempt().Installed
}

// UsersAreNext reports whether installing the users is the next step of the open attempt once its pass has
// succeeded. It follows the check, so that applications cannot sign in to an incomplete copy.
func (j *Job) UsersAreNext() bool { return j.awaitsUsers() && !j.awaitsCheck(j.OpenAttempt()) }

// UsersProblem returns why the users keep the job from being safe to switch, or "".
func (j *Job) UsersProblem() string {
	switch {
	case j.awaitsUsers(), j.usersOfAttempt().Revives:
		return j.usersOfAttempt().Problem
	case j.Watching() && j.carriesUsersAtSwitch() && !j.hasInstalledUsers():
		return "migration.users was turned on after the cutover; abort the cutover and begin again, or turn it off"
	}
	return ""
}

// surveyUsers stores what was found before the pass of a parent. The caller must own job.
func (j *Job) surveyUsers(found *Users) {
	if found == nil {
		return
	}
	u := *found
	u.Installed = j.usersOfAttempt().Installed
	if old := j.Users; old != nil {
		u.Ever, u.Pending, u.Created = old.Ever, old.Pending, old.Created
	}
	if a := j.OpenAttempt(); a != nil {
		u.Attempt = a.Began
	}
	j.Users = &u
}

// SetUsers stores the progress of the installation of a job's users. Users.Attempt must be the open attempt.
type SetUsers struct {
	Job   string `json:"job,omitempty" level:"4"`
	Nonce []byte `json:"nonce,omitempty" level:"4"`
	// Revision is the revision of the spec that the installation follows.
	Revision uint64 `json:"revision,omitempty" level:"4"`
	Users    Users  `json:"users,omitzero" level:"4"`
}

func (c SetUsers) target() (string, []byte) { return c.Job, c.Nonce }

func (s *State) setUsers(old *Job, c SetUsers) error {
	if !old.awaitsUsers() || old.Attempt.Began != c.Users.Attempt || old.Revision != c.Revision {
		return ErrOutdated
	}
	u := c.Users
	u.Ever = u.Installed
	if old.Users != nil {
		u.Ever, u.Baseline = u.Installed || old.Users.Ever, old.Users.Baseline
	}
	job := clone(old)
	job.Users = &u
	s.putJob(job)
	return nil
}
