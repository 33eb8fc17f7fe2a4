//! The keys that a file may have.

/// A key and its documentation.
pub(super) struct Key {
    pub(super) name: &'static str,
    pub(super) is_required: bool,
    pub(super) doc: &'static str,
}

const fn required(name: &'static str, doc: &'static str) -> Key {
    Key { name, is_required: true, doc }
}

const fn optional(name: &'static str, doc: &'static str) -> Key {
    Key { name, is_required: false, doc }
}

/// The top-level keys.
pub(super) const FILE: &[Key] = &[
    required(
        "name",
        "The name of the workload: lowercase letters, digits and `-`. Its runs are stored in \
         `store/NAME`.",
    ),
    required("checker", "The checker for the operations; see the list below."),
    required(
        "operations",
        "A table for each operation: `[operations.NAME]`. The names depend on the checker.",
    ),
    optional("doc", "A description of the workload, for `glomers doc`."),
    optional(
        "set-up",
        "A request that is sent to every node before the first operation, and after each restart: \
         `[set-up]`.",
    ),
    optional("timeout", "How long a client waits for a reply, such as `\"500ms\"`. Default: 5 s."),
];

/// The keys of an operation.
pub(super) const OPERATION: &[Key] = &[
    required("request", "The message that a client sends: its `type` and its fields."),
    required("ok", "The reply that means success, or a list of several."),
    optional(
        "fail",
        "The reply that means that the operation had no effect, or a list of several.",
    ),
    optional("info", "The reply that means that the outcome is unknown, or a list of several."),
    optional("doc", "A description of the request, for the author of a node."),
    optional(
        "weight",
        "Its frequency, relative to the other operations. Default: 1. With 0, it runs only as a \
         final operation.",
    ),
    optional("values", "A list of values to choose from at random. Default: integers."),
    optional(
        "final",
        "Whether each client runs it at the end, after all faults have healed: `true` (once), \
         `\"drain\"` (until nothing is left) or `false`. Default: what the checker needs.",
    ),
];

/// The keys of the set-up.
pub(super) const SET_UP: &[Key] = &[
    required("request", "The message. `$nodes` is replaced by the list of all nodes."),
    required("ok", "The reply."),
    optional("doc", "A description of the request."),
];
