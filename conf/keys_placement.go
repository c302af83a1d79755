package conf

import (
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/placement"
)

const labelsKey = "placement.labels"

func placementKeys() []key {
	return []key{
		{path: "placement"},
		markLive(key{path: labelsKey, set: setLabels}),
		markLive(key{path: "placement.nodes", set: setNodes}),
	}
}

// setLabels accepts a mapping, a list of KEY=VALUE entries, or a comma-separated string of such
// entries.
func setLabels(j *Job, v value) *problem {
	const allowed = "labels, such as {site: dc2} or site=dc2,disk=ssd"
	var texts []string
	var bad *problem
	if v.kind == mapping {
		texts, bad = v.pairs(allowed)
	} else {
		texts, bad = v.texts(allowed)
	}
	if bad != nil {
		return bad
	}
	labels, err := placement.ParseLabels(texts...)
	if err != nil {
		return &problem{err.Error(), ""}
	}
	j.Placement.Labels = labels.List()
	return nil
}

func setNodes(j *Job, v value) *problem {
	texts, bad := v.texts("a list of node names or IDs, such as [n1, n2]")
	if bad != nil {
		return bad
	}
	nodes, err := placement.ParseNodes(texts...)
	if err != nil {
		return &problem{err.Error(), ""}
	}
	j.Placement.Nodes = nodes
	return nil
}

// withPair returns KEY=VALUE pairs as a mapping, with the named key set to v. It implements keys
// such as placement.labels.site.
func withPair(pairs []string, name string, v value) value {
	all := value{at: v.at, kind: mapping, fields: []field{{name: name, val: v}}}
	for _, pair := range pairs {
		if key, text, _ := strings.Cut(pair, "="); key != name {
			all.fields = append(all.fields, field{name: key, val: value{text: text}})
		}
	}
	return all
}

// pairs returns the fields of a mapping as KEY=VALUE.
func (v value) pairs(allowed string) (texts []string, bad *problem) {
	for _, f := range v.fields {
		text, bad := f.val.scalar(allowed)
		if bad != nil {
			return nil, &problem{"an entry " + bad.what, allowed}
		}
		if strings.ContainsAny(f.name+text, ",=") {
			return nil, &problem{`an entry contains "," or "="`, allowed}
		}
		texts = append(texts, f.name+"="+text)
	}
	return texts, nil
}

// texts returns the entries of a list, or a single value. It rejects an empty value, which usually
// comes from an unset variable and would lift the restriction. An empty list is accepted.
func (v value) texts(allowed string) (texts []string, bad *problem) {
	if v.flag && strings.HasPrefix(v.text, "[") && strings.HasSuffix(v.text, "]") && v.text != "[]" {
		v.text = v.text[1 : len(v.text)-1] // a list in YAML flow syntax
	}
	entries, bad := v.entries(allowed)
	for _, e := range entries {
		if strings.Trim(e.text, ", \t\r\n") == "" {
			return nil, &problem{"has an empty entry", allowed}
		}
		texts = append(texts, e.text)
	}
	return texts, bad
}
