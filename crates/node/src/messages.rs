//! The macro that declares message types.

/// Declares message payloads, their `type` strings, and the reply type of each request.
///
/// ```
/// use glomers_node::{Body, messages};
///
/// messages! {
///     /// Raises the counter.
///     "add" pub struct Add { delta: u64 } =>
///     /// Answers [`Add`] and [`Subtract`].
///     "add_ok" pub struct AddOk {};
///
///     /// Lowers the counter. Its reply is declared above.
///     "subtract" pub struct Subtract { delta: u64 } => AddOk;
///
///     /// A message without a reply.
///     #[derive(PartialEq)]
///     "gossip" struct Gossip { #[serde(default)] total: u64 };
/// }
/// assert_eq!((Add::TYPE, Gossip { total: 1 }), ("add", Gossip { total: 1 }));
/// ```
///
/// Each payload implements [`Body`](crate::protocol::Body), and each request also implements
/// [`Request`](crate::protocol::Request). The structs derive `Debug`, `Clone`, and serde's
/// `Serialize` and `Deserialize`, and keep any attributes written before them. Fields accept
/// serde's attributes, even if your crate does not depend on serde.
///
/// For a type that is declared elsewhere, such as an enum or a generic struct, give only its name:
///
/// ```
/// # use glomers_node::messages;
/// # use serde::{Deserialize, Serialize};
/// #[derive(Serialize, Deserialize)]
/// #[serde(untagged)]
/// enum Lookup { ByName { name: String }, ById { id: u64 } }
/// #[derive(Serialize, Deserialize)]
/// struct Found { name: String, id: u64 }
///
/// messages! { "lookup" Lookup => "found" Found; }
/// ```
///
/// In a simulation, the receiver of a message may get a clone of the payload instead of its JSON.
/// So a payload that implements `Clone` must not share state with its clones, as an `Rc<Cell<_>>`
/// would.
#[macro_export]
macro_rules! messages {
    () => {};
    (
        $(#[$attribute:meta])* $kind:literal $vis:vis struct $name:ident { $($fields:tt)* } =>
        $(#[$reply_attribute:meta])*
        $reply_kind:literal $reply_vis:vis struct $reply:ident { $($reply_fields:tt)* };
        $($rest:tt)*
    ) => {
        $crate::messages! { @declare [$(#[$attribute])*] $kind [$vis] $name { $($fields)* } }
        $crate::messages! {
            @declare [$(#[$reply_attribute])*] $reply_kind [$reply_vis] $reply { $($reply_fields)* }
        }
        impl $crate::Request for $name {
            type Reply = $reply;
        }
        $crate::messages! { $($rest)* }
    };
    (
        $(#[$attribute:meta])* $kind:literal $vis:vis struct $name:ident { $($fields:tt)* }
            => $reply:ty;
        $($rest:tt)*
    ) => {
        $crate::messages! { @declare [$(#[$attribute])*] $kind [$vis] $name { $($fields)* } }
        impl $crate::Request for $name {
            type Reply = $reply;
        }
        $crate::messages! { $($rest)* }
    };
    (
        $(#[$attribute:meta])* $kind:literal $vis:vis struct $name:ident { $($fields:tt)* };
        $($rest:tt)*
    ) => {
        $crate::messages! { @declare [$(#[$attribute])*] $kind [$vis] $name { $($fields)* } }
        $crate::messages! { $($rest)* }
    };
    (@declare [$($attributes:tt)*] $kind:literal [$vis:vis] $name:ident { $($fields:tt)* }) => {
        $($attributes)*
        #[derive(Debug, Clone, $crate::serde::Serialize, $crate::serde::Deserialize)]
        #[serde(crate = "glomers_node::serde")]
        $vis struct $name { $($fields)* }

        impl $crate::Body for $name {
            const TYPE: &'static str = $kind;

            fn copy_payload(&self) -> ::std::option::Option<Self> {
                ::std::option::Option::Some(::std::clone::Clone::clone(self))
            }
        }
    };
    ($kind:literal $request:ty => $reply_kind:literal $reply:ty; $($rest:tt)*) => {
        $crate::messages! { $reply_kind $reply; $kind $request => $reply; $($rest)* }
    };
    ($kind:literal $request:ty => $reply:ty; $($rest:tt)*) => {
        impl $crate::Request for $request {
            type Reply = $reply;
        }
        $crate::messages! { $kind $request; $($rest)* }
    };
    ($kind:literal $body:ty; $($rest:tt)*) => {
        impl $crate::Body for $body {
            const TYPE: &'static str = $kind;

            fn copy_payload(&self) -> ::std::option::Option<Self> {
                use $crate::payload::*;
                (&$crate::payload::Payload(self)).copy()
            }
        }
        $crate::messages! { $($rest)* }
    };
}

/// Copies a payload if its type implements `Clone`. [`messages!`](crate::messages) can't know that
/// for a type that is declared elsewhere.
///
/// `(&Payload(value)).copy()` uses autoref specialization. `IfClone` matches the reference as it
/// is, but only if the value is `Clone`. `Otherwise` matches any value but needs one more
/// reference, so it is tried second.
pub mod payload {
    /// The value to copy.
    #[derive(Debug)]
    pub struct Payload<'a, T>(pub &'a T);

    /// Applies if the value is `Clone`.
    pub trait IfClone<T> {
        /// Returns a clone.
        fn copy(&self) -> Option<T>;
    }

    impl<T: Clone> IfClone<T> for Payload<'_, T> {
        fn copy(&self) -> Option<T> {
            Some(self.0.clone())
        }
    }

    /// Applies to any other value.
    pub trait Otherwise<T> {
        /// Returns `None`.
        fn copy(&self) -> Option<T>;
    }

    impl<T> Otherwise<T> for &Payload<'_, T> {
        fn copy(&self) -> Option<T> {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use glomers_protocol::Body;
    use serde::{Deserialize, Serialize};

    #[derive(Serialize, Deserialize)]
    struct Once {}

    #[derive(Clone, Serialize, Deserialize)]
    struct Copied<T>(T);

    messages! { "once" Once; "copied" Copied<Vec<u8>>; "declared" struct Declared {}; }

    #[test]
    fn a_payload_is_copied_if_its_type_is_clone() {
        assert!(Once {}.copy_payload().is_none());
        assert!(Copied(vec![1]).copy_payload().is_some_and(|copy| copy.0 == [1]));
        assert!(Declared {}.copy_payload().is_some());
    }
}
