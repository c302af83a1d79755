package api

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/bucketbrigade/brigade/api/internal/openapi"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/test/released"
)

// TestReleasedRoutes: each route that a release had is there with its role, parameters, bodies and answers.
func TestReleasedRoutes(t *testing.T) {
	t.Parallel()
	doc, err := described()
	if err != nil {
		t.Fatal(err)
	}
	var facts []string
	for path, item := range doc.Paths.Map() {
		for method, op := range item.Operations() {
			facts = append(facts, routeFacts(method+" "+path, op)...)
		}
	}
	taken := taken(doc)
	for name, s := range doc.Components.Schemas {
		facts = append(facts, schemaFacts(name, s, taken[name])...)
	}
	for _, code := range openapi.ProblemCodes() {
		facts = append(facts, "problem "+wire.ProblemPrefix+code)
	}
	released.Surface(t, "openapi", facts)
}

func routeFacts(route string, op *openapi3.Operation) []string {
	facts := []string{route + " is " + op.OperationID}
	for _, way := range *op.Security {
		for _, role := range way[tokenAuth] {
			facts = append(facts, route+" needs the role "+role)
		}
	}
	if len(*op.Security) == 0 {
		facts = append(facts, route+" needs no token")
	}
	for _, p := range op.Parameters {
		facts = append(facts, route+" takes in "+p.Value.In+" "+p.Value.Name+" "+typeOf(p.Value.Schema))
	}
	if op.RequestBody != nil {
		for media, content := range op.RequestBody.Value.Content {
			facts = append(facts, route+" takes as "+media+" "+typeOf(content.Schema))
		}
	}
	if op.RequestBody == nil || !op.RequestBody.Value.Required {
		facts = append(facts, route+" needs no body")
	}
	for status, answer := range op.Responses.Map() {
		if status[0] != '2' {
			continue
		}
		for media, content := range answer.Value.Content {
			facts = append(facts, route+" answers "+status+" "+media+" "+typeOf(content.Schema))
		}
		for header := range answer.Value.Headers {
			facts = append(facts, route+" answers with the header "+header)
		}
	}
	return facts
}

// taken are the types of what clients send.
func taken(doc *openapi3.T) map[string]bool {
	types := map[string]bool{}
	var add func(s *openapi3.SchemaRef)
	add = func(s *openapi3.SchemaRef) {
		if s == nil {
			return
		}
		if s.Ref != "" {
			types[typeOf(s)] = true
		}
		add(s.Value.Items)
		for _, field := range s.Value.Properties {
			add(field)
		}
	}
	for _, item := range doc.Paths.Map() {
		for _, op := range item.Operations() {
			if op.RequestBody == nil {
				continue
			}
			for _, content := range op.RequestBody.Value.Content {
				add(content.Schema)
			}
		}
	}
	return types
}

// schemaFacts are the fields of a type. Clients count on the fields that are always answered, and on having to send no others than they do.
func schemaFacts(name string, s *openapi3.SchemaRef, taken bool) (facts []string) {
	if taken {
		slices.Sort(s.Value.Required)
		facts = append(facts, name+" needs only ["+strings.Join(s.Value.Required, " ")+"]")
	}
	for field, of := range s.Value.Properties {
		facts = append(facts, name+"."+field+" "+typeOf(of))
		if !taken && slices.Contains(s.Value.Required, field) {
			facts = append(facts, name+"."+field+" is always there")
		}
		for _, word := range of.Value.Enum {
			text, _ := json.Marshal(word)
			facts = append(facts, name+"."+field+" can be "+string(text))
		}
	}
	return facts
}

// typeOf is a schema in a word or two.
func typeOf(s *openapi3.SchemaRef) string {
	if s == nil {
		return "any"
	}
	if s.Ref != "" {
		return strings.TrimPrefix(s.Ref, schemaPath)
	}
	kind := "any"
	if s.Value.Type != nil {
		kind = strings.Join(*s.Value.Type, " or ")
	}
	if s.Value.Format != "" {
		kind += " " + s.Value.Format
	}
	if s.Value.Items != nil {
		kind += " of " + typeOf(s.Value.Items)
	}
	if more := s.Value.AdditionalProperties.Schema; more != nil {
		kind += " of " + typeOf(more)
	}
	return kind
}

// TestReleasedSettings: each setting that a release had is there and takes the values that it took.
func TestReleasedSettings(t *testing.T) {
	t.Parallel()
	words := []string{"info", "debug", "warn", "error", "warning", "critical", "en", "zh", "starttls", "tls", "none", "true", "false",
		"json", "slack", "dingtalk", "feishu", "lark", "wecom"}
	samples := map[string][]string{
		settings.Archived: {"1m", "90s", "24h"}, settings.MaxJobs: {"1", "10000"}, settings.MaxTasks: {"1", "1024"}, settings.Memory: {"8MiB", "1GB", "1TiB", "67108864"},
		settings.Stall: {"30s", "24h"}, settings.MailFrom: {"brigade@example.com"}, settings.MailHost: {"mail.example.com", "10.0.0.1"}, settings.MailPassword: {"a secret"},
		settings.MailPort: {"1", "65535"}, settings.MailTo: {"a@example.com", "a@example.com,b@example.com", "a@example.com, b@example.com"}, settings.MailUser: {"brigade"},
		settings.NotifyDigest: {"0", "1m", "24h"}, settings.NotifyErrorShare: {"0%", "0.5%", "5%", "100%"}, settings.NotifyNoLeader: {"5s", "24h"},
		settings.NotifyNodeDead: {"5s", "24h"}, settings.NotifyStalled: {"10s", "24h"}, settings.WebhookSetting("NAME", settings.WebhookSecret): {"a secret"},
		settings.WebhookSetting("NAME", settings.WebhookURL): {"https://hooks.example.com/a"},
	}
	var facts []string
	for _, k := range settings.List(map[string]string{settings.WebhookSetting("NAME", settings.WebhookKind): "json"}) {
		facts = append(facts, k.Name)
		if settings.IsSecret(k.Name) {
			facts = append(facts, k.Name+" is a secret")
		}
		values := samples[k.Name]
		if values == nil {
			values = words
		}
		for _, v := range values {
			if settings.Check(map[string]string{k.Name: v}) == nil {
				facts = append(facts, k.Name+"="+v)
			}
		}
	}
	released.Surface(t, "settings", facts)
}
