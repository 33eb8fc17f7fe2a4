//! A second name for any absolute path, which needs no quotes in a shell, a list of paths or a
//! configuration file. A private machine resolves it: `/home/app copy` is also
//! `/glomers-root/home/app_20copy.glomers-escaped`.

use std::path::Path;

/// The entry of `/` that leads to `/` again.
pub(crate) const ROOT: &str = "glomers-root";
const SUFFIX: &str = ".glomers-escaped";

/// The path itself if it has no special character, and otherwise its second name.
pub fn encode(path: &Path) -> String {
    let names = path.as_os_str().as_encoded_bytes().split(|&byte| byte == b'/');
    let encoded = names.map(encode_name).collect::<Vec<_>>().join("/");
    if path.as_os_str() == &*encoded { encoded } else { format!("/{ROOT}{encoded}") }
}

/// The path that a name from [`encode`] stands for. Other paths are unchanged.
pub fn decode(path: &str) -> String {
    let Some(rest) = path.strip_prefix(&format!("/{ROOT}/")) else { return path.to_owned() };
    let name = |name: &str| match decode_name(name.as_bytes()) {
        Some(bytes) => format!("/{}", String::from_utf8_lossy(&bytes)),
        None => format!("/{name}"),
    };
    rest.split('/').map(name).collect()
}

fn encode_name(name: &[u8]) -> String {
    let is_plain = |next: char| next.is_alphanumeric() || "._-+@".contains(next);
    if let Some(name) = str::from_utf8(name).ok().filter(|name| name.chars().all(is_plain)) {
        return name.to_owned();
    }
    let escape = |&byte: &u8| match byte.is_ascii_alphanumeric() {
        true => char::from(byte).to_string(),
        false => format!("_{byte:02x}"),
    };
    name.iter().map(escape).collect::<String>() + SUFFIX
}

/// The name of a file, if this is its escaped form.
pub(crate) fn decode_name(name: &[u8]) -> Option<Vec<u8>> {
    let mut parts = str::from_utf8(name.strip_suffix(SUFFIX.as_bytes())?).ok()?.split('_');
    let mut bytes = Vec::from(parts.next()?);
    for part in parts {
        let (digits, rest) = part.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend(rest.bytes());
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_character_survives_and_none_needs_quotes() {
        for special in ('\u{1}'..='\u{ff}').chain(['\u{2003}']) {
            let path = format!("/home/a_20{special}b/{special}c");
            let encoded = encode(path.as_ref());
            assert!(encoded.chars().all(|it| it.is_alphanumeric() || "/._-+@".contains(it)));
            assert_eq!(decode(&format!("{encoded}/x_20y")), format!("{path}/x_20y"));
        }
        assert_eq!(encode("/home/zoë/my_app-1.0".as_ref()), "/home/zoë/my_app-1.0");
    }
}
