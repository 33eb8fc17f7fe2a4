//! The user database of a machine that has one user, because the supervisor is not root.
//!
//! Every name but root's stands for that user. A server that changes to its packaged user then
//! really has that user's id, and owns that user's files.

use std::fs;

use rustix::process::{getegid, geteuid};

/// The contents that replace the real database, by their paths.
pub(super) fn files() -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
    let [user, group] = [geteuid().as_raw(), getegid().as_raw()].map(|id| id.to_string());
    [("/etc/passwd", vec![user, group.clone()]), ("/etc/group", vec![group])]
        .into_iter()
        .filter_map(|(path, ids)| {
            Some((path.into(), with_ids(&fs::read_to_string(path).ok()?, &ids)?.into()))
        })
}

/// Replaces the ids, which begin at the third field of each line. The line that already has the
/// first id moves to the top, so that the id keeps its name. `None` if there is no such line.
fn with_ids(text: &str, ids: &[String]) -> Option<String> {
    let mut lines: Vec<Vec<&str>> = text.lines().map(|line| line.split(':').collect()).collect();
    let own = lines.iter().position(|fields| fields.get(2) == Some(&ids[0].as_str()))?;
    lines[..=own].rotate_right(1);
    for fields in lines[1..].iter_mut().filter(|fields| fields.get(2) != Some(&"0")) {
        fields.iter_mut().skip(2).zip(ids).for_each(|(field, id)| *field = id);
    }
    Some(lines.iter().map(|fields| fields.join(":") + "\n").collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_but_roots_gets_the_ids_and_the_real_name_comes_first() {
        let text = "root:x:0:0::/root:\nbind:x:9:9::/var/cache/bind:\nada:x:1000:100::/home/ada:\n";
        let expected =
            "ada:x:1000:100::/home/ada:\nroot:x:0:0::/root:\nbind:x:1000:100::/var/cache/bind:\n";
        assert_eq!(with_ids(text, &["1000".into(), "100".into()]).unwrap(), expected);
        assert_eq!(with_ids(text, &["1001".into(), "100".into()]), None);
    }
}
