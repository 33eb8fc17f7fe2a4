//! The name server of a container (RFC 1035). It knows the names in `/etc/hosts`, and never
//! forwards a query.

use std::net::IpAddr;

use simple_dns::rdata::{PTR, RData};
use simple_dns::{
    CLASS, Name, OPCODE, Packet, PacketFlag, QCLASS, QTYPE, Question, RCODE, ResourceRecord, TYPE,
    header_buffer,
};

use super::host_files;
use crate::net::Network;

const TIME_TO_LIVE_S: u32 = 600;

/// The reply to a message. `None` if the message is not a query.
pub(super) fn answer(network: &Network, message: &[u8]) -> Option<Vec<u8>> {
    if header_buffer::has_flags(message.get(..12)?, PacketFlag::RESPONSE).ok()? {
        return None;
    }
    let mut reply = Packet::new_reply(header_buffer::id(message).ok()?);
    reply.set_flags(PacketFlag::AUTHORITATIVE_ANSWER | PacketFlag::RECURSION_AVAILABLE);
    if header_buffer::has_flags(message, PacketFlag::RECURSION_DESIRED).ok()? {
        reply.set_flags(PacketFlag::RECURSION_DESIRED);
    }
    let names = host_files::names(network);
    *reply.rcode_mut() = match Packet::parse(message) {
        Ok(query) if query.opcode() != OPCODE::StandardQuery => {
            *reply.opcode_mut() = query.opcode();
            RCODE::NotImplemented
        }
        Ok(query) if query.questions.len() == 1 => {
            let records = records(&names, &query.questions[0]);
            let code = if records.is_some() { RCODE::NoError } else { RCODE::NameError };
            (reply.questions, reply.answers) = (query.questions, records.unwrap_or_default());
            code
        }
        _ => RCODE::FormatError,
    };
    reply.build_bytes_vec_compressed().ok()
}

/// The name of a host that a reply denies. Other lookups, such as reverse ones, fail routinely.
pub(super) fn unknown_name(reply: &[u8]) -> Option<String> {
    let reply = Packet::parse(reply).ok().filter(|reply| reply.rcode() == RCODE::NameError)?;
    let question = reply.questions.first()?;
    matches!(question.qtype, QTYPE::TYPE(TYPE::A | TYPE::AAAA)).then(|| question.qname.to_string())
}

/// Answers the complete messages at the start of a TCP stream, and removes them. Each message
/// follows its length.
pub(super) fn answer_stream(network: &Network, stream: &mut Vec<u8>) -> Vec<u8> {
    let (mut replies, mut rest) = (Vec::new(), &stream[..]);
    while let Some((length, after)) = rest.split_first_chunk()
        && let Some((message, after)) = after.split_at_checked(u16::from_be_bytes(*length).into())
    {
        if let Some(reply) = answer(network, message) {
            replies.extend((reply.len() as u16).to_be_bytes());
            replies.extend(reply);
        }
        rest = after;
    }
    stream.drain(..stream.len() - rest.len());
    replies
}

/// The records that a question asks for. `None` if its name does not exist.
fn records<'a>(
    names: &[(&'a str, IpAddr)],
    question: &Question<'a>,
) -> Option<Vec<ResourceRecord<'a>>> {
    let wanted = question.qname.to_string();
    let forward = names.iter().filter(|(name, _)| name.eq_ignore_ascii_case(&wanted));
    let forward = forward.map(|&(_, address)| match address {
        IpAddr::V4(address) => RData::A(address.into()),
        IpAddr::V6(address) => RData::AAAA(address.into()),
    });
    let reverse = names.iter().find(|(_, it)| reverse_name(*it).eq_ignore_ascii_case(&wanted));
    let reverse = reverse.map(|&(name, _)| RData::PTR(PTR(Name::new_unchecked(name))));
    let record =
        |data| ResourceRecord::new(question.qname.clone(), CLASS::IN, TIME_TO_LIVE_S, data);
    let mut records: Vec<_> = forward.chain(reverse).map(record).collect();
    let exists = !records.is_empty();
    let is_internet = matches!(question.qclass, QCLASS::ANY | QCLASS::CLASS(CLASS::IN));
    records.retain(|record| is_internet && record.match_qtype(question.qtype));
    exists.then_some(records)
}

/// The name of an address's PTR record.
fn reverse_name(address: IpAddr) -> String {
    let (labels, domain): (Vec<_>, _) = match address {
        IpAddr::V4(it) => (it.octets().map(|octet| octet.to_string()).into(), "in-addr.arpa"),
        IpAddr::V6(it) => {
            (format!("{:032x}", it.to_bits()).chars().map(String::from).collect(), "ip6.arpa")
        }
    };
    labels.iter().rev().map(String::as_str).chain([domain]).collect::<Vec<_>>().join(".")
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, Ipv6Addr};

    use super::*;

    const DB: Ipv4Addr = Ipv4Addr::new(10, 77, 1, 2);

    fn network() -> Network {
        Network::new(Ipv4Addr::new(10, 77, 1, 1), "web").host("db", DB).container()
    }

    fn query(name: &str, kind: TYPE) -> Vec<u8> {
        let mut query = Packet::new_query(77);
        let name = Name::new_unchecked(name);
        query.questions.push(Question::new(name, kind.into(), CLASS::IN.into(), false));
        query.build_bytes_vec().unwrap()
    }

    #[test]
    fn only_the_hosts_have_records() {
        let (v6, db) = (Ipv6Addr::LOCALHOST, PTR(Name::new_unchecked("db")));
        for (name, kind, code, data) in [
            ("DB", TYPE::A, RCODE::NoError, Some(RData::A(DB.into()))),
            ("db", TYPE::AAAA, RCODE::NoError, None),
            ("localhost", TYPE::AAAA, RCODE::NoError, Some(RData::AAAA(v6.into()))),
            ("2.1.77.10.in-addr.arpa", TYPE::PTR, RCODE::NoError, Some(RData::PTR(db))),
            ("3.1.77.10.in-addr.arpa", TYPE::PTR, RCODE::NameError, None),
            ("example.com", TYPE::A, RCODE::NameError, None),
        ] {
            let reply = answer(&network(), &query(name, kind)).unwrap();
            let reply = Packet::parse(&reply).unwrap();
            assert_eq!((reply.id(), reply.rcode(), reply.questions.len()), (77, code, 1), "{name}");
            let answers: Vec<_> = reply.answers.into_iter().map(|record| record.rdata).collect();
            assert_eq!(answers, Vec::from_iter(data), "{name}");
        }
    }

    #[test]
    fn a_truncated_query_is_an_error_and_a_reply_is_ignored() {
        let whole = query("db", TYPE::A);
        for length in 0..whole.len() {
            let reply = answer(&network(), &whole[..length]);
            let code = reply.map(|reply| Packet::parse(&reply).unwrap().rcode());
            assert_eq!(code, (length >= 12).then_some(RCODE::FormatError), "{length}");
        }
        assert_eq!(answer(&network(), &answer(&network(), &whole).unwrap()), None);
    }

    #[test]
    fn a_stream_may_be_split_anywhere() {
        let framed = |bytes: Vec<u8>| [&(bytes.len() as u16).to_be_bytes()[..], &bytes].concat();
        let queries = [query("db", TYPE::A), query("absent", TYPE::A)];
        let expected = queries.each_ref().map(|it| framed(answer(&network(), it).unwrap()));
        let (mut stream, mut replies) = (Vec::new(), Vec::new());
        for byte in queries.map(framed).concat() {
            stream.push(byte);
            replies.extend(answer_stream(&network(), &mut stream));
        }
        assert_eq!((stream, replies), (Vec::new(), expected.concat()));
    }
}
