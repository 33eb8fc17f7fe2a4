//! The protocol page: the messages of nodes, clients and services, from the registries of
//! workloads, services and error codes.

use std::fmt::Write as _;

use glomers_protocol::ErrorCode;
use glomers_workloads::schema::Rpc;
use glomers_workloads::service_rpcs::ServiceRpcs;
use glomers_workloads::{Definition, service_rpcs};

/// The rules for all messages.
const MESSAGES: &str = include_str!("doc/messages.md");
/// What a node may expect of the machine.
const PROCESS: &str = include_str!("doc/process.md");

/// Everything needed to write a node in any language, in Markdown.
pub fn protocol_page() -> String {
    let mut page = format!("# The protocol\n\n{MESSAGES}");
    page.push_str("| code | name | definite |\n|---|---|---|\n");
    for info in ErrorCode::REGISTRY {
        let is_definite = if info.is_definite { "yes" } else { "no" };
        let _ = writeln!(page, "| {} | {} | {is_definite} |", info.code.0, info.name);
    }
    page.push_str("\n## Workloads\n");
    for workload in glomers_workloads::all() {
        page.push_str(&workload_section(workload));
    }
    page.push_str(
        "\n\
         ## Services\n\n\
         Nodes may send requests to these names, as to other nodes. No fault cuts a service off. \
         Keys and values are any JSON.\n\n\
         | name | meaning |\n\
         |---|---|\n",
    );
    for service in glomers_world::services::ALL {
        let _ = writeln!(page, "| `{}` | {} |", service.name, service.doc);
    }
    for ServiceRpcs { services, rpcs } in service_rpcs::ALL {
        let names: Vec<String> = services.iter().map(|name| format!("`{name}`")).collect();
        let _ = write!(page, "\n### The requests of {}\n", names.join(", "));
        for rpc in *rpcs {
            page.push_str(&describe(rpc));
        }
    }
    let _ = write!(page, "\n{PROCESS}");
    page
}

/// The requests that a workload sends to a node, and the expected replies.
pub fn workload_section(workload: &Definition) -> String {
    let rpcs: String = workload.rpcs.iter().map(|rpc| describe(rpc)).collect();
    format!("\n### {}\n\n{}\n{rpcs}", workload.name, workload.doc)
}

/// The reference page for workload files.
pub fn workload_file_page() -> String {
    format!("{}\n{}", include_str!("doc/workload-file.md"), glomers_workloads::file::reference())
}

fn describe(rpc: &Rpc) -> String {
    format!(
        "\n#### `{}`\n\n{}\n\n```text\nrequest  {}\nreply    {}\n```\n",
        rpc.name,
        rpc.doc,
        rpc.describe_request(),
        rpc.describe_reply()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pages_in_the_book_are_those_that_the_registries_write() {
        let read = |name: &str| {
            let path = format!("{}/../../docs/src/{name}.md", env!("CARGO_MANIFEST_DIR"));
            std::fs::read_to_string(path).unwrap_or_default()
        };
        assert!(
            read("protocol") == protocol_page(),
            "docs/src/protocol.md is out of date; run `glomers doc protocol > docs/src/protocol.md`"
        );
        assert!(
            read("workload-file") == workload_file_page(),
            "docs/src/workload-file.md is out of date; run `glomers doc workload-file > \
             docs/src/workload-file.md`"
        );
    }
}
