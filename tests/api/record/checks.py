"""Turns each public item into checks: Rust items that compile only while the item is compatible."""

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, replace

from rustdoc import Json, Unnameable, kind_and_data
from syntax import Syntax, angled, named

# Traits that a program can't name on stable Rust, or has no use for as a bound.
IGNORED_TRAITS = {"Drop", "Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"}


@dataclass(frozen=True)
class Generics:
    """The generic parameters and the `where` clause of a check."""

    parameters: tuple[str, ...] = ()
    predicates: tuple[str, ...] = ()

    def extend(self, syntax: Syntax, generics: Json) -> "Generics":
        return Generics(
            (*self.parameters, *syntax.parameters(generics)),
            (*self.predicates, *syntax.predicates(generics)),
        )

    def declare(self, *texts: str) -> str:
        """The parameters, with the lifetimes that name elided ones if `texts` use them."""
        lifetimes = [name for name in ("'_i", "'_s") if any(name in text for text in texts)]
        return angled(sorted([*lifetimes, *self.parameters], key=lambda each: each[0] != "'"))

    def where(self) -> str:
        return f" where {', '.join(self.predicates)}" if self.predicates else ""

    def function(self, signature: str, body: str, name: str = "f") -> str:
        return f"fn {name}{self.declare(signature, body)}{signature}{self.where()} {{ {body} }}"


def applied(path: str, generics: Json) -> str:
    """A generic item with its own parameters as the arguments."""
    return path + angled(each["name"] for each in named(generics))


def of_export(syntax: Syntax, path: str, item: Json | None) -> Iterator[str]:
    """The checks of one public path. An item's members are checked under its shortest path."""
    if not item:
        yield f"use {path};"
        return
    kind, data = kind_and_data(item["inner"])
    shortest = syntax.workspace.path(syntax.crate, item["id"])
    if kind == "function":
        yield call(syntax, Generics(), path, data)
    elif kind == "constant":
        yield f"const _: {syntax.type(data['type'])} = {path};"
    elif kind == "static":
        yield f"static S: &{syntax.type(data['type'])} = &{path};"
    elif kind in ("struct", "enum", "type_alias"):
        yield from of_type(syntax, path, shortest, kind, item)
    elif kind == "trait" and path == shortest:
        yield from of_trait(syntax, path, data)
    else:
        yield f"use {path};"


def of_type(syntax: Syntax, path: str, shortest: str, kind: str, item: Json) -> Iterator[str]:
    data = item["inner"][kind]
    this = applied(path, data["generics"])
    syntax = replace(syntax, self_type=this)
    generics = Generics().extend(syntax, data["generics"])
    if kind == "type_alias":
        yield generics.function(f"(v: {this}) -> {syntax.type(data['type'])}", "v")
    elif path != shortest:
        yield generics.function(f"(v: {this}) -> {applied(shortest, data['generics'])}", "v")
    elif kind == "enum":
        yield f"use {path};"
        for id in data["variants"]:
            yield variant(syntax, generics, path, syntax.crate.items[id])
    else:
        yield f"use {path};"
        yield from of_struct(syntax, generics, path, item)


def fields(syntax: Syntax, shape: Json | str) -> tuple[dict[str, str], bool]:
    """The public fields of a struct or a variant with their types, and whether there are others."""
    if isinstance(shape, str):
        return {}, False
    kind, data = kind_and_data(shape)
    ids = data if kind == "tuple" else data["fields"]
    items = [syntax.crate.items[id] for id in ids if id is not None]
    has_private = None in ids if kind == "tuple" else data["has_stripped_fields"]
    return {
        each["name"]: syntax.inferred(each["inner"]["struct_field"]) for each in items
    }, has_private


def literal(path: str, shape: Json | str, types: dict[str, str]) -> str:
    """An expression that builds a struct or a variant from all its fields."""
    if isinstance(shape, str):
        return path
    if "tuple" in shape:
        return f"{path}({', '.join(f'any::<{each}>()' for each in types.values())})"
    return f"{path} {{ {', '.join(f'{name}: any::<{each}>()' for name, each in types.items())} }}"


def variant(syntax: Syntax, generics: Generics, enum: str, item: Json) -> str:
    path, shape = f"{enum}::{item['name']}", item["inner"]["variant"]["kind"]
    types, _ = fields(syntax, shape)
    if "non_exhaustive" not in item["attrs"]:
        return generics.function(f"() -> {syntax.self_type}", literal(path, shape, types))
    pattern = "".join(f"{name}: _{name}, " for name in types)
    uses = "".join(f"let _: &{each} = _{name}; " for name, each in types.items())
    return generics.function(
        f"(v: &{syntax.self_type})", f"if let {path} {{ {pattern}.. }} = v {{ {uses}}}"
    )


def of_struct(syntax: Syntax, generics: Generics, path: str, item: Json) -> Iterator[str]:
    this, data = syntax.self_type, item["inner"]["struct"]
    types, has_private = fields(syntax, data["kind"])
    for name, type_ in types.items():
        yield generics.function(f"(v: {this})", f"let _: {type_} = v.{name};")
    if has_private or "non_exhaustive" in item["attrs"]:
        return
    # A struct that has a constructor may gain public fields: see docs/src/stability.md.
    if "plain" in data["kind"] and has_constructor(syntax, item):
        yield generics.function(f"(v: {this}) -> {this}", f"{path} {{ ..v }}")
    else:
        yield generics.function(f"() -> {this}", literal(path, data["kind"], types))


def has_constructor(syntax: Syntax, struct: Json) -> bool:
    """Whether a struct implements `Default`, or has a function without `self` that returns it."""
    for id in struct["inner"]["struct"]["impls"]:
        impl = syntax.crate.items[id]["inner"]["impl"]
        if impl["trait"] and impl["trait"]["path"] != "Default":
            continue
        for member in impl["items"]:
            signature = syntax.crate.items[member]["inner"].get("function", {}).get("sig")
            if signature and signature["output"] and not has_receiver(signature):
                result = syntax.inferred(signature["output"]).removeprefix("Result<")
                if result.startswith(syntax.self_type):
                    return True
    return False


def has_receiver(signature: Json) -> bool:
    return bool(signature["inputs"]) and signature["inputs"][0][0] == "self"


def signature_of(syntax: Syntax, signature: Json, names: list[str]) -> str:
    """`(a: A) -> B`. A borrowed `self` becomes a plain argument, so its lifetime gets a name."""
    inputs = [syntax.type(each) for _, each in signature["inputs"]]
    result = syntax.type(signature["output"]) if signature["output"] else ""
    receiver = signature["inputs"][0][1] if has_receiver(signature) else {}
    if result and "borrowed_ref" in receiver:
        borrowing = replace(syntax, elided=receiver["borrowed_ref"]["lifetime"] or "'_s")
        if (named_result := borrowing.type(signature["output"])) != result:
            inputs[0], result = borrowing.type(receiver), named_result
    arguments = ", ".join(f"{name}: {each}" for name, each in zip(names, inputs))
    return f"({arguments}) -> {result}" if result else f"({arguments})"


def any_closure(type_: Json) -> str | None:
    """An argument for an `impl Fn`, whose type the compiler can't infer for `any()`."""
    for bound in type_.get("impl_trait", []):
        arguments = bound.get("trait_bound", {}).get("trait", {}).get("args") or {}
        if signature := arguments.get("parenthesized"):
            return f"|{', '.join('_' for _ in signature['inputs'])}| any()"
    return None


def call(syntax: Syntax, generics: Generics, path: str, function: Json) -> str:
    """A function with the recorded signature that calls the function."""
    names = [f"a{index}" for index in range(len(function["sig"]["inputs"]))]
    explicit = [each["name"] for each in named(function["generics"]) if each["name"][0] != "'"]
    body = f"{path}{angled(explicit, '::')}({', '.join(names)})"
    qualifier = "const " if function["header"]["is_const"] else ""
    if function["header"]["is_async"]:
        qualifier, body = "async ", f"{body}.await"
    generics = generics.extend(syntax, function["generics"])
    try:
        return qualifier + generics.function(signature_of(syntax, function["sig"], names), body)
    except Unnameable:
        inputs = {
            name: syntax.inferred(each) for name, (_, each) in zip(names, function["sig"]["inputs"])
        }
        for name, (_, each) in zip(names, function["sig"]["inputs"]):
            if inputs[name] == "_" and (closure := any_closure(each)):
                body = re.sub(rf"\b{name}\b", closure, body)
                del inputs[name]
        declared = ", ".join(f"{name}: {each}" for name, each in inputs.items() if each != "_")
        others = "".join(f"let {name} = any(); " for name, each in inputs.items() if each == "_")
        result = syntax.inferred(function["sig"]["output"] or {"tuple": []})
        return generics.function(f"({declared})", f"{others}let _: {result} = {body};")


def member(syntax: Syntax, generics: Generics, owner: str, item: Json) -> str:
    """The use of a function, a constant or a type of an `impl` block or a trait."""
    path = f"{owner}::{item['name']}"
    match kind_and_data(item["inner"]):
        case "function", function:
            return call(syntax, generics, path, function)
        case "assoc_const", constant:
            type_ = replace(syntax, elided="'static").type(constant["type"])
            return generics.function(f"() -> {type_}", path)
    bounds = ["Sized", *map(syntax.bound, item["inner"]["assoc_type"]["bounds"])]
    return generics.function(f"(v: {path}) -> impl {' + '.join(bounds)}", "v")


def of_trait(syntax: Syntax, path: str, trait: Json) -> Iterator[str]:
    this = applied(path, trait["generics"])
    items = [syntax.crate.items[id] for id in trait["items"]]
    user = replace(syntax, self_type="This")
    generics = Generics((f"This: {this}",)).extend(user, trait["generics"])
    yield f"use {path};"
    for item in items:
        yield member(user, generics, f"<This as {this}>", item)
    if trait["is_dyn_compatible"] and not any("assoc_type" in each["inner"] for each in items):
        yield Generics().extend(user, trait["generics"]).function(f"(v: &dyn {this})", "")
    try:
        if trait["bounds"]:
            yield generics.function(f"(v: This) -> impl {user.bounds(trait['bounds'])}", "v")
        yield implementation(syntax, this, trait, [each for each in items if is_required(each)])
        yield implementation(syntax, this, trait, items)
    except Unnameable:
        # The trait is sealed, so programs can't implement it.
        return


def is_required(item: Json) -> bool:
    kind, data = kind_and_data(item["inner"])
    return not data[{"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[kind]]


def implementation(syntax: Syntax, this: str, trait: Json, items: list[Json]) -> str:
    """An implementation of a trait for a type that assumes only what the trait requires."""
    associated = {f"Any{each['name']}": each for each in items if "assoc_type" in each["inner"]}
    parameters = ["Any", *associated]
    predicates = [f"Self: {syntax.bounds(trait['bounds'])}"] if trait["bounds"] else []
    for name, item in associated.items():
        predicates.append(f"{name}: {syntax.bounds(item['inner']['assoc_type']['bounds'])}")
    generics = Generics(tuple(parameters), tuple(predicates)).extend(syntax, trait["generics"])
    implementor = f"Mine<({', '.join(parameters)},)>"
    body = " ".join(definition(syntax, item) for item in items)
    header = f"impl{generics.declare()} {this} for {implementor}{generics.where()}"
    return f"struct Mine<T>(T); {header} {{ {body} }}"


def definition(syntax: Syntax, item: Json) -> str:
    name = item["name"]
    kind, data = kind_and_data(item["inner"])
    if kind == "assoc_type":
        return f"type {name} = Any{name};"
    if kind == "assoc_const":
        return f"const {name}: {syntax.type(data['type'])} = any();"
    generics = Generics().extend(syntax, data["generics"])
    names = ["self" if each == "self" else "_" for each, _ in data["sig"]["inputs"]]
    signature = signature_of(syntax, data["sig"], names)
    result = data["sig"]["output"] or {}
    # `any()` can't stand for an `impl Trait`, whose type nothing would determine.
    body = "std::future::pending()" if "impl_trait" in result else "any()"
    qualifier = "async " if data["header"]["is_async"] else ""
    return qualifier + generics.function(signature, body, name)


def of_impls(syntax: Syntax) -> Iterator[str]:
    """The members of a crate's inherent `impl` blocks, and the traits that each type implements."""
    traits: dict[tuple[str, Generics], list[str]] = defaultdict(list)
    for item in syntax.crate.items.values():
        impl = item["inner"].get("impl")
        if not impl or item["crate_id"] != 0 or impl["blanket_impl"] or impl["is_negative"]:
            continue
        members = [syntax.crate.items[id] for id in impl["items"]]
        header = replace(syntax, elided="'_i")
        try:
            this = header.type(impl["for"])
            inner = replace(syntax, self_type=this)
            generics = impl_generics(inner, impl)
            if not impl["trait"]:
                yield from (member(inner, generics, f"<{this}>", each) for each in members)
            elif impl["trait"]["path"].split("::")[-1] not in IGNORED_TRAITS:
                traits[this, generics].append(
                    implemented(replace(header, self_type=this), impl["trait"], members)
                )
        except Unnameable:
            # Programs can't name the type or the trait.
            continue
    for (this, generics), names in traits.items():
        bounds = " + ".join(sorted(names))
        yield generics.function(f"(v: Box<{this}>) -> Box<impl ?Sized + {bounds}>", "v")


def impl_generics(syntax: Syntax, impl: Json) -> Generics:
    if not impl["is_synthetic"]:
        return Generics().extend(syntax, impl["generics"])
    # Rustdoc's implementations of auto traits leave out the bounds of the type itself.
    _, type_ = kind_and_data(syntax.crate.items[impl["for"]["resolved_path"]["id"]]["inner"])
    return Generics((), tuple(syntax.predicates(impl["generics"]))).extend(
        syntax, type_["generics"]
    )


def implemented(syntax: Syntax, trait: Json, members: list[Json]) -> str:
    """A trait with the associated types of one implementation."""
    types = {each["name"]: each["inner"].get("assoc_type") for each in members}
    return syntax.path(
        trait, [f"{name} = {syntax.type(each['type'])}" for name, each in types.items() if each]
    )
