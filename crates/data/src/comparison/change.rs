//! What an operation does to one table.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::reading::Sides;
use crate::records::{KEY, Record};
use crate::schema::Schema;

#[derive(Default)]
pub(super) struct Change {
    /// How many more records the table has afterward.
    pub(super) growth: isize,
    /// The earlier version of each updated record, and the later version of each earlier one.
    pub(super) earlier: BTreeMap<Record, Record>,
    pub(super) later: BTreeMap<Record, Record>,
    pub(super) updated_fields: BTreeSet<String>,
    pub(super) added: BTreeSet<Record>,
    pub(super) removed: BTreeSet<Record>,
    pub(super) reorderings: Vec<Reordering>,
}

/// A list that keeps its elements, in another order.
pub(super) struct Reordering {
    pub(super) before: Vec<Record>,
    pub(super) after: Vec<Record>,
    /// The list after the same permutation once more.
    pub(super) twice: Vec<Record>,
}

impl Change {
    pub(super) fn new(mut sides: Sides, schema: &Schema) -> Self {
        let growth = sides.new.len().cast_signed() - sides.old.len().cast_signed();
        let earlier = BTreeMap::from_iter(sides.take_versions(schema));
        let fields = earlier.iter().flat_map(|(new, old)| new.differing_fields(old));

        let old_lists = BTreeMap::from_iter(sides.old_lists.iter().map(|it| (it[0].get(KEY), it)));
        let reordering = |it: &Vec<Record>| Reordering::new(old_lists.get(it[0].get(KEY))?, it);
        Self {
            growth,
            later: earlier.iter().map(|(new, old)| (old.clone(), new.clone())).collect(),
            updated_fields: fields.map(str::to_owned).collect(),
            reorderings: sides.new_lists.iter().filter_map(reordering).collect(),
            earlier,
            added: sides.new.into_iter().collect(),
            removed: sides.old.into_iter().collect(),
        }
    }

    /// The records that it adds or updates, as they are afterward.
    pub(super) fn written(&self) -> impl Iterator<Item = &Record> {
        self.added.iter().chain(self.earlier.keys())
    }

    pub(super) fn writes(&self, record: &Record) -> bool {
        self.added.contains(record) || self.earlier.contains_key(record)
    }
}

impl Reordering {
    /// `None` unless both lists have the same elements.
    fn new(before: &[Record], after: &[Record]) -> Option<Self> {
        let mut positions = BTreeMap::<&Record, VecDeque<usize>>::new();
        for (position, element) in before.iter().enumerate() {
            positions.entry(element).or_default().push_back(position);
        }
        let moved = |element| after.get(positions.get_mut(element)?.pop_front()?).cloned();
        let twice = after.iter().map(moved).collect::<Option<Vec<_>>>()?;
        (twice.len() == before.len()).then(|| Self {
            before: before.to_vec(),
            after: after.to_vec(),
            twice,
        })
    }
}
