package main

import (
	"fmt"
	"go/constant"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// program collects one declaration for each thing that a user of the packages may rely on.
type program struct {
	imports map[string]string // import path to local name
	body    strings.Builder
}

func generate(packages []*types.Package) string {
	p := &program{imports: map[string]string{}}
	for _, pkg := range packages {
		for _, name := range pkg.Scope().Names() {
			if object := pkg.Scope().Lookup(name); object.Exported() {
				p.useObject(object)
			}
		}
	}
	var header strings.Builder
	header.WriteString("package apiuse\n\n")
	for _, path := range slices.Sorted(maps.Keys(p.imports)) {
		fmt.Fprintf(&header, "import %s %q\n", p.imports[path], path)
	}
	return header.String() + "\n" + p.body.String()
}

// hidden is the local name of every package that other modules cannot import.
const hidden = "hiddenPackage"

func (p *program) qualify(pkg *types.Package) string {
	if unsupported.MatchString(pkg.Path()) {
		return hidden
	}
	if p.imports[pkg.Path()] == "" {
		p.imports[pkg.Path()] = fmt.Sprintf("%s_%d", pkg.Name(), len(p.imports))
	}
	return p.imports[pkg.Path()]
}

func (p *program) format(t types.Type) string { return types.TypeString(t, p.qualify) }

var (
	// generatedName matches a result name that the compiler invented, such as #rv1.
	generatedName = regexp.MustCompile(`#rv\d+`)
	// unexportedType matches a type that a program outside its package cannot name.
	unexportedType = regexp.MustCompile(`\w_\d+\.[a-z]|` + hidden)
)

// declare adds a line to the program, unless the line would have to name an unexported type.
func (p *program) declare(format string, args ...any) {
	line := fmt.Sprintf(format+"\n", args...)
	if !unexportedType.MatchString(line) {
		p.body.WriteString(generatedName.ReplaceAllString(line, "_"))
	}
}

func (p *program) useObject(object types.Object) {
	name := p.qualify(object.Pkg()) + "." + object.Name()
	switch object := object.(type) {
	case *types.Const:
		p.useConst(name, object)
	case *types.Var:
		p.declare("var _ *%s = &%s", p.format(object.Type()), name)
	case *types.Func:
		p.useFunc(name, object.Signature())
	case *types.TypeName:
		p.useType(name, object.Type())
	}
}

func (p *program) useConst(name string, c *types.Const) {
	basic, ok := c.Type().(*types.Basic)
	if ok && basic.Info()&types.IsUntyped != 0 {
		// apidiff compares the values of untyped constants.
		p.declare("const _ = %s", name)
		return
	}
	p.declare("const _ %s = %s", p.format(c.Type()), name)
	if _, named := c.Type().(*types.Named); named && c.Val().Kind() != constant.Float {
		// A changed value makes the key false appear twice, which does not compile.
		p.declare("var _ = map[bool]int{false: 0, %s == %s: 1}", name, c.Val().ExactString())
	}
}

// useFunc assigns a function to a variable of its type. A generic function is instantiated inside
// a function with the same type parameters.
func (p *program) useFunc(name string, signature *types.Signature) {
	params, args := p.typeParams(signature.TypeParams())
	plain := types.NewSignatureType(nil, nil, nil, signature.Params(), signature.Results(), signature.Variadic())
	p.declare("func _%s() { var _ %s = %s%s }", params, p.format(plain), name, args)
}

// typeParams formats a list of type parameters for a declaration and for an instantiation.
func (p *program) typeParams(list *types.TypeParamList) (params, args string) {
	if list.Len() == 0 {
		return "", ""
	}
	var declared, names []string
	for param := range list.TypeParams() {
		declared = append(declared, param.Obj().Name()+" "+p.format(param.Constraint()))
		names = append(names, param.Obj().Name())
	}
	return "[" + strings.Join(declared, ", ") + ",]", "[" + strings.Join(names, ", ") + "]"
}

func (p *program) useType(name string, t types.Type) {
	var params, args string
	if named, ok := t.(*types.Named); ok {
		params, args = p.typeParams(named.TypeParams())
	}
	p.declare("func _%s(v %s%s) {", params, name, args)
	switch underlying := t.Underlying().(type) {
	case *types.Struct:
		for field := range underlying.Fields() {
			if field.Exported() {
				p.declare("\tvar _ *%s = &v.%s", p.format(field.Type()), field.Name())
			}
		}
	case *types.Interface:
		if !slices.ContainsFunc(slices.Collect(underlying.Methods()), func(m *types.Func) bool { return !m.Exported() }) {
			// Implementations outside the module must still satisfy the interface.
			p.declare("\tv = *new(%s)", p.format(underlying))
		}
	default:
		p.declare("\t_ = (*%s)(&v)", p.format(underlying))
	}
	if types.Comparable(t) {
		p.declare("\t_ = v == v")
	}
	p.useMethods("v", t)
	p.useMethods("&v", types.NewPointer(t))
	p.declare("}")
}

func (p *program) useMethods(value string, t types.Type) {
	for method := range types.NewMethodSet(t).Methods() {
		if method.Obj().Exported() {
			signature := strings.TrimPrefix(p.format(method.Type()), "func")
			p.declare("\tvar _ interface{ %s%s } = %s", method.Obj().Name(), signature, value)
		}
	}
}
