// Package placement parses node labels and decides which nodes are eligible for a job.
package placement

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

const (
	// MaxLabels is the maximum number of labels on a node or in a rule.
	MaxLabels = 32
	// MaxNodes is the maximum number of nodes that a rule can name.
	MaxNodes = 256
	// MaxLength is the maximum length of a label's key, a label's value and a node's name.
	MaxLength = 63

	// minPrefix is the minimum length of an ID prefix that can select a node.
	minPrefix = 6
)

var (
	labelText = lazyre.New(`^[A-Za-z0-9._/-]+$`)
	nodeText  = lazyre.New(`^[A-Za-z0-9._-]+$`)
)

// Labels maps label keys to values. Both are case-sensitive.
type Labels map[string]string

// ParseLabels parses labels of the form KEY=VALUE. Each argument may hold several labels, separated
// by commas. A key may be repeated only with the same value. The result is nil if there are no
// labels.
func ParseLabels(texts ...string) (Labels, error) {
	var labels Labels
	for _, text := range split(texts) {
		key, value, found := strings.Cut(text, "=")
		if !found {
			return nil, fmt.Errorf("label %.80q has no value: expected KEY=VALUE, such as site=dc2", text)
		}
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		if err := checkLabel(key, value); err != nil {
			return nil, err
		}
		if other, repeated := labels[key]; repeated && other != value {
			return nil, fmt.Errorf("label %s is set to both %s and %s: give each key only one value", key, other, value)
		}
		if labels == nil {
			labels = Labels{}
		}
		labels[key] = value
		if len(labels) > MaxLabels {
			return nil, errTooManyLabels
		}
	}
	return labels, nil
}

var errTooManyLabels = fmt.Errorf("too many labels: use at most %d", MaxLabels)

// Check returns an error if there are too many labels, or if any key or value is invalid.
func (l Labels) Check() error {
	if len(l) > MaxLabels {
		return errTooManyLabels
	}
	for key, value := range l {
		if err := checkLabel(key, value); err != nil {
			return err
		}
	}
	return nil
}

func checkLabel(key, value string) error {
	for _, part := range []string{key, value} {
		if len(part) > MaxLength || !labelText.MatchString(part) {
			return fmt.Errorf("invalid label %.80q: the key and the value must each be 1 to %d characters from a-z A-Z 0-9 . _ - /",
				key+"="+value, MaxLength)
		}
	}
	return nil
}

// List returns the labels as KEY=VALUE, sorted by key.
func (l Labels) List() (list []string) {
	for _, key := range slices.Sorted(maps.Keys(l)) {
		list = append(list, key+"="+l[key])
	}
	return list
}

// String returns the labels in a form that ParseLabels accepts.
func (l Labels) String() string { return strings.Join(l.List(), ",") }

// ParseNodes parses node names and IDs. Each argument may hold several, separated by commas. The
// result is sorted and has no duplicates.
func ParseNodes(texts ...string) ([]string, error) {
	nodes := split(texts)
	for _, node := range nodes {
		if len(node) > MaxLength || !nodeText.MatchString(node) {
			return nil, fmt.Errorf("invalid node %.80q: expected a name or ID of 1 to %d characters from a-z A-Z 0-9 . _ -",
				node, MaxLength)
		}
	}
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	if len(nodes) > MaxNodes {
		return nil, fmt.Errorf("too many nodes: list at most %d, or use labels", MaxNodes)
	}
	return nodes, nil
}

// split splits each text at its commas and drops empty entries.
func split(texts []string) (entries []string) {
	for _, text := range texts {
		for entry := range strings.SplitSeq(text, ",") {
			if trimmed := strings.TrimSpace(entry); trimmed != "" {
				entries = append(entries, trimmed)
			}
		}
	}
	return entries
}

// Node holds the properties by which a rule selects a node.
type Node struct {
	ID     string
	Name   string
	Labels Labels
}

// Rule selects the nodes that may work on a job. The zero Rule selects every node.
type Rule struct {
	// Labels holds labels as KEY=VALUE. A node must have all of them.
	Labels []string
	// Nodes holds names, IDs and prefixes of IDs. Unless it is empty, a node must match one.
	Nodes []string
}

// IsZero reports whether the rule selects every node.
func (r Rule) IsZero() bool { return len(r.Labels) == 0 && len(r.Nodes) == 0 }

// Allows reports whether the node is eligible.
func (r Rule) Allows(n Node) bool { return r.names(n) && r.missingLabel(n) == "" }

// Explain returns the reason why the node is not eligible, or "" if it is.
func (r Rule) Explain(n Node) string {
	if !r.names(n) {
		return "not eligible: the node is not listed in placement.nodes"
	}
	if label := r.missingLabel(n); label != "" {
		return "not eligible: the node does not have the label " + label
	}
	return ""
}

func (r Rule) names(n Node) bool {
	return len(r.Nodes) == 0 || slices.ContainsFunc(r.Nodes, func(node string) bool {
		return node == n.Name || node == n.ID || len(node) >= minPrefix && strings.HasPrefix(n.ID, node)
	})
}

func (r Rule) missingLabel(n Node) string {
	for _, label := range r.Labels {
		key, want, _ := strings.Cut(label, "=")
		if have, found := n.Labels[key]; !found || have != want {
			return label
		}
	}
	return ""
}

// String describes the rule in terms of its job keys, such as "placement.labels site=dc2".
func (r Rule) String() string {
	var parts []string
	if len(r.Labels) > 0 {
		parts = append(parts, "placement.labels "+strings.Join(r.Labels, ","))
	}
	if len(r.Nodes) > 0 {
		parts = append(parts, "placement.nodes "+strings.Join(r.Nodes, ","))
	}
	return strings.Join(parts, " and ")
}
