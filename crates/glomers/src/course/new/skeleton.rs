//! Skeletons: a node with a stub handler for each request of the challenge. The requests come from
//! the workload, and each language has a template in `projects/skeletons`.

use askama::Template;
use glomers_workloads::challenges::Challenge;
use glomers_workloads::schema::{Field, Rpc, Shape};

use super::Language;
use super::nodes::Node;
use crate::text::wrap;

/// The line width of Rust code, as in the project's `rustfmt.toml`.
const RUST_COLUMNS: usize = 100;

/// Requests that clients send only with options that no challenge uses, as (workload, name).
const NOT_SENT: [(&str, &str); 3] =
    [("kafka", "subscribe"), ("kafka", "txn"), ("lin-kv", "delete")];

/// The key-value services that the challenges use, as (workload, service).
const SERVICES: [(&str, &str); 2] = [("g-counter", "seq-kv"), ("kafka", "lin-kv")];

/// The text of the file with the handlers.
pub(super) fn text(challenge: &Challenge, node: &Node, language: Language) -> String {
    let workload = challenge.workload();
    let definition = glomers_workloads::find(workload).expect("challenges use built-in workloads");
    let is_sent = |rpc: &&&Rpc| !NOT_SENT.contains(&(workload, rpc.name));
    let handlers = definition.rpcs.iter().filter(is_sent).map(|rpc| Handler(rpc)).collect();
    let skeleton = &Skeleton { challenge, file: node.file(language), handlers };
    let text = match language {
        Language::Rust => Rust { skeleton }.render(),
        Language::Go => Go { skeleton }.render(),
        Language::Python => Python { skeleton }.render(),
        Language::JavaScript => JavaScript { skeleton }.render(),
        Language::Java => Java { skeleton }.render(),
    };
    text.expect("the templates are infallible") + "\n"
}

/// Whether the challenges of this one's workload end with nodes that are killed.
pub(super) fn needs_storage(challenge: &Challenge) -> bool {
    challenge.workload() == "lin-kv"
}

macro_rules! templates {
    ($($language:ident $path:literal),*) => {$(
        #[derive(Template)]
        #[template(path = $path)]
        struct $language<'a> {
            skeleton: &'a Skeleton<'a>,
        }
    )*};
}

templates! {
    Rust "skeletons/rust.txt",
    Go "skeletons/go.txt",
    Python "skeletons/python.txt",
    JavaScript "skeletons/javascript.txt",
    Java "skeletons/java.txt"
}

/// The data for the templates.
struct Skeleton<'a> {
    challenge: &'a Challenge,
    file: String,
    handlers: Vec<Handler>,
}

impl Skeleton<'_> {
    fn title(&self) -> String {
        format!("Challenge {}: {}.", self.challenge.number, self.challenge.title)
    }

    /// The challenge's task, as lines that begin with the comment marker `mark`.
    fn task(&self, mark: &str) -> String {
        let number = self.challenge.number;
        let task = wrap::lines(self.challenge.advice.asks, mark, mark);
        format!(
            "{task}\n{mark}Full task: glomers challenge {number} --explain\n\
             {mark}Hints:     glomers challenge {number} --hint"
        )
    }

    /// Whether this workload's challenges need messages to other nodes or to a service.
    fn needs_peers(&self) -> bool {
        !["echo", "unique-ids"].contains(&self.challenge.workload())
    }

    /// Whether this workload's challenges need consensus, and therefore storage and assertions.
    fn needs_consensus(&self) -> bool {
        needs_storage(self.challenge)
    }

    /// The key-value service that this workload's challenges use, if there is one.
    fn service(&self) -> Option<&'static str> {
        let service = SERVICES.iter().find(|(workload, _)| *workload == self.challenge.workload());
        service.map(|(_, name)| *name)
    }

    /// The error text of a stub handler, so that a failed test says what to write next.
    fn todo(&self, handler: &str) -> String {
        format!("write the handler for `{handler}` in {}", self.file)
    }

    fn class(&self) -> &str {
        self.file.trim_end_matches(".java")
    }

    /// Whether the Rust messages use this type.
    fn uses(&self, name: &str) -> bool {
        self.handlers.iter().any(|handler| handler.declaration().contains(name))
    }

    /// The Rust router, formatted like rustfmt.
    fn routes(&self) -> String {
        let mut parts = vec!["Router::new(Self { node })".to_owned()];
        parts.extend(self.handlers.iter().map(|handler| format!(".on(Self::{})", handler.name())));
        let line = parts.concat();
        if line.len() + 8 <= RUST_COLUMNS { line } else { parts.join("\n            ") }
    }
}

/// A request that a node must answer.
struct Handler(&'static Rpc);

impl Handler {
    fn name(&self) -> &str {
        self.0.name
    }

    /// The handler's task and messages, as lines that begin with the comment marker `mark`. A
    /// message stays on one line.
    fn description(&self, mark: &str) -> String {
        let Rpc { name, doc, request, reply_name, reply } = self.0;
        let doc = wrap::lines(doc, mark, mark);
        format!(
            "{doc}\n{mark}Request: {}\n{mark}Reply:   {}",
            body(name, request),
            body(reply_name, reply)
        )
    }

    /// Both messages in Rust, for `messages!`.
    fn declaration(&self) -> String {
        let Rpc { name, request, reply_name, reply, .. } = self.0;
        let type_name = self.type_name();
        // A field of the reply has the same type as the request's field of that name.
        let sent = |field: &&'static Field| request.iter().find(|other| other.name == field.name);
        let request = fields(request.iter());
        let reply = fields(reply.iter().map(|field| sent(&field).unwrap_or(field)));
        format!(
            "\"{name}\" struct {type_name} {request} =>\n        \"{reply_name}\" struct \
             {type_name}Ok {reply};"
        )
    }

    /// The Rust handler's signature, formatted like rustfmt.
    fn signature(&self) -> String {
        let (name, type_name) = (self.name(), self.type_name());
        let (request, reply) =
            (format!("_request: {type_name}"), format!("Result<{type_name}Ok, RpcError>"));
        let line = format!("async fn {name}(&self, {request}) -> {reply} {{");
        if line.len() + 4 <= RUST_COLUMNS {
            return line;
        }
        format!("async fn {name}(\n        &self,\n        {request},\n    ) -> {reply} {{")
    }

    /// `list_committed_offsets` becomes `ListCommittedOffsets`.
    fn type_name(&self) -> String {
        let words = self.name().split('_').filter_map(|word| word.split_at_checked(1));
        words.map(|(first, rest)| first.to_uppercase() + rest).collect()
    }
}

/// A message body without message ids, which the libraries add.
fn body(name: &str, fields: &[Field]) -> String {
    let fields: String =
        fields.iter().map(|field| format!(", \"{}\": {}", field.name, field.shape)).collect();
    format!("{{\"type\": \"{name}\"{fields}}}")
}

/// The fields of a struct in Rust.
fn fields<'a>(fields: impl Iterator<Item = &'a Field>) -> String {
    let fields: Vec<String> =
        fields.map(|field| format!("{}: {}", field.name, field_type(field))).collect();
    if fields.is_empty() { "{}".to_owned() } else { format!("{{ {} }}", fields.join(", ")) }
}

/// A field's Rust type. Where the protocol allows any JSON, this is the type that the challenges
/// need.
fn field_type(field: &Field) -> String {
    match field.name {
        "id" => "String".to_owned(),
        "message" => "i64".to_owned(),
        "messages" => "Vec<i64>".to_owned(),
        "topology" => "BTreeMap<NodeId, Vec<NodeId>>".to_owned(),
        _ => rust_type(&field.shape),
    }
}

fn rust_type(shape: &Shape) -> String {
    match shape {
        Shape::Integer => "i64".to_owned(),
        Shape::Text | Shape::Word(_) => "String".to_owned(),
        Shape::List(item) => format!("Vec<{}>", rust_type(item)),
        Shape::Object(value) => format!("BTreeMap<String, {}>", rust_type(value)),
        Shape::Tuple(parts) => {
            format!("({})", parts.iter().map(rust_type).collect::<Vec<_>>().join(", "))
        }
        Shape::Either([Shape::Tuple(first), Shape::Tuple(second)])
            if first.len() == second.len() =>
        {
            let parts = first.iter().zip(*second).map(|pair| match pair {
                // In a request, the value to be read is null.
                (Shape::Null, other) | (other, Shape::Null) => {
                    format!("Option<{}>", rust_type(other))
                }
                (part, _) => rust_type(part),
            });
            format!("({})", parts.collect::<Vec<_>>().join(", "))
        }
        Shape::Any | Shape::Null | Shape::Exactly(_) | Shape::Record(_) | Shape::Either(_) => {
            "Json".to_owned()
        }
    }
}
