package setting

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// maxPolicy is the maximum size of a policy in bytes. S3 allows 20 KB.
const maxPolicy = 128 << 10

// decodePolicy returns a policy and its statements, which share their memory.
func decodePolicy(document []byte) (policy map[string]any, statements []map[string]any, err error) {
	if len(document) > maxPolicy {
		return nil, nil, fmt.Errorf("the policy is larger than %d bytes", maxPolicy)
	}
	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber()
	if err := decoder.Decode(&policy); err != nil {
		return nil, nil, fmt.Errorf("invalid policy: %w", err)
	}
	for _, entry := range asList(policy["Statement"]) {
		statement, ok := entry.(map[string]any)
		if !ok {
			return nil, nil, errors.New("invalid policy: a statement is not an object")
		}
		statements = append(statements, statement)
	}
	return policy, statements, nil
}

// asList returns v as a list. In a policy, a single value means the same as a list of one.
func asList(v any) []any {
	if list, ok := v.([]any); ok || v == nil {
		return list
	}
	return []any{v}
}

func parsePolicy(document []byte) (Value, error) {
	policy, statements, err := decodePolicy(document)
	if err != nil || len(statements) == 0 {
		return Value{}, err
	}
	for _, statement := range statements {
		delete(statement, "Sid")
		for _, key := range []string{"Principal", "NotPrincipal"} {
			if statement[key] == "*" {
				statement[key] = map[string]any{"AWS": "*"}
			}
		}
	}
	canonical := canonicalJSON(policy["Statement"])
	if strings.Contains(canonical, "${") { // The version only decides whether variables are expanded.
		canonical += strconv.FormatBool(policy["Version"] == "2012-10-17")
	}
	return newValue(document, canonical), nil
}

// canonicalJSON formats a part of a policy. Lists are sets, and all scalars are strings.
func canonicalJSON(v any) string {
	var terms []string
	switch v := v.(type) {
	case nil:
	case map[string]any:
		for key, field := range v {
			if text := canonicalJSON(field); text != "" {
				terms = append(terms, strconv.Quote(key)+":"+text)
			}
		}
	case []any:
		for _, entry := range v {
			terms = append(terms, canonicalJSON(entry))
		}
	default:
		return strconv.Quote(fmt.Sprint(v))
	}
	slices.Sort(terms)
	terms = slices.Compact(terms)
	if len(terms) <= 1 {
		return strings.Join(terms, "")
	}
	return "{" + strings.Join(terms, " ") + "}"
}

// adaptPolicy replaces the bucket's name in the resources of a policy.
func adaptPolicy(v Value, move Move) (Value, string, error) {
	if move.From == move.To {
		return v, "", nil
	}
	policy, statements, err := decodePolicy(v.Document)
	if err != nil {
		return Value{}, "", err
	}
	for _, statement := range statements {
		for _, key := range []string{"Resource", "NotResource"} {
			resources := asList(statement[key])
			for i, resource := range resources {
				resources[i], err = renameResource(fmt.Sprint(resource), move)
				if err != nil {
					return Value{}, "", err
				}
			}
			if resources != nil {
				statement[key] = resources
			}
		}
	}
	document, err := json.Marshal(policy)
	if err != nil {
		return Value{}, "", err
	}
	adapted, err := parsePolicy(document)
	return adapted, "its resources name the bucket " + move.To, err
}

// renameResource returns a resource's ARN for the destination bucket. It rejects a pattern for bucket
// names, because a statement that denies access might no longer match.
func renameResource(arn string, move Move) (string, error) {
	service, path, _ := strings.Cut(arn, ":::")
	bucket, _, _ := strings.Cut(path, "/")
	switch {
	case arn == "*" || bucket == "*":
		return arn, nil
	case bucket == move.From:
		return service + ":::" + move.To + path[len(bucket):], nil
	}
	return "", fmt.Errorf("the resource %.100q cannot be translated to the bucket's new name", arn)
}
