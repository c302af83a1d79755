package openapi

import (
	"cmp"
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// schema returns the JSON schema of t. A struct from package client is added to the shared
// components and returned as a reference.
func (g *generator) schema(t reflect.Type) *jsonschema.Schema {
	known := map[reflect.Type]*jsonschema.Schema{
		reflect.TypeFor[[]byte]():            {Type: "string", ContentEncoding: "base64"},
		reflect.TypeFor[ed25519.PublicKey](): {Type: "string", ContentEncoding: "base64"},
		reflect.TypeFor[time.Time]():         {Type: "string", Format: "date-time"},
		reflect.TypeFor[json.RawMessage]():   {},
		reflect.TypeFor[Binary]():            {Type: "string", Format: "binary"},
		reflect.TypeFor[fsm.Role]():          oneOf(fsm.Viewer, fsm.Operator, fsm.Admin, fsm.EventSender),
		reflect.TypeFor[fsm.JobState](): oneOf(fsm.Pending, fsm.Running, fsm.Paused, fsm.Waiting, fsm.Succeeded, fsm.Failed,
			fsm.Canceled),
		reflect.TypeFor[fsm.TaskKind](): oneOf(fsm.ScanTask, fsm.RangeTask, fsm.ListTask, fsm.RelistTask, fsm.PartsTask, fsm.FinishTask),
	}
	if !isDocument(t) {
		s, err := jsonschema.ForType(t, &jsonschema.ForOptions{TypeSchemas: known})
		g.recordError(t, err)
		return s
	}
	ref := &jsonschema.Schema{Ref: schemaPath + t.Name()}
	if g.schemas[t.Name()] != nil {
		return ref
	}
	g.schemas[t.Name()] = &jsonschema.Schema{} // placeholder for recursive references
	for _, inner := range nestedDocuments(t) {
		if inner == t { // An entry for t itself would replace its definition.
			known[reflect.SliceOf(reflect.PointerTo(t))] = &jsonschema.Schema{Type: "array", Items: g.schema(t)}
			continue
		}
		known[inner] = g.schema(inner)
	}
	s, err := jsonschema.ForType(t, &jsonschema.ForOptions{TypeSchemas: known})
	if err != nil {
		g.recordError(t, err)
		return ref
	}
	g.annotate(t, s)
	g.schemas[t.Name()] = s
	return ref
}

func (g *generator) recordError(t reflect.Type, err error) {
	if err != nil && g.err == nil {
		g.err = fmt.Errorf("schema of %s: %w", t, err)
	}
}

// isDocument reports whether a type is a struct of package client.
func isDocument(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.PkgPath() == reflect.TypeFor[client.Job]().PkgPath() ||
		t == reflect.TypeFor[client.Message]()
}

// nestedDocuments returns the types from package client that occur in t's non-embedded fields.
func nestedDocuments(t reflect.Type) (all []reflect.Type) {
	for _, f := range reflect.VisibleFields(t) {
		inner := f.Type
		for inner.Kind() == reflect.Pointer || inner.Kind() == reflect.Slice {
			inner = inner.Elem()
		}
		if f.IsExported() && !f.Anonymous && isDocument(inner) {
			all = append(all, inner)
		}
	}
	return all
}

// annotate adds descriptions to s, along with facts that the Go types do not express: lists and
// optional references are never null, and later versions may add fields.
func (g *generator) annotate(t reflect.Type, s *jsonschema.Schema) {
	s.Description = g.comments[t.Name()]
	s.AdditionalProperties = nil
	owner := map[string]string{}
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		owner[name] = t.Name()
		if len(f.Index) > 1 {
			owner[name] = t.FieldByIndex(f.Index[:len(f.Index)-1]).Type.Name()
		}
	}
	for name, field := range s.Properties {
		if slices.Equal(field.Types, []string{"null", "array"}) {
			field.Type, field.Types = "array", nil
		}
		if field.Ref != "" {
			field.Types = nil
		}
		if field.Items != nil && field.Items.Ref != "" {
			field.Items.Types = nil
		}
		field.Description = g.comments[owner[name]+"."+name]
	}
}

func oneOf[T ~string](values ...T) *jsonschema.Schema {
	s := &jsonschema.Schema{Type: "string"}
	for _, v := range values {
		s.Enum = append(s.Enum, string(v))
	}
	return s
}

// readComments collects the comments on types and their fields. Fields are keyed by their JSON
// names.
func (g *generator) readComments(source fs.FS) error {
	files, err := fs.ReadDir(source, "client")
	if err != nil {
		return err
	}
	for _, file := range files {
		text, err := fs.ReadFile(source, "client/"+file.Name())
		if err != nil {
			return err
		}
		tree, err := parser.ParseFile(token.NewFileSet(), file.Name(), text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return fmt.Errorf("read comments: %w", err)
		}
		for _, decl := range tree.Decls {
			if group, ok := decl.(*ast.GenDecl); ok && group.Tok == token.TYPE {
				g.readTypes(group)
			}
		}
	}
	return nil
}

func (g *generator) readTypes(group *ast.GenDecl) {
	for _, spec := range group.Specs {
		t, ok := spec.(*ast.TypeSpec)
		if !ok {
			continue
		}
		g.comments[t.Name.Name] = commentText(group.Doc)
		if s, ok := t.Type.(*ast.StructType); ok {
			g.readFields(t.Name.Name, s)
		}
	}
}

func (g *generator) readFields(name string, s *ast.StructType) {
	for _, f := range s.Fields.List {
		if f.Tag == nil {
			continue
		}
		tag, err := strconv.Unquote(f.Tag.Value)
		if err != nil {
			continue
		}
		key, _, _ := strings.Cut(reflect.StructTag(tag).Get("json"), ",")
		g.comments[name+"."+key] = cmp.Or(commentText(f.Doc), commentText(f.Comment))
	}
}

// commentText returns the text of a comment as a single line.
func commentText(c *ast.CommentGroup) string { return strings.Join(strings.Fields(c.Text()), " ") }
