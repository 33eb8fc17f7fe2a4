//! The bodies of incoming messages: as text, or as another core in this process sent them.

use std::any::Any;
use std::borrow::Cow;
use std::cell::Cell;
use std::fmt;
use std::rc::Rc;

use glomers_protocol::{
    Body, DecodeError, Header, HeaderError, MsgId, RawBody, RawValue, decode_body, decode_text,
};

/// A sent body in parsed form: the reserved keys, and the payload as a Rust value.
///
/// Cores in one process, as in a simulation, may pass it along with the text. The receiver then
/// parses no JSON, unless it expects a different type than was sent. See
/// [`Outputs::with_bodies`](crate::sans_io::Outputs::with_bodies).
#[derive(Clone)]
pub struct SentBody {
    kind: Cow<'static, str>,
    msg_id: Option<MsgId>,
    in_reply_to: Option<MsgId>,
    /// A `Cell<Option<B>>`, for a body of type `B`. `None` if the receiver must parse the text.
    payload: Option<Rc<dyn Any>>,
}

impl SentBody {
    /// Describes a typed body. `payload` is `None` if it is not passed to the receiver.
    pub(crate) fn new<B: Body>(payload: Option<B>) -> Self {
        let payload = payload.map(|payload| Rc::new(Cell::new(Some(payload))) as Rc<dyn Any>);
        Self { kind: B::TYPE.into(), msg_id: None, in_reply_to: None, payload }
    }

    /// Describes a body that is forwarded unchanged. The receiver parses the payload from the text.
    pub(crate) fn raw(body: &RawBody) -> Self {
        Self { kind: body.kind().to_owned().into(), msg_id: None, in_reply_to: None, payload: None }
    }

    pub(crate) fn with_msg_id(self, msg_id: u64) -> Self {
        Self { msg_id: Some(msg_id.into()), ..self }
    }

    pub(crate) fn in_reply_to(self, msg_id: &MsgId) -> Self {
        Self { in_reply_to: Some(msg_id.clone()), ..self }
    }

    /// The payload, if it has type `B`. It is moved out if the body has one owner, and copied
    /// otherwise.
    fn payload<B: Body>(&self) -> Option<B> {
        let shared = self.payload.as_ref()?;
        let cell = shared.downcast_ref::<Cell<Option<B>>>()?;
        let payload = cell.take();
        if Rc::strong_count(shared) == 1 {
            return payload;
        }
        let copy = payload.as_ref().and_then(B::copy_payload);
        cell.set(payload);
        copy
    }

    /// A copy with only the reserved keys. The receiver parses the payload from the text.
    #[must_use]
    pub fn without_payload(&self) -> Self {
        Self { payload: None, ..self.clone() }
    }

    /// Whether the message asks for a reply and is not itself a reply.
    pub fn is_request(&self) -> bool {
        self.msg_id.is_some() && self.in_reply_to.is_none()
    }
}

/// Shows only the reserved keys: the payload may have any type.
impl fmt::Debug for SentBody {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("SentBody")
            .field("kind", &self.kind)
            .field("msg_id", &self.msg_id)
            .field("in_reply_to", &self.in_reply_to)
            .finish_non_exhaustive()
    }
}

/// The body of an incoming message.
#[derive(Clone, Copy)]
pub(crate) enum Incoming<'a> {
    Json(&'a RawValue),
    Sent { text: &'a str, sent: &'a SentBody },
}

impl<'a> Incoming<'a> {
    pub(crate) fn header(self) -> Result<Header<'a>, HeaderError> {
        match self {
            Self::Json(body) => Header::parse(body),
            Self::Sent { sent: SentBody { kind, msg_id, in_reply_to, .. }, .. } => Ok(Header {
                kind: (**kind).into(),
                msg_id: msg_id.clone(),
                in_reply_to: in_reply_to.clone(),
            }),
        }
    }

    pub(crate) fn decode<B: Body>(self) -> Result<B, DecodeError> {
        match self {
            Self::Json(body) => decode_body(body),
            Self::Sent { text, sent } => sent.payload().map_or_else(|| decode_text(text), Ok),
        }
    }

    /// The body's text. Costs one pass over the text if the message comes from this process.
    pub(crate) fn json(self) -> &'a RawValue {
        match self {
            Self::Json(body) => body,
            Self::Sent { text, .. } => read(text),
        }
    }

    /// Whether the sender passed its payload as a Rust value, and so accepts the reply's payload in
    /// that form too.
    pub(crate) fn has_payload(self) -> bool {
        matches!(self, Self::Sent { sent: SentBody { payload: Some(_), .. }, .. })
    }
}

/// A reply as it was received.
#[derive(Debug, Clone)]
pub struct RawReply {
    /// The body's `type`.
    pub kind: String,
    /// The text of the whole body, with its reserved keys.
    pub body: String,
}

impl RawReply {
    /// Decodes the payload as `B`, ignoring the reply's `type`.
    ///
    /// # Errors
    /// If the payload does not match `B`.
    ///
    /// # Panics
    /// If `body` has been changed to something that is not JSON.
    pub fn decode<B: Body>(&self) -> Result<B, DecodeError> {
        decode_body(self.json())
    }

    pub(crate) fn json(&self) -> &RawValue {
        read(&self.body)
    }
}

/// A body's text as JSON.
fn read(text: &str) -> &RawValue {
    serde_json::from_str(text).expect("a received body is JSON")
}

/// A reply that waits until its request is polled.
pub(crate) struct Reply {
    kind: String,
    body: ReplyBody,
}

enum ReplyBody {
    Json(Box<RawValue>),
    Sent { text: String, sent: SentBody },
}

impl Reply {
    pub(crate) fn new(header: &Header<'_>, body: Incoming<'_>) -> Self {
        let body = match body {
            Incoming::Json(body) => ReplyBody::Json(body.to_owned()),
            Incoming::Sent { text, sent } => {
                ReplyBody::Sent { text: text.into(), sent: sent.clone() }
            }
        };
        Self { kind: (*header.kind).to_owned(), body }
    }

    pub(crate) fn kind(&self) -> &str {
        &self.kind
    }

    pub(crate) fn decode<B: Body>(&self) -> Result<B, DecodeError> {
        self.body().decode()
    }

    pub(crate) fn json(&self) -> &RawValue {
        self.body().json()
    }

    pub(crate) fn into_raw(self) -> RawReply {
        let body = match self.body {
            ReplyBody::Json(body) => Box::<str>::from(body).into(),
            ReplyBody::Sent { text, .. } => text,
        };
        RawReply { kind: self.kind, body }
    }

    fn body(&self) -> Incoming<'_> {
        match &self.body {
            ReplyBody::Json(body) => Incoming::Json(body),
            ReplyBody::Sent { text, sent } => Incoming::Sent { text, sent },
        }
    }
}
