//! The macros, which put each assertion into the catalog and evaluate it.

/// Asserts that a condition is true every time, and that at least one run evaluates it.
///
/// Takes the condition, a message that describes it, and optional details: a reference to any
/// serializable value. See [`assertions`](mod@crate::assertions).
///
/// ```
/// let (old, new) = (3, 4);
/// glomers_node::assert_always!(old <= new, "terms only grow", &(old, new));
/// ```
#[macro_export]
macro_rules! assert_always {
    ($condition:expr, $message:expr $(, $details:expr)? $(,)?) => {
        $crate::__assertion!("Always", Always, true, $condition, $message, $($details)?)
    };
}

/// Like [`assert_always!`](crate::assert_always), but does not fail if no run evaluates it.
#[macro_export]
macro_rules! assert_always_or_unreachable {
    ($condition:expr, $message:expr $(, $details:expr)? $(,)?) => {
        $crate::__assertion!(
            "AlwaysOrUnreachable", Always, false, $condition, $message, $($details)?
        )
    };
}

/// Asserts that a condition is true at least once across many runs, to show that they cover the
/// intended case. Takes the same arguments as [`assert_always!`](crate::assert_always).
#[macro_export]
macro_rules! assert_sometimes {
    ($condition:expr, $message:expr $(, $details:expr)? $(,)?) => {
        $crate::__assertion!("Sometimes", Sometimes, true, $condition, $message, $($details)?)
    };
}

/// Asserts that at least one of many runs reaches this code. Takes a message and details like
/// [`assert_always!`](crate::assert_always).
#[macro_export]
macro_rules! assert_reachable {
    ($message:expr $(, $details:expr)? $(,)?) => {
        $crate::__assertion!("Reachable", Reachability, true, true, $message, $($details)?)
    };
}

/// Asserts that no run reaches this code. If one does, the program continues. Takes a message and
/// details like [`assert_always!`](crate::assert_always).
#[macro_export]
macro_rules! assert_unreachable {
    ($message:expr $(, $details:expr)? $(,)?) => {
        $crate::__assertion!("Unreachable", Reachability, false, false, $message, $($details)?)
    };
}

/// Asserts that all nodes report the same value for a key, across their restarts.
///
/// Takes the key, the value, and a message that describes the property. The key and the value can
/// be of any serializable type, and are compared as JSON. Each message has its own keys. Every
/// evaluation is serialized and reported, so assert where the value is decided, not where it is
/// used.
///
/// ```
/// let (term, leader) = (3, "n1");
/// glomers_node::assert_same!(term, leader, "a term has one leader");
/// ```
///
/// # Panics
/// If the key or the value can't be serialized as JSON, which is a bug in its type.
#[macro_export]
macro_rules! assert_same {
    ($key:expr, $value:expr, $message:expr $(,)?) => {
        $crate::assertions::report_same(&$key, &$value, $message)
    };
}

/// Declares a [`Site`](crate::assertions::Site) and evaluates it. Only the assertion macros call
/// it.
#[macro_export]
macro_rules! __assertion {
    (
        $display_type:literal, $assert_type:ident, $must_hit:literal,
        $condition:expr, $message:expr, $($details:expr)?
    ) => {{
        fn here() -> &'static str {
            ::std::any::type_name_of_val(&here)
        }
        static SITE: $crate::assertions::Site = $crate::assertions::Site {
            display_type: $display_type,
            assert_type: $crate::sans_io::AssertType::$assert_type,
            must_hit: $must_hit,
            message: $message,
            module: ::std::module_path!(),
            here,
            file: ::std::file!(),
            line: ::std::line!(),
            column: ::std::column!(),
        };
        $crate::__catalogue!(SITE);
        let condition: bool = $condition;
        if SITE.is_new(condition) {
            SITE.report(condition, &($($details)?));
        }
    }};
}
