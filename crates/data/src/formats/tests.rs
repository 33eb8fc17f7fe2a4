use super::*;
use crate::data_name;
use crate::patterns::pattern_of_field;
use crate::records::KEY;

fn parsed(line: &str) -> String {
    let describe = |Record { table, mut fields }: Record| {
        fields.retain(|name, value| (name != KEY || *value != table) && !name.starts_with('('));
        let fields = fields.into_iter().map(|(name, value)| format!(" {name}={value}"));
        format!("{table}:{}", String::from_iter(fields).replace(DATA, ""))
    };
    Vec::from_iter(parse(line, "host").records.into_iter().map(describe)).join("; ")
}

#[test]
fn each_format_has_tables_and_fields() {
    for (line, expected) in [
        (r#"app|"Users"|{"id": 1, "a": {"b": [7, null]}}"#, "Users: a.b.1=7 a.b.2=null id=1"),
        (r#"{"card": "x", "tags": []}"#, "host: card=x key= tags=[]"),
        (r#"["0","n","3"]"#, "n: value=3"),
        (r#"["0","job","{\"state\":\"new\"}"]"#, "job: state=new"),
        (r#"["0","queue",["a","a"]]"#, "queue: value=a; queue: value=a"),
        (r#"["0","due",["a","1","b","2"]]"#, "due: score=1 value=a; due: score=2 value=b"),
        (r#"["0","due",["7","1","8","2"],"zset"]"#, "due: score=1 value=7; due: score=2 value=8"),
        (r#"["0","log",["a","1"],"list"]"#, "log: value=a; log: value=1"),
        (r#"t {"n": 5000000000000000000010, "x": 1.50}"#, "t: n=5000000000000000000010 x=1.5"),
        (r#"t {"n": 100.00, "x": 1.0e10}"#, "t: n=100 x=1.0e10"),
        (r#"["0","user",[["age","3"],["name","x"]]]"#, "user: age=3 name=x"),
        (r#"["0","h",[["17","x"],["18","y"]]]"#, "h: field=17 value=x; h: field=18 value=y"),
        (r"INSERT INTO `t` (`a`, `b`) VALUES (1,'x,\'y');", "t: a=1 b=x,'y"),
        ("INSERT INTO t VALUES(1,NULL);", "t: 1=1 2=NULL"),
        ("order 7  2024-01-02 03:04:05.6+00 x", "order: 2=7 3=2024-01-02 03:04:05.6+00 4=x"),
        ("1,alice", "host: 2=alice key=1"),
        ("note {unclosed", "note: 2={unclosed"),
    ] {
        assert_eq!(parsed(line), expected, "{line}");
    }
}

#[test]
fn only_columns_keep_their_names() {
    let [ann, org] = ["ann@example", "org"].map(data_name::digest);
    for (line, expected) in [
        (r#"["0","hash",[["ann@example.org","1"]]]"#, "DATA"),
        (r#"["0","hash",[["ann@example.org","1"],["17","2"]]]"#, "field value field value"),
        (r#"["0","set",["ann@example.org"]]"#, "value"),
        (r#"["0","sorted",["ann@example.org","1"]]"#, "score value"),
        (r#"["0","list",["{\"ann@example.org\":1}"]]"#, "DATA"),
        (r#"["0","stream",[["1-0",["ann@example.org","1"]]]]"#, "1 *.* *.*"),
        (r#"["0","text","{\"ann@example.org\":[1],\"17\":2}"]"#, "* DATA.*"),
        (r#"users {"seen": {"ann@example.org": 1}}"#, "seen.DATA"),
        (r#"INSERT INTO t (seen) VALUES ('{"ann@example.org":1}');"#, "seen.DATA"),
    ] {
        let paths = parse(line, "host").records.into_iter().flat_map(|it| it.fields.into_keys());
        let paths = paths.filter(|path| path != KEY && path != DATABASE);
        let names = paths.map(|path| pattern_of_field(&path));
        let expected = expected.replace("DATA", &format!("{ann}.{org}"));
        assert_eq!(Vec::from_iter(names).join(" "), expected, "{line}");
    }
}

#[test]
fn deep_nesting_is_compared_as_text() {
    let nested = format!("{}7{}", "[".repeat(10_000), "]".repeat(10_000));
    assert!(parsed(&format!(r#"t {{"a": {nested}}}"#)).contains("[7]"));
}
