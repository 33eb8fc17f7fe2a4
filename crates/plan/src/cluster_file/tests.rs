use std::time::Duration;

use serde_json::json;

use super::template::{Names, Scope, Template};
use super::*;
use crate::{Plan, numbered_nodes};

const CLIENT: &str = "[client]\nrun = 'client'\n";

fn parse(servers: &str) -> Result<Definition, Mistake> {
    parse::definition(&format!("version = 1\n{servers}\n{CLIENT}"), "")
}

/// Calls `expand` for the second of three nodes.
fn on_second_node<T>(text: &str, expand: impl Fn(&Template, Scope<'_>) -> T) -> T {
    let scope = Scope {
        nodes: &numbered_nodes(3),
        index: 1,
        role: &(0..3),
        ..Scope::without_nodes(Path::new("/my files"))
    };
    expand(&Template::parse(text, Names::default()).expect("the template is valid"), scope)
}

#[test]
fn placeholders_are_replaced_and_other_braces_are_kept() {
    let ip = |index| glomers_world::node_address(index).expect("there are three nodes");
    let unchanged = r#"jetstream { dir: "a" } {"a":{"b":1}} ${node} {port: 1} {a,b} }{"#;
    for (template, expected) in [
        ("{node} {number}/{count} {majority} {first.node}", "n1 2/3 2 n0".to_owned()),
        (
            "{ip} {first.ip} {here}",
            format!("{} {} /glomers-root/my_20files.glomers-escaped", ip(1), ip(0)),
        ),
        ("{each:{node}=x}", "n0=x,n1=x,n2=x".to_owned()),
        ("[{others:{ip}}]", format!("[{},{}]", ip(0), ip(2))),
        ("{each:id.{number}\n}end", "id.1\nid.2\nid.3\nend".to_owned()),
        (r#"{others:{"id":"{node}"}}"#, r#"{"id":"n0"},{"id":"n2"}"#.to_owned()),
        ("{{node}} {{typo}}", "{node} {typo}".to_owned()),
        (unchanged, unchanged.to_owned()),
    ] {
        assert_eq!(on_second_node(template, Template::text), expected);
    }
}

#[test]
fn commands_are_split_as_in_a_shell_but_values_are_not() {
    for (line, expected) in [
        ("a  b\n  c \\\n d", &["a", "b", "c", "d"][..]),
        (r#"a 'b "c' "d \" \n" '' e\ f '&&'"#, &["a", "b \"c", "d \" \\n", "", "e f", "&&"]),
        (
            "{here}/run {others:--join {node} }",
            &["/glomers-root/my_20files.glomers-escaped/run", "--join", "n0", "--join", "n2"],
        ),
    ] {
        assert_eq!(on_second_node(line, Template::words).expect("the line is valid"), expected);
    }
}

/// Lints a file whose server has the command `line`, which starts at line 4, column 1.
fn lint(line: &str) -> Result<Vec<Mistake>, Mistake> {
    let text = format!("version = 1\n[server.a]\nrun = '''\n{line} '''\n{CLIENT}");
    ClusterFile::parse("a.toml", &text, "")?.lint()
}

#[test]
fn a_comment_in_a_command_is_an_error() {
    for (line, position) in [
        ("a\n  # --serializable\n  --b", (5, 3)),
        ("a '# b' c#d #e", (4, 13)),
        ("a {each:{node}#1 }{{ip}} é # b", (4, 28)),
    ] {
        let mistake = lint(line).expect_err(line);
        assert!(mistake.problem.contains("comment needs a shell"), "{line}: {mistake}");
        assert_eq!((mistake.line, mistake.column), position, "{line}");
    }
}

#[test]
fn shell_syntax_that_may_be_an_argument_gets_one_warning() {
    for (line, word, column) in [
        ("a >log", ">log", 3),
        ("a 2>/dev/null <input", "2>/dev/null", 4),
        ("a &> log", "&>", 3),
        ("a b; c", "b;", 4),
        ("a b&&c", "b&&c", 4),
        ("a b|c", "b|c", 4),
        ("a ~/data", "~/data", 3),
        ("a --dir=$HOME", "--dir=$HOME", 9),
        (r#"a '$b' "${HOME}/c""#, "${HOME}/c", 9),
        ("a $(hostname)", "$(hostname)", 3),
        ("a `hostname`", "`hostname`", 3),
    ] {
        let warnings = lint(line).expect(line);
        let [warning] = &warnings[..] else { panic!("{line}: {warnings:?}") };
        assert!(warning.problem.starts_with(&format!("`{word}` is passed literally")), "{warning}");
        assert_eq!((warning.line, warning.column), (4, column), "{line}");
    }
}

#[test]
fn quoted_shell_syntax_and_ordinary_arguments_get_no_warning() {
    for line in [
        r#"a '#' \# "b #" c#d '>e' "f;g" \$h '$i' '~' j~ "^k$""#,
        r#"sh -ec "echo $HOME `date` >log""#,
        "env A=b c -cp lib/* listen_addresses=*",
        "./a=b",
    ] {
        assert_eq!(lint(line), Ok(Vec::new()), "{line}");
    }
}

#[test]
fn the_first_node_has_overrides_and_servers_of_its_own() {
    let definition = parse(
        "[server.db]\nfirst.files.standby = false\nfirst.env.ROLE = 'primary'\nrun = 'db'\n\
         files = { standby = '', conf = '' }\nready = { port = 1, after = '2s' }\n\
         [server.arbiter]\nfirst.run = 'arbiter'",
    )
    .expect("the file is valid");
    let describe = |index| -> Vec<String> {
        let servers = definition.servers_on(index).map(|(server, _, settings)| {
            let names = settings.files.keys().chain(settings.environment.variables.keys());
            format!("{} {:?}", server.name, names.collect::<Vec<_>>())
        });
        servers.collect()
    };
    assert_eq!(describe(0), [r#"db ["conf", "ROLE"]"#, "arbiter []"]);
    assert_eq!(describe(1), [r#"db ["conf", "standby"]"#]);
    assert_eq!(definition.roles[0].servers[0].first.ready.after, Duration::from_secs(2));
}

#[test]
fn mistakes_have_a_line_and_a_column() {
    for (lines, position, expected) in [
        ("redy = 'a'", (3, 1), "Did you mean `ready`?"),
        ("run = ['a']", (3, 7), "expected a string"),
        ("run = '''a\n  --name {nod}'''", (4, 10), "Did you mean `node`?"),
        ("run = 'a {each:{ip}'", (3, 10), "no closing"),
        ("run = 'a {each:{others:x}}'", (3, 10), "another list"),
        ("run = 'a && b'", (3, 10), "`&&` needs a shell"),
        ("run = 'a 2>&1'", (3, 11), "`2>&1` needs a shell"),
        ("run = 'RUST_LOG=debug a'", (3, 16), "the key `env.RUST_LOG`"),
        ("prepare = 'A={here}/b c'", (3, 13), "the key `env.A`"),
        ("run = '''a\n  # don't'''", (4, 3), "comment needs a shell"),
        ("run = 'a \"b'", (3, 7), "unclosed \""),
        ("run = ' '", (3, 7), "is empty"),
        ("prepare = 'a {node}'", (3, 11), "only placeholder"),
        ("files.a.conf = ''", (3, 7), "needs quotes"),
        ("files.'../a' = ''", (3, 7), "in the node's directory"),
        ("first.files.a = false", (3, 17), "expected a string"),
        ("first.prepare = 'a'", (3, 7), "not a key"),
        ("ready = 'ready'", (3, 9), "a table such as"),
        ("ready.port = 65536", (3, 14), "from 1 to 65535"),
        ("ready.after = 5", (3, 15), "with its unit"),
        ("ready.timeout = '5s'", (3, 17), "no effect"),
        ("env.A = 'b'", (2, 9), "needs a command"),
        ("run = 'a'\nfiles.x = ''\n[server.b]\nfiles.x = ''", (6, 7), "`a` also has"),
        ("run = 'a'\n[server.glomers]", (4, 9), "can't be `glomers`"),
    ] {
        let mistake = parse(&format!("[server.a]\n{lines}")).expect_err(lines);
        assert!(mistake.problem.contains(expected), "{lines}: {mistake}");
        assert_eq!((mistake.line, mistake.column), position, "{lines}: {mistake}");
    }
    for (text, expected) in [
        (CLIENT, "`version = 4`"),
        ("future = true\nversion = 5", "newer version of Glomers"),
        ("version = 1\n[server]\nrun = 'a'", "under [server.NAME]"),
        ("version = 1\n[server.a]\nrun = 'a'", "[client]"),
        ("version = 1\n[client]\nrun = 'a'", "[server.NAME]"),
    ] {
        let mistake = parse::definition(text, "").expect_err(text);
        assert!(mistake.problem.contains(expected), "{text}: {mistake}");
    }
}

#[test]
fn placeholders_count_within_a_role() {
    let definition = parse::definition(
        "version = 2\n[host.db]\nrun = 'db {each api:{node}/{number}}'\n[host.api]\ncount = 3\n\
         run = 'api {number}/{count} {first.node} {others:{node}} {each db:{ip}}'\n\
         [test]\nrun = 'test'",
        "",
    )
    .expect("the file is valid");
    let nodes = definition.nodes.as_ref().expect("version 2 names its nodes");
    let command = |index| {
        let (_, run, _) = definition.servers_on(index).next().expect("each host has a server");
        let role = &definition.role_of(index).hosts;
        run.line.text(Scope {
            nodes,
            index,
            role,
            here: Path::new("/"),
            machine: definition.machine,
            values: &varied::Values::new(),
        })
    };
    assert_eq!(command(0), "db api-1/1,api-2/2,api-3/3");
    assert_eq!(command(2), "api 2/3 api-1 api-1,api-3 127.0.1.0");
}

#[test]
fn mistakes_in_roles_have_a_line_and_a_column() {
    for (lines, position, expected) in [
        ("needs = ['apj']", (4, 10), "no role `apj`. Did you mean `api`?"),
        ("needs = 'api'", (4, 9), "cycle: api → api"),
        ("needs = ['b']\n[host.b]\nrun = 'b'\nneeds = ['api']", (7, 9), "cycle: b → api → b"),
        ("env.A = '{each db:{ip}}'", (4, 10), "no role `db`"),
        ("count = 0", (4, 9), "from 1 to 254"),
        ("count = 254\n[host.b]", (5, 7), "at most 254 hosts"),
        ("count = 1\n[host.api-1]", (5, 7), "also has a host"),
        ("restart = 'always'", (4, 11), "true, false or a delay"),
        ("operator = 'a'", (4, 12), "operator.compact = "),
        ("operator.'a b' = 'a'", (4, 10), "only letters"),
        ("operator.a = 'a {nod}'", (4, 17), "{nod}"),
        ("[host.test]", (4, 7), "reserved"),
        ("[host.c1]", (4, 7), "a client's name"),
        ("[server.b]", (4, 2), "write [host.NAME]"),
        ("[host.b]\nrun = 'b'\n[client]\nrun = 'c'", (6, 2), "roles that serve requests"),
        ("[client]\n[test]", (5, 2), "not both"),
        ("[test]\nrun = 't'\ncase = 't -k'", (6, 8), "{case} in it"),
        ("faults = ['kil']\n[test]\nrun = 't'", (4, 11), "Did you mean `kill`?"),
        ("[test]\nrun = 't'\nfaults = ['kill']", (6, 11), "can choose this host"),
    ] {
        let text = format!("version = 2\n[host.api]\nrun = 'a'\n{lines}");
        let file = ClusterFile::parse("a.toml", &text, "");
        let checked = file.and_then(|file| file.check_faults(&["kill", "reset"], &["reset"]));
        let mistake = checked.expect_err(lines);
        assert!(mistake.problem.contains(expected), "{lines}: {mistake}");
        assert_eq!((mistake.line, mistake.column), position, "{lines}: {mistake}");
    }
}

#[test]
fn a_search_may_not_remove_the_last_host_of_a_role() {
    for (servers, removable, min_count) in [
        ("1\n[server.a]\nrun = 'a'", [true, true, true], 1),
        ("1\n[server.a]\nrun = 'worker'\nfirst.run = 'store'", [false, true, true], 2),
        ("1\n[server.a]\nrun = 'a --join n2:80'", [true, true, false], 3),
        ("2\n[host.a]\nrun = 'a'\ncount = 3", [false, false, false], 3),
    ] {
        let text = format!("version = {servers}\n{CLIENT}");
        let file = ClusterFile::parse("a.toml", &text, "").expect(servers);
        let nodes = file.nodes().unwrap_or_else(|| numbered_nodes(3));
        let plan = Plan { nodes, cluster: Some(file), ..Plan::new("echo", 0) };
        assert_eq!([0, 1, 2].map(|index| plan.may_remove_node(index)), removable, "{servers}");
        assert_eq!(plan.min_node_count(), min_count, "{servers}");
    }
}

#[test]
fn a_stored_file_is_parsed_once_for_all_its_copies() {
    let text = format!("version = 4\n[host.db]\nrun = 'db'\n{CLIENT}");
    let stored = json!({ "path": "a.toml", "text": text, "arguments": ["-v"] });
    let file = ClusterFile::deserialize(&stored).expect("it has the keys of a file");
    assert_eq!(file.nodes(), Some(vec!["db".into()]));
    assert_eq!(json!(file), stored);

    let copy = file.clone();
    assert!(Arc::ptr_eq(file.require_definition().unwrap(), copy.require_definition().unwrap()));
}

#[test]
fn a_stored_file_that_no_longer_parses_opens_and_keeps_its_mistake() {
    let stored = json!({ "path": "a.toml", "text": "version = 4\nmeteor = 1" });
    let file = ClusterFile::deserialize(&stored).expect("it has the keys of a file");
    assert_eq!(json!(file), stored);
    assert_eq!(file.require_definition().expect_err("the key is unknown").line, 2);
}

#[test]
fn an_escaped_text_has_no_placeholders() {
    for text in ["{node} {name}", "{{ip}}", "${word} {{{a}}}", "{ip", "{ a } {A} {}"] {
        let escaped = template::escape_placeholders(text);
        assert_eq!(on_second_node(&escaped, Template::text), text, "{escaped}");
    }
}

#[test]
fn the_keys_of_a_file_override_those_of_its_expansion() {
    let expansion = "[host.db]\nrun = 'db'\nstate = 'dump'\nenv = { A = 'a', B = 'b' }\n\
        ready = { log = 'up' }\n[test]\nrun = 'suite {wrong}'";
    let text = "version = 4\n[host.db]\nbuiltin = 'x'\nargs = '-v'\nstate = false\nenv.B = 'own'\n\
        ready.port = 1\n[test]\nrunner = 'y'\n";

    let definition = parse::definition(&format!("{text}run = 'own'"), expansion).unwrap();
    let (role, scope) = (&definition.roles[0], Scope::without_nodes(Path::new("/")));
    let settings = &role.servers[0].first;
    let values = settings.environment.variables.values().map(|value| value.text(scope));
    assert_eq!(Vec::from_iter(values), ["a", "own"]);
    assert!(role.tasks.is_empty() && settings.ready.log.is_none());

    // A mistake in the expansion is at the line of its runner, and none is read without one.
    assert_eq!(parse::definition(text, expansion).unwrap_err().line, 9);
    assert_eq!(parse::definition(text, "").unwrap_err().line, 3);
}

#[test]
fn a_mistake_in_a_varied_setting_names_its_cause() {
    for (keys, expected) in [
        ("vary = [1]", "expected a name, as in vary.size"),
        ("vary.size = []", "a list of values that ends with the default, found []"),
        ("vary.size = 20", "a list of values that ends with the default, found 20"),
        ("vary.size = [[1], 2]", "a string, a number, true or false, found [1]"),
        ("vary.size = [1, '1']", "the list already has `1`"),
        ("vary.size = ['{here}/a']", "a value without placeholders"),
        ("vary.sizes = [1]", "`{size}` is not a placeholder. Did you mean `sizes`?"),
        ("vary.size = [1]\nvary.batch = [1]", "`vary.batch` has no effect"),
        ("vary.count = [1]", "{count} is a built-in placeholder"),
        ("vary.v2 = [1]", "may contain only those"),
        ("vary.size = [1]\n[server.b]\nvary.size = [2]", "an earlier server also has"),
        ("vary.size = [1]\nprepare = 'init {size}'", "its only placeholder is {here}"),
        ("vary.size = [1]\nfirst.vary.size = [2]", "belongs in the table of a server"),
        ("rolling.size = 'upgrade'", "needs the key `vary.size`"),
        ("vary.size = [1, 2]\nrolling.size = true", "expected \"upgrade\", \"rollback\" or"),
        ("vary.size = [1]\nrolling.size = 'upgrade'", "needs a second value"),
        ("vary.size = ['a b', 2]\nrolling.size = 'upgrade'", "one word of a fault script"),
        ("vary.size = [1, 2]\nrolling.size = 'upgrade'\nfiles.a = '{size}'", "written only once"),
    ] {
        let mistake = parse(&format!("[server.a]\nrun = 'a {{size}}'\n{keys}")).expect_err(keys);
        assert!(mistake.problem.contains(expected), "{keys}: {mistake}");
    }

    let host = "version = 4\n[host.a]\nrun = 'a {size}'\nvary.size = [1, 2]";
    for (rest, expected) in [
        ("[test]\nrun = 't'", "`vary` needs a table [client]"),
        ("rolling.size = 'upgrade'\nfaults = false\n[client]\nrun = 'c'", "must allow `kill`"),
    ] {
        let mistake = parse::definition(&format!("{host}\n{rest}"), "").expect_err(rest);
        assert!(mistake.problem.contains(expected), "{rest}: {mistake}");
    }
}
