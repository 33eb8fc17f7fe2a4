//! Collects the files of the playground for `src/serve/site.rs`, so that an installed program has
//! them.

use std::path::{Path, PathBuf};
use std::{env, fs};

/// Writes the files of the playground as a Rust expression: a list of names and bytes.
/// `GLOMERS_PLAYGROUND` names their directory; most programs are built without them.
fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed=GLOMERS_PLAYGROUND");
    let mut files = String::from("&[");
    if let Some(directory) =
        env::var_os("GLOMERS_PLAYGROUND").filter(|directory| !directory.is_empty())
    {
        println!("cargo::rerun-if-changed={}", Path::new(&directory).display());
        let entries = fs::read_dir(&directory)
            .expect("GLOMERS_PLAYGROUND names the directory of the playground");
        for entry in entries.flatten() {
            let path = entry.path().canonicalize().expect("the file was there a moment ago");
            files.push_str(&format!(
                "({:?}, include_bytes!({path:?})),",
                entry.file_name().to_string_lossy()
            ));
        }
    }
    files.push(']');
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    fs::write(out.join("playground.rs"), files).expect("cargo's own directory is writable");
}
