//! A learner's solution to challenge 3a, as edits of the skeleton.

/// Edits of a file: each line that contains the first text is replaced with the second.
pub(crate) type Lines = &'static [(&'static str, &'static str)];

pub(crate) const PYTHON: Lines = &[
    ("node = Node()", "node = Node()\nmessages = []"),
    ("handler for `topology`", "    return {}"),
    ("handler for `broadcast`", "    messages.append(request[\"message\"])"),
    ("handler for `read`", "    return {\"messages\": messages}"),
];

pub(crate) const JAVASCRIPT: Lines = &[
    ("from './node.js'", "import { on, run } from './node.js';\n\nconst messages = [];"),
    ("handler for `topology`", "  return {};"),
    ("handler for `broadcast`", "  messages.push(request.message);"),
    ("handler for `read`", "  return { messages };"),
];

pub(crate) const GO: Lines = &[
    ("\t\"log\"", "\t\"encoding/json\"\n\t\"log\"\n\t\"sync\""),
    ("NewNode()", "\tnode := maelstrom.NewNode()\n\tvar mutex sync.Mutex\n\tmessages := []any{}"),
    (
        "handler for `topology`",
        "\t\treturn node.Reply(request, map[string]any{\"type\": \"topology_ok\"})",
    ),
    (
        "handler for `broadcast`",
        "\t\tvar body struct{ Message any }
\t\tif err := json.Unmarshal(request.Body, &body); err != nil {
\t\t\treturn err
\t\t}
\t\tmutex.Lock()
\t\tdefer mutex.Unlock()
\t\tmessages = append(messages, body.Message)
\t\treturn node.Reply(request, map[string]any{\"type\": \"broadcast_ok\"})",
    ),
    (
        "handler for `read`",
        "\t\tmutex.Lock()
\t\tdefer mutex.Unlock()
\t\treturn node.Reply(request, map[string]any{\"type\": \"read_ok\", \"messages\": messages})",
    ),
];

pub(crate) const JAVA: Lines = &[
    (
        "import java.util.Map;",
        "import java.util.List;\nimport java.util.Map;\nimport \
         java.util.concurrent.CopyOnWriteArrayList;",
    ),
    (
        "private final Node node",
        "    private final Node node = new Node();\n    private final List<Object> messages = new \
         CopyOnWriteArrayList<>();",
    ),
    ("handler for `topology`", "            return Map.of();"),
    (
        "handler for `broadcast`",
        "            messages.add(request.get(\"message\"));\n            return Map.of();",
    ),
    ("handler for `read`", "            return Map.of(\"messages\", messages);"),
];

pub(crate) const RUST: Lines = &[
    ("use std::collections::BTreeMap;", "use std::cell::RefCell;\nuse std::collections::BTreeMap;"),
    ("    node: Node,", "    node: Node,\n    messages: RefCell<Vec<i64>>,"),
    (
        "Router::new(",
        "        let server = Self { node, messages: RefCell::default() };
        Router::new(server).on(Self::topology).on(Self::broadcast).on(Self::read)",
    ),
    ("Err(unwritten(\"topology\"))", "        Ok(TopologyOk {})"),
    (
        "_request: Broadcast)",
        "    async fn broadcast(&self, request: Broadcast) -> Result<BroadcastOk, RpcError> {",
    ),
    (
        "Err(unwritten(\"broadcast\"))",
        "        self.messages.borrow_mut().push(request.message);\n        Ok(BroadcastOk {})",
    ),
    ("Err(unwritten(\"read\"))", "        Ok(ReadOk { messages: self.messages.borrow().clone() })"),
];

/// A file after a learner's work.
pub(crate) fn written(text: &str, lines: Lines) -> String {
    let mut used = vec![false; lines.len()];
    let text =
        text.lines().map(|line| match lines.iter().position(|(part, _)| line.contains(part)) {
            Some(index) => {
                used[index] = true;
                lines[index].1
            }
            None => line,
        });
    let text = text.flat_map(|line| [line, "\n"]).collect();
    assert!(used.iter().all(|used| *used), "not all lines were found: {used:?} in\n{text}");
    text
}
