package fsm

const (
	// aclLevel is the feature level of Survey.ACLs, and of updating the ACLs of existing copies.
	aclLevel = 6
	// MaxExampleKey is the maximum length of ACLSample.Example in bytes.
	MaxExampleKey = 200
)

// ACLSample is what a migration has found out about the ACLs of its source's objects.
type ACLSample struct {
	// Read is the number of objects whose ACL was read, and Public that of those which anyone may read.
	Read   int `json:"read,omitempty" level:"6"`
	Public int `json:"public,omitempty" level:"6"`
	// Example is the key of a public object, or "" if none was found.
	Example string `json:"example,omitempty" level:"6"`
	// Complete is set if no other object can be public: all were read, or the source has no object ACLs.
	Complete bool `json:"complete,omitempty" level:"6"`
}
