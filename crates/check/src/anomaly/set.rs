//! Sets of consistency models, and of anomalies. There are few of either, so a set is a bitmask.

use std::fmt;
use std::marker::PhantomData;

use crate::name::are_equal;

/// An element of a [`Set`]: one of at most 128 named values.
pub trait Member: Copy + PartialEq + fmt::Debug {
    /// The names of all values, in ascending order.
    const NAMES: &'static [&'static str];

    /// The value at this index of `NAMES`.
    fn at(index: u8) -> Self;

    /// The value's index in `NAMES`.
    fn index(self) -> u8;
}

/// The index of `name` in `names`. In a constant, an unknown name is a compile error.
pub(crate) const fn index(names: &[&str], name: &str) -> u8 {
    let mut index = 0;
    while !are_equal(names[index], name) {
        index += 1;
    }
    index as u8
}

/// A set of consistency models or of anomalies.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Set<T> {
    /// One bit per member, at the index of its name.
    bits: u128,
    members: PhantomData<T>,
}

impl<T: Member> Set<T> {
    const fn new(bits: u128) -> Self {
        Self { bits, members: PhantomData }
    }

    /// Whether the set contains `member`.
    pub fn contains(self, member: T) -> bool {
        self.intersects(member.into())
    }

    /// The members, in ascending order.
    pub fn iter(self) -> impl Iterator<Item = T> {
        (0..T::NAMES.len() as u8).filter(move |index| self.bits >> index & 1 == 1).map(T::at)
    }

    pub(crate) fn intersects(self, other: Self) -> bool {
        self.bits & other.bits != 0
    }

    pub(crate) fn intersection(self, other: Self) -> Self {
        Self::new(self.bits & other.bits)
    }

    pub(crate) fn union(self, other: Self) -> Self {
        Self::new(self.bits | other.bits)
    }
}

impl<T: Member> Default for Set<T> {
    fn default() -> Self {
        Self::new(0)
    }
}

impl<T: Member> From<T> for Set<T> {
    fn from(member: T) -> Self {
        Self::new(1 << member.index())
    }
}

impl<T: Member> FromIterator<T> for Set<T> {
    fn from_iter<I: IntoIterator<Item = T>>(members: I) -> Self {
        members.into_iter().map(Self::from).collect()
    }
}

/// The union of the sets.
impl<T: Member> FromIterator<Self> for Set<T> {
    fn from_iter<I: IntoIterator<Item = Self>>(sets: I) -> Self {
        sets.into_iter().fold(Self::default(), Self::union)
    }
}

impl<T: Member> fmt::Debug for Set<T> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_set().entries(self.iter()).finish()
    }
}

/// The reflexive transitive closure of a relation.
pub(crate) struct Closure<T>(Vec<Set<T>>);

impl<T: Member> Closure<T> {
    pub(crate) fn new(steps: &[(T, T)]) -> Self {
        let mut closure =
            Self((0..T::NAMES.len() as u8).map(|index| T::at(index).into()).collect());
        loop {
            let mut has_grown = false;
            for &(from, to) in steps {
                let all = closure.of(from).union(closure.of(to));
                has_grown |= all != closure.of(from);
                closure.0[from.index() as usize] = all;
            }
            if !has_grown {
                return closure;
            }
        }
    }

    pub(crate) fn of(&self, member: T) -> Set<T> {
        self.0[member.index() as usize]
    }
}
