//! A log of a program's trapped system calls, to find where two runs differ.

/// A call that has returned, or that makes its thread wait.
///
/// No field contains a control character. Transferred data may have credentials, so it appears only
/// as a length and a hash.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoggedCall {
    /// The id and the name of the calling thread.
    pub thread: String,
    /// What the program has asked for, such as `read(3, 4096)`.
    pub call: String,
    /// What it got. Empty if the call waits, or if the supervisor does not see its end.
    pub result: String,
    /// The file of the call's descriptor, or empty. A path in `/proc` may differ in equal runs.
    pub file: String,
}
