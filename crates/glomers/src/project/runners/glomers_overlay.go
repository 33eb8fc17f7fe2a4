// Writes a file for `go test -overlay`, with which the project marks the calls from its test code.
// It needs no types, and moves no line. The argument is the folder for its results.
//
// A project may be as old as Go 1.16, whose language then applies to this file too.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sort"
	"strings"
)

// The package with the marks, which the overlay adds to each module.
const markPackage = "glomers_marks"

var (
	root         = realPath(os.Getenv("GLOMERS_PROJECT"))
	testCode     = regexp.MustCompile(os.Getenv("GLOMERS_TEST_CODE"))
	dependencies = regexp.MustCompile(os.Getenv("GLOMERS_DEPENDENCIES"))
	positions    = token.NewFileSet()
	// The overlay: from the path of a file to that of its replacement.
	replacements = map[string]string{}
)

type source struct {
	path       string
	text       []byte
	syntax     *ast.File
	isTestCode bool
	edits      []edit
}

// An edit replaces a number of bytes, which may be zero.
type edit struct {
	offset, length int
	text           string
}

func main() {
	modules, err := exec.Command("go", "list", "-m", "-f", "{{.Path}}\t{{.Dir}}").Output()
	check(err)
	for _, line := range strings.Split(string(modules), "\n") {
		if fields := strings.SplitN(line, "\t", 2); len(fields) == 2 && fields[1] != "" {
			markModule(fields[0], fields[1])
		}
	}
	text, err := json.Marshal(map[string]interface{}{"Replace": replacements})
	check(err)
	check(os.WriteFile(filepath.Join(os.Args[1], "overlay.json"), text, 0o644))
}

func markModule(module, folder string) {
	sources := readModule(folder)
	// Only a function that test code names can be called by it. The others stay as fast as they are.
	named := map[string]bool{}
	testFiles := "package " + markPackage + "\n\nvar testFiles = map[string]bool{\n"
	hasHandlers := false
	for _, file := range sources {
		if file.isTestCode {
			hasHandlers = file.markHandlers(named) || hasHandlers
			testFiles += fmt.Sprintf("\t%q: true,\n", strings.TrimPrefix(file.path, folder+"/"))
		}
	}

	for _, file := range sources {
		if !file.isTestCode {
			file.markFunctions(named)
		}
		if len(file.edits) > 0 {
			file.insert(file.syntax.Name.End(), fmt.Sprintf("; import %q", module+"/"+markPackage))
			replace(file.path, file.edited())
		}
	}

	data, marks := os.Getenv("GLOMERS_DATA_DIR"), filepath.Join(folder, markPackage)
	replace(filepath.Join(marks, "files.go"), []byte(testFiles+"}\n"))
	replacements[filepath.Join(marks, "marks.go")] = filepath.Join(data, "glomers_marks.go")
	if hasHandlers {
		replacements[filepath.Join(marks, "handlers.go")] = filepath.Join(data, "glomers_handlers.go")
	}
}

// The compiler reports the files that can't be parsed. An overlay can't replace those with cgo.
func readModule(folder string) (sources []*source) {
	check(filepath.WalkDir(folder+"/", func(path string, entry fs.DirEntry, err error) error {
		own := strings.TrimPrefix(realPath(path), root+"/")
		if err != nil || entry.IsDir() && path != folder+"/" && isForeign(path, own) {
			return filepath.SkipDir
		}
		if entry.IsDir() || !strings.HasSuffix(path, ".go") {
			return nil
		}
		text, _ := os.ReadFile(path)
		syntax, err := parser.ParseFile(positions, path, text, parser.ParseComments)
		if err == nil && !bytes.Contains(text, []byte(`import "C"`)) {
			sources = append(sources, &source{path, text, syntax, testCode.MatchString(own), nil})
		}
		return nil
	}))
	return sources
}

func isForeign(folder, own string) bool {
	_, err := os.Stat(filepath.Join(folder, "go.mod"))
	return err == nil || dependencies.MatchString(own+"/")
}

// Turns `handler.ServeHTTP(w, r)` into a marked request, and adds the file's identifiers to `named`.
func (file *source) markHandlers(named map[string]bool) bool {
	ast.Inspect(file.syntax, func(node ast.Node) bool {
		if identifier, ok := node.(*ast.Ident); ok {
			named[identifier.Name] = true
		}
		if statement, ok := node.(*ast.ExprStmt); ok {
			call, _ := statement.X.(*ast.CallExpr)
			if call != nil && len(call.Args) == 2 && selects(call.Fun, "ServeHTTP") {
				file.insert(call.Pos(), markPackage+".Serve(")
				file.edits = append(file.edits, edit{positions.Position(call.Lparen).Offset, 1, ", "})
			}
		}
		return true
	})
	return len(file.edits) > 0
}

func selects(expression ast.Expr, name string) bool {
	selector, ok := expression.(*ast.SelectorExpr)
	return ok && selector.Sel.Name == name
}

func (file *source) markFunctions(named map[string]bool) {
	for _, declaration := range file.syntax.Decls {
		function, ok := declaration.(*ast.FuncDecl)
		if ok && function.Body != nil && named[function.Name.Name] && !isSpecial(function) {
			name, result := nameOf(function), file.nameError(function.Type.Results)
			file.insert(function.Body.Lbrace+1, fmt.Sprintf(" defer %s.Begin(%q).End(%s);", markPackage, name, result))
		}
	}
}

// A directive such as `go:nosplit` may forbid further calls.
func isSpecial(function *ast.FuncDecl) bool {
	hasDirective := false
	if function.Doc != nil {
		for _, comment := range function.Doc.List {
			hasDirective = hasDirective || strings.HasPrefix(comment.Text, "//go:no")
		}
	}
	return hasDirective || function.Name.Name == "init"
}

// `Pay`, or `Account.Pay` for a method.
func nameOf(function *ast.FuncDecl) string {
	receiver := ""
	if function.Recv != nil && len(function.Recv.List) > 0 {
		ast.Inspect(function.Recv.List[0].Type, func(node ast.Node) bool {
			if identifier, ok := node.(*ast.Ident); ok && receiver == "" {
				receiver = identifier.Name + "."
			}
			return true
		})
	}
	return receiver + function.Name.Name
}

// Returns the address of the last result if that is an error, and names the results if necessary.
func (file *source) nameError(results *ast.FieldList) string {
	const name = "glomersError"
	if results == nil || len(results.List) == 0 {
		return "nil"
	}
	last := results.List[len(results.List)-1]
	if kind, ok := last.Type.(*ast.Ident); !ok || kind.Name != "error" {
		return "nil"
	}
	if len(last.Names) > 0 {
		own := last.Names[len(last.Names)-1]
		if own.Name != "_" {
			return "&" + own.Name
		}
		file.edits = append(file.edits, edit{positions.Position(own.Pos()).Offset, 1, name})
		return "&" + name
	}

	if !results.Opening.IsValid() {
		file.insert(last.Pos(), "(")
		file.insert(last.End(), ")")
	}
	for _, field := range results.List[:len(results.List)-1] {
		file.insert(field.Pos(), "_ ")
	}
	file.insert(last.Pos(), name+" ")
	return "&" + name
}

func (file *source) insert(at token.Pos, text string) {
	file.edits = append(file.edits, edit{positions.Position(at).Offset, 0, text})
}

func (file *source) edited() (text []byte) {
	sort.SliceStable(file.edits, func(i, j int) bool { return file.edits[i].offset < file.edits[j].offset })
	done := 0
	for _, edit := range file.edits {
		text = append(append(text, file.text[done:edit.offset]...), edit.text...)
		done = edit.offset + edit.length
	}
	return append(text, file.text[done:]...)
}

func replace(path string, text []byte) {
	replacements[path] = filepath.Join(os.Args[1], fmt.Sprintf("%d.go", len(replacements)))
	check(os.WriteFile(replacements[path], text, 0o644))
}

func realPath(path string) string {
	path, _ = filepath.Abs(path)
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	return path
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
