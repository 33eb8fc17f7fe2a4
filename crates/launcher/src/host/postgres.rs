//! Prints the rows of the built-in PostgreSQL, one per line: its database, its table and its JSON.
//! A table with rows also gets a line with its key, its sequences and its foreign keys.
//!
//! `psql` would take several times as long, mostly to load its libraries. The server trusts every
//! user, so this needs only the [simple flow] of its protocol.
//!
//! [simple flow]: https://www.postgresql.org/docs/current/protocol-flow.html

use std::io::{self, BufReader, BufWriter, Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::path::PathBuf;
use std::{env, fs};

const PROTOCOL_VERSION: u32 = 3 << 16;
const FIRST_DATABASE: &str = "postgres";
const OTHER_DATABASES: &str =
    "select datname from pg_database where not datistemplate and datname <> current_database()";
/// Each of its rows has the description of a table, a line break, and the query for its rows.
const TABLES: &str = include_str!("postgres/tables.sql");

struct Connection(BufReader<TcpStream>);

/// `excluded` has the patterns of the key `state-exclude`.
pub(super) fn print_rows(excluded: &[String]) -> io::Result<()> {
    let directory = PathBuf::from(env::var_os("GLOMERS_DATA_DIR").unwrap_or_default());
    let lock = fs::read_to_string(directory.join("data/postmaster.pid"))?;
    let port = lock.lines().nth(3).and_then(|port| port.parse().ok());
    let port = port.ok_or_else(|| io::Error::other("postmaster.pid has no port"))?;
    let user = fs::read_to_string(directory.join("superuser"))
        .or_else(|_| env::var("POSTGRES_USER"))
        .unwrap_or_else(|_| "postgres".to_owned());
    let excluded = excluded.join("\n");
    let open = |database: &str| {
        let parameters = [
            ("user", user.trim_end_matches('\n')),
            ("database", database),
            ("client_encoding", "UTF8"),
            ("lock_timeout", "1"),
            ("glomers.excluded", &excluded),
        ];
        Connection::open(port, &parameters)
    };

    let mut output = BufWriter::new(io::stdout().lock());
    let mut first = open(FIRST_DATABASE)?;
    first.print_tables(&mut output)?;
    for database in first.column(OTHER_DATABASES)? {
        open(&database)?.print_tables(&mut output)?;
    }
    output.flush()
}

impl Connection {
    fn open(port: u16, parameters: &[(&str, &str)]) -> io::Result<Self> {
        let mut connection = Self(BufReader::new(TcpStream::connect((Ipv4Addr::LOCALHOST, port))?));
        let pairs = parameters.iter().map(|(name, value)| format!("{name}\0{value}\0"));
        let body =
            [&PROTOCOL_VERSION.to_be_bytes(), String::from_iter(pairs).as_bytes(), b"\0"].concat();
        connection.exchange(b"", &body, |_| Ok(()))?;
        Ok(connection)
    }

    fn print_tables(&mut self, output: &mut impl Write) -> io::Result<()> {
        for table in self.column(TABLES)? {
            let (description, query) = table.split_once('\n').unwrap_or_default();
            let mut description = Some(description).filter(|it| !it.is_empty());
            self.query(query, |row| {
                let mut lines = description.take().map(str::as_bytes).into_iter().chain([row]);
                lines.try_for_each(|it| output.write_all(it).and_then(|()| output.write_all(b"\n")))
            })?;
        }
        Ok(())
    }

    fn column(&mut self, query: &str) -> io::Result<Vec<String>> {
        let mut values = Vec::new();
        self.query(query, |value| {
            values.push(String::from_utf8_lossy(value).into_owned());
            Ok(())
        })?;
        Ok(values)
    }

    /// Runs a query with one column.
    fn query(&mut self, text: &str, see: impl FnMut(&[u8]) -> io::Result<()>) -> io::Result<()> {
        self.exchange(b"Q", format!("{text}\0").as_bytes(), see)
    }

    /// Sends a message, and passes the value of each row to `see` until the server is ready again.
    fn exchange(
        &mut self,
        kind: &[u8],
        body: &[u8],
        mut see: impl FnMut(&[u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        let length = u32::try_from(body.len() + 4).map_err(io::Error::other)?;
        self.0.get_mut().write_all(&[kind, &length.to_be_bytes(), body].concat())?;
        let (mut head, mut body) = ([0; 5], Vec::new());
        loop {
            self.0.read_exact(&mut head)?;
            let [kind, length @ ..] = head;
            body.resize((u32::from_be_bytes(length) as usize).saturating_sub(4), 0);
            self.0.read_exact(&mut body)?;
            match (kind, &body[..]) {
                // The count of the columns and the length of the value come first.
                (b'D', [_, _, _, _, _, _, value @ ..]) => see(value)?,
                (b'E', fields) => {
                    let mut fields = fields.split(|byte| *byte == 0);
                    let message = fields.find_map(|it| it.strip_prefix(b"M")).unwrap_or_default();
                    return Err(io::Error::other(String::from_utf8_lossy(message)));
                }
                (b'R', method) if method != [0; 4] => {
                    return Err(io::Error::other("the server asks for a password"));
                }
                (b'Z', _) => return Ok(()),
                _ => {}
            }
        }
    }
}

impl Drop for Connection {
    /// Otherwise the server might log a lost connection.
    fn drop(&mut self) {
        let _ = self.0.get_mut().write_all(b"X\0\0\0\x04");
    }
}
