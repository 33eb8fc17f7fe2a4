//! How the supervisor's own state is saved with a template, and restored for each of its copies.
//!
//! A copy has other threads, files and sockets than its original, so everything that identifies one
//! must be translated. Each type with such a field lists a rule for all its fields, with
//! [`copy_rules`], and a field without one does not compile. A type without such a field is cloned.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::os::fd::OwnedFd;
use std::rc::Rc;
use std::{fmt, io};

use nix::errno::Errno;

use super::{Error, Tid};
use crate::program::Program;

/// The real device and inode number of a file.
type FileKey = (u64, u64);

/// Makes a value for a copy.
pub(crate) type Saved<T> = Box<dyn Fn(&mut Restorer) -> Result<T, Refusal>>;

pub(crate) trait Copyable: Sized + 'static {
    fn save(&self, saver: &mut Saver) -> Result<Saved<Self>, Refusal>;
}

/// Why a program can't be copied, as a clause that calls it "it".
#[derive(Debug)]
pub(crate) struct Refusal(String);

/// What the saved state needs from the template.
#[derive(Default)]
pub(crate) struct Saver {
    /// The supervisor's own descriptors.
    pub(crate) files: Vec<OwnedFd>,
    /// The size of the larger values that have been saved.
    pub(crate) bytes: usize,
}

/// What a copy has in place of each kernel object of its original.
pub(crate) struct Restorer {
    /// It has the budget, the interrupt and the neighbors of the copy's own run.
    pub(crate) program: Program,
    /// In the order of [`Saver::files`].
    pub(crate) files: Vec<OwnedFd>,
    pub(crate) tids: BTreeMap<Tid, Tid>,
    pub(crate) keys: BTreeMap<FileKey, FileKey>,
    pub(crate) numbers: BTreeMap<(Numbered, u64), u64>,
}

/// The objects that the kernel identifies by one number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Numbered {
    Socket,
    Pipe,
    EventFile,
    Segment,
}

impl Restorer {
    pub(crate) fn new(program: Program) -> Restorer {
        let (files, tids, keys, numbers) = Default::default();
        Restorer { program, files, tids, keys, numbers }
    }

    pub(crate) fn tid(&self, old: Tid) -> Result<Tid, Refusal> {
        self.tids.get(&old).copied().ok_or_else(|| Refusal::new("it refers to an ended thread"))
    }

    /// A file that no longer exists gets a key that no other one has.
    pub(crate) fn key(&mut self, old: FileKey) -> FileKey {
        let unused = (u64::MAX, self.keys.len() as u64);
        *self.keys.entry(old).or_insert(unused)
    }

    /// Like [`key`](Self::key).
    pub(crate) fn number(&mut self, kind: Numbered, old: u64) -> u64 {
        let unused = u64::MAX - self.numbers.len() as u64;
        *self.numbers.entry((kind, old)).or_insert(unused)
    }
}

impl Refusal {
    pub(crate) fn new(clause: impl Into<String>) -> Refusal {
        Refusal(clause.into())
    }
}

/// Refuses a copy unless the condition holds.
pub(crate) fn require(condition: bool, otherwise: &str) -> Result<(), Refusal> {
    if condition { Ok(()) } else { Err(Refusal::new(otherwise)) }
}

/// Implements [`Copyable`] for a struct. Each field names one of the [`rules`].
macro_rules! copy_rules {
    ($type:ident { $($field:ident: $rule:ident $(($argument:expr))?),* $(,)? }) => {
        impl $crate::linux::kernel::copying::Copyable for $type {
            fn save(
                &self,
                saver: &mut $crate::linux::kernel::copying::Saver,
            ) -> std::result::Result<
                $crate::linux::kernel::copying::Saved<Self>,
                $crate::linux::kernel::copying::Refusal,
            > {
                use $crate::linux::kernel::copying::rules;
                let ($($field,)*) = ($(rules::$rule(&self.$field, saver $(, $argument)?)?,)*);
                Ok(Box::new(move |restorer| Ok(Self { $($field: $field(restorer)?),* })))
            }
        }
    };
}

pub(crate) use copy_rules;

/// What a copy gets for a field.
pub(crate) mod rules {
    use std::collections::{BTreeMap, BTreeSet};

    use super::{Copyable, FileKey, Numbered, Refusal, Restorer, Saved, Saver, Tid, require};

    type Rule<T> = Result<Saved<T>, Refusal>;

    /// An equal value.
    pub(crate) fn same<T: Clone + 'static>(value: &T, saver: &mut Saver) -> Rule<T> {
        translated(value, saver, |value, _| Ok(value.clone()))
    }

    /// What the rules of its type say.
    pub(crate) fn nested<T: Copyable>(value: &T, saver: &mut Saver) -> Rule<T> {
        value.save(saver)
    }

    /// The default, because the value is only a cache or a measurement.
    pub(crate) fn default<T: Default + 'static>(value: &T, saver: &mut Saver) -> Rule<T> {
        new(value, saver, |_| Ok(T::default()))
    }

    /// A new value, which does not depend on the old one.
    #[expect(clippy::unnecessary_wraps, reason = "all rules have one signature")]
    pub(crate) fn new<T: 'static>(
        _: &T,
        _: &mut Saver,
        make: fn(&mut Restorer) -> Result<T, Refusal>,
    ) -> Rule<T> {
        Ok(Box::new(make))
    }

    /// Nothing. A program that has a value is refused for this reason.
    pub(crate) fn empty<T>(value: &T, saver: &mut Saver, reason: &str) -> Rule<T>
    where
        T: Default + 'static,
        for<'a> &'a T: IntoIterator,
    {
        require(value.into_iter().next().is_none(), reason)?;
        default::<T>(value, saver)
    }

    /// What this function makes of the old value.
    pub(crate) fn translated<T: Clone + 'static>(
        value: &T,
        _: &mut Saver,
        translate: impl Fn(&T, &mut Restorer) -> Result<T, Refusal> + 'static,
    ) -> Rule<T> {
        let value = value.clone();
        Ok(Box::new(move |restorer| translate(&value, restorer)))
    }

    /// What a rule of its own says.
    pub(crate) fn custom<T>(
        value: &T,
        saver: &mut Saver,
        rule: fn(&T, &mut Saver) -> Rule<T>,
    ) -> Rule<T> {
        rule(value, saver)
    }

    pub(crate) fn tid(value: &Tid, saver: &mut Saver) -> Rule<Tid> {
        translated(value, saver, |&old, restorer| restorer.tid(old))
    }

    pub(crate) fn key(value: &FileKey, saver: &mut Saver) -> Rule<FileKey> {
        translated(value, saver, |&old, restorer| Ok(restorer.key(old)))
    }

    /// The new keys of these files.
    pub(crate) fn keys<C>(value: &C, saver: &mut Saver) -> Rule<C>
    where
        C: Clone + IntoIterator<Item = FileKey> + FromIterator<FileKey> + 'static,
    {
        translated(value, saver, |old, restorer| {
            Ok(old.clone().into_iter().map(|key| restorer.key(key)).collect())
        })
    }

    pub(crate) fn optional_key(
        value: &Option<FileKey>,
        saver: &mut Saver,
    ) -> Rule<Option<FileKey>> {
        translated(value, saver, |old, restorer| Ok(old.map(|key| restorer.key(key))))
    }

    /// Equal values, for the new keys of their files.
    pub(crate) fn by_key<V: Clone + 'static>(
        map: &BTreeMap<FileKey, V>,
        saver: &mut Saver,
    ) -> Rule<BTreeMap<FileKey, V>> {
        saver.bytes += map.len() * size_of::<(FileKey, V)>();
        translated(map, saver, |old, restorer| {
            Ok(old.iter().map(|(&key, value)| (restorer.key(key), value.clone())).collect())
        })
    }

    /// Nested values, for the new keys of their files.
    pub(crate) fn nested_by_key<V: Copyable>(
        map: &BTreeMap<FileKey, V>,
        saver: &mut Saver,
    ) -> Rule<BTreeMap<FileKey, V>> {
        rekeyed(map, saver, Restorer::key)
    }

    /// Nested values, for the new inodes of their sockets.
    pub(crate) fn by_socket<V: Copyable>(
        map: &BTreeMap<u64, V>,
        saver: &mut Saver,
    ) -> Rule<BTreeMap<u64, V>> {
        rekeyed(map, saver, |restorer, inode| restorer.number(Numbered::Socket, inode))
    }

    pub(crate) fn socket_pairs(
        pairs: &BTreeSet<[u64; 2]>,
        saver: &mut Saver,
    ) -> Rule<BTreeSet<[u64; 2]>> {
        translated(pairs, saver, |old, restorer| {
            let translate = |pair: &[u64; 2]| pair.map(|it| restorer.number(Numbered::Socket, it));
            Ok(old.iter().map(translate).collect())
        })
    }

    pub(super) fn rekeyed<K: Copy + Ord + 'static, V: Copyable>(
        map: &BTreeMap<K, V>,
        saver: &mut Saver,
        translate: fn(&mut Restorer, K) -> K,
    ) -> Rule<BTreeMap<K, V>> {
        let saved = map.iter().map(|(&key, value)| Ok((key, value.save(saver)?)));
        let saved = saved.collect::<Result<Vec<_>, Refusal>>()?;
        Ok(Box::new(move |restorer| {
            let restore =
                |(key, value): &(K, Saved<V>)| Ok((translate(restorer, *key), value(restorer)?));
            saved.iter().map(restore).collect()
        }))
    }
}

impl Copyable for OwnedFd {
    fn save(&self, saver: &mut Saver) -> Result<Saved<Self>, Refusal> {
        let index = saver.files.len();
        saver.files.push(self.try_clone()?);
        Ok(Box::new(move |restorer| Ok(restorer.files[index].try_clone()?)))
    }
}

impl Copyable for File {
    fn save(&self, saver: &mut Saver) -> Result<Saved<Self>, Refusal> {
        Ok(wrapped(OwnedFd::from(self.try_clone()?).save(saver)?, File::from))
    }
}

/// Each owner gets a value of its own.
impl<T: Copyable> Copyable for Rc<T> {
    fn save(&self, saver: &mut Saver) -> Result<Saved<Self>, Refusal> {
        Ok(wrapped(T::save(self, saver)?, Rc::new))
    }
}

impl<T: Copyable> Copyable for Option<T> {
    fn save(&self, saver: &mut Saver) -> Result<Saved<Self>, Refusal> {
        Ok(wrapped(save_all(self, saver)?, |mut one: Vec<T>| one.pop()))
    }
}

impl<T: Copyable> Copyable for Vec<T> {
    fn save(&self, saver: &mut Saver) -> Result<Saved<Self>, Refusal> {
        save_all(self, saver)
    }
}

impl<T: Copyable> Copyable for VecDeque<T> {
    fn save(&self, saver: &mut Saver) -> Result<Saved<Self>, Refusal> {
        Ok(wrapped(save_all(self, saver)?, VecDeque::from))
    }
}

/// Its keys must be the same in every run.
impl<K: Copy + Ord + 'static, V: Copyable> Copyable for BTreeMap<K, V> {
    fn save(&self, saver: &mut Saver) -> Result<Saved<Self>, Refusal> {
        rules::rekeyed(self, saver, |_, key| key)
    }
}

/// A saved value inside another one, such as a variant.
pub(crate) fn wrapped<T: 'static, U>(saved: Saved<T>, wrap: impl Fn(T) -> U + 'static) -> Saved<U> {
    Box::new(move |restorer| saved(restorer).map(&wrap))
}

/// A value that is the same for each copy, although its type can't be cloned.
pub(crate) fn constant<T>(make: impl Fn() -> T + 'static) -> Saved<T> {
    Box::new(move |_| Ok(make()))
}

fn save_all<'a, T: Copyable>(
    values: impl IntoIterator<Item = &'a T>,
    saver: &mut Saver,
) -> Result<Saved<Vec<T>>, Refusal> {
    let saved = values.into_iter().map(|it| it.save(saver)).collect::<Result<Vec<_>, _>>()?;
    Ok(Box::new(move |restorer| saved.iter().map(|value| value(restorer)).collect()))
}

impl fmt::Display for Refusal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl From<io::Error> for Refusal {
    fn from(error: io::Error) -> Refusal {
        Refusal(format!("a system call has failed: {error}"))
    }
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Refusal {
        io::Error::from(error).into()
    }
}

impl From<Errno> for Refusal {
    fn from(error: Errno) -> Refusal {
        io::Error::from(error).into()
    }
}

impl From<rustix::io::Errno> for Refusal {
    fn from(error: rustix::io::Errno) -> Refusal {
        io::Error::from(error).into()
    }
}
