"""Supports programs that block, such as in `for line in sys.stdin`.

One thread runs all nodes, so none may block it. Blocking functions and their callers, identified by name, are rewritten
as coroutines that yield instead. A program that uses asyncio needs none of this.
"""

import ast
from collections.abc import Iterable
from typing import Any

# The global variable of each module that holds the replacements for blocking functions.
WAITING = "__waiting__"
CALLS = {"time.sleep": "sleep", "select.select": "select", "input": "input", "sys.stdin.read": "read"}
FUNCTIONS = (ast.FunctionDef, ast.Lambda)


def path_of(node: ast.AST) -> str:
    """A name with dots, such as `sys.stdin`."""
    if isinstance(node, ast.Name):
        return getattr(node, "imported", node.id)
    return f"{path_of(node.value)}.{node.attr}" if isinstance(node, ast.Attribute) else "?"


def parse(source: bytes, path: str) -> ast.Module:
    """The syntax tree of a module. After `from sys import stdin`, the name `stdin` has the path `sys.stdin`."""
    tree = ast.parse(source, path)
    imported: dict[str, str] = {}
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            imported |= {name.asname: name.name for name in node.names if name.asname}
        elif isinstance(node, ast.ImportFrom):
            imported |= {name.asname or name.name: f"{node.module}.{name.name}" for name in node.names}
    for node in ast.walk(tree):
        if isinstance(node, ast.Name) and node.id in imported:
            vars(node)["imported"] = imported[node.id]
    return tree


def without_buffer(path: str) -> str:
    return path.replace("sys.stdin.buffer", "sys.stdin")


def is_input(node: ast.AST) -> bool:
    return without_buffer(path_of(node)) == "sys.stdin"


class Names:
    """The names of a project's blocking functions."""

    def __init__(self, trees: Iterable[ast.Module]) -> None:
        self.functions: set[str] = set()
        self.generators: set[str] = set()
        known = [node for tree in trees for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)]
        while new := {node.name for node in known if self.waits(node)} - self.functions:
            self.functions |= new
        for node in known:
            if node.name in self.functions and any(isinstance(inner, (ast.Yield, ast.YieldFrom)) for inner in own(node)):
                self.generators.add(node.name)

    def waits(self, function: ast.AST) -> bool:
        return any(self.primitive(node) or self.called(node) for node in own(function))

    def primitive(self, node: ast.AST) -> str | None:
        """The replacement for an AST node that blocks directly."""
        if isinstance(node, (ast.For, ast.comprehension)) and is_input(node.iter):
            return "lines"
        if not isinstance(node, ast.Call):
            return None
        path = without_buffer(path_of(node.func))
        if path == "sys.stdin.readline" or path == "next" and node.args and is_input(node.args[0]):
            return "readline"
        return CALLS.get(path)

    def called(self, node: ast.AST) -> str | None:
        """The function that an AST node calls, if that function blocks."""
        name = path_of(node.func).split(".")[-1] if isinstance(node, ast.Call) else None
        return name if name in self.functions else None


def own(function: ast.AST) -> Iterable[ast.AST]:
    """The AST nodes of a function, excluding nested functions."""
    rest = list(ast.iter_child_nodes(function))
    while rest:
        node = rest.pop()
        yield node
        if not isinstance(node, FUNCTIONS):
            rest.extend(ast.iter_child_nodes(node))


class Transformer(ast.NodeTransformer):
    """Rewrites the blocking calls of a module."""

    def __init__(self, names: Names) -> None:
        self.names, self.can_wait = names, True

    def visit_FunctionDef(self, node: ast.FunctionDef) -> ast.AST:
        outside, self.can_wait = self.can_wait, node.name in self.names.functions
        self.generic_visit(node)
        can_wait, self.can_wait = self.can_wait, outside
        if not can_wait:
            return node
        fields = {name: getattr(node, name) for name in node._fields}
        return ast.copy_location(ast.AsyncFunctionDef(**fields), node)

    def visit_Lambda(self, node: ast.Lambda) -> ast.AST:
        return node

    def visit_For(self, node: ast.For) -> ast.AST:
        is_lines = self.names.primitive(node)
        is_generated = self.names.called(node.iter) in self.names.generators
        self.generic_visit(node)
        if not self.can_wait or not (is_lines or is_generated):
            return node
        if is_lines:
            node.iter = self.replacement("lines", [node.iter], node.iter)
        elif isinstance(node.iter, ast.Await):
            # Not the result of a call, but the generator that it returns.
            call: Any = node.iter.value
            node.iter = call.args[0]
        fields = {name: getattr(node, name) for name in node._fields}
        return ast.copy_location(ast.AsyncFor(**fields), node)

    def visit_Call(self, node: ast.Call) -> ast.AST:
        primitive, called = self.names.primitive(node), self.names.called(node)
        self.generic_visit(node)
        if not self.can_wait or not (primitive or called):
            return node
        arguments: list[ast.expr] = node.args if primitive else [node]
        if primitive == "readline" and isinstance(node.func, ast.Attribute):
            arguments = [node.func.value]
        return ast.copy_location(ast.Await(self.replacement(primitive or "result", arguments, node)), node)

    def replacement(self, name: str, arguments: list[ast.expr], original: ast.AST) -> Any:
        func = ast.Attribute(ast.Name(WAITING, ast.Load()), name, ast.Load())
        return ast.fix_missing_locations(ast.copy_location(ast.Call(func, arguments, []), original))


def compile_waiting(tree: ast.Module, path: str, names: Names) -> Any:
    """The code of a module, which is a coroutine if the module itself waits."""
    changed = ast.fix_missing_locations(Transformer(names).visit(tree))
    return compile(changed, path, "exec", flags=ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
