// Marks each outermost call from test code into the project. For that, it replaces the functions that
// the project exports with proxies, and so the methods of its classes and objects.
"use strict";

const { existsSync, readFileSync } = require("node:fs");
const Module = require("node:module");
const path = require("node:path");
const { pathToFileURL } = require("node:url");
const { isAsyncFunction, isModuleNamespaceObject, isPromise, isProxy } = require("node:util").types;
const vm = require("node:vm");
const { isMainThread } = require("node:worker_threads");
const { Mark, isPrepared } = require("./glomers_marks.cjs");
const { callersOf, listeners } = require("./glomers_modules.cjs");
const { kindOf, withOpenExports } = require("./glomers_sources.cjs");

/** How deep an exported object is searched for functions. */
const MAX_DEPTH = 2;
const MAX_CAUSES = 8;

/** The names of the classes that the project declares. Any other class is a library's. */
const ownClasses = new Set(["", "default", "_default"]);
/** Those of its asynchronous functions. */
const ownFunctions = new Set();
/** @type {Set<string>} The texts of its files. */
const ownCode = new Set();
/** @type {WeakMap<Function, Function>} */
const proxies = new WeakMap();
const visited = new WeakSet();
/** @type {WeakMap<Function, boolean>} Whether the last call of a function has returned a promise. */
const returnsPromise = new WeakMap();
/** @type {WeakMap<Promise<unknown>, Promise<unknown>>} A function may return one promise many times. */
const followers = new WeakMap();

/** Its message, and then its type and its causes. */
function describe(error) {
  const lines = [String(error?.message ?? error).replace(/\s+/g, " ")];
  for (let each = error; each?.message !== undefined && lines.length <= MAX_CAUSES; each = each.cause ?? each.parent) {
    lines.push(`${each.name} ${each.code ?? ""}: ${each.message}`);
  }
  return lines.join("\n");
}

/**
 * Ends a mark with the call. The test gets the result only once the reply has arrived.
 *
 * @param {Mark} mark
 * @param {Function} target
 * @param {() => any} call
 * @param {any} realm
 */
function finish(mark, target, call, realm) {
  let result;
  try {
    result = call();
  } catch (error) {
    mark.end(202);
    throw error;
  }
  // Calling `then` of anything else could start a lazy query, and a follower would lack its methods.
  const isPlain = isPromise(result) && result.constructor.name === "Promise" && Object.keys(result).length === 0;
  returnsPromise.set(target, isPlain);
  if (!isPlain || followers.has(result)) {
    mark.end(202);
    return followers.get(result) ?? result;
  }

  const onValue = (value) => mark.end(200)?.then(() => value) ?? visitInstance(value, realm);
  const onError = (error) => {
    const rethrow = () => {
      throw error;
    };
    return mark.end(500, describe(error))?.then(rethrow) ?? rethrow();
  };
  followers.set(result, result.then(onValue, onError));
  return followers.get(result);
}

/** @param {Function} callee */
function isOutermost(callee) {
  const [caller] = callersOf(callee, 1);
  return kindOf(caller?.file ?? "") === "test" && callersOf(callee, 100).every((it) => kindOf(it.file) !== "project");
}

/**
 * @param {Function} target
 * @param {string} name
 * @param {any} realm
 */
function withMarks(target, name, realm) {
  function apply(_, self, values) {
    const call = () => visitInstance(Reflect.apply(target, self, values), realm);
    if (!isPrepared() || !isOutermost(apply)) {
      return Reflect.apply(target, self, values);
    }
    visitInstance(self, realm);
    if (returnsPromise.get(target) === false) {
      return call();
    }
    const mark = new Mark();
    if (!mark.isConnected && !isAsyncFunction(target) && !returnsPromise.has(target)) {
      return call();
    }
    const begun = () => finish(mark, target, call, realm);
    return mark.begin(name)?.then(begun) ?? begun();
  }
  return new Proxy(target, { apply });
}

const isClass = (value) => /^[A-Z]/.test(value.name) || Function.prototype.toString.call(value).startsWith("class");

/**
 * A function with properties is usually an application or a client of a library. Frameworks such as
 * NestJS find the metadata of a method by its identity.
 *
 * @param {Function} value
 * @param {any} realm
 */
function mustStay(value, realm) {
  const isNative = Function.prototype.toString.call(value).endsWith("{ [native code] }");
  const hasData = Object.keys(value).length > 0 || realm.Reflect.getOwnMetadataKeys?.(value).length > 0;
  return isNative || isClass(value) || hasData;
}

/**
 * The value with marks, if it is a function.
 *
 * @param {any} value
 * @param {string} name
 * @param {any} realm
 */
function marked(value, name, realm) {
  if (typeof value === "function" && !proxies.has(value)) {
    proxies.set(value, mustStay(value, realm) ? value : withMarks(value, name, realm));
  }
  return proxies.get(value) ?? value;
}

/** Whether an object is a class of the project, the prototype or an instance of one, or plain. */
function isOwn(object) {
  if (typeof object === "function") {
    return !isClass(object) || ownClasses.has(object.name);
  }
  const prototype = Object.getPrototypeOf(object);
  const constructorOf = (it) => Object.getOwnPropertyDescriptor(it, "constructor")?.value;
  const type = constructorOf(object) ?? (prototype && constructorOf(prototype));
  const isPlain = !constructorOf(object) && (!prototype || !Object.getPrototypeOf(prototype));
  return isPlain || (typeof type === "function" && ownClasses.has(type.name) && type.name !== "Object");
}

/** Gives marks to the methods of an object that `isWanted` accepts, and to those of its members. */
function visit(object, realm, depth, isWanted = () => true) {
  const isClassOrObject = typeof object === "function" ? isClass(object) : typeof object === "object" && object;
  if (!isClassOrObject || depth > MAX_DEPTH || visited.has(object) || isProxy(object) || !isOwn(object)) {
    return;
  }
  visited.add(object);
  const owner = typeof object === "function" ? object.name : object.constructor?.name;
  const prefix = owner && owner !== "Object" ? `${owner}.` : "";
  for (const [key, { value, writable }] of Object.entries(Object.getOwnPropertyDescriptors(object))) {
    if (key !== "constructor") {
      visit(value, realm, key === "prototype" ? depth : depth + 1);
      if (writable && typeof value === "function" && isWanted(value, key)) {
        object[key] = marked(value, prefix + key, realm);
      }
    }
  }
  const prototype = Object.getPrototypeOf(object);
  if (prototype && Object.getPrototypeOf(prototype)) {
    visit(prototype, realm, depth);
  }
}

/** A compiler changes the text of a function, but not its name. */
function isOwnFunction(value, name) {
  const text = Function.prototype.toString.call(value);
  return ownFunctions.has(name) || [...ownCode].some((code) => code.includes(text));
}

/** A constructor or a factory gives an object further functions. Those that the test has passed in must stay. */
function visitInstance(object, realm) {
  visit(object, realm, MAX_DEPTH, isOwnFunction);
  return object;
}

/** @param {string} file */
function learnNames(file) {
  const code = existsSync(file) ? readFileSync(file, "utf8") : "";
  ownCode.add(code);
  for (const [, name] of code.matchAll(/\b(?:class|function)\s+([A-Z]\w*)/g)) {
    ownClasses.add(name);
  }
  for (const [, before, after] of code.matchAll(/(\w+)\s*[:=]\s*async\b|\basync\s+(?:function\s+)?(\w+)/g)) {
    ownFunctions.add(before ?? after);
  }
}

/** The exports by their names, without those of an unfinished cycle of imports. */
function entriesOf(exports) {
  return Object.getOwnPropertyNames(exports).flatMap((key) => {
    try {
      return [[key, exports[key]]];
    } catch {
      return [];
    }
  });
}

/** Compilers turn the exports of an ES module into getters, which may not be configurable. */
function markGetters(module, realm) {
  const descriptors = Object.getOwnPropertyDescriptors(module.exports);
  const changed = [];
  for (const [key, value] of entriesOf(module.exports).filter(([key]) => descriptors[key].get)) {
    visit(value, realm, 1);
    const { get } = descriptors[key];
    const name = key === "default" ? value?.name : key;
    if (marked(value, name, realm) !== value) {
      descriptors[key].get = () => marked(get(), name, realm);
      changed.push(key);
    }
  }
  if (changed.every((key) => descriptors[key].configurable)) {
    changed.forEach((key) => Object.defineProperty(module.exports, key, descriptors[key]));
  } else {
    module.exports = Object.create(Object.getPrototypeOf(module.exports), descriptors);
  }
}

listeners.push((file, module, realm) => {
  const { exports } = module;
  if (kindOf(file) !== "project" || Object(exports) !== exports || isModuleNamespaceObject(exports)) {
    return;
  }
  learnNames(file);
  visit(exports, realm, 0);
  if (typeof exports === "function") {
    module.exports = marked(exports, exports.name || path.parse(file).name, realm);
  } else if (!isProxy(exports) && (exports.__esModule || exports[Symbol.toStringTag] === "Module")) {
    markGetters(module, realm);
  }
});

/** An ES module of the project calls it at its end. `evaluate` runs code in that module's scope. */
function markModule(file, exports, realm, evaluate) {
  learnNames(file);
  for (const [key, value] of entriesOf(exports)) {
    visit(value, realm, 1);
    for (const name of typeof value === "function" ? [key, value.name] : []) {
      try {
        if (/^\w+$/.test(name) && evaluate(name) === value) {
          evaluate(`${name} = glomersValue`, marked(value, name, realm));
        }
      } catch {
        // It is a constant or an import, or has another name in the module.
      }
    }
  }
}

// Jest's support for ES modules.
if (vm.SourceTextModule) {
  vm.SourceTextModule = class SourceTextModule extends vm.SourceTextModule {
    constructor(code, options) {
      const file = options?.identifier ?? "";
      const initializeImportMeta = (meta, ...rest) => {
        options?.initializeImportMeta?.(meta, ...rest);
        meta.glomers = markModule;
      };
      const isProject = kindOf(file) === "project";
      super(isProject ? withOpenExports(code, file, file) : code, { ...options, initializeImportMeta });
    }
  };
}

/** Call it before Node.js itself imports any tests. Its hooks cost a thread, so only ES modules get them. */
exports.markImports = () => {
  const manifest = existsSync("package.json") ? readFileSync("package.json", "utf8") : "";
  const tests = [process.env.GLOMERS_TESTS, ...process.argv].join("\n");
  if (isMainThread && Module.register && (/"type"\s*:\s*"module"/.test(manifest) || /\.m[jt]s\b/.test(tests))) {
    globalThis[Symbol.for("glomers")] = markModule;
    Module.register(pathToFileURL(require.resolve("./glomers_sources.cjs")));
  }
};
