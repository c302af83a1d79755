package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
)

// mutation is a change to one term.
type mutation struct {
	name   string
	prefix string // code that applies the change to the following operand if mutant %d is active
}

// A term is dropped by giving it the value that has no effect. That is true in a conjunction, and false
// in a disjunction. A condition of one term becomes false, which removes its branch.
var (
	negate    = mutation{"negate", "(activeMutant == %d) != "}
	makeTrue  = mutation{"drop", "activeMutant == %d || "}
	makeFalse = mutation{"drop", "activeMutant != %d && "}
)

// mutant is a mutation of a particular term.
type mutant struct {
	mutation
	term     string
	position token.Position // start of the term
	end      int            // byte offset after the term
}

func (m mutant) String() string { return fmt.Sprintf("%s: %s %s", m.position, m.name, m.term) }

// errorCheck matches the conditions that only pass on an error, and so are no decisions.
var errorCheck = regexp.MustCompile(`^(err|\w+Err) != nil$`)

// collector gathers the mutants of one file.
type collector struct {
	positions *token.FileSet
	mutants   []mutant
}

// mutantsOf returns two mutants for each term in a file. Terms are the operands of && and ||, the
// conditions of if statements and switch cases, and the comparisons that functions return.
func mutantsOf(path string) ([]mutant, error) {
	c := collector{positions: token.NewFileSet()}
	file, err := parser.ParseFile(c.positions, path, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	ast.Inspect(file, c.visit)
	slices.SortStableFunc(c.mutants, func(a, b mutant) int { return cmp.Compare(a.position.Offset, b.position.Offset) })
	return c.mutants, nil
}

func (c *collector) visit(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.GenDecl:
		return node.Tok != token.CONST // a constant cannot depend on the active mutant
	case *ast.BinaryExpr:
		switch node.Op {
		case token.LAND:
			c.add(makeTrue, node.X, node.Y)
		case token.LOR:
			c.add(makeFalse, node.X, node.Y)
		}
	case *ast.IfStmt:
		c.addBranches(node.Cond)
	case *ast.SwitchStmt:
		if node.Tag == nil {
			for _, clause := range node.Body.List {
				c.addBranches(clause.(*ast.CaseClause).List...)
			}
		}
	case *ast.ReturnStmt:
		for _, result := range node.Results {
			if isBoolean(result) {
				c.add(makeTrue, result)
			}
		}
	}
	return true
}

func (c *collector) addBranches(conditions ...ast.Expr) {
	for _, condition := range conditions {
		if !errorCheck.MatchString(types.ExprString(condition)) {
			c.add(makeFalse, condition)
		}
	}
}

// add records the mutants of the expressions that are single terms. visit reaches the terms of the others.
func (c *collector) add(drop mutation, expressions ...ast.Expr) {
	for _, e := range expressions {
		if isCompound(e) {
			continue
		}
		for _, change := range []mutation{drop, negate} {
			c.mutants = append(c.mutants, mutant{
				mutation: change,
				term:     types.ExprString(e),
				position: c.positions.Position(e.Pos()),
				end:      c.positions.Position(e.End()).Offset,
			})
		}
	}
}

// isCompound reports whether e joins several terms.
func isCompound(e ast.Expr) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.UnaryExpr:
		return isCompound(e.X)
	case *ast.BinaryExpr:
		return e.Op == token.LAND || e.Op == token.LOR
	}
	return false
}

// isBoolean reports whether e is a comparison or a negation.
func isBoolean(e ast.Expr) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.UnaryExpr:
		return e.Op == token.NOT
	case *ast.BinaryExpr:
		return e.Op.Precedence() == token.EQL.Precedence()
	}
	return false
}

// instrument returns the source of the file at path with its mutants compiled in. A mutant takes effect
// if the variable activeMutant is its index plus one. Line numbers do not change.
func instrument(path string, source []byte, mutants []mutant) []byte {
	insertions := map[int]string{} // by byte offset
	for i, m := range mutants {
		if m.position.Filename == path {
			insertions[m.position.Offset] += "(" + fmt.Sprintf(m.prefix, i+1) + "("
			insertions[m.end] += "))"
		}
	}
	var changed []byte
	for offset, b := range source {
		changed = append(changed, insertions[offset]...)
		changed = append(changed, b)
	}
	return changed
}
