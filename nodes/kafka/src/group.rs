//! The consumer group of a node's clients, which assigns keys to clients.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers_node::{NodeId, Time};

/// A member that has not polled for this long is considered to have left.
const SESSION: Duration = Duration::from_secs(3);

/// Divides the keys that the members ask for among them, each key to one member that asked for it.
#[derive(Debug, Default)]
pub(crate) struct Group {
    members: BTreeMap<NodeId, Member>,
}

#[derive(Debug)]
struct Member {
    wanted: BTreeSet<String>,
    share: BTreeSet<String>,
    /// Whether the member knows its current share.
    knows_share: bool,
    last_seen: Time,
}

impl Group {
    /// A client joins, or asks for other keys. Returns its share.
    pub(crate) fn subscribe(
        &mut self,
        client: &NodeId,
        keys: BTreeSet<String>,
        now: Time,
    ) -> BTreeSet<String> {
        let member =
            Member { wanted: keys, share: BTreeSet::new(), knows_share: true, last_seen: now };
        self.members.insert(client.clone(), member);
        self.divide(now);
        let member = self.members.get_mut(client).expect("it has just joined");
        member.knows_share = true;
        member.share.clone()
    }

    /// A client polls. Returns whether its share has changed since it last subscribed. Clients that
    /// never subscribed have none.
    pub(crate) fn is_outdated(&mut self, client: &NodeId, now: Time) -> bool {
        let Some(member) = self.members.get_mut(client) else { return false };
        member.last_seen = now;
        self.divide(now);
        !self.members[client].knows_share
    }

    fn divide(&mut self, now: Time) {
        self.members.retain(|_, member| now.since(member.last_seen) < SESSION);
        let mut asking: BTreeMap<&str, Vec<&NodeId>> = BTreeMap::new();
        for (client, member) in &self.members {
            for key in &member.wanted {
                asking.entry(key).or_default().push(client);
            }
        }
        let mut shares: BTreeMap<NodeId, BTreeSet<String>> = BTreeMap::new();
        for (location, (key, clients)) in asking.into_iter().enumerate() {
            let owner = clients[location % clients.len()];
            shares.entry(owner.clone()).or_default().insert(key.to_owned());
        }
        for (client, member) in &mut self.members {
            let share = shares.remove(client).unwrap_or_default();
            if share != member.share {
                member.share = share;
                member.knows_share = false;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(names: &str) -> BTreeSet<String> {
        names.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn every_key_has_one_member_also_after_another_has_gone() {
        let (one, other) = (NodeId::from("c1"), NodeId::from("c2"));
        let at = |seconds| Time::ZERO + Duration::from_secs(seconds);
        let mut group = Group::default();
        assert_eq!(group.subscribe(&one, keys("a b c"), at(0)), keys("a b c"));
        assert_eq!(group.subscribe(&other, keys("b c"), at(1)), keys("b"));
        assert!(group.is_outdated(&one, at(1)), "it has lost a key");
        assert_eq!(group.subscribe(&one, keys("a b c"), at(1)), keys("a c"));
        assert!(!group.is_outdated(&one, at(2)) && !group.is_outdated(&other, at(2)));
        assert!(!group.is_outdated(&one, at(4)));
        assert!(group.is_outdated(&one, at(5)), "the other one has gone");
        assert_eq!(group.subscribe(&one, keys("a b c"), at(5)), keys("a b c"));
        assert!(!group.is_outdated(&other, at(5)), "it is no longer expected");
    }
}
