//! Replacements for the files from which a program learns host names.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use super::address::NAME_SERVER;
use crate::net::Network;

/// The kernel's limit on the length of a host name.
const MAX_NAME_BYTES: usize = 64;

pub(crate) fn host_name(network: &Network) -> &[u8] {
    let name = network.host_name.as_bytes();
    &name[..name.len().min(MAX_NAME_BYTES)]
}

/// The content that replaces a file, if it has a replacement.
pub(crate) fn content(network: &Network, path: &[u8]) -> Option<Vec<u8>> {
    Some(match path {
        b"/etc/hosts" => hosts(network).into_bytes(),
        b"/etc/hostname" | b"/proc/sys/kernel/hostname" => [host_name(network), b"\n"].concat(),
        b"/etc/resolv.conf" if network.is_container => {
            format!("nameserver {}\noptions ndots:0\n", NAME_SERVER.ip()).into_bytes()
        }
        // Resolvers then default to the machine itself, which refuses the query at once.
        b"/etc/resolv.conf" => b"# There is no name server.\n".to_vec(),
        b"/etc/nsswitch.conf" => {
            name_services(network, &fs::read_to_string("/etc/nsswitch.conf").unwrap_or_default())
                .into_bytes()
        }
        _ => return None,
    })
}

/// The replacements in `/etc`, by their paths.
pub(crate) fn in_etc(network: &Network) -> BTreeMap<Vec<u8>, Vec<u8>> {
    let paths =
        ["hosts", "hostname", "resolv.conf", "nsswitch.conf"].map(|it| format!("/etc/{it}"));
    let replacement = |path: Vec<u8>| content(network, &path).map(|content| (path, content));
    paths.into_iter().map(String::into_bytes).filter_map(replacement).collect()
}

/// The names that resolve. The first name of an address is its canonical one.
pub(super) fn names(network: &Network) -> Vec<(&str, IpAddr)> {
    let mut names = vec![("localhost", Ipv4Addr::LOCALHOST.into())];
    if network.is_container {
        let aliases = ["localhost", "ip6-localhost", "ip6-loopback"];
        names.extend(aliases.map(|name| (name, Ipv6Addr::LOCALHOST.into())));
    }
    let own = (network.host_name.as_str(), network.address.into());
    let hosts = network.hosts.iter().map(|(name, address)| (name.as_str(), (*address).into()));
    names.extend([own].into_iter().chain(hosts.filter(|&host| host != own)));
    names
}

fn hosts(network: &Network) -> String {
    let mut text = String::new();
    for (name, address) in names(network) {
        let _infallible = writeln!(text, "{address} {name}");
    }
    text
}

/// Restricts host lookups to the simulation. The other lines stay, so that users are still found.
fn name_services(network: &Network, original: &str) -> String {
    let others = original.lines().filter(|line| !line.trim_start().starts_with('#'));
    let others = others.filter(|line| !line.trim_start().starts_with("hosts"));
    let hosts = if network.is_container { "hosts: files dns" } else { "hosts: files" };
    others.chain([hosts]).flat_map(|line| [line, "\n"]).collect()
}
